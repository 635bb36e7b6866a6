// Finds a primary of a strong bucket that has silently lost keys. SCAN cannot notice that, but a listing of a snapshot
// is compared with the number of keys in the log. The primary then also hands over to a sound replica, if there is one.
#pragma once

#include "apps/transfer/pipeline.hpp"

#include <string>

namespace crema::cli {

/// @returns the finding if a primary stays damaged. Empty if none is, or if snapshots cannot be taken.
/// @pre The bucket is selected.
std::string find_lost_keys(pipeline& nodes, const bucket_facts& bucket);

} // namespace crema::cli
