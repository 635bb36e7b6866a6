#include "actors/modes/strong/sliced_requests.hpp"

#include <iterator>
#include <utility>

namespace crema {

void sliced_requests::start(waiting x, std::function<void()> job) {
  if (!idle_)
    idle_ = std::make_unique<sliced_thread>();
  if (idle_->start(std::move(job)))
    return;
  auto& own = sliced_[x.op.vnode()];
  own.thread = std::move(idle_);
  own.running = std::move(x);
  ++paused_;
}

vnode_id sliced_requests::next_turn() {
  auto next = sliced_.upper_bound(last_turn_);
  return last_turn_ = (next != sliced_.end() ? next : sliced_.begin())->first;
}

void sliced_requests::resume(vnode_id id) {
  auto& own = sliced_.at(id);
  if (!own.thread->resume())
    return;
  idle_ = std::move(own.thread);
  --paused_;
  forget_if_empty(id);
}

std::optional<sliced_requests::waiting> sliced_requests::take(vnode_id id) {
  if (!has(id) || is_paused(id) || !may_start())
    return std::nullopt;
  auto& behind = sliced_.at(id).behind;
  auto first = std::move(behind.front());
  behind.pop_front();
  forget_if_empty(id);
  return first;
}

std::vector<sliced_requests::waiting> sliced_requests::take_older(std::chrono::nanoseconds upto) {
  std::vector<waiting> older;
  for (auto own = sliced_.begin(); own != sliced_.end();) {
    auto& behind = own->second.behind;
    for (; !behind.empty() && behind.front().came <= upto; behind.pop_front())
      older.push_back(std::move(behind.front()));
    own = behind.empty() && !own->second.thread ? sliced_.erase(own) : std::next(own);
  }
  return older;
}

std::vector<sliced_requests::waiting> sliced_requests::cancel(vnode_id id) {
  auto own = std::move(sliced_.extract(id).mapped());
  if (own.thread) {
    own.thread->cancel();
    own.behind.push_front(std::move(own.running));
    --paused_;
  }
  return {std::make_move_iterator(own.behind.begin()), std::make_move_iterator(own.behind.end())};
}

void sliced_requests::forget_if_empty(vnode_id id) {
  if (sliced_.at(id).behind.empty())
    sliced_.erase(id);
}

} // namespace crema
