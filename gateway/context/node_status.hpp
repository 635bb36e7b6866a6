#pragma once

#include <cstdint>
#include <string>

namespace crema::gateway {

class event_log;

/// Adds what only the gateway knows to the JSON of the node's status: the last backup, the recent failures and the
/// verdict. An empty text stays empty.
std::string completed_status(std::string status, const event_log& events, uint64_t recent_failures);

} // namespace crema::gateway
