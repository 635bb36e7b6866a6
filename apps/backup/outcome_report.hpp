// Tells the cluster how a run of `crema backup` has ended, for its status, metrics and alerts.
#pragma once

#include "apps/client/parser_fwd.hpp"
#include "config/address.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace crema::cli {

enum class backup_outcome : uint8_t {
  complete, ///< The backup can be restored, and lacks nothing that was asked for.
  partial,  ///< The backup was saved, and is marked as lacking something.
  failed    ///< There is no new backup.
};

/// Adds --late-after.
void add_late_after_option(CLI::App& command, std::optional<uint64_t>& late_after_s);

/// Prints a note if the nodes refuse the report. The backup does not depend on it. @param nodes empty: nodes_to_ask().
void report_outcome(const std::vector<config::address>& nodes, backup_outcome outcome,
                    std::optional<uint64_t> late_after_s);

} // namespace crema::cli
