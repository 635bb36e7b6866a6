#include "apps/simulation/sites/ring_audit.hpp"

#include "apps/simulation/sites/zone_quorums.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace crema::simulation {

namespace {

using zone_counts = std::map<std::string, size_t>;

std::vector<node_id> first_of_row(std::vector<node_id> row, size_t n) {
  row.resize(std::min(row.size(), n));
  return row;
}

zone_counts count_by_zone(const protocol::ring& ring, const std::vector<node_id>& nodes) {
  zone_counts counts;
  for (auto node : nodes)
    ++counts[ring.find(node)->zone];
  return counts;
}

std::string fault_of_row(const protocol::ring& ring, const std::vector<node_id>& row, const protocol::quorums& x) {
  if (row.size() != x.n)
    return fmt::format("has {} owners and not {}", row.size(), x.n);
  zone_counts staying;
  for (const auto& m : ring.members) {
    staying[m.zone] += m.stays() ? 1 : 0;
    if (m.is_vacated() && std::count(row.begin(), row.end(), m.id) > 0)
      return "is given to the vacated " + m.name;
  }
  auto owners = count_by_zone(ring, row);
  for (const auto& [zone, nodes] : staying)
    if (auto promised = std::min<size_t>(nodes, x.zones.n_per_zone);
        x.zones.n_per_zone != 0 && owners[zone] != promised)
      return fmt::format("has {} owners in {} and not {}", owners[zone], zone, promised);
  return {};
}

/// The number of owners that must be up for a partition to move.
size_t owners_to_move(const protocol::bucket& b) {
  return b.has_primaries() ? b.n / 2 + 1 : quorums_overlap(b, b.present()) ? b.n - std::min(b.r, b.w) + 1 : 1;
}

} // namespace

std::string fault_of_table(const protocol::ring& ring) {
  const auto& table = ring.joint() ? ring.next : ring.owners;
  for (const auto& b : ring.buckets) {
    auto numbers = ring.joint() ? b.beside() : b.present();
    for (size_t p = 0; p < table.size(); ++p)
      if (auto fault = fault_of_row(ring, first_of_row(table[p], numbers.n), numbers); !fault.empty())
        return fmt::format("epoch {}: partition {} of {} {}", ring.epoch, p, b.name, fault);
  }
  return {};
}

bool may_block_vacating(const protocol::ring& ring, const std::set<node_id>& absent) {
  auto is_live = [&absent](node_id x) { return absent.count(x) == 0; };
  zone_counts live, all;
  for (const auto& m : ring.members) {
    ++all[m.zone];
    live[m.zone] += is_live(m.id) ? 1 : 0;
  }
  auto is_blocked = ring.members.size() < absent.size() + 3;
  for (const auto& [zone, nodes] : all)
    is_blocked = is_blocked || 2 * live[zone] < nodes;
  for (const auto& b : ring.buckets)
    for (const auto* table : {&ring.owners, &ring.former})
      for (const auto& whole : *table) {
        auto row = first_of_row(whole, b.n);
        auto up = static_cast<size_t>(std::count_if(row.begin(), row.end(), is_live));
        for (const auto& [zone, copies] : count_by_zone(ring, row))
          is_blocked = is_blocked || live[zone] < copies || up < owners_to_move(b);
      }
  return is_blocked;
}

bool owns_anything(const protocol::ring& ring, node_id node) {
  return std::any_of(ring.owners.begin(), ring.owners.end(),
                     [node](const auto& row) { return std::count(row.begin(), row.end(), node) > 0; });
}

} // namespace crema::simulation
