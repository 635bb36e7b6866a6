// The cluster of a run with --overlaps: zones of unequal size, buckets of unequal N, and vacating on.
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation::lasting {

world::options draw_cluster(uint64_t seed);
/// "zones aabbc; buckets shop, scratch"
std::string in_words(const config::cluster_config& cluster);

} // namespace crema::simulation::lasting
