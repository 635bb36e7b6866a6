#include "protocol/modes/strong/expiry_sweep.hpp"

#include "protocol/data/object.hpp"

#include <algorithm>

namespace crema::protocol::strong {

void sweep_expired(replica_parts& replica, primary_keys* keys, wall_time wall) {
  constexpr tunable<size_t> keys_of_partition_max{200, 1, 2}, keys_of_bucket_max{2000, 1, 2};
  constexpr tunable<uint64_t> again_ms{5000, 100, 2000}; // For keys that the primary has not removed yet.
  if (!wall.confirmed || wall.ms < replica.copy.next_due_ms())
    return;
  auto keys_max = replica.settings.is_whole_bucket() ? keys_of_bucket_max() : keys_of_partition_max();
  std::vector<std::pair<uint64_t, std::string>> due;
  auto next = UINT64_MAX;
  replica.store.scan_due(UINT64_MAX, [&](uint64_t due_ms, const std::string& key) {
    next = due_ms;
    if (due_ms > wall.ms || due.size() == keys_max)
      return false;
    due.emplace_back(due_ms, key);
    next = UINT64_MAX;
    return true;
  });
  auto waits = false;
  for (const auto& [due_ms, key] : due) {
    auto object = replica.store.read(key);
    if (auto x = decode_lww(object); !x || x->expires_at != due_ms) {
      replica.store.remove_due(due_ms, key);
      continue;
    }
    if (keys != nullptr && keys->open.keys().count(key) == 0)
      keys->remove_expired(key);
    waits = true;
  }
  replica.copy.set_next_due(waits ? std::min(next, wall.ms + again_ms()) : next);
}

} // namespace crema::protocol::strong
