#include "config/worker_pool.hpp"

#include "config/start_thread.hpp"

#include <algorithm>
#include <atomic>
#include <future>
#include <system_error>

namespace crema::config {

worker_pool::worker_pool(const char* name, on_demand) : name_(name) {
  ::sem_init(&posted_, 0, 0); // Fails only for a count that is too large.
}

worker_pool::worker_pool(const char* name, size_t threads_max) : worker_pool(name, on_demand{}) {
  threads_max_ = threads_max;
  finishes_jobs_ = true;
  add_thread();
}

worker_pool::~worker_pool() {
  finishes_jobs_ ? join() : stop();
  ::sem_destroy(&posted_);
}

void worker_pool::stop() {
  std::unique_lock lock{mutex_};
  is_stopped_ = true;
  jobs_.clear();
  lock.unlock();
  join();
}

/// A thread ends when it is woken and finds no job.
void worker_pool::join() {
  for (size_t i = 0; i < threads_.size(); ++i)
    ::sem_post(&posted_);
  for (auto& x : threads_)
    if (x.joinable())
      x.join();
}

void worker_pool::add_thread() {
  threads_.push_back(start_thread(name_, [this] { run(); }));
}

bool worker_pool::add(std::function<void()> job, size_t waiting_max) {
  std::unique_lock lock{mutex_};
  if (is_stopped_ || jobs_.size() >= waiting_max)
    return false;
  try {
    if (threads_.size() < std::min(running_ + jobs_.size() + 1, threads_max_))
      add_thread();
  } catch (const std::system_error&) { // The system allows no more threads, so the others share the jobs.
    if (threads_.empty())
      throw;
  }
  jobs_.push_back(std::move(job));
  lock.unlock();
  ::sem_post(&posted_);
  return true;
}

size_t worker_pool::waiting() const {
  std::lock_guard lock{mutex_};
  return jobs_.size();
}

struct worker_pool::shared_jobs {
  size_t count;
  const std::function<void(size_t)>& job; // Valid until all have ended.
  std::atomic<size_t> begun{0}, ended{0}, threads{1};
  std::promise<void> done{};
};

void worker_pool::run_all(size_t count, const std::function<void(size_t)>& job) {
  if (count == 0)
    return;
  std::shared_ptr<shared_jobs> all{new shared_jobs{count, job}};
  auto done = all->done.get_future();
  take_part(all);
  done.wait();
}

/// Each thread calls two more before its first job. So few are woken for jobs that turn out to be quick.
void worker_pool::take_part(const std::shared_ptr<shared_jobs>& all) {
  auto calls_left = 2;
  for (auto i = all->begun++; i < all->count; i = all->begun++) {
    for (; calls_left > 0 && all->threads++ < std::min(all->count, threads_max_); --calls_left)
      add([this, all] { take_part(all); });
    all->job(i);
    if (++all->ended == all->count)
      all->done.set_value();
  }
}

void worker_pool::run() {
  for (;;) {
    if (::sem_wait(&posted_) != 0) // A signal has interrupted it.
      continue;
    std::unique_lock lock{mutex_};
    if (jobs_.empty())
      return;
    auto job = std::move(jobs_.front());
    jobs_.pop_front();
    ++running_;
    lock.unlock();
    job();
    job = nullptr; // Its captures are destroyed without the lock.
    lock.lock();
    --running_;
  }
}

} // namespace crema::config
