// What of a node's status fits a screen: the members, the buckets, and the jobs.
#pragma once

#include <nlohmann/json.hpp>

namespace crema::cli {

/// Puts the sizes, rates and primaries into words.
void show_sizes(nlohmann::json& status);
/// Leaves out the counters, the settings, and whatever the verdict says.
nlohmann::json brief_status(nlohmann::json status);
/// Leaves out the quorum settings of strong buckets, which have no effect there.
void drop_unused_settings(nlohmann::json& status);
/// Puts the lag of zones into words, and gives the notes on vacating lines of their own.
void show_sites(nlohmann::json& status);

} // namespace crema::cli
