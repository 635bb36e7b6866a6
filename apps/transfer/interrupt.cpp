#include "apps/transfer/interrupt.hpp"

#include <atomic>
#include <csignal>

namespace crema::cli {

namespace {

std::atomic<bool> seen{false};

void on_signal(int /*number*/) { seen = true; }

} // namespace

void watch_for_interrupts() {
  struct sigaction action{};
  action.sa_handler = on_signal;
  action.sa_flags = static_cast<int>(SA_RESETHAND); // Without SA_RESTART: whoever reads a pipe must notice.
  ::sigaction(SIGINT, &action, nullptr);
  ::sigaction(SIGTERM, &action, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
}

bool interrupted() { return seen; }

void interrupt() { seen = true; }

void forget_interrupt() { seen = false; }

} // namespace crema::cli
