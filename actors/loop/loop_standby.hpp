// A thread that runs a loop while the loop's own thread is stuck in a call that should have been short, such as the
// sync of a disk that has begun to hang. It costs a short call no system call, and sleeps while there are no such
// calls.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>

namespace crema {

class loop_standby {
public:
  /// It takes over after one to two of these.
  static constexpr std::chrono::milliseconds interval{5};
  using run_fn = std::function<void(const std::atomic<bool>& is_relieved)>;

  /// @param run runs the loop until the flag is set. @param wake makes it look at the flag.
  loop_standby(run_fn run, std::function<void()> wake);
  ~loop_standby();
  loop_standby(const loop_standby&) = delete;
  loop_standby& operator=(const loop_standby&) = delete;

  /// For the loop's own thread, which has the loop back when this returns.
  void cover(const std::function<void()>& call);

private:
  void watch();

  run_fn run_;
  std::function<void()> wake_;
  std::mutex mutex_;
  std::condition_variable changed_;
  uint64_t calls_ = 0; // The number of calls that have begun.
  bool is_in_call_ = false, is_parked_ = false, has_loop_ = false, stops_ = false;
  std::atomic<bool> is_relieved_{false};
  std::thread thread_; // Last, because it uses the other members.
};

} // namespace crema
