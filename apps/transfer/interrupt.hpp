// Ctrl-C and SIGTERM end a long command in good order: it says how to go on. A second one ends it at once.
#pragma once

namespace crema::cli {

/// From now on; also makes a closed pipe an error of its writer instead of its end.
void watch_for_interrupts();
bool interrupted();
/// Has the effect of such a signal. Any thread may call it.
void interrupt();
/// Lets a command go on after it has noticed the interrupt.
void forget_interrupt();

} // namespace crema::cli
