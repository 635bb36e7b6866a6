// The numbers of a bucket that follow from the zones (docs/internals/sites.md, rules S2 and S4).
#pragma once

#include "protocol/ring/ring.hpp"

namespace crema::protocol {

constexpr const char* local_needs_copies_per_zone =
    "\"local\" needs n_per_zone, which gives every zone its own copies of each key";

using counts_by_zone = std::map<std::string, uint32_t>;

/// The copies that each zone keeps: `n_per_zone`, or one per node if it has fewer. Departing members do not count.
/// Vacated ones do, so that neither a vacating nor a return changes N.
counts_by_zone copies_by_zone(uint32_t n_per_zone, const std::vector<member>& members);
/// The zones of the first `n` owners of a row. @pre `members` are sorted by id.
counts_by_zone owners_by_zone(const std::vector<node_id>& row, uint32_t n, const std::vector<member>& members);
/// @pre `copies` is not empty.
uint32_t smallest_local_majority(const counts_by_zone& copies);
/// True if a member that does not depart is in this zone.
bool has_zone(const std::vector<member>& members, const std::string& zone);
/// True if a member of both lists is in different zones. @pre `after` is sorted by id.
bool moves_between_zones(const std::vector<member>& before, const std::vector<member>& after);

/// Sets N and the local quorums of a bucket with n_per_zone. Other quorums follow N if they have their usual value.
void derive_zone_numbers(bucket& b, const std::vector<member>& members);

/// The reason why these members cannot have n_per_zone, and its cure.
struct zone_obstacle {
  std::string what, allowed;
};
/// Checks the members alone: the sum of the copies, and missing zones.
std::optional<zone_obstacle> obstacle_in_zones(uint32_t n_per_zone, const std::vector<member>& members);
/// Names a vacated member without which its zone has too few nodes for new copies.
std::optional<zone_obstacle> obstacle_in_vacated(uint32_t n_per_zone, const std::vector<member>& members);
/// Rule S2: every row must have the promised copies in every zone. @pre as for owners_by_zone().
std::optional<zone_obstacle> obstacle_in_table(const quorums& numbers, const ring_table& table,
                                               const std::vector<member>& members);

} // namespace crema::protocol
