// Runs slow jobs one after the other, so that they do not hold a thread that serves clients.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

namespace crema::config {

/// Thread-safe. The thread starts with the first job.
class job_thread {
public:
  static constexpr size_t waiting_max = 1000;

  /// @param name as for start_thread().
  explicit job_thread(const char* name) : name_(name) {}
  ~job_thread() { stop(); }
  job_thread(const job_thread&) = delete;
  job_thread& operator=(const job_thread&) = delete;

  /// @returns false if too many jobs wait, or the thread has stopped.
  bool later(std::function<void()> job);
  /// Drops the waiting jobs and waits for the running one. May be called twice.
  void stop();

private:
  void run();

  const char* name_;
  std::mutex mutex_;
  std::condition_variable news_;
  std::deque<std::function<void()>> jobs_;
  bool ends_ = false;
  std::thread thread_;
};

} // namespace crema::config
