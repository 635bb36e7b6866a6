// The last backup, as `crema ctl status` shows it.
#pragma once

#include <nlohmann/json_fwd.hpp>

namespace crema::cli {

/// Replaces the field `backup` of a status by one line.
void show_backup(nlohmann::json& status);

} // namespace crema::cli
