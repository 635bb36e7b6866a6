// Which nodes a primary may count on, and when it has lost its partitions. Leases and words are between two nodes, and
// hold for all partitions that they share.
//
// A node sends beacons. Each answer is a lease: the sender may count on that node for `lease` after it *sent* the
// beacon. Only while all in-sync owners of a partition are held by a lease may its primary answer a read. A node that
// has heard no beacon of another for `grace` may give its word against it. From then on it answers no beacon of that
// node, until it knows a newer epoch. `grace` is longer than `lease`, by more than clocks drift: when the word is
// given, the lease has ended. With the words of others an in-sync owner takes the place of a silent primary
// (roles.hpp).
#pragma once

#include "base/types.hpp"
#include "protocol/link/disk_pace.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace crema::protocol::strong {

struct lease_times {
  std::chrono::milliseconds lease{1200}, grace{1700}; ///< 1.4 times: clocks may run 15 % apart.
  std::chrono::milliseconds beacon{300};
  std::chrono::milliseconds sync_max{2000}; ///< A node whose disk takes longer falls silent: others go on without it.
};

/// What the replicas of a node want to know of its leases. All times are of this node's own clock, which never goes
/// back, and goes on while the machine sleeps.
class lease_view {
public:
  using monotonic = std::chrono::nanoseconds;

  virtual ~lease_view() = default;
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

  /// The epoch that this node knows: words of older ones are void.
  void on_epoch(uint64_t epoch);
  uint64_t epoch() const { return epoch_; }

  // What this node may count on.
  /// Every `beacon` one is due, to all members; it says when it was sent, and the epoch.
  bool beacon_is_due(monotonic now);
  /// @param sent what the answered beacon said.
  void on_answer(node_id from, monotonic sent, monotonic now);
  bool may_count_on(node_id node, monotonic now) const override;
  bool has_lapsed(node_id node, monotonic since, monotonic now) const override;

  // What others may count on.
  enum class response : uint8_t {
    answer,
    silence,    ///< This node gave its word against the sender.
    newer_ring, ///< The sender does not know the newest epoch: it is told the ring instead.
  };
  /// After on_epoch(), if the beacon told of a newer one.
  response on_beacon(node_id from, uint64_t epoch, monotonic now);
  bool is_free_of(node_id node, uint64_t epoch, monotonic now) const override;

  // Words.
  /// Silence counts from now on: before, it had no reason to speak, or this node did not listen.
  void listen_to(node_id node, monotonic now) { of(node).spoke = now; }
  /// Gives this node's word against members that have been silent for too long. @returns all against whom it stands:
  /// everybody is told, again and again.
  std::vector<node_id> give_words(const std::vector<node_id>& members, monotonic now);
  /// @param epoch that `from` knew when it gave its word.
  void on_word(node_id from, node_id against, uint64_t epoch, monotonic now);
  /// The nodes whose word against `silent` is good for the next epoch. A word that is not repeated is void: whoever
  /// gave it may have lost what it had.
  std::set<node_id> agree_against(node_id silent, monotonic now) const;

private:
  struct word {
    uint64_t epoch = 0;
    monotonic heard{};
  };
  struct peer {
    std::optional<monotonic> held_until; // By a lease of this node's.
    monotonic spoke;                     // When a beacon of it came last, of the newest epoch;
    monotonic heard;                     // when one was answered last;
    std::map<uint64_t, monotonic> known; // of each epoch that it knew then, as long as it counts.
    std::map<node_id, word> words;       // Against it, by who gave it.
  };
  peer& of(node_id node) { return peers_.try_emplace(node, peer{std::nullopt, begun_, begun_, {}, {}}).first->second; }

  node_id self_;
  lease_times times_;
  uint64_t epoch_;
  monotonic begun_, next_beacon_;
  std::map<node_id, peer> peers_;
};

} // namespace crema::protocol::strong
