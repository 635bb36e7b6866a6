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
    x.work(answer);
    if (x.then)
      x.then();
    return;
  }
  bytes_ += job_bytes + x.bytes;
  if (x.is_write)
    ++writes_[x.vnode];
  auto& at = lines_[x.vnode.bucket];
  at.bytes += job_bytes + x.bytes;
  at.jobs.emplace_back(++added_, std::move(x));
}

void key_turns::run_between(std::function<void()> work) {
  if (empty())
    return work();
  between_.emplace_back(added_, std::move(work));
}

bool key_turns::is_full(bucket_id bucket) const {
  constexpr size_t shares = 16;
  auto at = lines_.find(bucket);
  return bytes_ > bytes_max() && at != lines_.end() && at->second.bytes > bytes_max() / shares;
}

bool key_turns::holds(vnode_id id) const {
  auto at = lines_.find(id.bucket);
  return at != lines_.end() &&
         ((at->second.thread && at->second.jobs.front().second.vnode == id) || writes_.contains(id));
}

void key_turns::go_on(const answer_fn& answer) {
  assert(!commit_.waiting());
  auto until = now_() + sliced_thread::slice;
  auto left = added_ - ended_ + between_.size();
  while (left > 0 && take_turn(answer))
    left = now_() < until ? left - 1 : 0;
}

/// @returns false if a job has used up its slice. @pre !empty()
bool key_turns::take_turn(const answer_fn& answer) {
  size_t paused = 0;
  auto is_between_due = !between_.empty();
  for (const auto& [bucket, at] : lines_) {
    paused += at.thread ? 1 : 0;
    is_between_due = is_between_due && at.jobs.front().first > between_.front().first;
  }
  if (is_between_due && paused == 0) {
    auto work = std::move(between_.front().second);
    between_.pop_front();
    work();
    return true;
  }
  auto may_run = [may_start = !is_between_due && paused < paused_max](const auto& x) {
    return may_start || x.second.thread;
  };
  auto next = std::find_if(lines_.upper_bound(last_served_), lines_.end(), may_run);
  if (next == lines_.end())
    next = std::find_if(lines_.begin(), lines_.end(), may_run);
  assert(next != lines_.end());
  last_served_ = next->first;
  if (!run_slice(next->second, answer))
    return false;
  end_job(last_served_);
  return true;
}

/// @returns true if the first job has ended.
bool key_turns::run_slice(line& at, const answer_fn& answer) {
  auto is_paused = at.thread != nullptr;
  if (!is_paused)
    at.thread = idle_thread_ ? std::exchange(idle_thread_, nullptr) : std::make_unique<sliced_thread>(now_);
  auto run = [this, &first = at.jobs.front().second] {
    cancellable_meter meter;
    pacing scope{&meter};
    first.work([this](size_t source, replica_answer a) { answers_.emplace_back(source, std::move(a)); });
  };
  auto has_ended = is_paused ? at.thread->resume() : at.thread->start(run);
  if (has_ended)
    idle_thread_ = std::move(at.thread);
  for (auto& [source, a] : std::exchange(answers_, {}))
    answer(source, std::move(a));
  return has_ended;
}

void key_turns::end_job(bucket_id bucket) {
  auto& at = lines_.at(bucket);
  auto ended = std::move(at.jobs.front().second);
  at.jobs.pop_front();
  at.bytes -= job_bytes + ended.bytes;
  bytes_ -= job_bytes + ended.bytes;
  ++ended_;
  if (at.jobs.empty())
    lines_.erase(bucket);
  if (ended.is_write && --writes_[ended.vnode] == 0)
    writes_.erase(ended.vnode);
  if (ended.then)
    ended.then();
}

void key_turns::finish_if(const std::function<bool(vnode_id)>& is_affected, const answer_fn& answer) {
  auto has_affected = [&](const auto& at) {
    const auto& jobs = at.second.jobs;
    return any_of(jobs, [&](const auto& x) { return is_affected(x.second.vnode); });
  };
  if (any_of(lines_, has_affected))
    while (!empty())
      go_on(answer);
}

} // namespace crema
