// Tells the cluster how a run of `crema backup` has ended, for its status, metrics and alerts.
#pragma once

#include "apps/backup/point.hpp"
#include "config/address.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace crema::cli {

/// False for a run with only some buckets, which must not hide that the job for the others fails.
/// @param chosen the buckets that the run was given.
inline bool counts_for_status(const std::vector<std::string>& chosen, const backup_point& x) {
  return chosen.empty() || (x.number != 0 && x.left_out.empty());
}

/// Prints a note if the nodes refuse the report. The backup does not depend on it. @param nodes empty: nodes_to_ask().
/// @param due_s not 0: the next report is late after this time.
void report_outcome(const std::vector<config::address>& nodes, const backup_point& x,
                    std::optional<uint64_t> late_after_s, uint64_t due_s = 0);

} // namespace crema::cli
