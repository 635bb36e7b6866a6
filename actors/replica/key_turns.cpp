#include "actors/replica/key_turns.hpp"

#include <algorithm>
#include <cassert>

namespace crema {

namespace {

class cancellable_meter final : public work_meter {
public:
  cancellable_meter() : work_meter(sliced_thread::slice_units_max()) {}

private:
  void on_step(uint64_t units) override {
    slices_.charge(units);
    if (sliced_thread::is_cancelled())
      throw sliced_thread::cancelled{};
  }

  sliced_thread::meter slices_;
};

} // namespace

void key_turns::add(job x, const answer_fn& answer) {
  if (!commit_.may_wait()) {
    assert(empty());
    if (x.work)
      x.work(answer);
    if (x.then)
      x.then();
    return;
  }
  bytes_ += job_bytes + x.bytes;
  if (x.is_write)
    ++writes_[x.vnode];
  jobs_.push_back(std::move(x));
}

/// @returns true if the first job has ended.
bool key_turns::run_slice(const answer_fn& answer) {
  if (!jobs_.front().work)
    return true;
  if (!thread_)
    thread_.emplace(now_);
  auto run = [this] {
    cancellable_meter meter;
    pacing scope{&meter};
    jobs_.front().work([this](size_t source, replica_answer a) { answers_.emplace_back(source, std::move(a)); });
  };
  is_paused_ = !(is_paused_ ? thread_->resume() : thread_->start(run));
  for (auto& [source, a] : std::exchange(answers_, {}))
    answer(source, std::move(a));
  return !is_paused_;
}

void key_turns::go_on(const answer_fn& answer) {
  assert(!commit_.waiting());
  auto until = now_() + sliced_thread::slice;
  for (auto left = jobs_.size(); left > 0 && run_slice(answer); left = now_() < until ? left - 1 : 0) {
    auto ended = std::move(jobs_.front());
    jobs_.pop_front();
    bytes_ -= job_bytes + ended.bytes;
    if (ended.is_write && --writes_[ended.vnode] == 0)
      writes_.erase(ended.vnode);
    if (ended.then)
      ended.then();
  }
}

void key_turns::finish_if(const std::function<bool(vnode_id)>& is_affected, const answer_fn& answer) {
  if (std::any_of(jobs_.begin(), jobs_.end(), [&](const job& x) { return x.work && is_affected(x.vnode); }))
    while (!empty())
      go_on(answer);
}

} // namespace crema
