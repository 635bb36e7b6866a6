// Applies an operator's settings to one bucket, and checks the result. Part of topology_draft.hpp.
#pragma once

#include "protocol/ring/ring.hpp"
#include "protocol/topology/bucket_change.hpp"

namespace crema::protocol {

/// @param members as they are to be. @returns the reason for a refusal, or an empty text.
std::string apply_bucket_settings(bucket& b, const bucket_settings& to, const std::vector<member>& members);
/// Checks n against the mode and the zones, and the quorums against n. @returns as above.
std::string check_bucket_numbers(const bucket& b, const std::vector<member>& members);

} // namespace crema::protocol
