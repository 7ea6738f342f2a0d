// Debian's libstdc++, which is linked into the private server's extension, reads this variable of
// glibc 2.32. Zero is always correct: it selects atomic operations.
char __libc_single_threaded = 0;
