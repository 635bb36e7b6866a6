// What of a node's status fits a screen: the members, the buckets, and whatever is not as it should be.
#pragma once

#include <nlohmann/json.hpp>

namespace crema::cli {

/// Puts the sizes, rates and primaries into words.
void show_sizes(nlohmann::json& status);
void shorten_status(nlohmann::json& status);
/// Leaves out the quorum settings of strong buckets, which have no effect there.
void drop_unused_settings(nlohmann::json& status);
/// Leaves each advice in one place, and joins the rows of strong buckets that are in the same trouble.
void drop_repetitions(nlohmann::json& status);
/// Puts the lag of zones into words, and gives the notes on vacating lines of their own.
void show_sites(nlohmann::json& status);

} // namespace crema::cli
