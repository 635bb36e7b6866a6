// What a run is like: the cluster and its buckets follow from the options and the seed.
#pragma once

#include "apps/simulation/simulation.hpp"
#include "config/cluster_config.hpp"

namespace crema::simulation {

/// Do nodes speak all versions of messages? Older ones know no strong buckets: there are none then. If one is
/// asked for by name, all nodes speak the newest version.
bool mixes_versions(const run_options& options);
config::cluster_config cluster_of(const run_options& options);
/// True for half of the seeds, independently of the settings that follow their remainders.
bool has_lanes(uint64_t seed);
world::options world_options(const run_options& options);

} // namespace crema::simulation
