// `crema dump --follow`: all keys of some buckets, and then their changes, from the change feed.
//
// Invariant: the cursor file never passes a change that the output has not delivered. A file has delivered what it has
// synced. The reader of a pipe has delivered a line once it has come back for output that was written after it had
// taken that line, which `crema load` does only when it has applied all lines up to the last checkpoint.
#pragma once

#include "apps/dump/dump_options.hpp"

namespace crema::cli {

/// @returns the exit code.
int follow_changes(const dump_options& options);

} // namespace crema::cli
