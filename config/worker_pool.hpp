// Runs jobs on threads of its own, and begins them in the order of their arrival. A further thread is started when a
// job would have to wait.
#pragma once

#include <semaphore.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

namespace crema::config {

/// Thread-safe.
class worker_pool {
public:
  struct on_demand {};

  /// Starts the first thread at once. The destructor finishes all jobs. @param name as for start_thread().
  explicit worker_pool(const char* name, size_t threads_max = 1);
  /// Has one thread, which starts with the first job. The destructor drops the waiting jobs, as stop() does.
  worker_pool(const char* name, on_demand);
  ~worker_pool();
  worker_pool(const worker_pool&) = delete;
  worker_pool& operator=(const worker_pool&) = delete;

  /// @returns false if `waiting_max` jobs wait already, or the pool has stopped.
  bool add(std::function<void()> job, size_t waiting_max = SIZE_MAX);
  /// For jobs that clients cause, which must not pile up.
  bool later(std::function<void()> job) { return add(std::move(job), 1000); }
  /// Drops the waiting jobs and waits for the running ones. May be called twice.
  void stop();
  /// The number of jobs that have not begun.
  size_t waiting() const;
  /// Calls `job(i)` for each i below `count`, and returns when all calls have ended. The caller takes part.
  void run_all(size_t count, const std::function<void(size_t)>& job);

private:
  struct shared_jobs;

  void add_thread();
  void join();
  void take_part(const std::shared_ptr<shared_jobs>& all);
  void run();

  const char* name_;
  size_t threads_max_ = 1;
  bool finishes_jobs_ = false;
  sem_t posted_{}; // A condition variable would need a third system call for each job.
  mutable std::mutex mutex_;
  std::deque<std::function<void()>> jobs_;
  size_t running_ = 0;
  bool is_stopped_ = false;
  std::vector<std::thread> threads_;
};

} // namespace crema::config
