// The entry to anti-entropy, one per node (docs/internals/eventual.md, "Sync"). It records reports in the sync_mirror,
// tracks what each peer has yet to be told, and runs the four planners of each vnode that has changed or still waits
// for something. So an idle cluster costs nothing.
//
//   reports ──▶ sync_mirror ──▶ transfer, opening, collection and gap planners ──▶ sync_plan
//                    └────────▶ lag_tracker, sync_summary ──▶ status
#pragma once

#include "protocol/sync/planner/collection_planner.hpp"
#include "protocol/sync/planner/gap_planner.hpp"
#include "protocol/sync/planner/lag_tracker.hpp"
#include "protocol/sync/planner/opening_planner.hpp"
#include "protocol/sync/planner/sync_summary.hpp"
#include "protocol/sync/planner/transfer_planner.hpp"

namespace crema::protocol {

/// The changes that one peer has not been told yet.
struct sync_news {
  bool full = false; ///< This is the full state, and replaces all earlier news.
  std::vector<vnode_note> changed;
  std::vector<vnode_id> gone;
  std::optional<known_directories> directories;
};

class sync_planner {
public:
  static constexpr std::chrono::seconds lost_after_least{30};
  /// @param lost_after a dot that nobody has had for so long, with every member up, is lost. It must exceed the time in
  /// which a delayed write is still accepted.
  sync_planner(node_id self, ring_ptr ring, std::chrono::nanoseconds lost_after = lost_after_least);

  /// @pre The shards have the ring, and their vnodes have their new roles. Later reports will tell those.
  void on_ring(ring_ptr ring);

  // Reports of this node, about what is on its disk.
  void set_own(vnode_note note, vnode_facts facts);
  void remove_own(vnode_id vnode);
  void set_own_time(timestamp latest, uint64_t wall_ms) { set_time(m_.self, latest, wall_ms); }
  void set_own_restored(const restored_data& when) { restored_ = when; }
  void set_directories(known_directories known);
  /// The zone was cut off from all others when the last process ended, so a crash lost no write that all owners had.
  void set_was_cut_off(bool was_cut_off) { m_.was_cut_off = was_cut_off; }

  // Links and disks.
  void linked(node_id peer);
  void unlinked(node_id peer);
  void set_round_trip(node_id peer, std::chrono::nanoseconds took) { m_.distances.set_round_trip(peer, took); }
  void set_exhausted(std::set<node_id> peers) { m_.exhausted = std::move(peers); }
  /// While a disk is full, logs, hints and tombstones do not wait for next owners, whose copies need their space.
  void set_disk_full(bool any_is_full);

  // Reports of peers.
  /// Discards the peer's earlier reports, because its full state follows. @param incarnation names its process.
  void begin_mirror(node_id peer, uint64_t incarnation);
  void set_peer(node_id peer, vnode_note note);
  void remove_peer(node_id peer, vnode_id vnode);
  void set_peer_directories(node_id peer, const known_directories& known);
  /// Ends one round of the peer. @param epoch the one that all its shards knew when the round began.
  /// @param answers the newest number from ask() that it had received by then; 0: none.
  void set_peer_time(node_id peer, timestamp latest, uint64_t wall_ms, uint64_t answers, uint64_t epoch = UINT64_MAX);
  void set_peer_settled(node_id peer, const settled_writes& told) { m_.peers[peer].settled = told; }

  // Results of tasks.
  /// `from` has trimmed writes that the vnode lacks.
  void found_behind(vnode_id vnode, node_id from);
  /// `from` has a register whose time is too far ahead for a catch-up page. A vnode that is catching up would stay
  /// closed until that time, so it is refilled from there instead.
  void found_skewed(vnode_id vnode, node_id from);
  /// A refill has finished, so the logs of peers may reach back far enough again.
  void refilled(vnode_id vnode);
  /// A catch-up or a refill has failed. The next plan prefers another source, if there is one.
  void failed(vnode_id vnode);
  void synced(vnode_id vnode, node_id from);
  /// Restarts the wait for lost writes, because a paused process or a stuck page may still deliver one.
  void gaps_may_fill();

  /// Each plan repeats a task until the reports show that it is done. @param now of a monotonic clock.
  /// @param hold a source whose news are all held back has nothing more to give.
  sync_plan plan(std::chrono::nanoseconds now, const hold_back* hold = nullptr);
  sync_news take_news(node_id peer);
  /// Makes the next news for `peer` the full state.
  void tell_all(node_id peer) { untold_[peer].all = true; }
  /// A new number to send to a peer. A report that echoes it was collected after this call.
  uint64_t ask() { return ++m_.asked; }

  const sync_mirror& mirror() const { return m_; }
  const lag_tracker& lags() const { return lags_; }
  /// For causal buckets: the bounds of this node, and those of all members together.
  settled_writes settled_here() const { return {lags_.settled_until(), restored_}; }
  settled_writes settled() const;
  /// True if some vnode cannot open before `peer` has reported again.
  bool waits_for_round_of(node_id peer) const;
  /// This node's progress in a topology change (docs/internals/membership.md).
  struct progress {
    uint64_t to_get = 0; ///< Vnodes that it must copy, or for which it must meet the other owners.
    uint64_t got = 0;    ///< Those that are done, and on disk.
    uint64_t former = 0; ///< Vnodes that it still has as a former owner or a fallback.
  };
  progress moving() const;

private:
  struct vnode_planners {
    transfer_planner transfers;
    opening_planner opening;
    collection_planner collection;
    gap_planner gaps;
  };
  struct untold {
    bool all = false, directories = false;
    std::set<vnode_id> vnodes;
  };

  void set_time(node_id node, timestamp latest, uint64_t wall_ms);
  void changed(vnode_id vnode);
  void forget_departed();
  /// A damaged vnode gives up the dots that it has lost, so no round may go on waiting for them.
  void forget_lost_dots(node_id node, const vnode_note& next);
  /// @returns true if nothing is left to do until a report or the ring changes.
  bool plan_copies(const own_vnode& v, std::chrono::nanoseconds now, const hold_back* hold, sync_plan& out);

  sync_mirror m_;
  std::map<vnode_id, vnode_planners> planners_; // Has the same keys as m_.own.
  lag_tracker lags_;
  std::map<node_id, untold> untold_; // For linked peers.
  std::set<vnode_id> dirty_;         // These have changed, or have an unfinished task.
  std::set<vnode_id> watched_;       // These have due entries or gaps, so every plan looks at them.
  restored_data restored_;
  std::chrono::nanoseconds lost_after_;
  std::optional<std::chrono::nanoseconds> first_plan_at_;
};

} // namespace crema::protocol
