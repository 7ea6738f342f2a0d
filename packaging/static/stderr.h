// The CLI replaces stderr with a stream that formats and redacts each line (log::begin). In musl,
// stderr is a constant, so ql3 and libpq (parts/libpq) are compiled to use this variable instead.
#pragma once

#include <stdio.h>

extern "C" FILE* ql3_stderr;

inline FILE* musl_stderr() { return stderr; }

#undef stderr
#define stderr ql3_stderr
