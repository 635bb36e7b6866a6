// The faults that --sites adds: cut sites and links, long absences, removals on full disks, and changes of zones and
// quorums.
#pragma once

#include "apps/simulation/faults/fault_kinds.hpp"

namespace crema::simulation {

std::unique_ptr<fault> make_site_fault(fault_scene& scene);

/// Cuts both directions of all links between the nodes of `side` and `others`; by default all other nodes.
/// @returns the function that heals these links.
std::function<void()> cut_off(world& w, const std::vector<size_t>& side, std::vector<size_t> others = {});

/// Switches a bucket to or from local quorums, sets its zone settings, or moves a member to another zone.
protocol::topology_change random_site_change(const world& w, random_stream& random);

} // namespace crema::simulation
