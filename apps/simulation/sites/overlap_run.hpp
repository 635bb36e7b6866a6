// A run with --overlaps. A few lasting faults and jobs follow each other, either at once or after the cluster has had
// the time to keep its promises (checkers/lasting_service.hpp). At last the nodes become well, and the promises hold
// again.
#pragma once

#include "apps/simulation/simulation.hpp"

namespace crema::simulation::lasting {

/// Uses only the seed, the trace file and the limit of fault events.
run_result run_overlaps(const run_options& options);

} // namespace crema::simulation::lasting
