// The mutable state that the actors of one node share. Every member is thread-safe, and names its writers, its readers
// and the reason why a message will not do. Without such a reason, send a message.
//
//   env.shared->leases.taken();                    // Reading: const access.
//   env.shared.write().leases.take(index, epoch);  // Writing.
#pragma once

#include "actors/shared/address_table.hpp"
#include "actors/shared/awaited_replies.hpp"
#include "actors/shared/budget_board.hpp"
#include "actors/shared/condition_board.hpp"
#include "actors/shared/disk_levels.hpp"
#include "actors/shared/format_gate.hpp"
#include "actors/shared/lease_table.hpp"
#include "actors/shared/name_table.hpp"
#include "actors/shared/node_clock.hpp"
#include "actors/shared/settled_table.hpp"
#include "messages/client_exchange.hpp"
#include "messages/long_scripts.hpp"
#include "messages/sentinel_board.hpp"

#include <atomic>
#include <memory>
#include <optional>

namespace crema {

/// One node counts each removal: the primary or the first owner of the partition.
struct removal_counts {
  struct count {
    std::atomic<uint64_t> own{0}, of_peers{0};
    uint64_t total() const { return own + of_peers; }
  };
  count expired, evicted, expired_fields;
};

struct shared_state {
  // A message could be stale.

  /// Writers: the gossiper (leases), replicas (adopted epochs, disk syncs, copies that cannot lead).
  /// Readers: the writers, coordinators, the ring manager, the root.
  /// A primary checks its leases before each answer, and a lease must never outrun the epoch of any replica.
  lease_table leases;
  /// Writers: coordinators, the gossiper, the ring manager, senders of large answers, the main thread (at a stop).
  /// Readers: the writers, replicas, the gateway.
  /// All lanes number their pops from one sequence, and a node must not stop or leave while a pop is open.
  awaited_replies awaited;
  /// Writers: the ring manager, replicas (a format is wanted), coordinators (a primary already uses it).
  /// Readers: the writers, the gateway.
  /// A listing must know that transactions are enabled before it takes its next page.
  protocol::by_format<format_gate> formats;
  /// The cluster's time. Empty in tests that do not compare the members' clocks.
  /// Writers: the gossiper, the root (for a status). Readers: all actors, the gateway.
  /// A correction must reach all lanes at once, or they would disagree on which keys have expired.
  std::optional<node_clock> clock;
  /// Writers: the ring manager, coordinators (borrowed rings). Readers: all actors, through node_env::name_of().
  /// An actor may have to name a new member before it gets the ring, and the actors of links never get one.
  name_table later_names;
  /// Writer: the root. Readers: the root, the ring manager.
  /// A proposed ring or an answer to a joining node must not name an address that the root has already replaced.
  address_table addresses;
  /// True from before stored_number::cut_off is set until its clearing is on disk.
  /// Writers: handoff, the root (at the start). Readers: replicas.
  /// No replica may store a write behind the mark and acknowledge it without saying so.
  std::atomic<bool> has_cut_off_mark{false};

  // All lanes draw on one resource.

  /// Writers: the store's thread, the gossiper, replicas. Replicas claim room through the const protocol::disk_view.
  /// Readers: replicas, coordinators, the gossiper, handoff, the root.
  /// Two lanes must not claim the same free space.
  disk_levels disks;
  /// Writers: replicas, the gossiper (sizes on peers). Readers: the writers, the gateway.
  /// The partitions of all lanes share a budget, and a write needs its partition's current share.
  budget_board budgets;

  // The other side may be stuck.

  /// Writers: the root, the gossiper, the ring manager, links, the disk probe, the main thread.
  /// Readers: the root, the gossiper, the ring manager, coordinators, the main thread.
  /// The health check must work while an actor hangs, and the main thread has no mailbox.
  condition_board condition;
  /// Writers: replicas, the gateway (SCRIPT KILL). Readers: the same.
  /// BUSY and SCRIPT KILL must not wait for the replica that runs the script.
  long_scripts scripts;

  // The gateway is not an actor, and needs these in the middle of a command.

  /// Writers: handoff, replicas, coordinators. Readers: the writers, the gateway.
  /// Causal requests prune their sessions with it. A message would add a round trip to each request.
  settled_table settled;
  /// protocol::founding_id(); 0 until it is known.
  /// Writer: handoff, once. Readers: the gateway, the root.
  /// The gateway needs it for each session token that it issues or checks.
  std::atomic<uint64_t> founding{0};
  /// Writers: replicas, the gossiper (counts of peers). Readers: the gateway, the gossiper, the root.
  /// INFO and CONFIG RESETSTAT read the current counts. With periodic reports, older removals would show after a reset.
  removal_counts removals;
  /// Empty if the node has no gateway.
  /// Writers: the gossiper, the root, the gateway. Readers: the gossiper, the gateway.
  /// SENTINEL FAILOVER changes the choice of the master and replies with the result in one step.
  std::optional<sentinel_board> sentinel;
  /// Null until the gateway exists, which is before the first link. The gateway outlives the actors.
  /// Writer: the main thread, once. Readers: replicas and the gossiper, which call the gateway.
  /// A running script needs the gateway's answers at once.
  std::atomic<client_exchange*> gateway{nullptr};
};

/// Gives const access to a node's shared state, unless the caller asks to write. Copies refer to the same state.
class shared_handle {
public:
  const shared_state* operator->() const { return state_.get(); }
  shared_state& write() const { return *state_; }
  /// A pointer that keeps the state alive, for code that knows only one member. @pre `member` is part of write().
  template <class Member>
  std::shared_ptr<Member> pointer_to(Member& member) const {
    return {state_, &member};
  }

private:
  std::shared_ptr<shared_state> state_ = std::make_shared<shared_state>();
};

} // namespace crema
