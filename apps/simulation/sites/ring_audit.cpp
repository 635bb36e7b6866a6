#include "apps/simulation/sites/ring_audit.hpp"

#include "apps/simulation/sites/zone_quorums.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace crema::simulation {

namespace {

using zone_counts = std::map<std::string, size_t>;

std::vector<node_id> row_in(const protocol::ring_table& table, const protocol::kept_rows& kept, vnode_id vnode,
                            size_t n) {
  auto row = kept.contains(vnode) ? kept.at(vnode) : table[vnode.partition];
  row.resize(std::min(row.size(), n));
  return row;
}

/// Calls `visit` with each bucket and each of its vnodes.
template <class Visit>
void for_each_vnode(const protocol::ring& ring, Visit visit) {
  for (const auto& b : ring.buckets)
    for (uint32_t p = 0; p < b.partition_count(ring.partitions()); ++p)
      if (!b.in_one_partition || p == b.partition_of({}, ring.partitions()))
        visit(b, vnode_id{b.id, static_cast<partition_id>(p)});
}

zone_counts count_by_zone(const protocol::ring& ring, const std::vector<node_id>& nodes) {
  zone_counts counts;
  for (auto node : nodes)
    ++counts[ring.find(node)->zone];
  return counts;
}

std::string fault_of_row(const protocol::ring& ring, const std::vector<node_id>& row, const protocol::quorums& x,
                         bool is_kept) {
  // After the removal of a member, only absent ones may be left for a place.
  auto has_lost_member = !ring.removed.empty() || any_of(ring.members, std::mem_fn(&protocol::member::departs));
  auto takers = count_if(ring.members, std::mem_fn(&protocol::member::stays));
  if (row.size() != x.n && !(has_lost_member && row.size() >= static_cast<size_t>(takers)))
    return fmt::format("has {} owners and not {}", row.size(), x.n);
  zone_counts members;
  for (const auto& m : ring.members) {
    members[m.zone] += m.departs() ? 0 : 1;
    if (m.is_vacated() && !is_kept && std::count(row.begin(), row.end(), m.id) > 0)
      return "is given to the vacated " + m.name;
  }
  auto owners = count_by_zone(ring, row);
  for (const auto& [zone, nodes] : members)
    if (auto promised = std::min<size_t>(nodes, x.zones.n_per_zone);
        x.zones.n_per_zone != 0 && owners[zone] != promised)
      return fmt::format("has {} owners in {} and not {}", owners[zone], zone, promised);
  return {};
}

/// The number of owners that must be up for a partition to move.
size_t owners_to_move(const protocol::bucket& b) {
  return b.has_primaries() ? b.n / 2 + 1 : quorums_overlap(b, b.present()) ? b.n - std::min(b.r, b.w) + 1 : 1;
}

/// The absent members of zones of several nodes that have lost most of them.
std::set<node_id> in_site_outage(const protocol::ring& ring, const std::set<node_id>& absent) {
  zone_counts lost, all;
  for (const auto& m : ring.members) {
    ++all[m.zone];
    lost[m.zone] += absent.count(m.id);
  }
  std::set<node_id> nodes;
  for (const auto& m : ring.members)
    if (absent.contains(m.id) && all.size() > 1 && all[m.zone] > 1 && 2 * lost[m.zone] > all[m.zone])
      nodes.insert(m.id);
  return nodes;
}

/// True if the row has enough owners up to move, and a member that is up could take the place of an absent one.
bool can_regain_copy(const protocol::ring& ring, const protocol::bucket& b, const std::vector<node_id>& row,
                     const std::set<node_id>& absent, const std::set<node_id>& excused) {
  auto is_live = [&absent](node_id x) { return !absent.contains(x); };
  auto is_excused = [&excused](node_id x) { return excused.contains(x); };
  if (static_cast<size_t>(count_if(row, is_live)) < owners_to_move(b) || any_of(row, is_excused))
    return false;
  return any_of(row, [&](node_id owner) {
    return !is_live(owner) && any_of(ring.members, [&](const auto& m) {
      return is_live(m.id) && std::count(row.begin(), row.end(), m.id) == 0 &&
             ring.group_of(m.id) == ring.group_of(owner) &&
             (b.zones.n_per_zone == 0 || m.zone == ring.find(owner)->zone);
    });
  });
}

} // namespace

std::string fault_of_table(const protocol::ring& ring) {
  const auto& kept = ring.joint() ? ring.kept_beside : ring.kept;
  std::string first;
  for_each_vnode(ring, [&](const protocol::bucket& b, vnode_id vnode) {
    auto numbers = ring.joint() ? b.beside() : b.present();
    auto row = row_in(ring.joint() ? ring.next : ring.owners, kept, vnode, numbers.n);
    if (auto fault = fault_of_row(ring, row, numbers, kept.contains(vnode)); first.empty() && !fault.empty())
      first = fmt::format("epoch {}: partition {} of {} {}", ring.epoch, vnode.partition, b.name, fault);
  });
  return first;
}

bool may_block_vacating(const protocol::ring& ring, const std::set<node_id>& absent) {
  if (ring.members.size() < absent.size() + 3 || 2 * absent.size() >= ring.members.size())
    return true;
  auto excused = in_site_outage(ring, absent);
  auto is_live = [&absent](node_id x) { return !absent.contains(x); };
  auto owes_copy = false, cannot_settle = false;
  for_each_vnode(ring, [&](const protocol::bucket& b, vnode_id vnode) {
    owes_copy = owes_copy || can_regain_copy(ring, b, row_in(ring.owners, ring.kept, vnode, b.n), absent, excused);
    if (!ring.former.empty()) { // An owner may have died before it has learned that the move is complete.
      auto former = row_in(ring.former, ring.kept_beside, vnode, b.n);
      cannot_settle = cannot_settle ||
                      static_cast<size_t>(count_if(former, is_live)) < std::max<size_t>(owners_to_move(b), b.n - 1);
    }
  });
  return cannot_settle || (!owes_copy && !ring.job);
}

bool owns_anything(const protocol::ring& ring, node_id node) {
  auto has_it = [node](const auto& row) { return std::count(row.begin(), row.end(), node) > 0; };
  return any_of(ring.owners, has_it) || any_of(ring.kept, [&](const auto& own) { return has_it(own.second); });
}

} // namespace crema::simulation
