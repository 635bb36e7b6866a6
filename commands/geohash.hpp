// Positions on the earth as scores of a sorted set. A score interleaves 26 bits of latitude and 26 of longitude, as in
// Redis, so every cell of a coarser grid is one range of scores.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace crema::commands {

struct geo_point {
  static constexpr double longitude_max = 180, latitude_max = 85.05112878;

  double longitude = 0, latitude = 0;

  /// The centre of the score's cell.
  static geo_point from_score(double score);
  uint64_t score() const;
  /// The standard geohash, of 11 characters.
  std::string geohash() const;
  /// The great-circle distance.
  double meters_to(geo_point other) const;
};

/// A circle, or a box whose sides run along meridians and parallels. All lengths are in meters.
struct geo_area {
  geo_point centre;
  std::optional<double> radius;
  double width = 0, height = 0;

  /// @returns nothing if the point is outside.
  std::optional<double> distance_if_inside(geo_point x) const;
  /// Disjoint ranges of scores [first, second), in ascending order, that cover the area.
  std::vector<std::pair<uint64_t, uint64_t>> score_ranges() const;
};

} // namespace crema::commands
