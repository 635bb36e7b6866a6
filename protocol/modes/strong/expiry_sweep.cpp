#include "protocol/modes/strong/expiry_sweep.hpp"

#include "base/pause_point.hpp"
#include "protocol/data/object.hpp"

#include <algorithm>

namespace crema::protocol::strong {

/// The primary meets each entry twice: it removes the key, and drops the entry once that removal is stored.
bool sweep_expired(replica_parts& replica, primary_keys* keys, wall_time wall, size_t keys_max) {
  constexpr tunable<uint64_t> again_ms{1000, 100, 2000}; // For keys whose removal has not been stored yet.
  constexpr size_t name_bytes_per_key = 512, bytes_per_key = 4096;
  auto& queue = replica.copy.deadlines();
  queue.added = 0;
  if (!wall.confirmed || wall.ms < queue.look_at_ms)
    return false;
  std::vector<log_store::due_key> due;
  log_store::due_key next{UINT64_MAX, {}};
  size_t bytes = 0;
  replica.store.scan_due(queue.first, [&](uint64_t due_ms, const std::string& key) {
    auto takes = due_ms <= wall.ms && due.size() < 2 * keys_max && bytes < keys_max * name_bytes_per_key;
    (takes ? due.emplace_back() : next) = {due_ms, key};
    bytes += key.size();
    pause_point();
    return takes;
  });
  queue.first = next;
  size_t waiting = 0;
  bytes = 0;
  for (const auto& x : due) {
    if (waiting == (keys != nullptr ? keys_max : 1) || bytes >= keys_max * bytes_per_key) {
      next = x;
      break;
    }
    const auto& [due_ms, key] = x;
    auto object = replica.store.read(key);
    bytes += object.size();
    pause_point(object.size());
    if (auto stored = decode_lww(object); !stored || stored->expires_at != due_ms) {
      replica.store.remove_due(due_ms, key);
      continue;
    }
    if (waiting++ == 0)
      queue.first = x;
    if (keys != nullptr && keys->open.keys().count(key) == 0)
      keys->remove_expired(key);
  }
  queue.first = std::min(queue.first, next);
  queue.look_at_ms = next.first;
  if (waiting > 0)
    queue.look_at_ms = std::min(keys != nullptr ? next.first : UINT64_MAX, wall.ms + again_ms());
  return queue.look_at_ms <= wall.ms;
}

} // namespace crema::protocol::strong
