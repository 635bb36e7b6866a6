#include "commands/geohash.hpp"

#include <algorithm>
#include <cmath>
#include <set>

namespace crema::commands {

namespace {

constexpr unsigned axis_bits = 26;
constexpr double cells_per_axis = uint64_t{1} << axis_bits;
constexpr double earth_radius_m = 6372797.560856, radians_per_degree = M_PI / 180;

/// The cell of a coordinate within [-limit, limit]. The limit itself lies one past the last cell.
uint64_t cell_of(double degrees, double limit) {
  return static_cast<uint64_t>((degrees + limit) / (2 * limit) * cells_per_axis);
}

double centre_of(uint64_t cell, double limit) {
  auto edge = [limit](uint64_t i) { return -limit + static_cast<double>(i) / cells_per_axis * (2 * limit); };
  return std::clamp((edge(cell) + edge(cell + 1)) / 2, -limit, limit);
}

uint64_t interleave(uint64_t longitude, uint64_t latitude) {
  uint64_t bits = 0;
  for (unsigned i = 0; i <= axis_bits; ++i)
    bits |= (latitude >> i & 1) << 2 * i | (longitude >> i & 1) << (2 * i + 1);
  return bits;
}

uint64_t even_bits(uint64_t bits) {
  uint64_t packed = 0;
  for (unsigned i = 0; i < 32; ++i)
    packed |= (bits >> 2 * i & 1) << i;
  return packed;
}

double meters_between_parallels(double a, double b) {
  return earth_radius_m * std::abs(b * radians_per_degree - a * radians_per_degree);
}

/// The most degrees of longitude that a point of the area lies from its centre. @param latitude_reach in degrees.
double longitude_reach(const geo_area& area, double latitude_reach) {
  auto angle = (area.radius ? *area.radius : area.width / 2) / earth_radius_m;
  auto farthest_latitude = std::min(std::abs(area.centre.latitude) + latitude_reach, 90.0);
  auto sine = std::sin(std::min(angle, M_PI) / 2) / std::cos(farthest_latitude * radians_per_degree);
  return sine < 1 ? 2 * std::asin(sine) / radians_per_degree : geo_point::longitude_max;
}

} // namespace

geo_point geo_point::from_score(double score) {
  auto bits = score >= 0 && score < 0x1p64 ? static_cast<uint64_t>(score) : 0;
  return {centre_of(even_bits(bits >> 1), longitude_max), centre_of(even_bits(bits), latitude_max)};
}

uint64_t geo_point::score() const {
  return interleave(cell_of(longitude, longitude_max), cell_of(latitude, latitude_max));
}

std::string geo_point::geohash() const {
  auto bits = interleave(cell_of(longitude, longitude_max), cell_of(latitude, 90));
  std::string text;
  for (unsigned shift = 47; text.size() < 10; shift -= 5)
    text += "0123456789bcdefghjkmnpqrstuvwxyz"[bits >> shift & 31];
  return text + '0';
}

/// The haversine formula.
double geo_point::meters_to(geo_point other) const {
  auto across = std::sin((other.longitude * radians_per_degree - longitude * radians_per_degree) / 2);
  if (across == 0)
    return meters_between_parallels(latitude, other.latitude);
  auto from = latitude * radians_per_degree, to = other.latitude * radians_per_degree;
  auto along = std::sin((to - from) / 2);
  return 2 * earth_radius_m * std::asin(std::sqrt(along * along + std::cos(from) * std::cos(to) * across * across));
}

std::optional<double> geo_area::distance_if_inside(geo_point x) const {
  if (!radius && (meters_between_parallels(x.latitude, centre.latitude) > height / 2 ||
                  x.meters_to({centre.longitude, x.latitude}) > width / 2))
    return std::nullopt;
  auto distance = centre.meters_to(x);
  return radius && distance > *radius ? std::nullopt : std::optional{distance};
}

std::vector<std::pair<uint64_t, uint64_t>> geo_area::score_ranges() const {
  constexpr double margin = 1e-5; // In degrees. It exceeds a cell, and all rounding errors.
  constexpr auto north_max = geo_point::latitude_max, east_max = geo_point::longitude_max;
  auto north_reach = radius.value_or(height / 2) / earth_radius_m / radians_per_degree + margin;
  auto east_reach = longitude_reach(*this, north_reach) + margin;
  auto south = cell_of(std::max(centre.latitude - north_reach, -north_max), north_max);
  auto north = cell_of(std::min(centre.latitude + north_reach, north_max), north_max);
  // An area across the date line has two spans of longitude.
  std::vector<std::pair<uint64_t, uint64_t>> spans;
  for (auto turn : {-2 * east_max, 0.0, 2 * east_max}) {
    auto west = std::max(centre.longitude + turn - east_reach, -east_max);
    auto east = std::min(centre.longitude + turn + east_reach, east_max);
    if (west <= east)
      spans.emplace_back(cell_of(west, east_max), cell_of(east, east_max));
  }
  unsigned shift = 0; // The grid is coarse enough for the area to span at most five cells in each direction.
  while (std::ldexp(4 / cells_per_axis, static_cast<int>(shift)) <
         std::min(1.0, std::max(east_reach / east_max, north_reach / north_max)))
    ++shift;
  std::set<uint64_t> cells;
  for (auto [west, east] : spans)
    for (auto x = west >> shift; x <= east >> shift; ++x)
      for (auto y = south >> shift; y <= north >> shift; ++y)
        cells.insert(interleave(x, y));
  std::vector<std::pair<uint64_t, uint64_t>> ranges;
  for (auto cell : cells) {
    if (ranges.empty() || ranges.back().second != cell << 2 * shift)
      ranges.emplace_back(cell << 2 * shift, 0);
    ranges.back().second = (cell + 1) << 2 * shift;
  }
  return ranges;
}

} // namespace crema::commands
