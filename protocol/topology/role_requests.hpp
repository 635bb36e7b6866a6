// The role changes that the proposer collects for the next epoch (docs/internals/strong.md, "One proposer").
//
// A primary requests changes of its own partitions. A backup that has voted against its primary requests a takeover.
// Both repeat their requests until they know a newer epoch.
//
// Invariant: a partition gets exactly the roles of one request, and only in the epoch after the one in which that
// request was made. Its sender could have proposed the same, so safety does not depend on who collects.
#pragma once

#include "protocol/topology/topology_roles.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <set>

namespace crema::protocol {

/// The backups that these requests drop, and the primaries that they depose.
std::set<node_id> suspects_of(const ring& known, const roles_by_vnode& requested);

class role_requests {
public:
  using monotonic = std::chrono::nanoseconds;
  /// A request that is not repeated for so long is forgotten, because its reason may have passed.
  static constexpr std::chrono::seconds kept{2};

  /// @param wait_max the longest wait for requests that are expected to follow another one.
  role_requests(ring_ptr known, monotonic wait_max) : ring_(std::move(known)), wait_max_(wait_max) {}

  /// Voids all requests. Any that the new ring has left out are expected again.
  void on_ring(ring_ptr known, monotonic now);
  /// @param epoch the one that the sender knew.
  void add(uint64_t epoch, const roles_by_vnode& requested, monotonic now);
  /// Removes and returns the changes to propose. Empty while further requests are expected.
  roles_by_vnode take(monotonic now);

private:
  struct request {
    strong::partition_roles roles;
    monotonic heard{};
  };
  /// The nodes that one kind of request removes. The other partitions of these nodes will ask for the same.
  struct removals {
    std::set<node_id> nodes;
    monotonic awaited_until{};
  };

  void note(removals& kind, node_id node, monotonic now) const;
  void expect_again(vnode_id vnode, const strong::partition_roles& missed, monotonic now);
  bool expects_more(monotonic now) const;
  void choose_successors(roles_by_vnode& chosen, monotonic now) const;
  void clear();

  ring_ptr ring_;
  monotonic wait_max_;
  std::map<vnode_id, request> changes_;
  std::map<vnode_id, std::map<node_id, request>> takeovers_; // By successor.
  removals dropped_, deposed_;
  // Requests that came too late for the last epoch. Without a wait for them, near nodes would starve distant ones.
  std::set<vnode_id> missed_;
  std::optional<monotonic> missed_until_;
};

} // namespace crema::protocol
