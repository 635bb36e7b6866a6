#include "storage/sync_queue.hpp"

#include <algorithm>
#include <chrono>
#include <future>
#include <iterator>
#include <memory>
#include <thread>
#include <utility>

namespace crema::storage {

namespace {

/// A released replica asks for its next sync within moments. If that sync had begun just before, the replica would wait
/// for two. So a slow disk pauses for a small part of a sync.
std::chrono::milliseconds pause_after_sync(std::chrono::nanoseconds took) {
  constexpr std::chrono::milliseconds pause_max{10};
  return std::min(std::chrono::duration_cast<std::chrono::milliseconds>(took / 16), pause_max);
}

} // namespace

sync_queue::sync_queue(std::function<uint64_t()> written, std::function<status(uint64_t)> sync)
    : written_(std::move(written)), sync_(std::move(sync)), synced_(written_()) {}

sync_queue::~sync_queue() {
  std::unique_lock lock{mutex_};
  ended_.wait(lock, [this] { return !is_running_; });
}

status sync_queue::sync() {
  auto outcome = std::make_shared<std::promise<status>>();
  auto released = outcome->get_future();
  if (enqueue([outcome](status x) { outcome->set_value(std::move(x)); }))
    run();
  return released.get();
}

void sync_queue::sync_later(done_fn done) {
  if (enqueue(std::move(done)))
    thread_.add([this] { run(); });
}

bool sync_queue::enqueue(done_fn done) {
  auto position = written_();
  std::unique_lock lock{mutex_};
  if (position <= synced_) { // An idle node leaves its disk in peace.
    lock.unlock();
    if (done)
      done({});
    return false;
  }
  wanted_ = std::max(wanted_, position);
  if (done)
    waiters_.push_back({position, std::move(done)});
  return !std::exchange(is_running_, true);
}

void sync_queue::run() {
  auto began = std::chrono::steady_clock::now();
  auto covered = written_();
  auto outcome = sync_(covered);
  std::unique_lock lock{mutex_};
  if (outcome.ok())
    synced_ = covered;
  auto first = std::partition(waiters_.begin(), waiters_.end(), [&](const waiter& x) { return x.position > covered; });
  std::vector<waiter> released{std::make_move_iterator(first), std::make_move_iterator(waiters_.end())};
  waiters_.erase(first, waiters_.end());
  is_running_ = wanted_ > covered;
  if (is_running_) {
    auto took = released.empty() ? std::chrono::nanoseconds{} : std::chrono::steady_clock::now() - began;
    thread_.add([this, pause = pause_after_sync(took)] {
      std::this_thread::sleep_for(pause);
      run();
    });
  } else {
    ended_.notify_all();
  }
  lock.unlock();
  for (auto& x : released)
    x.done(outcome);
}

} // namespace crema::storage
