#include "protocol/modes/strong/transactions/hot_keys.hpp"

#include "protocol/modes/strong/eviction/victim_pool.hpp"
#include "protocol/modes/strong/transactions/request_plan.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

void hot_keys::add(uint64_t hash, monotonic now) {
  auto has_fewer_uses = [](const auto& a, const auto& b) { return a.second.uses < b.second.uses; };
  if (hints_.size() >= hints_max() && !hints_.contains(hash))
    hints_.erase(std::min_element(hints_.begin(), hints_.end(), has_fewer_uses));
  hints_[hash].until = now + kept_for();
}

const std::string* hot_keys::choose(const request& x, monotonic now, bool needs_own_key) {
  age(now);
  hashed_keys keys;
  for (const auto* key : group_keys::of(x).keys)
    keys.emplace_back(hash_of_key(*key), key);
  const auto* hinted = most_used(keys, now);
  if (!needs_own_key && spread_entanglement(keys, now))
    return &common_home;
  return hinted != nullptr ? hinted : first_recurring(keys, now);
}

/// Among keys with similar counts the lowest hash wins, so that all nodes agree.
const std::string* hot_keys::most_used(const hashed_keys& keys, monotonic now) {
  constexpr unsigned reversals_max = 2; // Keys that always go together also swap places, but only at first.
  std::map<uint64_t, const std::string*> hinted;
  uint64_t most_uses = 0;
  for (auto [hash, key] : keys)
    if (auto found = hints_.find(hash); found != hints_.end() && hinted.emplace(hash, key).second)
      most_uses = std::max(most_uses, ++found->second.uses);
  const std::string* chosen = nullptr;
  for (auto [hash, key] : hinted) {
    auto& one = hints_.at(hash);
    auto wins = chosen == nullptr && 3 * one.uses >= 2 * most_uses;
    chosen = wins ? key : chosen;
    if (std::exchange(one.was_passed_over, !wins) && wins && ++reversals_ > reversals_max)
      entangled_[hash % entangled_.size()] = {hash, now + kept_for()};
  }
  return chosen;
}

const std::string* hot_keys::first_recurring(const hashed_keys& keys, monotonic now) {
  constexpr std::chrono::milliseconds gap_max{100}, presumed_for{500};
  auto found = std::find_if(keys.begin(), keys.end(), [&](const auto& key) {
    const auto& x = bursts_[key.first % bursts_.size()];
    return x.hash == key.first && now < std::min(x.until, x.began + presumed_for);
  });
  for (auto [hash, key] : keys)
    if (auto& x = bursts_[hash % bursts_.size()]; x.until <= now)
      x = {hash, now, now + gap_max};
    else if (x.hash == hash)
      x.until = now + gap_max;
  return found != keys.end() ? found->second : nullptr;
}

bool hot_keys::spread_entanglement(const hashed_keys& keys, monotonic now) {
  auto until = now;
  for (auto [hash, key] : keys)
    if (const auto& x = entangled_[hash % entangled_.size()]; x.hash == hash)
      until = std::max(until, x.until);
  if (until == now)
    return false;
  for (auto [hash, key] : keys)
    entangled_[hash % entangled_.size()] = {hash, until};
  return true;
}

void hot_keys::age(monotonic now) {
  if (now < next_aging_)
    return;
  next_aging_ = now + std::chrono::seconds{1};
  reversals_ /= 2;
  for (auto x = hints_.begin(); x != hints_.end();) {
    x->second.uses /= 2;
    x = x->second.until <= now ? hints_.erase(x) : std::next(x);
  }
}

} // namespace crema::protocol::strong
