// Runs jobs on threads of its own, and begins them in the order of their arrival. One thread always exists. The others
// are started when jobs would have to wait.
#pragma once

#include <semaphore.h>

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

namespace crema::storage {

/// Thread-safe.
class worker_pool {
public:
  /// @param name of its threads, as in config::start_thread.
  explicit worker_pool(const char* name, size_t threads_max = 1);
  /// Finishes all jobs.
  ~worker_pool();
  worker_pool(const worker_pool&) = delete;
  worker_pool& operator=(const worker_pool&) = delete;

  void add(std::function<void()> job);
  /// The number of jobs that have not begun.
  size_t waiting() const;
  /// Calls `job(i)` for each i below `count`, and returns when all calls have ended. The caller takes part.
  void run_all(size_t count, const std::function<void(size_t)>& job);

private:
  struct shared_jobs;

  void start_thread();
  void take_part(const std::shared_ptr<shared_jobs>& all);
  void run();

  const char* name_;
  const size_t threads_max_;
  sem_t posted_{}; // A condition variable would need a third system call for each job.
  mutable std::mutex mutex_;
  std::deque<std::function<void()>> jobs_;
  size_t running_ = 0;
  std::vector<std::thread> threads_;
};

} // namespace crema::storage
