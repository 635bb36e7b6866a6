// Which nodes a primary may count on, and when it has lost its partitions. Leases and fencing votes are between two
// nodes, and hold for all partitions that they share.
//
// A node sends lease requests. Each answer is a lease: the sender may count on that node for `lease` after it *sent*
// the lease request. Only while all in-sync owners of a partition are held by a lease may its primary answer a read. A
// node that has heard no lease request of another for `failover` may cast a fencing vote against it, and sooner if
// their connection has closed. From then on it answers no lease request of that node, until it knows a newer epoch.
// With the fencing votes of others an in-sync owner takes the place of a silent primary (roles.hpp).
//
// Invariant: a node casts a fencing vote against another, and is free of it, only after every lease that it may have
// granted has ended by any clock. Each lease request states the length of its lease, so nodes can have different
// settings. No lease is longer than `lease_max`, which a node assumes for older releases and for the time before its
// own start.
#pragma once

#include "base/types.hpp"
#include "protocol/link/disk_pace.hpp"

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
  /// The silence after which a backup is dropped. It is shorter, so that the two proposals do not compete for an epoch.
  constexpr milliseconds lapse() const { return failover * 15 / 17; }
};

/// What the replicas of a node want to know of its leases. All times are of this node's own clock, which never goes
/// back, and goes on while the machine sleeps.
class lease_view {
public:
  using monotonic = std::chrono::nanoseconds;

  virtual ~lease_view() = default;
  /// The length of the leases that this node gets.
  virtual std::chrono::milliseconds lease() const { return lease_times::lease_max; }
  virtual bool may_count_on(node_id node, monotonic now) const = 0;
  /// For so long that an owner is to be given up. @param since when this node began to wait for it.
  virtual bool has_lapsed(node_id node, monotonic since, monotonic now) const = 0;
  /// Can `node` count on this one no more, unless it knows `epoch`?
  virtual bool is_free_of(node_id node, uint64_t epoch, monotonic now) const = 0;
  /// Is it about to stop, or drained? Then it is to be no primary.
  virtual bool leaves(node_id /*node*/) const { return false; }
  /// Of the disk of this node or another, as last told.
  virtual sync_times sync_times_of(node_id /*node*/) const { return {}; }
};

class node_leases final : public lease_view {
public:
  node_leases(node_id self, const lease_times& times, uint64_t epoch, monotonic now);

  /// The epoch that this node knows: fencing votes of older ones are void.
  void on_epoch(uint64_t epoch);
  uint64_t epoch() const { return epoch_; }
  /// This node has gone by an older ring until now, so others had a reason to refuse its lease requests.
  void on_adopting(monotonic now) { adopting_ = now; }
  /// Called several times per lease. After a gap this node has stood still, and the silence of others means nothing.
  void on_tick(monotonic now);
  void on_link(node_id node, bool linked) { of(node).unlinked = !linked; }
  std::chrono::milliseconds lease() const override { return times_.lease; }

  // What this node may count on.
  /// Every `lease_request` one is due, to all members; it says when it was sent, and the epoch.
  bool lease_request_is_due(monotonic now);
  /// @param sent what the answered lease request said.
  void on_answer(node_id from, monotonic sent, monotonic now);
  bool may_count_on(node_id node, monotonic now) const override;
  bool has_lapsed(node_id node, monotonic since, monotonic now) const override;

  // What others may count on.
  enum class response : uint8_t {
    answer,
    silence,    ///< This node voted against the sender.
    newer_ring, ///< The sender does not know the newest epoch: it is told the ring instead.
  };
  /// After on_epoch(), if the lease request told of a newer one. @param lease that the sender takes the answer for.
  response on_lease_request(node_id from, uint64_t epoch, monotonic now,
                            std::chrono::milliseconds lease = lease_times::lease_max);
  bool is_free_of(node_id node, uint64_t epoch, monotonic now) const override;

  // Fencing votes.
  /// Silence counts from now on: before, it had no reason to speak, or this node did not listen.
  void listen_to(node_id node, monotonic now) { of(node).spoke = now; }
  /// Gives this node's fencing vote against members that have been silent for too long. @returns all against whom it
  /// stands: everybody is told, again and again.
  std::vector<node_id> cast_fencing_votes(const std::vector<node_id>& members, monotonic now);
  /// @param epoch that `from` knew when it voted.
  void on_fencing_vote(node_id from, node_id against, uint64_t epoch, monotonic now);
  /// The nodes whose fencing vote against `silent` is good for the next epoch. A fencing vote that is not repeated is
  /// void: whoever gave it may have lost what it had.
  std::set<node_id> agree_against(node_id silent, monotonic now) const;

private:
  struct fencing_vote {
    uint64_t epoch = 0;
    monotonic heard{};
  };
  struct peer {
    std::optional<monotonic> answered;     // When this node sent the last lease request that the peer has answered.
    monotonic spoke{};                     // When its last lease request came that counts.
    uint64_t old_epoch = 0;                // The last outdated epoch in its lease requests,
    monotonic old_since{};                 // and when the first lease request with it came.
    bool unlinked = false;                 // The connection has closed.
    std::map<uint64_t, monotonic> granted; // When its leases end, by the epoch that it knew.
    std::map<node_id, fencing_vote> fencing_votes; // Against it, by who gave it.
  };
  peer& of(node_id node);
  /// When the leases end that the node was granted while it knew an epoch before `epoch`.
  monotonic granted_until(node_id node, uint64_t epoch) const;
  bool has_stood_still(monotonic now) const { return ticked_ && now > *ticked_ + times_.failover / 2; }

  // A ring that this node adopts slowly also keeps its peers too busy to send lease requests. Deposing them would make
  // the next such ring, so the time that adoptions take beyond a lease extends the failover time for connected peers.
  static constexpr int patience_factor = 4;
  static constexpr std::chrono::seconds patience_kept{30}; // The extra time ends this long after a slow adoption.

  node_id self_;
  lease_times times_;
  uint64_t epoch_;
  monotonic begun_, next_lease_request_;
  monotonic awake_since_ = begun_, adopting_ = begun_, adoption_began_ = begun_;
  monotonic patience_{}, patient_until_{};
  std::optional<monotonic> ticked_;
  std::map<node_id, peer> peers_;
};

} // namespace crema::protocol::strong
