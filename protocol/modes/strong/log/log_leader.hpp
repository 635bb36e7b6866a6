// The primary's side of log replication for one partition. It tracks the position of each backup, sends entries and
// catch-up pages, computes the commit position, and proposes changes of roles (roles.hpp). A backup that is not in sync
// receives new entries once it has caught up, and is then proposed for the in-sync set.
//
// Invariants:
// - An entry is committed only when all in-sync owners have stored it, and no dropped backup can still read.
// - While a proposal is undecided, the primary is safe under both outcomes. Entries wait for a backup that it has
//   proposed as in sync, and it serves nothing after it has proposed a successor.
#pragma once

#include "base/tunable.hpp"
#include "protocol/log_limits.hpp"
#include "protocol/modes/strong/leases.hpp"
#include "protocol/modes/strong/log/admission.hpp"
#include "protocol/modes/strong/log/catch_up_reader.hpp"
#include "protocol/modes/strong/log/catch_up_turns.hpp"
#include "protocol/modes/strong/log/commit_times.hpp"
#include "protocol/modes/strong/log/full_owners.hpp"
#include "protocol/modes/strong/log/log_copy.hpp"
#include "protocol/modes/strong/roles.hpp"

#include <boost/container/flat_map.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace crema::protocol::strong {

class log_leader {
public:
  using send_fn = std::function<void(node_id to, const log_message& message)>;
  static constexpr tunable_time ask_again{std::chrono::milliseconds{300}, 100,
                                          250}; ///< The wait for a backup's log position.
  static constexpr tunable_time unlinked_max{std::chrono::milliseconds{300}, 1,
                                             200}; ///< A backup unlinked for longer is dropped.
  static constexpr tunable_time stuck_after{std::chrono::seconds{2}, 500, 1500}; ///< The wait for any other answer.
  /// After this time without a role change, the primary requests an epoch to void a backup's fencing vote.
  static constexpr tunable_time forgiven_after{std::chrono::seconds{3}, 500, 2000};
  /// After this time without a role change, the primary hands over to the preferred owner.
  static constexpr tunable_time balanced_after{std::chrono::seconds{10}, 1000, 8000};
  /// The longest permit_time() of any primary, and that time by any clock.
  static constexpr std::chrono::milliseconds reads_for = lease_times::lease_max * 2 / 5,
                                             reads_at_most = lease_times::by_any_clock(reads_for);

  /// @param others_read the time until which backups may use read permits from an earlier primary on this node.
  log_leader(node_id self, const lease_view& leases, log_copy& copy, log_store& store, lease_instant now,
             lease_instant others_read = {}, const log_limits& limits = {});

  /// Adopts the roles of a newer ring, which decides all earlier proposals.
  void on_ring(const partition_roles& roles, std::set<node_id> owners, lease_instant now);
  void set_disk_rule(const disk_rule& rule) { disk_rule_ = rule; }
  full_owners full_disks(lease_instant now) const { return {disk_rule_, leases_, owners_, roles_.in_sync, now}; }
  /// Sends the backups an entry that the primary has written to its own log.
  void send_entry(log_entry x, lease_instant now, const send_fn& send);
  /// Marks the start of a sync. The entries written so far are durable at the next on_disk().
  void on_sync() { syncing_ = copy_.last(); }
  void on_disk() { synced_ = syncing_; }
  void on_message(node_id from, const log_message& m, lease_instant now, const send_fn& send);
  /// Called when a link opens or closes. Messages in flight on it count as lost.
  void on_link(node_id node, bool linked, lease_instant now);
  void on_time(lease_instant now, const send_fn& send);
  /// The in-sync backups that have been sent the whole log. Empty optional: the primary is not ready, or has unsent
  /// entries.
  std::optional<std::set<node_id>> up_to_date() const;
  size_t owners() const { return owners_.size(); }
  bool is_for(node_id owner) const { return owners_.contains(owner); }
  /// Queues this partition for each owner that can be sent a page of its catch-up.
  void ask_for_turns(catch_up_turns& turns, vnode_id partition) const;
  /// Uses such a turn. @pre all entries have been written. @returns the bytes that count against the rate of copies.
  size_t send_page(node_id to, copy_window& window, lease_instant now, const send_fn& send);
  /// A full copy begins by dropping what its receiver has. So it is withheld until this replica has been recounted,
  /// unless the receiver has nothing and checks the copy itself.
  bool withholds_copies() const;
  bool withholds_copy_from(node_id node) const;
  /// Begins the copies that are withheld now.
  void allow_copies(lease_instant now, const send_fn& send);

  /// Advances the commit position. Call it after each event that may commit an entry.
  void update(lease_instant now);
  position committed() const { return committed_; }
  const commit_times& commits() const { return commits_; }
  uint64_t term() const { return roles_.term; }
  /// True once everything that the primary found in its own log is committed, and every in-sync backup has dropped the
  /// entries that the primary lacks. Before that the primary neither reads nor writes.
  bool ready() const { return begun_ && !resigning_; }
  /// True if committed data may be read. Without leases from all in-sync backups, another primary may exist.
  bool may_read(lease_instant now) const;
  /// Tries to permit follower reads at `node` for permit_time(). Until the permit ends, neither this primary nor a
  /// successor commits without that node, even if the ring drops it. @returns true if the permit is granted.
  bool let_read(node_id node, lease_instant now);
  void withhold_permits(bool on) { withholds_permits_ = on; }
  /// Short enough to end within a lease that is about to be renewed.
  std::chrono::milliseconds permit_time() const { return leases_.lease() * 2 / 5; }

  /// The roles to propose for the next ring, if any. @param preferred the primary of a healthy partition.
  /// @param leaves this node is about to stop. @param keep, new_owners see limping_owners.
  std::optional<partition_roles> proposed_roles(node_id preferred, bool leaves, lease_instant now,
                                                size_t keep = SIZE_MAX, const std::set<node_id>& new_owners = {});
  /// The last entry that no owner needs from the log, as far as log_limits allows the log to be kept for it.
  /// May read the store. @param feed_bytes so much of the log may be kept for the change feed anyway.
  position needed_after(lease_instant now, uint64_t feed_bytes);
  /// Tells the backups how much of the log and of its replies is not needed. Otherwise they learn it with the next
  /// entry.
  void send_trim(const send_fn& send) const;
  /// A catch-up omits the text of each reply for which `is_settled(client, number)` is true.
  void omit_replies_if(catch_up_reader::settled_fn is_settled) { is_settled_ = std::move(is_settled); }

private:
  static constexpr int unanswered_max = 4;
  struct catch_up {
    catch_up(catch_up_reader source, bool numbered) : reader(std::move(source)), is_numbered(numbered) {}

    catch_up_reader reader;
    bool is_numbered;   // Otherwise each page waits for the confirmation of the last.
    bool rests = false; // The owner's disk is full, and no removals are due before the next tick.
    uint64_t last_number = 0;
    std::chrono::nanoseconds travel_time{}; // The time that its largest page may take on a narrow link.
    size_t written_bytes = 0;               // Clients have written this much more than pages have carried.
    size_t unpaced_bytes = 0;               // Their writes also let this much pass beyond the rate.
    std::deque<copy_window::page> in_flight;
  };
  struct follower {
    bool wants_page() const;

    enum class stage : uint8_t { unknown, copying, streaming };
    stage what = stage::unknown;
    bool counts = false;                   // Commits wait for this backup: it is in sync, or proposed as in sync.
    position has;                          // The last entry that it has stored.
    std::optional<lease_instant> asked;    // When the unanswered message was sent.
    std::optional<lease_instant> unlinked; // When the link closed.
    std::optional<lease_instant> heard;    // When it last reported its position.
    uint64_t round = 0;
    int unanswered = 0;              // Each retry voids the previous answer, so the timeout doubles with this count.
    std::unique_ptr<catch_up> pages; // Exists from the owner's answer until it has confirmed the last page.
    admission joins;
    bool drops_copy = false;  // It has missed a flush while its disk was full.
    bool awaits_copy = false; // Its full copy is withheld.
    bool may_copy = false;    // Its next request for a full copy is granted.
    bool left_behind = false; // The log is not kept for it until it reports its position.
    bool broken = false;      // The ring lists it as in sync, but its log is not.
    bool follows = false;     // It has confirmed in this round that its log has no entry that this one lacks.
  };
  void lead(node_id to, follower& x, lease_instant now, const send_fn& send);
  void on_place(node_id from, follower& x, log_message place, lease_instant now, const send_fn& send);
  bool restart_if_trimmed(node_id to, follower& x, lease_instant now, const send_fn& send);
  static void post(node_id to, follower& x, catch_up_reader::page page, lease_instant now, const send_fn& send);
  /// @returns true if the catch-up has ended.
  static bool take_confirmation(follower& x, uint64_t page, position at, lease_instant now);
  bool lacks_room(node_id node, const follower& x, lease_instant now) const;
  std::optional<catch_up_reader::page> next_removals(node_id to, follower& x, lease_instant now, const send_fn& send);
  log_message entries_message() const;
  bool has_all(node_id node) const;
  bool is_slow(node_id node) const { return leases_.pace_of(node).peer >= peer_pace::slow; }
  /// True if fewer owners than writes need are in sync and not slow.
  bool lacks_quick_owners() const;
  /// True if the node has a whole copy, and gets each new entry.
  bool is_following(node_id node) const;
  /// True if the link to the owner allows it to join the in-sync set, or to become the primary.
  bool has_fit_link(node_id node, lease_instant now) const;
  bool may_read_until(lease_instant then) const;
  bool needs_an_epoch(lease_instant now) const;
  bool counts(node_id node) const {
    auto x = followers_.find(node);
    return x != followers_.end() && x->second.counts;
  }

  node_id self_;
  const lease_view& leases_;
  log_copy& copy_;
  log_store& store_;
  log_limits limits_;
  catch_up_reader::settled_fn is_settled_;
  disk_rule disk_rule_;
  lease_instant began_;
  position term_start_; // The end of the log when the term began.
  partition_roles roles_;
  lease_instant changed_{};
  std::set<node_id> owners_; // The nodes that should be in sync.
  boost::container::flat_map<node_id, follower> followers_;
  position last_sent_;                                         // The last entry sent, or `term_start_`.
  position syncing_;                                           // The last entry of the running sync.
  position synced_;                                            // The last entry on this node's disk.
  position replicated_;                                        // The last entry that all in-sync owners have.
  position committed_;                                         // Follows `replicated_` once no dropped backup can read.
  boost::container::flat_map<node_id, lease_instant> reading_; // The end of each backup's read permit.
  lease_instant others_read_;
  commit_times commits_;
  bool begun_ = false, withholds_permits_ = false;
  std::set<node_id> asked_for_; // Backups proposed as in sync, while the proposal is undecided.
  bool resigning_ = false;      // A successor is proposed, and the proposal is undecided.
};

} // namespace crema::protocol::strong
