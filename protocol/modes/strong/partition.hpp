// One node's replica of one partition of a strong bucket. It follows the roles that the ring gives it. As a backup it
// takes the entries of the log and acknowledges them when they are on disk. While it leads, it has a `primary`.
#pragma once

#include "protocol/modes/strong/checks/collection_check.hpp"
#include "protocol/modes/strong/checks/primary_checks.hpp"
#include "protocol/modes/strong/expiry/due_pruning.hpp"
#include "protocol/modes/strong/log/log_search.hpp"
#include "protocol/modes/strong/log/record_fetch.hpp"
#include "protocol/modes/strong/primary/committed_reads.hpp"
#include "protocol/modes/strong/primary/primary.hpp"

#include <memory>

namespace crema::protocol::strong {

class partition {
public:
  using send_fn = log_leader::send_fn;

  /// @param leases,store outlive it.
  partition(node_id self, const lease_view& leases, log_store& store, std::string_view saved, bool has_all,
            const std::vector<dot_range>& logged);
  partition(const partition&) = delete;
  partition& operator=(const partition&) = delete;

  /// These three are used before the first on_ring().
  partition_settings& settings() { return parts_.settings; }
  /// The replica may have forgotten entries that it acknowledged (log_copy::doubted).
  void doubt() { parts_.copy.doubt(); }
  void take_losses(const vnode_losses& losses) { parts_.copy.take_losses(losses, parts_.step_records()); }

  /// May be called at any time.
  void keep_changes(const change_limits& limits, lease_instant now);
  void on_ring(const partition_place& place, lease_instant now);
  /// True if the primary outlives a ring with these roles. @pre leading()
  bool keeps_primary(const partition_roles& next) const {
    return next.term == roles().term && next.primary == parts_.self && next.in_sync.contains(parts_.self) &&
           !next.unsure();
  }
  const partition_roles& roles() const { return parts_.place.roles; }
  bucket_stage stage() const { return parts_.place.stage; }
  const log_copy& copy() const { return parts_.copy; }
  /// Null unless this node leads. Valid until the next on_ring().
  primary* leading() const { return primary_.get(); }
  /// @param leaves this node is about to stop. @param chosen from primary_choice.
  std::optional<partition_roles> proposed_roles(bool leaves, std::optional<node_id> chosen, lease_instant now);

  /// The reply of a backup that has a read permit (log_leader::let_read). @param committed as the primary said.
  /// @returns nothing if what the request asks for may have changed since.
  std::optional<reply> follower_read(const request& x, position committed, wall_time wall, request_budget& budget);
  /// The reply to a piece of a read round. A primary reads at its commit position, and a backup at that of its permit.
  std::optional<stamped_reply> round_read(const request& x, std::optional<position> permit, wall_time wall,
                                          lease_instant now, request_budget& budget);

  /// Null unless this node leads the source of a sharding job. Valid until the next on_ring().
  copy_source* sharding() const { return primary_ ? copy_source_.get() : nullptr; }
  /// Lets that job go on, and makes the primary obey its freeze. Call it after each event of the job.
  void follow_sharding(lease_instant now);

  /// Puts the primary's open entry into the store. @returns false if there is none.
  bool seal_entry();
  /// True while other owners still lack a sealed entry.
  bool awaits_others() const { return primary_ && primary_->leader().committed() < copy().last(); }
  void on_written(lease_instant now, const send_fn& send);
  /// What is written begins its way to the disk. More may be written meanwhile.
  void on_sync();
  /// What was written before on_sync() is on disk.
  void on_disk(lease_instant now, const send_fn& send);
  bool wants_disk() const { return wants_disk_; }
  bool syncs() const { return syncs_; }
  /// True while something is to be written or told.
  bool is_busy() const {
    return wants_disk_ || syncs_ || (primary_ && primary_->is_busy()) || !parts_.tally.damage.empty();
  }

  void on_message(node_id from, const log_message& m, lease_instant now, const send_fn& send);
  /// True if on_message() reads the store, which must then have written everything.
  static bool reads_for(const log_message& m);
  void on_link(node_id node, bool linked, lease_instant now);
  void on_time(lease_instant now, const send_fn& send);
  /// False if the partition only waits for events, deadlines of keys and timers that may be late (tick_schedule.hpp).
  bool needs_ticks() const;
  /// Called at each tick. Begins the chores, and on a primary frees garbage.
  void clean(wall_time wall);
  /// See primary::do_chores. A backup only drops due entries and recounts. A step may take long.
  bool has_chores() const {
    return (primary_ ? primary_->has_chores() || checks_->has_chores() : has_due_entries_ || audit_.has_work()) ||
           wants_pruning(parts_) || (fetch_ && fetch_->has_chores()) || checks_salvage() || copy().is_counting();
  }
  /// @pre has_chores(), and the store has written everything.
  void do_chores(wall_time wall);
  /// Nothing: the primary has not counted the partition yet, or this copy is incomplete.
  std::optional<partition_counts> counts() const;
  /// The uses of keys, in a table that may grow to the partition's present size.
  shared_uses& uses();
  /// Records have changed without a write, which the next primary here tells the consumers of the change feed.
  void note_repair() { parts_.has_unlogged_repair = true; }
  /// The tally since the last call.
  partition_tally take_tally() { return std::exchange(parts_.tally, {}); }
  /// Compares some keys after `after` with those of the other owners. @pre the store has written everything.
  void compare(const std::string& after, lease_instant now, const send_fn& send, const compared_fn& done);

private:
  using owed_answer = std::unique_ptr<std::pair<node_id, log_message>>;

  bool checks_salvage() const {
    return parts_.settings.is_salvaged && parts_.copy.whole() && !(salvage_check_ && salvage_check_->is_done());
  }
  void check_salvage();
  void step_down();
  void end_term();
  void forget_uses_if_empty();
  void do_chores(wall_time wall, size_t expired_max, size_t fields_max);
  void follow(node_id from, const log_message& m, const send_fn& send);
  std::optional<partition_roles> pass_on(lease_instant now) const;
  bool has_inherited_term() const { return roles().term == term_of_start_ && !planted(bug::term_kept); }

  replica_parts parts_;
  std::unique_ptr<primary> primary_;
  std::optional<log_search> search_;  // Instead of a primary, if the roles are unsure.
  std::optional<record_fetch> fetch_; // Instead of a primary, if this copy had lost records at the last ring.
  std::unique_ptr<collection_check> salvage_check_;
  bool told_extent_ = false; // This process has taken part in the search for the longest log under these roles.
  bool loaded_;              // The replica was here before this process.
  std::optional<uint64_t> term_of_start_;
  lease_instant others_read_{}; // Time until which backups may use read permits from before the restart.
  bool wants_disk_ = false, syncs_ = false, has_due_entries_ = false;
  owed_answer owed_, owed_at_disk_; // A backup's newest answer to its primary. It leaves when what it says is on disk.
  std::unique_ptr<primary_checks> checks_;   // Exists together with `primary_`.
  std::unique_ptr<copy_source> copy_source_; // Its freeze has to outlive `primary_`, which can end within a term.
  backup_audit audit_;
  bool is_endorsed_ = false; // The primary of this term is damaged, and has found this replica sound.
};

} // namespace crema::protocol::strong
