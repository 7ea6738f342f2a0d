// Replaces the header of glibc 2.32, which libstdc++ includes. See ../single_threaded.c.
#pragma once

extern "C" char __libc_single_threaded;
