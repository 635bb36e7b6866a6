// Events as JSON, for operators, peers and the data directory alike: {"events": [{"time_us": …, "kind": …}, …]}.
#pragma once

#include "base/result.hpp"
#include "protocol/health/event.hpp"

#include <vector>

namespace crema::config {

std::string events_to_json(const std::vector<protocol::event>& events);
/// Leaves out the kinds that this release does not know.
result<std::vector<protocol::event>> events_from_json(std::string_view text);

} // namespace crema::config
