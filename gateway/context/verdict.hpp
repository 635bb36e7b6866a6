// The verdict on a cluster: one sentence, and one line for each cause. It is derived from the JSON of a node's status,
// so that the page and `crema ctl status` say the same, and the latter also for nodes of older releases.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <string>

namespace crema::gateway {

/// @returns {"level", "summary", "findings": [{"level", "text", "age_ms"}]}, with the worst finding first. The levels
/// are "ok", "warning" and "failing", and "note" for a finding. `age_ms` is there if the finding's beginning is known.
nlohmann::json verdict_of(const nlohmann::json& status);

/// "90 ms", "3 min 4 s", "2 d 5 h"
std::string format_duration(uint64_t ms);

} // namespace crema::gateway
