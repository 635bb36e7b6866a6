#include "protocol/ring/zone_copies.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol {

namespace {

uint32_t sum_over_zones(const counts_by_zone& copies) {
  uint32_t sum = 0;
  for (const auto& [zone, count] : copies)
    sum += count;
  return sum;
}

} // namespace

counts_by_zone copies_by_zone(uint32_t n_per_zone, const std::vector<member>& members) {
  counts_by_zone copies;
  for (const auto& m : members)
    if (!m.departs() && copies[m.zone] < n_per_zone)
      ++copies[m.zone];
  return copies;
}

counts_by_zone owners_by_zone(const std::vector<node_id>& row, uint32_t n, const std::vector<member>& members) {
  counts_by_zone owners;
  for (size_t i = 0; i < n && i < row.size(); ++i)
    if (const auto* m = member_with_id(members, row[i]))
      ++owners[m->zone];
  return owners;
}

uint32_t smallest_local_majority(const counts_by_zone& copies) {
  assert(!copies.empty());
  auto has_fewer = [](const auto& a, const auto& b) { return a.second < b.second; };
  return std::min_element(copies.begin(), copies.end(), has_fewer)->second / 2 + 1;
}

bool has_zone(const std::vector<member>& members, const std::string& zone) {
  return any_of(members, [&](const member& m) { return !m.departs() && m.zone == zone; });
}

bool moves_between_zones(const std::vector<member>& before, const std::vector<member>& after) {
  return any_of(before, [&after](const member& was) {
    const auto* m = member_with_id(after, was.id);
    return m != nullptr && m->zone != was.zone;
  });
}

void derive_zone_numbers(bucket& b, const std::vector<member>& members) {
  auto copies = b.zones.n_per_zone != 0 ? copies_by_zone(b.zones.n_per_zone, members) : counts_by_zone{};
  if (copies.empty())
    return;
  b.set_copies(std::min(sum_over_zones(copies), copies_max));
  if (b.zones.local_r)
    b.r = smallest_local_majority(copies);
  if (b.zones.local_w)
    b.w = smallest_local_majority(copies);
}

std::optional<zone_obstacle> obstacle_in_zones(uint32_t n_per_zone, const std::vector<member>& members) {
  if (n_per_zone == 0)
    return std::nullopt;
  auto copies = copies_by_zone(n_per_zone, members);
  if (auto n = sum_over_zones(copies); n > copies_max)
    return zone_obstacle{"would keep " + std::to_string(n) + " copies in all zones together",
                         "up to " + std::to_string(copies_max)};
  for (const auto& m : members)
    if (!m.departs() && m.zone.empty() && copies.size() > 1)
      return zone_obstacle{"needs the zone of " + m.name + ", which has none", "a zone for each node, or for none"};
  return std::nullopt;
}

std::optional<zone_obstacle> obstacle_in_vacated(uint32_t n_per_zone, const std::vector<member>& members) {
  auto copies = copies_by_zone(n_per_zone, members);
  counts_by_zone staying;
  for (const auto& m : members)
    staying[m.zone] += m.stays() ? 1 : 0;
  for (const auto& m : members)
    if (m.is_vacated() && staying[m.zone] < copies[m.zone])
      return zone_obstacle{"needs a copy on " + m.name + ", which is vacated",
                           "after it has returned, or with its removal"};
  return std::nullopt;
}

std::optional<zone_obstacle> obstacle_in_table(const quorums& numbers, const ring_table& table,
                                               const std::vector<member>& members) {
  if (numbers.zones.n_per_zone == 0)
    return std::nullopt;
  const auto promised = copies_by_zone(numbers.zones.n_per_zone, members);
  for (size_t p = 0; p < table.size(); ++p) {
    auto placed = owners_by_zone(table[p], numbers.n, members);
    for (const auto& [zone, count] : promised)
      if (placed[zone] < count)
        return obstacle_in_vacated(numbers.zones.n_per_zone, members)
            .value_or(zone_obstacle{"cannot be kept: partition " + std::to_string(p) + " would have " +
                                        std::to_string(placed[zone]) + " of " + std::to_string(count) +
                                        " copies in zone \"" + zone + "\"",
                                    "zones with a host for each copy, also within each replica group"});
  }
  return std::nullopt;
}

} // namespace crema::protocol
