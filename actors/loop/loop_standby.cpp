#include "actors/loop/loop_standby.hpp"

#include "config/start_thread.hpp"

namespace crema {

loop_standby::loop_standby(run_fn run, std::function<void()> wake)
    : run_(std::move(run)), wake_(std::move(wake)),
      thread_(config::start_thread("crema-standby", [this] { watch(); })) {}

loop_standby::~loop_standby() {
  {
    std::lock_guard lock{mutex_};
    stops_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

void loop_standby::cover(const std::function<void()>& call) {
  std::unique_lock lock{mutex_};
  ++calls_;
  is_in_call_ = true;
  auto was_parked = is_parked_;
  lock.unlock();
  if (was_parked)
    changed_.notify_all();
  call();
  lock.lock();
  is_in_call_ = false;
  if (!has_loop_)
    return;
  is_relieved_ = true;
  wake_();
  changed_.wait(lock, [this] { return !has_loop_; });
}

void loop_standby::watch() {
  for (std::unique_lock lock{mutex_}; !stops_;) {
    auto seen = calls_;
    lock.unlock();
    std::this_thread::sleep_for(interval);
    lock.lock();
    if (calls_ != seen)
      continue;
    if (is_in_call_) {
      has_loop_ = true;
      is_relieved_ = false;
      lock.unlock();
      run_(is_relieved_);
      lock.lock();
      has_loop_ = false;
      changed_.notify_all();
    }
    is_parked_ = true;
    changed_.wait(lock, [&] { return stops_ || calls_ != seen; });
    is_parked_ = false;
  }
}

} // namespace crema
