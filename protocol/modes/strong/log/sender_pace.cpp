#include "protocol/modes/strong/log/sender_pace.hpp"

#include "base/tunable.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

void sender_pace::on_writes(node_id node, size_t writes, lease_instant now) {
  if (writes == 0)
    return;
  if (writes_ == 0)
    due_since_ = now;
  writes_ += writes;
  batches_since_[node] = 0;
}

void sender_pace::on_begun(lease_instant now) {
  constexpr size_t remembered_batches = 4, misses_max = 16;
  constexpr tunable<size_t> unpaced_batches{1024, 1, 8};
  if (unpaced_ > 0)
    --unpaced_;
  else if (is_paced() && lacks_sender())
    ++misses_;
  else if (is_paced() && misses_ > 0)
    --misses_;
  if (misses_ == misses_max) {
    misses_ = 0;
    unpaced_ = unpaced_batches();
  }
  for (auto x = batches_since_.begin(); x != batches_since_.end();)
    x = ++x->second > remembered_batches ? batches_since_.erase(x) : std::next(x);
  writes_ = 0;
  began_ = now;
}

void sender_pace::on_ended(lease_instant now) {
  took_ = now - std::exchange(began_, std::nullopt).value_or(now);
  due_since_ = now;
}

std::optional<lease_instant> sender_pace::waits_until() const {
  constexpr std::chrono::nanoseconds wait_max = std::chrono::milliseconds{2};
  if (began_ || !is_paced() || !lacks_sender())
    return std::nullopt;
  return due_since_ + std::min(took_, wait_max);
}

bool sender_pace::is_paced() const { return unpaced_ == 0 && batches_since_.size() > 1 && writes_ > 1; }

bool sender_pace::lacks_sender() const {
  return any_of(batches_since_, [](const auto& x) { return x.second > 0; });
}

} // namespace crema::protocol::strong
