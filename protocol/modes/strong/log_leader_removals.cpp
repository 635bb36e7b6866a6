// The catch-up of an owner whose disk is full. It is sent only the removals that it has missed, because they may be
// what gives it room. Its log does not advance, so the catch-up that follows sends those keys again.
#include "protocol/modes/strong/log_leader.hpp"

#include "protocol/modes/strong/flush_entries.hpp"

#include <algorithm>

namespace crema::protocol::strong {

/// An exhausted owner that the partition tolerates still catches up if it has missed little but removals.
bool log_leader::lacks_room(node_id node, const follower& x, monotonic now) const {
  auto full = full_disks(now);
  auto needs_little = !x.filling && std::max(x.sifted, x.has) == copy_.last() && x.withheld_bytes <= limits_.page_bytes;
  return !x.counts && (full.is_left_out(node) || (full.level_of(node) == disk_level::exhausted && !needs_little));
}

/// Sends nothing if there is nothing to remove. on_time() then looks again.
/// @param keys were changed by entries that only the owner has. It forgets those entries, so it needs these keys now.
void log_leader::send_removals(node_id to, follower& x, const std::vector<std::string>& keys, monotonic now,
                               const send_fn& send) {
  log_message m;
  m.what = log_message::kind::states;
  m.round = x.round;
  m.after = x.has;
  m.until = copy_.last();
  if (x.filling)
    m.range = key_range{x.filled_to, x.filled_to, false};
  for (const auto& key : keys)
    m.states.push_back({key, store_.read(key)});
  std::set<std::string> known{keys.begin(), keys.end()};
  size_t bytes = 0;
  auto misses_purge = false;
  auto bytes_max = next_page_bytes(x);
  copy_.scan_log(std::max(x.sifted, x.has), [&](position at, std::string_view record) {
    misses_purge = misses_purge || is_purge(record);
    for (const auto& key : decode_log_record(record).value_or(log_record{}).keys) {
      if (!known.insert(key).second)
        continue;
      auto size = store_.read(key).size();
      if (size == 0)
        m.states.push_back({key, {}});
      x.withheld_bytes += size;
      bytes += size;
    }
    x.sifted = at;
    return (bytes += record.size()) <= bytes_max;
  });
  if (misses_purge && !(x.filling && x.filled_to.empty())) { // A full copy begins by dropping all that the owner has.
    x.drops_copy = true;
    return lead(to, x, now, send);
  }
  x.what = follower::stage::copying;
  x.heard.reset(); // The log is kept for it no longer than for an absent owner.
  x.asked = m.states.empty() ? std::nullopt : std::optional{now};
  if (x.asked)
    send(to, m);
}

} // namespace crema::protocol::strong
