#include "actors/modes/strong/script_lines.hpp"

#include <iterator>
#include <utility>

namespace crema {

void script_lines::start(waiting x, std::function<void()> job) {
  if (!idle_)
    idle_ = std::make_unique<sliced_thread>();
  if (idle_->start(std::move(job)))
    return;
  auto& own = lines_[x.op.vnode()];
  own.thread = std::move(idle_);
  own.running = std::move(x);
  ++paused_;
}

vnode_id script_lines::next_turn() {
  auto next = lines_.upper_bound(last_turn_);
  return last_turn_ = (next != lines_.end() ? next : lines_.begin())->first;
}

void script_lines::resume(vnode_id id) {
  auto& own = lines_.at(id);
  if (!own.thread->resume())
    return;
  idle_ = std::move(own.thread);
  --paused_;
  forget_if_empty(id);
}

std::optional<script_lines::waiting> script_lines::take(vnode_id id) {
  if (!has(id) || is_paused(id) || !may_start())
    return std::nullopt;
  auto& behind = lines_.at(id).behind;
  auto first = std::move(behind.front());
  behind.pop_front();
  forget_if_empty(id);
  return first;
}

std::vector<script_lines::waiting> script_lines::take_older(std::chrono::nanoseconds upto) {
  std::vector<waiting> older;
  for (auto own = lines_.begin(); own != lines_.end();) {
    auto& behind = own->second.behind;
    for (; !behind.empty() && behind.front().came <= upto; behind.pop_front())
      older.push_back(std::move(behind.front()));
    own = behind.empty() && !own->second.thread ? lines_.erase(own) : std::next(own);
  }
  return older;
}

std::vector<script_lines::waiting> script_lines::cancel(vnode_id id) {
  auto own = std::move(lines_.extract(id).mapped());
  if (own.thread) {
    own.thread->cancel();
    own.behind.push_front(std::move(own.running));
    --paused_;
  }
  return {std::make_move_iterator(own.behind.begin()), std::make_move_iterator(own.behind.end())};
}

void script_lines::forget_if_empty(vnode_id id) {
  if (lines_.at(id).behind.empty())
    lines_.erase(id);
}

} // namespace crema
