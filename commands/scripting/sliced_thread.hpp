// Runs a job in slices of time, so that its owner can do other work between them. Lua 5.1 cannot yield from everywhere,
// so the job has a thread of its own for its stack. Owner and job never run at the same time, and need no locks.
#pragma once

#include <chrono>
#include <condition_variable>
#include <exception>
#include <functional>
#include <future>
#include <mutex>
#include <thread>

namespace crema {

class sliced_thread {
public:
  using clock = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds slice{5};
  /// A job that finds itself cancelled throws this.
  struct cancelled {};

  sliced_thread();
  ~sliced_thread();
  sliced_thread(const sliced_thread&) = delete;
  sliced_thread& operator=(const sliced_thread&) = delete;

  /// These two run one slice, and rethrow what the job throws. @returns whether it has ended.
  bool start(std::function<void()> job);
  bool resume();
  /// Lets the job run until it has noticed.
  void cancel();

  // For jobs. On any other thread they do nothing.
  /// Waits for the next slice if this one is over. @returns how long it has waited.
  static clock::duration pause_if_due(clock::time_point now);
  /// Hands the turn back to the owner until `event` has happened. Throws `cancelled` if the job is cancelled meanwhile.
  static void wait_for(const std::shared_future<void>& event);
  static bool is_cancelled();

private:
  void serve();
  void take_turns(bool job_runs);

  std::function<void()> job_; // Empty: there is none.
  std::exception_ptr failure_;
  clock::time_point slice_end_;
  bool cancelled_ = false;
  std::mutex mutex_;
  std::condition_variable turn_changed_;
  bool job_runs_ = false;
  std::thread thread_;
};

} // namespace crema
