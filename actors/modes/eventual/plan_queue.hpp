// Plans the large writes of crdt buckets in slices, in order, so that the coordinator's lane serves others meanwhile.
// The operations that wait for a plan drive the queue. Their number and bytes are bounded by the request table.
#pragma once

#include "base/pacing.hpp"
#include "commands/scripting/sliced_thread.hpp"

#include <deque>
#include <memory>

namespace crema {

class plan_queue {
public:
  using time = sliced_thread::time;
  /// A job must own all that it uses, because its operation can end while the job is paused.
  using job = std::function<void()>;

  explicit plan_queue(const std::function<lease_instant()>& now) : now_(now), thread_(now) {}

  /// A job that loses its owner before it starts is skipped.
  void add(std::weak_ptr<job> x) { jobs_.push_back(std::move(x)); }

  /// Runs at most one slice per event, and none right after the last. @param event the time of the coordinator's event.
  void advance(time event) {
    constexpr int slice_per_rest = 8;
    auto began = now_();
    if (began < rested_at_ || std::exchange(last_event_, event) == event)
      return;
    is_idle_ = is_idle_ ? thread_.start([this] { run_jobs(); }) : thread_.resume();
    auto ended = now_();
    rested_at_ = ended + std::min<time>(ended - began, sliced_thread::slice) / slice_per_rest;
  }

private:
  void run_jobs() {
    sliced_thread::meter meter;
    pause_scope scope{meter};
    pacing passes{&meter};
    for (; !jobs_.empty() && !sliced_thread::is_cancelled(); jobs_.pop_front()) {
      sliced_thread::pause_if_due();
      if (auto next = jobs_.front().lock())
        (*next)();
    }
  }

  std::function<lease_instant()> now_;
  std::deque<std::weak_ptr<job>> jobs_;
  lease_instant rested_at_{};
  std::optional<time> last_event_;
  bool is_idle_ = true;
  sliced_thread thread_; // Last, because its destructor finishes the running job.
};

} // namespace crema
