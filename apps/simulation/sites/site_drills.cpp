#include "apps/simulation/sites/site_drills.hpp"

#include "apps/simulation/sites/lag_drills.hpp"
#include "apps/simulation/sites/ring_audit.hpp"
#include "apps/simulation/sites/site_faults.hpp"
#include "apps/simulation/sites/site_settings.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

void expect_soon(world& w, const char* checker, const std::function<bool()>& holds, seconds time_max = seconds{90}) {
  if (w.run_until(holds, time_max) && !holds())
    w.report({checker, fmt::format("not after {} s, in epoch {}", time_max.count(), w.newest_ring().epoch), w.now()});
}

class site_drill {
public:
  site_drill(world& w, site_clients& clients, random_stream random) : w_(w), clients_(clients), random_(random) {}

  void run() {
    advance(seconds{2});
    read_beside_local_quorum(w_, clients_);
    if (!random_.one_in(4) && switch_to_local_amid_lag(w_, clients_))
      return;
    auto zones = members_by_zone(w_);
    const auto& site = zones.at(member_at(w_, any_node())->zone);
    auto is_site = zones.size() > 1 && site.size() > 1;
    auto dice = random_.below(10);
    if (dice < 2 && is_site)
      cut_site(site);
    else if (dice == 2 && is_site)
      lose_most_of(site);
    else if (dice == 3)
      break_link();
    else if (dice == 4 && zones.size() > 1)
      change_amid_lag(w_, clients_, random_);
    else
      keep_away();
    bring_back();
  }

private:
  void advance(sim_time by) { w_.run_until(w_.now() + by); }
  size_t any_node() { return w_.index_of(ring().members[random_.below(ring().members.size())].id); }
  const protocol::ring& ring() const { return w_.newest_ring(); }

  void bring_back() {
    w_.heal_all();
    for (auto node : w_.members())
      w_.start(node);
  }

  void expect_no_move(const std::string& outage) {
    w_.trace("drill: " + outage);
    auto moves = [this] { return ring().job.has_value() || ring().last_vacating != 0; };
    if (w_.run_until(moves, w_.cluster().vacate_after + seconds{6}) && moves())
      w_.report({"outages move nothing", "partitions move while " + outage, w_.now()});
  }

  void cut_site(const std::vector<size_t>& site) {
    cut_off(w_, site);
    clients_.expect_local_service(true);
    expect_no_move("a site is cut off");
    for (auto flaps = random_.below(3); flaps > 0; --flaps) {
      w_.heal_all();
      advance(milliseconds{random_.between(200, 2000)});
      cut_off(w_, site);
      advance(seconds{3});
    }
    clients_.expect_local_service(false);
  }

  void lose_most_of(const std::vector<size_t>& site) {
    for (size_t i = 0; i <= site.size() / 2; ++i)
      w_.crash_process(site[i]);
    expect_no_move("most of a site is down");
  }

  void break_link() {
    cut_off(w_, {0}, {any_node()}); // The first member is the first to propose.
    expect_no_move("one link is broken");
  }

  /// The nodes go on behind a cut, or die there with writes that only they have, or die at once.
  void take_out(const std::vector<size_t>& nodes) {
    auto dice = random_.below(4);
    if (dice > 0)
      cut_off(w_, nodes);
    clients_.write_probes(nodes);
    if (dice == 1)
      advance(seconds{3});
    for (auto node : nodes) {
      absent_.insert(member_at(w_, node)->id);
      if (dice < 2)
        w_.crash_process(node);
    }
  }

  /// The remaining members read what the absent ones wrote last. Then a session writes at the new owners, forgets those
  /// writes, and visits the absent members, which may still take themselves for owners.
  void cross_the_cut() {
    auto away = w_.nodes_where([this](size_t n) { return w_.member(n) && absent_.contains(member_at(w_, n)->id); });
    auto remaining = members_except(w_, away);
    clients_.read_probes(remaining);
    clients_.write_probes(remaining);
    advance(seconds{2});
    clients_.read_probes({remaining.front()});
    advance(milliseconds{500});
    clients_.read_probes(away);
    advance(milliseconds{500});
  }

  size_t absent_owners() const {
    return static_cast<size_t>(count_if(absent_, [this](node_id x) { return owns_anything(ring(), x); }));
  }

  void expect_live_copies() {
    auto due = w_.now() + w_.cluster().vacate_after + seconds{6};
    expect_soon(w_, "lost copies come back", [&] {
      return (!ring().job && absent_owners() == 0) || (w_.now() > due && may_block_vacating(ring(), absent_));
    });
  }

  void keep_away() {
    w_.trace("drill: members stay absent");
    const auto& row = ring().owners[random_.below(ring().partitions())];
    auto is_pair = row.size() > 2 && random_.one_in(3); // Two owners of a partition can be a write quorum.
    take_out(is_pair ? std::vector{w_.index_of(row[0]), w_.index_of(row[1])} : std::vector{any_node()});
    if (!is_pair && random_.one_in(2)) { // A second member goes during the first change, or after it.
      if (random_.one_in(3))
        expect_live_copies();
      else
        w_.run_until([this] { return ring().joint(); }, 2 * w_.cluster().vacate_after);
      take_out({any_node()});
    }
    expect_live_copies();
    if (ring().last_vacating == 0)
      return;
    cross_the_cut();
    advance(milliseconds{random_.below(9000)}); // Sessions forget their pasts, and tombstones become due.
    bring_back();
    auto has_places_for_all = ring().members.size() <= ring().partitions();
    if (random_.one_in(2) && has_places_for_all) // Otherwise the members return amid other faults.
      expect_soon(w_, "a returned member gets its share",
                  [this] { return !ring().job && absent_owners() == absent_.size(); });
  }

  world& w_;
  site_clients& clients_;
  random_stream random_;
  std::set<node_id> absent_;
};

} // namespace

void run_site_drill(world& w, site_clients& clients, random_stream random) { site_drill{w, clients, random}.run(); }

void check_primary_zones(world& w) {
  auto are_in_zone = [&w] {
    const auto& ring = w.newest_ring();
    return all_of(ring.roles, [&ring](const auto& x) {
      auto is_there = [&](node_id id) { return ring.find(id)->zone == ring.find_bucket(x.first.bucket)->primary_zone; };
      return is_there(x.second.primary) || none_of(x.second.in_sync, is_there);
    });
  };
  // An abandoned snapshot keeps its primary in place until it expires.
  expect_soon(w, "primaries are in their zone", are_in_zone, std::chrono::minutes{10});
}

} // namespace crema::simulation
