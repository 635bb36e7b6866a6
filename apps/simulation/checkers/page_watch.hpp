// Checks a store in the middle of a catch-up. The source can be lost after any page, so the receiver must be consistent
// then. The next round would hide a fault from the checks that run at fixed times.
#pragma once

#include "apps/simulation/run_checks.hpp"

namespace crema::simulation {

void check_stores_after_pages(world& w, run_checks& checks);

} // namespace crema::simulation
