// Debian's Lua raises errors with __longjmp_chk, which ThreadSanitizer does not intercept. Its record of the call stack
// would grow with each error until it overflows.
#ifdef __SANITIZE_THREAD__
#include <csetjmp>

extern "C" void __longjmp_chk(sigjmp_buf target, int value) { siglongjmp(target, value); }
#endif
