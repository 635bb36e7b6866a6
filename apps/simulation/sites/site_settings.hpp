// The zones of a run with --sites, and the settings of its buckets for them.
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation {

/// Spreads the nodes over one to three zones, turns vacating on, and gives most buckets a setting for zones.
void add_sites(config::cluster_config& cluster, random_stream random);

/// The indexes of the members in each zone of the newest ring.
std::map<std::string, std::vector<size_t>> members_by_zone(const world& w);
std::vector<size_t> members_except(const world& w, const std::vector<size_t>& nodes);
/// The node in the newest ring; null if it is no member.
const protocol::member* member_at(const world& w, size_t node);

} // namespace crema::simulation
