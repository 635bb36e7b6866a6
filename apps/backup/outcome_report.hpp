// Tells the cluster how a run of `crema backup` has ended, for its status, metrics and alerts.
#pragma once

#include "apps/backup/point.hpp"
#include "config/address.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace crema::cli {

/// Prints a note if the nodes refuse the report. The backup does not depend on it. @param nodes empty: nodes_to_ask().
/// @param due_s not 0: the next report is late after this time.
void report_outcome(const std::vector<config::address>& nodes, const backup_point& x,
                    std::optional<uint64_t> late_after_s, uint64_t due_s = 0);

} // namespace crema::cli
