// Removes what all owners have: entries of the dot log, tombstones, expired values and causal dependencies.
#pragma once

#include "actors/replica/convergent_keys.hpp"
#include "actors/replica/shard_clock.hpp"
#include "messages/local.hpp"

#include <set>

namespace crema {

class tombstone_gc {
public:
  /// At most this fraction of a full log consists of stable pieces that are left to grow before they are trimmed.
  static constexpr uint64_t waiting_part = 16;
  /// The most entries of the tombstone queues that one call of settle() looks at.
  static constexpr protocol::tunable<size_t> clean_at_once{512, 1, 4, protocol::limit_kind::overload};

  tombstone_gc(env_ptr env, group_commit& commit, shard_clock& clock, vnode_table& vnodes, convergent_keys& convergent)
      : env_(std::move(env)), commit_(commit), clock_(clock), vnodes_(vnodes), convergent_(convergent) {}

  /// @returns true if much more can be removed, in which case it is to be called again.
  bool settle(const settlement& what, const answer_fn& answer);
  /// Expired values are removed only when all members agree. If one is absent or the disk is low, their bytes go first.
  /// @returns true if there are more, in which case it is to be called again.
  bool empty_expired(const answer_fn& answer);
  /// An absent member holds up the removal of tombstones (docs/internals/eventual.md, "Deletes").
  void note_absence(protocol::absence absent) { absent_ = absent; }
  /// Adds up their size meanwhile, and marks the vnodes that may get no more of them.
  /// @returns true if there are more, in which case it is to be called again.
  bool measure_overdue();
  const protocol::tombstone_load& load() const { return load_; }
  void trim(held_vnode& at, const protocol::dot_clock& stable);
  /// Stops waiting for writes that were lost with the only disks that had them.
  void close_gaps(const protocol::closing_task& task, const answer_fn& answer);
  void count(std::map<std::string, uint64_t>& counters) const {
    counters.insert({{"log_entries_trimmed", trimmed_},
                     {"keys_cleaned", cleaned_},
                     {"dots_closed", closed_},
                     {"keys_emptied", emptied_}});
  }

private:
  void apply_limit();
  /// True if this node is the first owner that is not expelled. That owner purges and counts expired keys.
  bool is_first_owner(vnode_id id) const;
  /// @returns how many entries of the queue it looked at.
  size_t clean(held_vnode& at, const protocol::settle_task& task, const settlement& all, size_t due_entries_max,
               const answer_fn& answer);
  void read_ahead(vnode_id id, const std::vector<storage::store::due_entry>& entries, size_t next);
  /// Stores the result of looking at a due entry.
  void carry_out(held_vnode& at, const storage::store::due_entry& entry, const protocol::cleanup& what);

  // tombstone_gc_convergent.cpp
  struct horizons {
    timestamp resets, pasts;
    uint64_t purged_ms, expired_ms;
  };
  /// Purges or cleans the key, or leaves that to a job. @returns what is left to store.
  protocol::cleanup clean_convergent(held_vnode& at, const storage::store::due_entry& entry, const std::string& record,
                                     const horizons& until, const answer_fn& answer);
  void clean_later(vnode_id id, const storage::store::due_entry& entry, const horizons& until, const answer_fn& answer);
  /// @returns nothing if it has purged.
  std::optional<protocol::cleanup> purge_or_clean(held_vnode& at, const storage::store::due_entry& entry,
                                                  const std::string& record, const horizons& until,
                                                  const answer_fn& answer);
  /// Removes the expired content of a convergent key by a write. @returns false if it has written nothing.
  bool purge(held_vnode& at, const std::string& key, protocol::convergent::stored_key& stored, uint64_t expired_ms);

  env_ptr env_;
  group_commit& commit_;
  shard_clock& clock_;
  vnode_table& vnodes_;
  convergent_keys& convergent_;
  protocol::absence absent_ = protocol::absence::none;
  protocol::tombstone_load load_;
  std::set<std::pair<vnode_id, std::string>> queued_; // The keys that have a job.
  size_t settlements_ = 0;
  uint64_t trimmed_ = 0, cleaned_ = 0, emptied_ = 0, due_entries_removed_ = 0, closed_ = 0;
};

} // namespace crema
