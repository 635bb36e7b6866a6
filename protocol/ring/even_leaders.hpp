// Chooses one of each partition's candidates as its leader, so that the nodes lead shares in proportion to their
// weights. Each partition begins with its first candidate. Partitions then move along chains, from A to B and another
// from B to C, until no chain makes the shares more even.
#pragma once

#include "protocol/ring/ring.hpp"

namespace crema::protocol {

/// Deterministic, so nodes with the same input need no messages to agree.
/// @pre every row has a candidate, and every candidate has a weight above 0.
std::vector<node_id> even_leaders(const ring_table& candidates, const std::map<node_id, uint32_t>& weights);

} // namespace crema::protocol
