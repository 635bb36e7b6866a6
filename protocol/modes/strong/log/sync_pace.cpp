#include "protocol/modes/strong/log/sync_pace.hpp"

#include "base/tunable.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

void sync_pace::on_writes(node_id node, size_t writes, lease_instant now) {
  if (writes == 0)
    return;
  if (writes_ == 0)
    due_since_ = now;
  writes_ += writes;
  syncs_since_[node] = 0;
}

void sync_pace::on_begun(lease_instant now) {
  constexpr size_t remembered_syncs = 4, misses_max = 4;
  constexpr tunable<size_t> unpaced_syncs{256, 1, 8};
  if (unpaced_ > 0)
    --unpaced_;
  else if (is_paced() && lacks_round())
    ++misses_;
  else if (is_paced() && misses_ > 0)
    --misses_;
  if (misses_ == misses_max) {
    misses_ = 0;
    unpaced_ = unpaced_syncs();
  }
  for (auto x = syncs_since_.begin(); x != syncs_since_.end();)
    x = ++x->second > remembered_syncs ? syncs_since_.erase(x) : std::next(x);
  writes_ = 0;
  began_ = now;
}

void sync_pace::on_ended(lease_instant now) {
  took_ = now - std::exchange(began_, std::nullopt).value_or(now);
  due_since_ = now;
}

std::optional<lease_instant> sync_pace::waits_until() const {
  constexpr std::chrono::nanoseconds wait_max = std::chrono::milliseconds{2};
  if (began_ || !is_paced() || !lacks_round())
    return std::nullopt;
  return due_since_ + std::min(took_, wait_max);
}

bool sync_pace::is_paced() const {
  constexpr tunable<size_t> writes_min{3, 2, 2};
  return unpaced_ == 0 && syncs_since_.size() > 1 && writes_ >= writes_min();
}

bool sync_pace::lacks_round() const {
  return std::any_of(syncs_since_.begin(), syncs_since_.end(), [](const auto& x) { return x.second > 0; });
}

} // namespace crema::protocol::strong
