#include "apps/node/stop_signals.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <thread>

namespace crema {

void ignore_hangups() { std::signal(SIGHUP, SIG_IGN); }

sigset_t block_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  ignore_hangups();
  return signals;
}

int wait_for_signal(const sigset_t& signals, std::chrono::nanoseconds limit) {
  auto end = std::chrono::steady_clock::now() + limit;
  int got = -1;
  do { // A process that is stopped and continued (also by a debugger or a leak checker) ends the wait early.
    auto left = std::max<std::chrono::nanoseconds>(end - std::chrono::steady_clock::now(), {});
    timespec rest{};
    rest.tv_sec = left / std::chrono::seconds{1};
    rest.tv_nsec = left % std::chrono::seconds{1} / std::chrono::nanoseconds{1};
    got = sigtimedwait(&signals, nullptr, &rest);
  } while (got < 0 && errno == EINTR);
  return std::max(got, 0);
}

std::function<void()> watch_stop(sigset_t signals, std::shared_ptr<spdlog::logger> log,
                                 std::function<bool()> awaits_pops) {
  auto has_advanced = std::make_shared<std::atomic<bool>>();
  std::thread([signals, has_advanced, log = std::move(log), awaits_pops = std::move(awaits_pops)] {
    constexpr std::chrono::milliseconds stop_limit{4500}, warning_interval{30'000}, step{100};
    auto got = 0;
    auto left = stop_limit; // A stage that takes longer has failed.
    for (std::chrono::milliseconds passed{}; got == 0 && left.count() > 0; passed += step) {
      got = wait_for_signal(signals, step);
      left = awaits_pops() || has_advanced->exchange(false) ? stop_limit : left - step;
      if (passed % warning_interval == stop_limit && awaits_pops())
        log->warn("the stop waits for pops or scripts whose outcome is not known yet; a second signal may lose their "
                  "elements");
    }
    log->critical("{}", got > 0 ? "second signal: exit at once" : "the orderly stop hangs: exit at once");
    log->flush();
    std::_Exit(EXIT_FAILURE);
  }).detach();
  return [has_advanced] { *has_advanced = true; };
}

} // namespace crema
