#include "protocol/modes/strong/transactions/hot_keys.hpp"

#include "protocol/modes/strong/eviction/victim_pool.hpp"
#include "protocol/modes/strong/transactions/request_plan.hpp"

#include <algorithm>

namespace crema::protocol::strong {

void hot_keys::add(uint64_t hash, monotonic now) {
  auto has_fewer_uses = [](const auto& a, const auto& b) { return a.second.uses < b.second.uses; };
  if (hints_.size() >= hints_max() && hints_.count(hash) == 0)
    hints_.erase(std::min_element(hints_.begin(), hints_.end(), has_fewer_uses));
  hints_[hash].until = now + kept_for();
}

/// The key with the most uses wins. Among keys with similar counts the lowest hash wins, so that all nodes agree.
const std::string* hot_keys::choose(const request& x, monotonic now) {
  age(now);
  std::map<uint64_t, const std::string*> hinted;
  uint64_t most_uses = 0;
  auto keys = group_keys::of(x).keys;
  for (const auto* key : keys)
    if (auto found = hints_.find(hash_of_key(*key)); found != hints_.end() && hinted.emplace(found->first, key).second)
      most_uses = std::max(most_uses, ++found->second.uses);
  for (auto [hash, key] : hinted)
    if (3 * hints_.at(hash).uses >= 2 * most_uses)
      return key;
  return first_recurring(keys, now);
}

const std::string* hot_keys::first_recurring(const std::vector<const std::string*>& keys, monotonic now) {
  constexpr std::chrono::milliseconds gap_max{100}, presumed_for{500};
  auto is_recurring = [&](const std::string* key) {
    auto hash = hash_of_key(*key);
    const auto& x = bursts_[hash % bursts_.size()];
    return x.hash == hash && now < std::min(x.until, x.began + presumed_for);
  };
  auto found = std::find_if(keys.begin(), keys.end(), is_recurring);
  for (const auto* key : keys) {
    auto hash = hash_of_key(*key);
    if (auto& x = bursts_[hash % bursts_.size()]; x.until <= now)
      x = {hash, now, now + gap_max};
    else if (x.hash == hash)
      x.until = now + gap_max;
  }
  return found != keys.end() ? *found : nullptr;
}

void hot_keys::age(monotonic now) {
  if (now < next_aging_)
    return;
  next_aging_ = now + std::chrono::seconds{1};
  for (auto x = hints_.begin(); x != hints_.end();) {
    x->second.uses /= 2;
    x = x->second.until <= now ? hints_.erase(x) : std::next(x);
  }
}

} // namespace crema::protocol::strong
