# The options of the sanitizers, for scripts/test and scripts/check.
# A leak, an overflow or undefined behaviour fails the test it happens in.
# Each call searches the stack of returned frames when that is full: with its default size two thirds of a simulation's time.
export ASAN_OPTIONS=${ASAN_OPTIONS:-detect_leaks=1:detect_stack_use_after_return=1:max_uar_stack_size_log=16:strict_string_checks=1}
export UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1:halt_on_error=1:suppressions=$PWD/scripts/sanitizers/ubsan.supp}
export LSAN_OPTIONS=${LSAN_OPTIONS:-suppressions=$PWD/scripts/sanitizers/lsan.supp:print_suppressions=0}
# A suppression needs the stack of the earlier access, which a short history loses.
export TSAN_OPTIONS=${TSAN_OPTIONS:-halt_on_error=1:history_size=7:second_deadlock_stack=1:suppressions=$PWD/scripts/sanitizers/tsan.supp}
