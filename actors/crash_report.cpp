#include "actors/crash_report.hpp"

#include "base/printable.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <utility>

namespace crema {

namespace {

std::shared_ptr<spdlog::logger> crash_log;
std::array<struct sigaction, NSIG> earlier_handlers;

/// The name and the first argument of some commands: a key, or a script. Values are left out.
std::string commands_in_words(const protocol::strong::request& x) {
  constexpr size_t commands_max = 10;
  std::string text;
  for (size_t i = 0; i < std::min(x.commands.size(), commands_max); ++i)
    for (size_t word = 0; word < std::min<size_t>(x.commands[i].size(), 2); ++word)
      text += (word > 0 ? " " : i > 0 ? "; " : "") + printable(x.commands[i][word]);
  return text;
}

/// Logging is not safe in a signal handler. If it hangs, the alarm ends the process.
void on_fatal_signal(int signal) {
  constexpr unsigned patience_s = 3;
  ::sigaction(signal, &earlier_handlers[signal], nullptr);
  ::alarm(patience_s);
  if (const auto* running = running_request::current)
    crash_log->critical("crashed with signal {} in a request for the bucket with id {}: {}", signal, running->bucket,
                        commands_in_words(running->what));
  else
    crash_log->critical("crashed with signal {}", signal);
  crash_log->flush();
  ::alarm(0);
  std::raise(signal);
}

} // namespace

void report_crashes(std::shared_ptr<spdlog::logger> log) {
  crash_log = std::move(log);
  struct sigaction action{};
  action.sa_handler = on_fatal_signal;
  action.sa_flags = SA_ONSTACK;
  for (auto signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT})
    ::sigaction(signal, &action, &earlier_handlers[signal]);
}

} // namespace crema
