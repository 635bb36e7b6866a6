#include "apps/simulation/sites/lag_drills.hpp"

#include "apps/simulation/sites/site_faults.hpp"
#include "apps/simulation/sites/site_settings.hpp"
#include "apps/simulation/world/message_kinds.hpp"

#include <algorithm>

namespace crema::simulation {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

void lag_until(world& w, const std::vector<size_t>& behind, sim_time until) {
  std::vector<bool> lags(w.nodes());
  for (auto node : behind)
    lags[node] = true;
  w.hold_messages([&w, lags, until](size_t from, size_t to, message_kind what) -> sim_time {
    if (lags[from] == lags[to])
      return {};
    if (what == message_kind::read)
      return w.cluster().read_timeout / 2;
    return lags[to] && (what == message_kind::apply || what == message_kind::sync_page) ? until - w.now() : sim_time{};
  });
  w.after(until - w.now(), [&w] { w.hold_messages({}); });
}

std::vector<size_t> bare_majority_of(std::vector<size_t> nodes) {
  nodes.resize(nodes.size() / 2 + 1);
  return nodes;
}

/// A correct change waits for the lagging nodes where it must, so their reads are right whether it has ended or not.
void change_ahead_of(world& w, site_clients& clients, const std::vector<size_t>& behind,
                     protocol::topology_change change) {
  auto until = w.now() + seconds{10};
  lag_until(w, behind, until);
  clients.write_probes(members_except(w, behind));
  w.run_until(w.now() + seconds{1});
  w.order(0, {topology_order::kind::plan, {std::move(change)}, {}},
          [&w](const std::string&) { w.order(0, {topology_order::kind::commit, {}, {}}, [](const std::string&) {}); });
  w.run_until(until - seconds{1});
  clients.read_probes(behind);
  w.run_until(until);
}

} // namespace

void read_beside_local_quorum(world& w, site_clients& clients) {
  auto site = members_by_zone(w).at(member_at(w, 0)->zone); // The first zone is the largest.
  const auto& buckets = w.newest_ring().buckets;
  auto has_spare_owner = [&site](const protocol::bucket& b) {
    return !b.has_primaries() && std::min<size_t>(b.zones.n_per_zone, site.size()) >= 3;
  };
  if (none_of(buckets, has_spare_owner))
    return;
  w.trace("drill: only a local quorum has the writes");
  auto ahead = bare_majority_of(site);
  auto until = w.now() + seconds{1};
  lag_until(w, members_except(w, ahead), until);
  clients.write_probes(ahead, true);
  w.run_until(w.now() + milliseconds{200});
  clients.read_probes({site.back()});
  w.run_until(until);
}

bool switch_to_local_amid_lag(world& w, site_clients& clients) {
  for (const auto& b : w.newest_ring().buckets) {
    if (b.has_primaries() || b.has_sessions() || b.sloppy || b.zones.n_per_zone == 0 || b.zones.local_w)
      continue;
    for (const auto& [zone, site] : members_by_zone(w)) {
      if (std::min<size_t>(b.zones.n_per_zone, site.size()) / 2 + 1 > b.n - b.w)
        continue;
      w.trace("drill: the quorums become local while " + zone + " lags");
      protocol::set_bucket change{b.name, {}};
      change.settings.local_r = change.settings.local_w = true;
      change_ahead_of(w, clients, bare_majority_of(site), change);
      return true;
    }
  }
  return false;
}

void change_amid_lag(world& w, site_clients& clients, random_stream& random) {
  w.trace("drill: replication lags");
  auto behind = w.nodes_where([&](size_t n) { return w.member(n) && random.one_in(3); });
  change_ahead_of(w, clients, behind, random_site_change(w, random));
}

} // namespace crema::simulation
