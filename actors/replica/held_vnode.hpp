// A vnode as its shard holds it: the protocol::vnode, and the shard's bookkeeping for it.
#pragma once

#include "base/distinct_counter.hpp"
#include "messages/copy_progress.hpp"
#include "protocol/changes/kept_dots.hpp"
#include "protocol/data/pruning_schedule.hpp"
#include "protocol/data/vnode.hpp"
#include "protocol/data/vnode_record.hpp"
#include "storage/object_cache.hpp"
#include "storage/store.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>
#include <tuple>

namespace crema {

/// The tombstones, expired keys and causal dependencies of a vnode that wait for an absent member.
struct overdue_entries {
  storage::store::due_entry next{1, {}}; ///< The first uncounted entry. Entries due at 0 wait for no member.
  uint64_t bytes = 0;
  bool is_at_limit = false;

  /// The key is stored twice: in the queue, and with its tombstone.
  static uint64_t bytes_of(std::string_view key) { return 64 + 2 * key.size(); }
  void on_removed(const storage::store::due_entry& x) {
    if (x.due != 0 && std::tie(x.due, x.key) < std::tie(next.due, next.key))
      bytes -= std::min(bytes, bytes_of(x.key));
  }
};

struct held_vnode {
  held_vnode(vnode_id i, protocol::vnode x) : id(i), node(std::move(x)) {}

  vnode_id id;
  protocol::vnode node; // Its id() names which of the vnode's two places in the store has the data.
  protocol::vnode_role role = protocol::vnode_role::owner;
  protocol::vnode_state state = protocol::vnode_state::complete;
  uint64_t unsaved = 0;        // Dots since the clock was saved.
  protocol::dot_clock trimmed; // The dots that have left the log.
  /// Causal buckets: the dots that all owners are known to have. It is not stored.
  protocol::dot_clock everywhere;
  /// During recovery from a crash: the writes whose dependencies the crash cannot have lost.
  std::optional<protocol::dot_clock> self_contained;
  /// A crash of the machine may have taken acknowledged writes. The vnode recovers until it is complete, and is then in
  /// doubt about summaries until it has met all other owners.
  bool after_crash = false;
  bool had_doubts = false; // `after_crash` was still set when the last crash happened.
  bool changed = true;     // Since the last report.
  /// Settlements between two scans for causal dependencies (pasts). Each scan makes the store sort its recent writes.
  static constexpr uint32_t pasts_rest = 8;
  bool has_due_entries = false;
  uint32_t pasts_due = 0;                  // Settlements until the next scan for pasts. 0: no value has a past.
  timestamp next_due = 0;                  // The earliest entry that was not due at the last scan. 0: none.
  storage::store::due_entry emptied_until; // The next due entry that tombstone_gc::empty_expired() looks at.
  uint64_t log_bytes = 0;                  // The approximate size of the untrimmed log entries of this process.
  uint64_t epoch = 0;                      // As in vnode_record.
  bool former = false;                     // As in vnode_record.
  uint64_t since_ms = 0;                   // Temporary: when it was created, or else when it was loaded.
  uint64_t bytes = 0;                      // Temporary: its approximate size.
  std::unique_ptr<protocol::distinct_counter> keys; // Temporary: counts its distinct keys.

  bool copying = false;                  // A refill runs, so the vnode's other place may hold a partial copy.
  std::optional<copy_progress> progress; // The position of that refill. Nothing: all its pages are stored.
  bool copies_last_resort = false;       // As in refill_task.
  bool copy_is_pooled = false;           // Likewise.
  std::vector<node_id> joined_copies;    // The sources of its refills since the start, while it is damaged.
  uint64_t remade = 0;                   // As in vnode_record.
  uint64_t copied_until = 0;             // A peer copies this vnode, until the shard has made this many reports.
  protocol::dot_clock trim_later;        // No owner needs these dots, but such a copy or the change feed does.
  protocol::kept_dots kept;
  protocol::dot_clock closed; // As in vnode_record.
  overdue_entries overdue;
  protocol::pruning_schedule pruning;
  std::optional<storage::store::due_entry> prunes_from; // Set during a pass of due_pruner.
  bool may_have_garbage = true;                         // Large convergent keys may have left unused rows.
  std::string swept_until;                              // The last such row that was erased.
  key_ranges lost;                                      // The points of the keys that damage has taken.
  protocol::key_remnants remnants;                      // The lost keys that still have sound slots.
  protocol::dot_clock forgotten;                        // Writes of lost keys that another copy has to bring.
  /// While the vnode is damaged: the state that it returns to.
  protocol::vnode_state sound_state = protocol::vnode_state::unsure;

  uint64_t log_entries() const { return node.clock().size() - std::min(node.clock().size(), trimmed.size()); }
  /// Includes the entries from before this process.
  uint64_t estimated_log_bytes() const { return std::max<uint64_t>(log_bytes, log_entries() * 2 * sizeof(dot)); }
  bool has_lost(std::string_view key) const {
    return !lost.empty() && lost.contains(protocol::point_of(protocol::key_tag, key));
  }
  /// True from the first start after the damage until recover_large_keys() has found the keys of those rows.
  bool has_lost_rows() const { return !lost.common_with(protocol::all_points(protocol::page_tag)).empty(); }
  /// The state of an owner, apart from its damage.
  protocol::vnode_state state_if_sound() const { return state == protocol::vnode_state::damaged ? sound_state : state; }
  void set_owner_state(protocol::vnode_state x) {
    sound_state = x;
    state = lost.empty() ? x : protocol::vnode_state::damaged;
  }
  bool whole() const { return protocol::is_whole(state); }
  bool recovers() const { return after_crash && state == protocol::vnode_state::catching_up; }
  void count_held(std::string_view key, size_t object_bytes) {
    if (keys == nullptr)
      return;
    bytes += key.size() + object_bytes;
    keys->add(storage::object_cache::hash(key));
  }
};

/// Writes a vnode's effects into the batch, and updates the sizes and flags of its held_vnode.
class noting_sink final : public protocol::vnode_sink {
public:
  /// @param newest the register that is merged wins over whatever the key holds.
  noting_sink(storage::write_batch& batch, held_vnode& at, bool newest = false)
      : batch_(batch), at_(at), newest_(newest) {}
  void merge(vnode_id vnode, std::string_view key, std::string_view operand) override {
    at_.count_held(key, operand.size());
    if (newest_)
      batch_.merge_known(vnode, key, operand, operand); // A reader need not merge it with older values.
    else
      batch_.merge(vnode, key, operand);
  }
  void replace(vnode_id vnode, std::string_view key, std::string_view object) override {
    batch_.replace(vnode, key, object);
  }
  void update(vnode_id vnode, std::string_view key, const protocol::object_update& x) override {
    at_.count_held(key, x.delta.size());
    batch_.update(vnode, key, x);
  }
  void log(vnode_id vnode, const dot& d, std::string_view key) override {
    at_.log_bytes += sizeof(dot) + key.size();
    at_.pruning.on_write();
    if (key.empty())
      at_.closed.add(d);
    batch_.log(vnode, d, key);
  }
  void add_due(vnode_id vnode, timestamp due, std::string_view key) override {
    at_.has_due_entries = true;
    at_.pruning.on_added();
    batch_.add_due(vnode, due, key);
  }
  void add_due_past(vnode_id vnode, timestamp due, std::string_view key) override {
    at_.changed = at_.changed || at_.pasts_due == 0;
    at_.pasts_due = at_.pasts_due != 0 ? at_.pasts_due : held_vnode::pasts_rest;
    batch_.add_due(vnode, due, key);
  }

private:
  storage::write_batch& batch_;
  held_vnode& at_;
  bool newest_;
};

} // namespace crema
