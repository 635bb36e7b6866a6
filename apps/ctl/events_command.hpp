// crema ctl events
#pragma once

#include "apps/ctl/ctl_client.hpp"

namespace crema::cli {

/// Prints the recent events that any reachable member knows. @returns the exit code.
int show_events(const ctl_options& options);

} // namespace crema::cli
