// Rules that keep one cluster from becoming two (docs/internals/membership.md, "One cluster").
//
// An empty node without `--join` founds unless a member calls within 2 s, or 0.7 s if it has no secret. A later call is
// refused, and the node calls back. If the caller's ring has its name and address, it stops and writes the file
// `other-cluster`. The exception is a caller that is also a member of the node's own cluster, while that has a
// majority: then the caller stops.
#pragma once

#include "protocol/ring/ring.hpp"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace crema::protocol {

/// The origin of a cluster as operators see it.
std::string cluster_id_of(uint64_t origin);

/// True if the node `self` of the cluster `own` must stop serving, because `caller` has shown it the ring `other`.
/// Both rings have their origin.
bool must_yield(const ring& own, const ring& other, const std::string& self, const std::string& caller,
                const std::function<bool(node_id)>& is_up);

/// The members that answer but refuse a link, with the reason.
using rejections = std::map<node_id, std::string>;

/// Why these members must not be removed by force; empty: none of them answers.
std::string objection_to_force(const ring& now, const std::vector<std::string>& lost, const rejections& rejecting);

/// Replaces cure_of_minority() in `text`, if one of the missing members is running.
std::string with_rejections(std::string text, const ring& now, const std::function<bool(node_id)>& is_up,
                            const rejections& rejecting);

} // namespace crema::protocol
