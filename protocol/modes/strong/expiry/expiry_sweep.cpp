#include "protocol/modes/strong/expiry/expiry_sweep.hpp"

#include "base/pause_point.hpp"
#include "protocol/data/object.hpp"
#include "protocol/modes/strong/expiry/field_expiry.hpp"

#include <algorithm>

namespace crema::protocol::strong {

namespace {

/// The primary's work on the keys of one step.
struct key_sweep {
  uint64_t now_ms;
  size_t fields_left;
  bool has_fields_left = false; ///< Some expired fields were left for the next step.
  bool meets_locks = false;

  bool is_due(const entry& x) const {
    return expired(deadlines_of(x).due_at, now_ms) || has_future_horizon(x.type, x.value, now_ms);
  }

  void visit(primary_keys& keys, const std::string& key, const lww_view& stored) {
    constexpr tunable<size_t> fields_of_hash_max{1000, 1, 3};
    auto open = keys.open.keys().find(key);
    auto x = open != keys.open.keys().end() ? open->second : open_entry::change{entry_of(stored), stored.time};
    if (!x.holds || !is_due(*x.holds))
      return;
    if (keys.locks.is_locked(key)) {
      meets_locks = true;
      return;
    }
    if (expired(deadlines_of(*x.holds).ends_at, now_ms))
      return keys.remove_expired(key, *x.holds);
    auto freed = sweep_fields(keys, key, x, now_ms, std::min(fields_left, fields_of_hash_max()));
    auto is_damaged = freed == 0 && fields_left > 0;
    has_fields_left = has_fields_left || (!is_damaged && is_due(*x.holds));
    fields_left -= freed;
  }
};

/// As log_store::try_load, for the next group after the first `loaded` keys, which it adds to that number. A step may
/// end at any key, so the groups begin small.
bool load_group(log_store& store, const std::vector<log_store::due_key>& due, size_t& loaded) {
  constexpr size_t group_max = 32;
  std::vector<std::string_view> keys;
  for (auto end = std::min(loaded + std::clamp<size_t>(loaded, 1, group_max), due.size()); loaded < end; ++loaded)
    keys.emplace_back(due[loaded].second);
  return store.try_load(keys);
}

} // namespace

void sweep_soon(replica_parts& replica, const std::string& key, uint64_t now_ms) {
  constexpr uint64_t shared_ms = 60'000; // The calls within this time make one entry.
  auto due_ms = now_ms - now_ms % shared_ms;
  replica.store.add_due(due_ms, key);
  replica.copy.deadlines().on_added(due_ms);
}

/// The primary meets each entry twice: it removes the key, and drops the entry once that removal is stored.
bool sweep_expired(replica_parts& replica, primary_keys* keys, wall_time wall, size_t keys_max, size_t fields_max,
                   bool is_chore) {
  constexpr tunable<uint64_t> again_ms{1000, 100, 2000}; // For keys whose removal has not been stored yet.
  constexpr size_t name_bytes_per_key = 512, bytes_per_key = 4096;
  auto& queue = replica.copy.deadlines();
  if (!wall.confirmed || wall.ms < queue.look_at_ms)
    return false;
  std::vector<log_store::due_key> due;
  log_store::due_key next{UINT64_MAX, {}};
  size_t bytes = 0;
  auto take = [&](uint64_t due_ms, const std::string& key) {
    auto takes = due_ms <= wall.ms && due.size() < 2 * keys_max && bytes < keys_max * name_bytes_per_key;
    (takes ? due.emplace_back() : next) = {due_ms, key};
    bytes += key.size();
    pause_point();
    return takes;
  };
  if (!is_chore)
    replica.store.scan_due(queue.first, take);
  else if (!replica.store.try_scan_due(queue.first, take))
    return true;
  queue.first = next;
  key_sweep sweep{wall.ms, fields_max};
  auto changed = keys != nullptr ? keys->open.keys().size() : 0;
  size_t waiting = 0, loaded = 0;
  auto is_cold = false;
  bytes = 0;
  for (const auto& x : due) {
    auto is_full = waiting == (keys != nullptr ? keys_max : 1) || bytes >= keys_max * bytes_per_key;
    is_cold = !is_full && is_chore && &x == due.data() + loaded && !load_group(replica.store, due, loaded);
    if (is_full || is_cold) {
      next = x;
      break;
    }
    const auto& [due_ms, key] = x;
    auto object = replica.store.read(key);
    bytes += object.size();
    pause_point(object.size());
    auto stored = decode_lww(object);
    if (!stored ||
        (deadlines_of(*stored).due_at != due_ms && !has_future_horizon(type_of(*stored), stored->value, wall.ms))) {
      replica.store.remove_due(due_ms, key);
      queue.on_removed(1);
      continue;
    }
    if (waiting++ == 0)
      queue.first = x;
    if (keys != nullptr)
      sweep.visit(*keys, key, *stored);
  }
  queue.first = std::min(queue.first, next);
  queue.look_at_ms = next.first;
  if (waiting > 0)
    queue.look_at_ms = std::min(keys != nullptr ? next.first : UINT64_MAX, wall.ms + again_ms());
  auto is_stuck = sweep.meets_locks && keys != nullptr && keys->open.keys().size() == changed; // Until the next tick.
  auto has_keys_left = queue.look_at_ms <= wall.ms && !is_stuck;
  if (sweep.has_fields_left || sweep.meets_locks)
    queue.look_at_ms = std::min(queue.look_at_ms, wall.ms);
  return is_cold || has_keys_left || (sweep.has_fields_left && fields_max > 0);
}

} // namespace crema::protocol::strong
