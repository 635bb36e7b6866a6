#include "config/job_thread.hpp"

#include "config/start_thread.hpp"

#include <utility>

namespace crema::config {

bool job_thread::later(std::function<void()> job) {
  std::lock_guard lock{mutex_};
  if (ends_ || jobs_.size() >= waiting_max)
    return false;
  jobs_.push_back(std::move(job));
  if (!thread_.joinable())
    thread_ = start_thread(name_, [this] { run(); });
  news_.notify_one();
  return true;
}

void job_thread::stop() {
  {
    std::lock_guard lock{mutex_};
    ends_ = true;
    jobs_.clear();
  }
  news_.notify_one();
  if (thread_.joinable())
    thread_.join();
}

void job_thread::run() {
  std::unique_lock lock{mutex_};
  while (!ends_) {
    if (jobs_.empty()) {
      news_.wait(lock);
      continue;
    }
    auto next = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    next();
    lock.lock();
  }
}

} // namespace crema::config
