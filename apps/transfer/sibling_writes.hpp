// Turns the SET commands for the siblings of a key into a request that stores all of them.
#pragma once

#include "apps/transfer/collection_part.hpp"
#include "apps/transfer/pipeline.hpp"

#include <optional>

namespace crema::cli {

/// The first command replaces what the key holds, and the others add to it, so the request may be repeated.
/// @param sets oldest value first. @pre The key's bucket is selected. @returns nothing if the pipeline has given up.
std::optional<std::vector<command_words>> sibling_writes(pipeline& nodes, std::vector<command_words> sets);

} // namespace crema::cli
