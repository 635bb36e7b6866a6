// The points of `crema backup --follow` form tiers. The first point of a minute, hour or day is rewritten to hold all
// changes since the last point of at least its tier. So a restore reads a bounded number of files, and the points in
// between can be removed without rewriting any other.
//
//   day ◀─────────────── hour ◀─────── minute ◀─ point ◀─ point
//    ▲─ point ◀─ point    ▲─ point ...
#pragma once

#include "base/result.hpp"

#include <array>
#include <cstdint>
#include <string>
#include <vector>

namespace crema::cli {

/// Tier 0 is a backup of a single run. It counts as the top tier, and is never thinned.
constexpr uint64_t top_tier = 4;

struct tiered_point {
  uint64_t number = 0, tier = 0, begun_ms = 0;
  uint64_t base = 0; ///< The point that it builds on. 0: none.
  bool is_complete = true;
  bool lacks_nothing = true;
  bool has_whole_bucket = false;
};

struct tier_choice {
  uint64_t tier = 1, base = 0; ///< The base is 0 if the point stays as it is.
};
/// For the newest point. @param points the oldest first, here and below.
tier_choice choose_tier(const std::vector<tiered_point>& points);

/// How long the points of each tier stay, in milliseconds.
using tier_ages = std::array<uint64_t, top_tier>;
/// @param words four durations, such as "90s", "30m", "12h" and "7d". None: the usual ones.
result<tier_ages> parse_tier_ages(const std::vector<std::string>& words);

struct thinning_plan {
  std::vector<uint64_t> detached; ///< These have to be made whole first.
  std::vector<uint64_t> removed;  ///< The newest first, so that what is left can be restored at any moment.
};
/// Invariant: the newest point stays, and so does the newest one that lacks nothing.
thinning_plan plan_thinning(const std::vector<tiered_point>& points, const tier_ages& ages, uint64_t now_ms);

} // namespace crema::cli
