// The vnodes that a shard holds, their roles and states, and the records that keep these on disk.
#pragma once

#include "actors/node_env.hpp"
#include "actors/replica/group_commit.hpp"
#include "actors/replica/held_vnode.hpp"

#include <functional>
#include <set>
#include <unordered_map>
#include <vector>

namespace crema {

class own_partitions;

class vnode_table {
public:
  /// The number of dots of a vnode between two saves of its clock.
  static constexpr protocol::tunable<uint64_t> clock_save_every{4096, 1, 16};
  /// The most dots and keys of a vnode that one step of a refill or scrub looks at.
  static constexpr protocol::tunable<uint64_t> page_dots_max{4096, 2, 8};
  static constexpr protocol::tunable<size_t> page_keys_max{4096, 2, 9};
  /// The number of reports without a page request after which a peer's copy or catch-up counts as abandoned.
  static constexpr uint64_t copied_reports = 10;

  using key_set = std::set<std::string, std::less<>>;
  /// Returns null unless the mode of the bucket keeps its partitions itself.
  using partitions_fn = std::function<own_partitions*(const protocol::bucket&)>;

  /// @param index, count the partitions p with p % count == index belong to this shard.
  /// @param directory the id of the data directory; 0 if it is not known.
  vnode_table(env_ptr env, group_commit& commit, replica_id self, size_t index, size_t count, uint64_t directory)
      : env_(std::move(env)), commit_(commit), self_(self), index_(index), count_(count), directory_(directory),
        ring_(env_->first_ring) {}

  /// Reads the records. take_roles() is to be called next.
  void load(const std::vector<std::pair<vnode_id, protocol::dot_clock>>& clocks, const partitions_fn& partitions_of);
  /// Drops the vnodes of buckets that the ring no longer has. @returns them.
  std::vector<vnode_id> adopt_ring(protocol::ring_ptr ring);
  /// Creates the vnodes that this node is to own, and makes those that it no longer owns temporary.
  void take_roles(const partitions_fn& partitions_of);
  const protocol::ring& ring() const { return *ring_; }
  replica_id self() const { return self_; }
  size_t index() const { return index_; }
  size_t shards() const { return count_; }
  bool has_partition(partition_id partition) const { return partition % count_ == index_; }

  std::unordered_map<vnode_id, held_vnode>& all() { return vnodes_; }
  const std::unordered_map<vnode_id, held_vnode>& all() const { return vnodes_; }
  /// Null if the vnode is not here.
  held_vnode* get(vnode_id id);
  bool keeps_changes(vnode_id id) const {
    const auto* bucket = ring().find_bucket(id.bucket);
    return bucket != nullptr && bucket->keeps_changes();
  }
  result<held_vnode*> find(vnode_id id);
  /// A write to a fallback creates a temporary vnode. The result is null if a fallback has nothing to read.
  result<held_vnode*> find(const replica_op& op);
  /// These two also fail while the vnode is being filled.
  result<held_vnode*> find_whole(vnode_id id);
  result<held_vnode*> complete_owner(vnode_id id);

  void save_record(const held_vnode& at);
  void note_dots(held_vnode& at, uint64_t count);
  /// Tells the consumers of the change feed that keys have changed without a write (protocol/changes/repair_mark.hpp).
  /// The caller saves the record.
  void mark_repair(held_vnode& at);
  /// Marks an owner's vnode complete as of this epoch.
  void complete(held_vnode& at, uint64_t epoch);
  /// Clears `after_crash` of the vnodes that have met all other owners. @returns true if a vnode keeps it.
  bool resolve_doubts();
  /// Takes the writes of lost keys out of the clock and the log, and those that the log does not explain.
  /// @param kept these stay in any case, and so do the writes of the `spared` keys. @returns true if there were any.
  result<bool> forget_lost_writes(held_vnode& at, const protocol::dot_clock& kept, const key_set& spared = {});
  /// Sets the state of a vnode by its lost keys, and saves it. @pre !at.has_lost_rows()
  void apply_losses(held_vnode& at);
  /// Ends the damage with the values in doubt, and reports that. @pre they include those of all other copies.
  void accept_keys_in_doubt(held_vnode& at);
  /// Deletes a temporary vnode. @param early its owners do not have all of it yet.
  void drop(held_vnode& at, bool early);
  /// The vnodes that were dropped since the last call.
  std::vector<vnode_id> take_gone() { return std::exchange(gone_, {}); }

  /// Reports to anti-entropy come at intervals, so their number serves as a coarse clock.
  uint64_t reports() const { return reports_; }
  void note_report() { ++reports_; }
  void count(std::map<std::string, uint64_t>& counters) const;

private:
  held_vnode& hold(vnode_id id, const protocol::vnode_record& record, protocol::dot_clock clock);
  held_vnode& stand_in(vnode_id id);
  protocol::vnode_record new_record(vnode_id id) const;
  bool may_lack_what_all_have(vnode_id id) const;
  void take_up_copy(held_vnode& at, const protocol::vnode_record& record);
  void drop_for_good(vnode_id id, uint64_t counter);
  void become_owner(held_vnode& at);
  void become_former(held_vnode& at);
  void count_held(held_vnode& at);
  // vnode_damage.cpp
  result<protocol::dot_clock> unexplained_dots(const held_vnode& at, const protocol::dot_clock& kept,
                                               const key_set& spared) const;
  bool salvages(vnode_id id, const key_ranges& lost, const protocol::key_remnants& remnants = {}) const;
  void take_losses(held_vnode& at, const protocol::vnode_losses& losses);
  void keep_sound_hints(held_vnode& at);
  void report_lost_writes(held_vnode& at) const;

  env_ptr env_;
  group_commit& commit_;
  replica_id self_;
  size_t index_, count_;
  uint64_t directory_;
  protocol::ring_ptr ring_;
  std::unordered_map<vnode_id, held_vnode> vnodes_;
  std::unordered_map<vnode_id, uint64_t> dropped_counters_; // The last counters of temporary vnodes that are gone.
  std::vector<vnode_id> gone_;
  uint64_t reports_ = 0, dropped_ = 0, dropped_early_ = 0;
};

} // namespace crema
