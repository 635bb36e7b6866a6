// Measures and shrinks the tombstones that wait for an absent member. Both passes keep a cursor for each vnode, so they
// read an entry of its queue only once.
#include "actors/replica/tombstone_gc.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace crema {

bool tombstone_gc::empty_expired(const answer_fn& answer) {
  constexpr uint64_t clocks_apart_ms = 5000;
  constexpr size_t bytes_max = size_t{16} << 20;
  if ((absent_ <= protocol::absence::expelled && env_->shared->disks.own() < protocol::disk_level::low) ||
      !env_->time_is_confirmed())
    return false;
  commit_.write_now(answer); // The reads below must see every pending write.
  auto now_ms = env_->wall_ms() - clocks_apart_ms;
  std::set<std::pair<vnode_id, std::string>> touched;
  size_t looked = 0, bytes = 0;
  auto has_time = [&] { return looked < clean_at_once() && bytes < bytes_max; };
  for (auto& entry : vnodes_.all()) {
    auto& at = entry.second;
    // The renewal of a convergent key does not carry the content, and the absent member may have one.
    if (!at.has_due_entries || at.copying || !at.whole() || at.node.rule() == conflict_rule::crdt || !has_time())
      continue;
    noting_sink sink{commit_.batch(), at};
    auto look_at = [&](timestamp due, std::string_view key) {
      ++looked;
      at.emptied_until = {due, std::string{key} + '\0'};
      if (!touched.emplace(at.id, key).second)
        return has_time();
      auto stored = commit_.store().get(at.node.id(), key);
      if (!stored.what.ok())
        commit_.fail(stored.what.error);
      if (auto emptied = stored.object ? at.node.emptied(*stored.object, now_ms) : std::nullopt) {
        if (due != 0) // The emptied object gets entries of its own.
          commit_.batch().remove_due(at.node.id(), due, key);
        emptied_ += at.node.adopt(key, *emptied, sink) ? 1 : 0;
      }
      bytes += stored.object ? stored.object->size() : 0;
      return has_time();
    };
    auto first = at.emptied_until;
    if (auto scanned = commit_.store().scan_due_entries_from(at.node.id(), first, from_micros(now_ms * 1000), look_at);
        !scanned.ok())
      commit_.fail(scanned.error);
  }
  commit_.write_now(answer);
  return !has_time();
}

bool tombstone_gc::measure_overdue() {
  constexpr protocol::tunable<size_t> entries_max{16'384, 1, 4};
  constexpr uint64_t usual_log_entry_bytes = 128; // The sizes of entries from before the start are unknown.
  auto has_absent_member = absent_ != protocol::absence::none;
  if (std::exchange(load_, {}).bytes == 0 && !has_absent_member)
    return false;
  auto left = entries_max();
  for (auto& [id, at] : vnodes_.all()) {
    auto& overdue = at.overdue;
    auto add = [&](timestamp due, std::string_view key) {
      overdue.bytes += overdue_entries::bytes_of(key);
      overdue.next = {due, std::string{key} + '\0'};
      return --left > 0;
    };
    if (!has_absent_member || at.role != protocol::vnode_role::owner || (!at.has_due_entries && at.pasts_due == 0)) {
      overdue = {};
    } else if (left > 0) {
      auto first = overdue.next;
      auto scanned = commit_.store().scan_due_entries_from(at.node.id(), first, from_micros(env_->wall_micros()), add);
      if (!scanned.ok())
        commit_.fail(scanned.error);
    }
    load_.bytes += overdue.bytes;
    if (auto dots = at.node.clock().size(), trimmed = at.trimmed.size(); has_absent_member && dots > trimmed)
      load_.log_bytes += std::max<uint64_t>(at.log_bytes, (dots - trimmed) * usual_log_entry_bytes);
  }
  apply_limit();
  return left == 0;
}

/// A running removal lifts the limit, because it ends the wait.
void tombstone_gc::apply_limit() {
  constexpr protocol::tunable<uint64_t> simulated_max{UINT64_MAX, 100, 5000, protocol::limit_kind::overload};
  auto configured = uint64_t{env_->config.sync.tombstones_mb_max} << 20;
  auto limit = configured != 0 ? configured / vnodes_.shards() : simulated_max();
  load_.is_near_limit = absent_ == protocol::absence::indefinite && load_.bytes > limit / 2;
  for (auto& [id, at] : vnodes_.all()) {
    at.overdue.is_at_limit = load_.is_near_limit && load_.bytes > limit && at.overdue.bytes > 0;
    if (at.overdue.is_at_limit)
      load_.refusing.insert(id.bucket);
  }
}

} // namespace crema
