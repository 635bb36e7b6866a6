// Checks each ring's zone placement and vacated members. These checks share no code with the product's plans.
#pragma once

#include "protocol/ring/ring.hpp"

#include <set>
#include <string>

namespace crema::simulation {

/// Checks the owners that the ring has, or is moving to: each bucket has N, only kept rows have vacated ones, and
/// n_per_zone holds in every zone (rule S2). @returns the first fault; empty if there is none.
std::string fault_of_table(const protocol::ring& ring);

/// True if the cluster need do no more about these members: no partition of any bucket could regain a copy, and no
/// change is left that could end.
bool may_block_vacating(const protocol::ring& ring, const std::set<node_id>& absent);

bool owns_anything(const protocol::ring& ring, node_id node);

} // namespace crema::simulation
