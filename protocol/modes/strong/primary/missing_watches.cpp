#include "protocol/modes/strong/primary/missing_watches.hpp"

namespace crema::protocol::strong {

/// Only a new key displaces others, so the check of an EXEC forgets none of the keys that it has yet to compare.
timestamp missing_watches::version_of(uint64_t key_hash, timestamp fresh, uint64_t now_ms, bool is_whole_bucket) {
  if (auto known = keys_.find(key_hash); known != keys_.end()) {
    known->second.asked_ms = now_ms;
    return known->second.version;
  }
  if (keys_.size() >= (is_whole_bucket ? few_in_bucket() : few_in_partition()))
    forget_old(now_ms);
  if (keys_.size() >= keys_max())
    keys_ = {};
  keys_.emplace(key_hash, watch{fresh, now_ms});
  return fresh;
}

/// A sweep visits every key, so at most three are made in age_max.
void missing_watches::forget_old(uint64_t now_ms) {
  auto age_ms = static_cast<uint64_t>(age_max().count());
  if (now_ms >= swept_ms_ && now_ms < swept_ms_ + age_ms / 3)
    return;
  swept_ms_ = now_ms;
  std::erase_if(keys_, [&](const auto& x) { return x.second.asked_ms + age_ms <= now_ms; });
}

} // namespace crema::protocol::strong
