#include "apps/simulation/sites/zone_quorums.hpp"

#include <algorithm>

namespace crema::simulation {

namespace {

using level_kind = protocol::quorum_level::kind;

/// True if the predicate holds for every ownership under which a default quorum can have succeeded in this time. Rule
/// R5 excludes those before the last finished change.
template <class Predicate>
bool holds_throughout(const key_model& k, sim_time from, sim_time to, Predicate holds) {
  auto result = true;
  for (const auto& x : k.ownerships)
    if (x.since <= to)
      result = (result || (x.since <= from && x.others.empty())) && holds(x);
  return result;
}

bool is_local_under(const world::ownership& x, quorum_of q) {
  if (q.reads && may_read_with_w(q.op.request))
    return q.op.request.write.is_local();
  auto level = (q.reads ? q.op.request.read : q.op.request.write).level;
  return level == level_kind::local ||
         (level == level_kind::bucket_default && (q.reads ? x.numbers.zones.local_r : x.numbers.zones.local_w));
}

/// A read goes on to remote owners if the local ones are behind its session.
bool may_leave_zone(quorum_of q) { return q.reads && q.op.in_session; }

/// Empty if the quorum may not have been local, or the coordinator's zone changed or had no owner.
std::string zone_of_quorum(const key_model& k, quorum_of q) {
  std::string zone;
  for (const auto& x : k.ownerships)
    if (x.since <= q.op.invoked && !x.zones.empty())
      zone = x.zones[q.op.node];
  auto is_in_zone = [&](const world::ownership& x) {
    return is_local_under(x, q) && !x.zones.empty() && x.zones[q.op.node] == zone &&
           any_of(x.owners, [&](size_t n) { return x.zones[n] == zone; });
  };
  return !zone.empty() && holds_throughout(k, q.op.invoked, q.op.completed, is_in_zone) ? zone : std::string{};
}

} // namespace

bool quorums_overlap(const protocol::bucket& b, const protocol::quorums& x) {
  return x.r + x.w > x.n || (x.zones.local_r && x.zones.local_w && !b.sloppy);
}

uint32_t least_owners(const protocol::quorum_level& level, uint32_t n, uint32_t by_default) {
  return level.level == level_kind::local ? 1 : level.resolve(n, std::min(by_default, n)).value_or(0);
}

bool may_read_with_w(const client_request& x) {
  return x.reads_for_write() && x.read.is_default() && !x.write.is_default();
}

uint32_t least_owners_read(const client_request& x, uint32_t n, uint32_t r) {
  return std::min(least_owners(x.read, n, r), may_read_with_w(x) ? least_owners(x.write, n, r) : n);
}

bool meet_in_zone(const evidence& e, const key_model& k, quorum_of earlier, quorum_of later) {
  if (may_leave_zone(earlier) || may_leave_zone(later))
    return false;
  auto zone = zone_of_quorum(k, earlier);
  auto is_local = [](const world::ownership& x) { return x.numbers.zones.local_r && x.numbers.zones.local_w; };
  auto from = earlier.op.invoked, to = later.op.completed;
  return !zone.empty() && !e.bucket(k.bucket).sloppy && zone == zone_of_quorum(k, later) &&
         (!k.changed_owners(from, to) || holds_throughout(k, from, to, is_local));
}

bool defaults_meet(const evidence& e, const key_model& k, const operation& write, const operation& read) {
  auto is_global = [&k](quorum_of q) {
    return holds_throughout(k, q.op.invoked, q.op.completed,
                            [q](const auto& x) { return !is_local_under(x, q) && (q.reads || !x.gets_local_w); });
  };
  auto overlaps = [&](const world::ownership& x) { return quorums_overlap(e.bucket(k.bucket), x.numbers); };
  return holds_throughout(k, write.invoked, read.completed, overlaps) &&
         ((is_global({write, false}) && !may_leave_zone({read, true})) || is_global({read, true}));
}

} // namespace crema::simulation
