// Where the primary of a healthy partition belongs: in the bucket's primary_zone, or else in the zone of its clients.
// Within a zone it is the node of the clients, or else the first owner. A primary_spread replaces the clients in this
// choice.
//
// Invariant (docs/internals/sites.md, rule S5): the choice is in sync. Only a working primary asks for it, so no
// failover waits for it.
#pragma once

#include "protocol/modes/strong/leases.hpp"
#include "protocol/ring/ring.hpp"

namespace crema::protocol::strong {

class primary_choice {
public:
  /// The references outlive it. @pre the ring has roles for `vnode`.
  primary_choice(const ring& known, vnode_id vnode, const lease_view& leases,
                 const std::optional<std::string>& zone_of_clients)
      : ring_(known), vnode_(vnode), roles_(known.roles.at(vnode)), leases_(leases), zone_of_clients_(zone_of_clients) {
  }

  /// The present primary, unless a better owner is fit.
  node_id best(std::optional<node_id> node_of_clients) const;
  /// Likewise for a partition that a primary_spread has assigned.
  node_id toward(node_id assigned) const;
  /// The successor of a primary that leaves. Equal backups take turns, so that no node gets all its partitions.
  /// @param gained counts the partitions of each successor.
  node_id successor(std::map<node_id, size_t>& gained) const;

private:
  /// Lower is better.
  int rank_of_zone(node_id node) const;
  bool is_fit(node_id node) const;
  /// The first fit node among the owners in better zones, `wanted`, and the present primary.
  node_id first_fit(node_id wanted, const std::vector<node_id>& owners) const;

  const ring& ring_;
  vnode_id vnode_;
  const partition_roles& roles_;
  const lease_view& leases_;
  const std::optional<std::string>& zone_of_clients_;
};

} // namespace crema::protocol::strong
