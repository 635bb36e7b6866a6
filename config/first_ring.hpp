// The members and the first ring that a configuration describes.
#pragma once

#include "config/cluster_config.hpp"
#include "protocol/ring/ring.hpp"

namespace crema::config {

/// Ids follow the order of the names, so that every host numbers alike.
std::vector<protocol::member> members_of(const cluster_config& config);

/// The ring that a fresh cluster starts with: epoch 1, dealt out for the largest N of any bucket.
protocol::ring claim_ring(const cluster_config& config);

/// Replaces the buckets of a ring of epoch 1 by those of the configuration. The rules for zones stay as the ring has
/// them, because a change of them needs a plan.
void take_buckets(protocol::ring& first, const cluster_config& config);

/// Reports the settings of buckets that the zones of the nodes do not allow. @pre nothing else is wrong.
void check_zone_settings(const cluster_config& config, std::vector<problem>& problems);

} // namespace crema::config
