// Leases let a primary read without asking its backups, and fencing votes let a backup replace a silent primary. Both
// are between two nodes, and cover all partitions that these nodes share.
//
// Each node sends lease requests. An answer grants a lease, which lasts for `lease` from when the request was *sent*. A
// node that receives no request from a peer for `failover`, or less if their connection has closed, casts a fencing
// vote against it. These votes allow an in-sync backup to become the primary (roles.hpp).
// A slow peer (protocol/link/slow_peers.hpp) gets no lease, and counts as silent.
//
// Invariants:
// - A primary answers reads only while it holds a lease from every in-sync backup.
// - A node votes against a peer, or is free of it, only after every lease that it may have granted to that peer has
//   ended by any clock.
// - After its vote, a node grants that peer no lease until it knows a newer epoch.
// - No lease is longer than `lease_max`, which a node assumes for older releases and for the time before its own start.
//   Each request states the length of its lease, so nodes can have different settings.
#pragma once

#include "base/lease_clock.hpp"
#include "base/types.hpp"
#include "protocol/link/disk_pace.hpp"
#include "protocol/link/peer_pace.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace crema::protocol::strong {

/// The defaults are the times of the releases that have no setting for them.
struct lease_times {
  using milliseconds = std::chrono::milliseconds;
  static constexpr milliseconds lease_max{1200};
  static constexpr milliseconds failover_max{4000};   ///< Requests wait 5 s for a primary.
  static constexpr milliseconds sync_max{2000};       ///< A node whose disk takes longer falls silent.
  static constexpr milliseconds adoption_max{10'000}; ///< A node that takes longer to adopt a ring counts as silent.

  static constexpr lease_times for_failover(milliseconds silence) {
    return {std::min(silence / 2, lease_max), silence};
  }
  /// How long to wait until `time` has passed on every clock. Clocks may run 15 % fast or slow.
  static constexpr milliseconds by_any_clock(milliseconds time) { return (time * 17 + milliseconds{11}) / 12; }

  milliseconds lease = lease_max;
  milliseconds failover = by_any_clock(lease_max); ///< The silence after which a connected primary is replaced.

  constexpr milliseconds lease_request() const { return lease / 4; }
  /// With a longer round trip, a lease ends before the next one arrives.
  constexpr milliseconds round_trip_max() const { return lease - lease_request(); }
  /// The silence after which a backup is dropped. It is shorter, so that the two proposals do not compete for an epoch.
  constexpr milliseconds lapse() const { return failover * 15 / 17; }
};

/// The effect of a link's speed on leases and roles.
struct link_pace {
  peer_pace peer = peer_pace::quick;
  bool avoids_self = false; ///< The peer finds this node slow, and grants it no lease.
  bool is_excused = false;  ///< Missing leases may be this node's fault.
  bool lags = false;        ///< The peer keeps its roles, but more load could make it slow.
};

/// The replicas' view of their node's leases.
class lease_view {
public:
  virtual ~lease_view() = default;
  /// The length of the leases that this node gets.
  virtual std::chrono::milliseconds lease() const { return lease_times::lease_max; }
  /// True while this node holds a lease from `node`.
  virtual bool may_count_on(node_id node, lease_instant now) const = 0;
  /// True if `node` has granted no lease for so long that it must leave the in-sync set.
  /// @param since when this node began to wait for it.
  virtual bool has_lapsed(node_id node, lease_instant since, lease_instant now) const = 0;
  /// True if all leases have ended that this node granted while `node` knew an epoch before `epoch`.
  virtual bool is_free_of(node_id node, uint64_t epoch, lease_instant now) const = 0;
  /// True if the node is stopping, drained, unfit or slow, and so must not become a primary.
  virtual bool leaves(node_id /*node*/) const { return false; }
  /// The last reported sync times of the node's disk.
  virtual sync_times sync_times_of(node_id /*node*/) const { return {}; }
  virtual link_pace pace_of(node_id /*node*/) const { return {}; }
  /// False if the node has sent nothing lately, as when its process stands still.
  virtual bool is_heard(node_id /*node*/, lease_instant /*now*/) const { return true; }
};

class node_leases final : public lease_view {
public:
  node_leases(node_id self, const lease_times& times, uint64_t epoch, lease_instant now);

  /// Sets the epoch that this node knows. Fencing votes of older epochs are void.
  void on_epoch(uint64_t epoch);
  uint64_t epoch() const { return epoch_; }
  /// Records that this node is still adopting a ring, so peers have a reason to refuse its lease requests.
  void on_adopting(lease_instant now) { adopting_ = now; }
  /// Called several times per lease. A gap means that this node was paused, and does not count as its peers' silence.
  void on_tick(lease_instant now);
  void on_link(node_id node, bool linked) { of(node).unlinked = !linked; }
  std::chrono::milliseconds lease() const override { return times_.lease; }
  void set_pace(node_id node, const link_pace& pace) { of(node).pace = pace; }
  link_pace pace_of(node_id node) const override;
  bool is_heard(node_id node, lease_instant now) const override;

  // Leases that this node holds.
  /// True once per lease_times::lease_request(). The caller then sends the time and its epoch to its partners.
  bool lease_request_is_due(lease_instant now);
  /// @param sent the time in the lease request that is answered.
  /// @returns for how long the node has left the requests unanswered, if that has made it lapse. Otherwise zero.
  std::chrono::nanoseconds on_answer(node_id from, lease_instant sent, lease_instant now);
  bool may_count_on(node_id node, lease_instant now) const override;
  bool has_lapsed(node_id node, lease_instant since, lease_instant now) const override;

  // Leases that this node grants.
  enum class response : uint8_t {
    answer,
    silence,    ///< This node voted against the sender, or finds it slow.
    newer_ring, ///< The sender's epoch is outdated, so it gets the ring instead of a lease.
  };
  /// @pre on_epoch() has been called if the request names a newer epoch.
  /// @param lease the length of the lease that the sender asks for.
  response on_lease_request(node_id from, uint64_t epoch, lease_instant now,
                            std::chrono::milliseconds lease = lease_times::lease_max);
  bool is_free_of(node_id node, uint64_t epoch, lease_instant now) const override;

  // Fencing votes.
  /// Starts counting the node's silence. Until now it had no reason to send requests, or this node was not listening.
  void listen_to(node_id node, lease_instant now) { of(node).spoke = now; }
  /// Votes against the members that have been silent for too long.
  /// @returns all nodes against which a vote stands.
  std::vector<node_id> cast_fencing_votes(const std::vector<node_id>& members, lease_instant now);
  /// @param epoch the epoch that `from` knew when it voted.
  void on_fencing_vote(node_id from, node_id against, uint64_t epoch, lease_instant now);
  /// The nodes whose fencing vote against `silent` is valid for the next epoch. A vote that is not repeated within a
  /// lease is void, because the voter may have lost its state.
  std::set<node_id> agree_against(node_id silent, lease_instant now) const;

private:
  struct fencing_vote {
    uint64_t epoch = 0;
    lease_instant heard{};
  };
  struct peer {
    std::optional<lease_instant> answered;     // When this node sent the last lease request that the peer has answered.
    lease_instant spoke{};                     // When the peer's last valid lease request arrived.
    uint64_t old_epoch = 0;                    // The last outdated epoch in its lease requests,
    lease_instant old_since{};                 // and when the first lease request with it came.
    bool unlinked = false;                     // The connection has closed.
    std::map<uint64_t, lease_instant> granted; // When its leases end, by the epoch that it knew.
    std::map<node_id, fencing_vote> fencing_votes; // Votes against the peer, by voter.
    link_pace pace;
  };
  peer& of(node_id node);
  /// When the leases end that the node was granted while it knew an epoch before `epoch`.
  lease_instant granted_until(node_id node, uint64_t epoch) const;
  bool speaks(const peer& x, lease_instant now) const { return now <= x.spoke + times_.lapse(); }
  /// True if several peers speak and none grants a lease, which points to this node's own messages.
  bool is_unheard(lease_instant now) const;
  /// True if all peers have fallen silent together, which points to this node's own links.
  bool hears_nobody(lease_instant now) const;
  bool has_stood_still(lease_instant now) const { return ticked_ && now > *ticked_ + times_.failover / 2; }

  // A ring that this node adopts slowly also keeps its peers too busy to send lease requests. Deposing them would make
  // the next such ring, so the time that adoptions take beyond a lease extends the failover time for connected peers.
  static constexpr int patience_factor = 4;
  static constexpr std::chrono::seconds patience_kept{30}; // The extra time ends this long after a slow adoption.
  // A node whose own links stall would depose a sound primary, and be the only replica in sync. So after it has heard
  // nobody, its vote against a connected peer waits up to this long. By then its peers have found it slow.
  static constexpr std::chrono::seconds self_doubt{3};

  node_id self_;
  lease_times times_;
  uint64_t epoch_;
  lease_instant begun_, next_lease_request_;
  lease_instant awake_since_ = begun_, adopting_ = begun_, adoption_began_ = begun_;
  std::chrono::nanoseconds patience_{};
  lease_instant patient_until_{}, doubts_until_{};
  std::optional<lease_instant> ticked_;
  std::map<node_id, peer> peers_;
};

} // namespace crema::protocol::strong
