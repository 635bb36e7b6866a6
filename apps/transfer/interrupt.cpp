#include "apps/transfer/interrupt.hpp"

#include <csignal>

namespace crema::cli {

namespace {

volatile std::sig_atomic_t seen = 0;

void on_signal(int /*number*/) { seen = 1; }

} // namespace

void watch_for_interrupts() {
  struct sigaction action {};
  action.sa_handler = on_signal;
  action.sa_flags = static_cast<int>(SA_RESETHAND); // Without SA_RESTART: whoever reads a pipe must notice.
  ::sigaction(SIGINT, &action, nullptr);
  ::sigaction(SIGTERM, &action, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
}

bool interrupted() { return seen != 0; }

void forget_interrupt() { seen = 0; }

} // namespace crema::cli
