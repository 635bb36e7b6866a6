// The names under which anti-entropy keeps numbers in the store. They are on disk and must not change.
#pragma once

#include "base/types.hpp"

#include <string>

namespace crema::stored_number {

constexpr const char* directory = "directory";
constexpr const char* founding = "founding";
constexpr const char* scrubbed_ms = "scrub";
constexpr const char* gaps_scrubbed = "gaps-scrubbed"; ///< 1 once the scrub after the upgrade is no longer due.
constexpr const char* cut_off = "cut-off";             ///< 1 while the zone reaches no other one.
constexpr const char* restored_newest = "restored-newest";
constexpr const char* restored_when = "restored-when";
constexpr const char* all_restored_newest = "all-restored-newest";
constexpr const char* all_restored_when = "all-restored-when";

/// By id, because another node may take the name later.
inline std::string first_directory_of(node_id node) { return "met-id/" + std::to_string(to_index(node)); }
/// The name that older releases used.
inline std::string first_directory_by_name(const std::string& node) { return "met/" + node; }

} // namespace crema::stored_number
