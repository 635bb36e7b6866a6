// What a cluster began with, and what its file says today. A file founds a cluster; from then on the cluster knows its
// members and buckets itself, and a file that says something else changes nothing.
#pragma once

#include "config/cluster_config.hpp"
#include "protocol/ring/ring.hpp"

#include <vector>

namespace crema::config {

/// The buckets that all nodes know as those of the file: the recorded ones. What nodes need not agree on (r, w, sloppy,
/// durability, read_repair) is as the file says today.
/// @param recorded name, db, conflict and n, from the node's first start.
/// @param alone nobody else could know of other ones: what the file adds is new, as far as `n` allows.
std::vector<bucket_config> founding_buckets(const std::vector<bucket_config>& file,
                                            const std::vector<bucket_config>& recorded, bool alone);

/// Puts the buckets that were sharded since the founding back into one partition. Nodes compare what the cluster began
/// with, so those whose files say "slot" by now still agree with the others.
std::vector<bucket_config> before_sharding(std::vector<bucket_config> filed, const protocol::ring& ring);

/// Releases up to message version 13 compare the buckets of the file with which they were started. These are the lists
/// that such a file may have had, since buckets were created while the cluster ran and then written into it.
std::vector<std::vector<bucket_config>> buckets_once_filed(const std::vector<bucket_config>& file,
                                                           const std::vector<bucket_config>& recorded,
                                                           const protocol::ring& ring);

/// What the file says of other matters than the node's own and differs from what the cluster knows: each with its
/// field, and the cure as `allowed`. What it leaves out, or leaves at the default, it does not say.
/// @param self the node whose file it is.
std::vector<problem> differences(const cluster_config& file, const std::string& self, const protocol::ring& ring);

} // namespace crema::config
