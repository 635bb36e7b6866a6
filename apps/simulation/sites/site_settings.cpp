#include "apps/simulation/sites/site_settings.hpp"

#include "protocol/ring/zone_copies.hpp"

#include <algorithm>
#include <array>

namespace crema::simulation {

void add_sites(config::cluster_config& cluster, random_stream random) {
  constexpr std::array names{"east", "west", "north"};
  auto zones = std::min<size_t>(random.one_in(2) ? 2 : random.between(1, names.size()), cluster.nodes.size());
  std::vector<protocol::member> members(cluster.nodes.size());
  for (size_t n = 0; n < members.size(); ++n)
    members[n].zone = cluster.nodes[n].zone = names.at(n % zones);
  cluster.vacate_after = std::chrono::seconds{random.between(5, 7)};
  auto n_per_zone = static_cast<uint32_t>(zones == 1 ? 3 : random.between(1, 3));
  for (auto& b : cluster.buckets) {
    if (b.has_primaries() && random.one_in(2))
      b.primary_zone = names.at(random.below(zones));
    if (random.one_in(3))
      continue;
    auto is_local = !b.has_primaries() && !random.one_in(3);
    b.zones = {n_per_zone, is_local, is_local};
    protocol::derive_zone_numbers(b, members);
    if (!is_local)
      b.r = b.w = b.has_sessions() ? 1 : b.n / 2 + 1;
    b.set_min_in_sync(b.min_in_sync);
  }
}

std::map<std::string, std::vector<size_t>> members_by_zone(const world& w) {
  std::map<std::string, std::vector<size_t>> zones;
  for (const auto& m : w.newest_ring().members)
    zones[m.zone].push_back(w.index_of(m.id));
  return zones;
}

std::vector<size_t> members_except(const world& w, const std::vector<size_t>& nodes) {
  return w.nodes_where([&](size_t n) { return w.member(n) && std::count(nodes.begin(), nodes.end(), n) == 0; });
}

const protocol::member* member_at(const world& w, size_t node) {
  return w.newest_ring().find(w.cluster().nodes[node].name);
}

} // namespace crema::simulation
