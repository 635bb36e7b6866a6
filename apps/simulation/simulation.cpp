#include "apps/simulation/simulation.hpp"

#include "apps/simulation/checkers/busy_partition.hpp"
#include "apps/simulation/checkers/check_renewals.hpp"
#include "apps/simulation/checkers/checkers.hpp"
#include "apps/simulation/checkers/crdt_oracle.hpp"
#include "apps/simulation/checkers/crdt_promises.hpp"
#include "apps/simulation/checkers/page_watch.hpp"
#include "apps/simulation/checkers/slow_service.hpp"
#include "apps/simulation/checkers/spread_service.hpp"
#include "apps/simulation/checkers/stored_vnodes.hpp"
#include "apps/simulation/checkers/strong_watch.hpp"
#include "apps/simulation/checkers/time_watch.hpp"
#include "apps/simulation/faults/damage.hpp"
#include "apps/simulation/faults/faults.hpp"
#include "apps/simulation/faults/removal_drill.hpp"
#include "apps/simulation/faults/sharded_drills.hpp"
#include "apps/simulation/faults/switch_drill.hpp"
#include "apps/simulation/run_settings.hpp"
#include "apps/simulation/settling.hpp"
#include "apps/simulation/sites/overlap_run.hpp"
#include "apps/simulation/sites/site_drills.hpp"
#include "apps/simulation/workloads/collection_load.hpp"
#include "apps/simulation/workloads/crdt_clients.hpp"
#include "apps/simulation/workloads/feed_consumers.hpp"
#include "apps/simulation/workloads/field_clients.hpp"
#include "apps/simulation/workloads/listings.hpp"
#include "apps/simulation/workloads/lock_clients.hpp"
#include "apps/simulation/workloads/pipeline_clients.hpp"
#include "apps/simulation/workloads/round_clients.hpp"
#include "apps/simulation/workloads/scrubs.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "apps/simulation/workloads/strong_clients.hpp"
#include "apps/simulation/workloads/transaction_clients.hpp"
#include "apps/simulation/workloads/workload.hpp"
#include "base/tunable.hpp"
#include "protocol/link/disk_pace.hpp"
#include "protocol/planted.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace crema::simulation {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// One run, from the first start of a node to the verdict.
class simulated_run {
public:
  explicit simulated_run(const run_options& o)
      : options_(o), seeds_(o.seed), world_(world_options(o)),
        clients_(world_, history_, seeds_.split(), client_options()),
        faults_(world_, seeds_.split(), faults_of(o), o.fault_events_max), damages_(seeds_.split()),
        strong_clients_(world_, faults_.log(), seeds_.split(), std::max<size_t>(o.clients / 2, 1)),
        listings_(world_, seeds_.split()), locks_(world_, seeds_.split(), expiry_hooks()),
        collections_(world_, seeds_.split(), o.clients), fields_(world_, seeds_.split(), expiry_hooks()) {}

  void run() {
    // A few quiet moments in between: what goes wrong early is found early, and with its time.
    constexpr int moments = 4;
    auto lacks_a_node = options_.seed % 8 == 7 && !options_.faults.empty();
    if (lacks_a_node)
      faults_.begin_without(options_.seed / 8 % options_.nodes);
    if (!advance(seconds{3}))
      return;
    if (options_.seed % 16 == 2 && options_.faults.contains(fault_kind::holdup) && !options_.sites &&
        find_bucket(world_.cluster(), split_bucket) != nullptr)
      run_switch_drill(world_, options_.seed / 16);
    clients_.start();
    crdt_clients_.start();
    strong_clients_.start();
    listings_.start();
    consumers_.start();
    locks_.start();
    rounds_.start();
    pipelines_.start();
    transactions_.start();
    fields_.start(options_.duration);
    collections_.start(options_.duration);
    watch_logs();
    check_stores_after_pages(world_, checks_);
    if (options_.sites)
      begin_with_sites(!lacks_a_node);
    faults_.start(options_.duration);
    protocol::simulated_limits.overload = options_.seed % 5 == 0;
    if (options_.seed % 2 == 0)
      scrubs_.start();
    if (!mixes_versions(options_)) // Those who speak older ones tell nothing of their clocks.
      watch_times();
    auto begin = world_.now();
    for (int i = 1; i <= moments; ++i) {
      if (!advance(begin + options_.duration * i / moments - world_.now()))
        return;
      if (i < moments && !checks_.check([this](const evidence& e, const model& m, findings& out) {
            checks_.stores(e, m, out);
            transactions_.check(faults_.log(), out);
          }))
        return;
      if (i == moments / 2 && options_.seed % 7 == 3) // Faults, repairs and jobs go on in an idle cluster.
        stop_clients();
    }
    world_.on_page({}); // Later steps damage the stores on purpose.
    stop_clients();
    scrubs_.stop();
    if (!advance(faults_.end_all()))
      return;
    protocol::simulated_limits.overload = false; // From here on, requests have to succeed.
    settling_.begin();
    if (!settling_.changes_end() || !settling_.times_become_right() || !settling_.partitions_recover() ||
        !settling_.comes_to_rest())
      return;
    if (settling_.until_times_have_passed() == sim_time{} && !settling_.converged())
      return;
    if (!collections_.serve_blocked() || !transactions_.contend())
      return;
    clients_.write_once_more("s", settling_.until_times_have_passed() > sim_time{});
    if (!world_.await_answers() || !advance(settling_.until_times_have_passed()) || !settling_.converged() ||
        !settling_.verdict_on_memory())
      return;
    if (!newcomers_disturb_nobody())
      return;
    clients_.write_once_more("f");
    if (!world_.await_answers() || !settling_.converged() || !settling_.nothing_left() || !settling_.gaps_close() ||
        !settling_.nothing_left())
      return;
    clients_.read_everything();
    crdt_clients_.read_everything();
    site_clients_.read_everything();
    listings_.list_everything(members());
    clients_.use_dropped();
    strong_clients_.use_everything(members());
    collections_.read_everything(members());
    ask_every_primary(world_, members().front());
    if (!transactions_.read_everything() || !world_.await_answers() ||
        !checks_.check([this](const evidence& e, const model& m, findings& out) { verdict(e, m, out); }))
      return;
    if (!collections_.pages_settle() || !consumers_.compare_copies())
      return;
    if (world_.cluster().slots_by_owner && !options_.sites)
      check_primaries_stay_spread(world_, members().front());
    repair_damage();
    if (options_.sites)
      check_primary_zones(world_);
    else if (world_.violations().empty() && has_topology(options_) && options_.seed % 5 == 3 && members().size() >= 3)
      lose_last_copies();
    else if (world_.violations().empty() && options_.faults.contains(fault_kind::slow))
      serve_beside_slow_node();
    else if (world_.violations().empty() && find_bucket(world_.cluster(), sharded_bucket) != nullptr &&
             options_.seed % 3 == 0 && settling_.partitions_recover())
      check_beside_busy_partition(world_, seeds_.split());
    if (world_.violations().empty() && find_bucket(world_.cluster(), sharded_bucket) != nullptr &&
        options_.faults.contains(fault_kind::holdup))
      run_sharded_drill(world_, options_.seed);
    if (world_.violations().empty() && has_topology(options_))
      run_removal_drill(world_, seeds_.split());
  }

  run_result result() {
    run_result r;
    if (!world_.violations().empty())
      r.failure = world_.violations().front();
    r.trace_hash = world_.trace_hash();
    r.messages = world_.messages();
    r.steps = world_.steps();
    r.operations = history_.operations().size();
    r.commands = world_.commands();
    r.acknowledged = history_.acknowledged();
    r.faults = faults_.log().events;
    r.lost = world_.closed().size();
    r.simulated = world_.now();
    return r;
  }

private:
  static std::set<fault_kind> faults_of(const run_options& o) {
    auto kinds = o.faults;
    if (!has_topology(o))
      kinds.erase(fault_kind::topology);
    return kinds;
  }

  workload::options client_options() {
    return {options_.clients, options_.operations_max, [this](size_t node) { faults_.acknowledged(node); }};
  }

  bool advance(sim_time by) { return world_.run_until(world_.now() + by); }

  void stop_clients() {
    clients_.stop();
    crdt_clients_.stop();
    site_clients_.stop();
    strong_clients_.stop();
    listings_.stop();
    locks_.stop();
    rounds_.stop();
    pipelines_.stop();
    transactions_.stop();
    fields_.stop();
    collections_.stop();
  }

  void begin_with_sites(bool with_drill) {
    site_clients_.start();
    if (with_drill)
      run_site_drill(world_, site_clients_, seeds_.split());
    faults_.add_site_faults();
  }

  /// All spares become members at once, one of them perhaps in place of another node. They start a little later, are
  /// linked to one after the other, and no write through those that stay may fail meanwhile.
  bool newcomers_disturb_nobody() {
    auto before = members();
    std::vector<protocol::topology_change> changes;
    std::vector<size_t> newcomers;
    for (size_t n = 0; n < world_.nodes(); ++n)
      if (!world_.member(n) && !world_.running(n)) // Whoever has left just now is about to stop.
        newcomers.push_back(n);
    if (newcomers.empty())
      return true;
    changes.reserve(newcomers.size());
    for (auto n : newcomers)
      changes.emplace_back(protocol::join_node{world_.newcomer(n)});
    if (options_.seed % 3 == 0) {
      changes.front() =
          protocol::replace_node{world_.cluster().nodes[before.back()].name, world_.newcomer(newcomers.front()), false};
      before.pop_back();
    }
    auto order = [this, at = before.front()](topology_order what, std::function<void(const std::string&)> then) {
      world_.order(at, std::move(what), std::move(then));
    };
    order({topology_order::kind::plan, changes, {}},
          [order](const std::string&) { order({topology_order::kind::commit, {}, {}}, [](const std::string&) {}); });
    constexpr int rounds = 15;
    auto starts = static_cast<int>(options_.seed % 6);
    for (int i = 0; i < rounds; ++i) {
      clients_.write_through(before, fmt::format("j{}-", i));
      if (i >= starts)
        for (auto n : newcomers)
          world_.start(n);
      if (!advance(milliseconds{100}))
        return false;
    }
    return settling_.changes_end() && world_.await_answers() &&
           checks_.check([](const evidence& e, const model&, findings& out) { check_replies(e, out); });
  }

  std::vector<size_t> members() const { return world_.members(); }

  /// A node is destroyed that alone has some acknowledged writes, in a new bucket of one or two copies. The plan that
  /// removes it has to say so, and the change has to end.
  void lose_last_copies() {
    auto nodes = members();
    protocol::create_bucket fragile{"fragile", {}, conflict_rule::lww, {}};
    fragile.settings = {options_.seed % 2 == 0 ? 1U : 2U, 1U, 1U, false, {}, {}};
    auto commit = [this, at = nodes.front()](const std::string&) {
      world_.order(at, {topology_order::kind::commit, {}, {}}, [](const std::string&) {});
    };
    world_.order(nodes.front(), {topology_order::kind::plan, {fragile}, {}}, commit);
    if (!advance(seconds{2}) || !settling_.changes_end() || !advance(seconds{3}))
      return;
    for (auto n : nodes)
      if (n != nodes.back())
        world_.cut(nodes.back(), n);
    auto acknowledged = std::make_shared<bool>(false);
    for (char key = 'a'; key <= 'z'; ++key) {
      client_request r;
      r.what = client_request::kind::put;
      r.bucket = world_.newest_ring().buckets.back().id;
      r.key = r.value = {key};
      auto note = [acknowledged](const client_reply& x) { *acknowledged = *acknowledged || x.status == errc::ok; };
      world_.submit(nodes.back(), std::move(r), note, [] {});
    }
    advance(seconds{1});
    faults_.destroy(nodes.back());
    world_.heal_all();
    if (settling_.changes_end() && *acknowledged && !faults_.log().plan_named_losses)
      world_.report(
          {"plans name what they lose", "the only copies of some writes were removed without a warning", world_.now()});
  }

  void serve_beside_slow_node() {
    auto nodes = members();
    auto is_old = [this](size_t n) { return world_.message_version(n) < first_with_slow_nodes; };
    if (nodes.size() < 3 || any_of(nodes, is_old) || !settling_.partitions_recover())
      return;
    protocol::simulated_limits = {}; // Drawn deadlines can be shorter than a few tolerated round trips.
    auto dice = seeds_.split();
    auto node = nodes[dice.below(nodes.size())];
    check_service_beside(world_, slowness::draw(node, dice));
  }

  void watch_logs() {
    check_logs(world_, faults_.log());
    world_.after(milliseconds{200}, [this] { watch_logs(); });
  }

  void watch_times() {
    times_.look(faults_.log());
    world_.after(seconds{1}, [this] { watch_times(); });
  }

  lock_clients::hooks expiry_hooks() {
    return {[this] { return times_.look(faults_.log()), times_.is_excused(); }, [this] { faults_.found_expired(); }};
  }

  bool all_owners_are_in_sync() const {
    const auto& ring = world_.newest_ring();
    return all_of(ring.roles, [&ring](const auto& x) {
      const auto* bucket = ring.find_bucket(x.first.bucket);
      return bucket == nullptr || x.second.in_sync.size() >= ring.owners_of(x.first.partition, *bucket).size();
    });
  }

  /// Damages some keys, and checks that a scrub compares all owners and repairs them.
  void repair_damage() {
    // An owner whose disk limped stays out of sync until its probation ends.
    auto until = world_.now() + 2 * protocol::disk_pace::probation_max();
    while (!all_owners_are_in_sync() && world_.now() < until)
      if (!advance(seconds{1}))
        return;
    scrubs_.cancel();
    size_t damaged = 0;
    checks_.check([&](const evidence&, const model& m, findings&) { damaged = damage_some(world_, m, damages_); });
    if (!scrubs_.repair(damaged) || !settling_.converged()) // The marks of the repairs spread like writes.
      return;
    checks_.check([this](const evidence& e, const model& m, findings& out) { checks_.stores(e, m, out); });
    if (world_.violations().empty())
      scrubs_.restore(damage_strong_partitions(world_, damages_));
  }

  void verdict(const evidence& e, const model& m, findings& out) const {
    check_replies(e, out);
    check_buckets(e, out);
    check_reads(e, m, out);
    check_writes(e, m, out);
    check_renewals(e, m, out);
    check_sets(e, m, out);
    check_crdt_replies(e, m, listings_.pages(), out);
    check_crdt_promises(e, m, out);
    check_listings(e, m, listings_.pages(), out);
    checks_.stores(e, m, out);
    check_lww_order(e, m, out);
    check_monotonic_reads(e, m, out);
    check_sessions(e, m, lost_writes(), out);
    checks_.clocks(e, out);
    check_one_order(strong_clients_.steps(), [this](size_t n) { return world_.cluster().nodes[n].name; }, out);
    transactions_.check(faults_.log(), out);
    collections_.check(faults_.log(), out);
    rounds_.check(faults_.log(), out);
    pipelines_.check(faults_.log(), out);
  }

  /// Of which no member knows.
  std::set<std::pair<vnode_id, dot>> lost_writes() const {
    std::map<vnode_id, protocol::dot_clock> known;
    for (size_t n = 0; n < world_.nodes(); ++n)
      if (world_.member(n))
        for (const auto& x : vnodes_of(*world_.store(n)))
          known[x.id].join(x.clock);
    std::set<std::pair<vnode_id, dot>> lost;
    for (const auto& [name, write] : world_.writes())
      if (!known[name.first].contains(name.second))
        lost.insert(name);
    return lost;
  }

  const run_options& options_;
  random_stream seeds_;
  world world_;
  history history_;
  workload clients_;
  fault_planner faults_;
  random_stream damages_;
  strong_clients strong_clients_;
  listings listings_;
  lock_clients locks_;
  collection_load collections_;
  field_clients fields_;
  transaction_clients transactions_{world_, seeds_.split(),
                                    sim_time{seconds{12}} / std::max<size_t>(options_.clients, 1)};
  crdt_clients crdt_clients_{world_, history_, seeds_.split(), client_options()};
  site_clients site_clients_{world_, history_, random_stream{options_.seed * 13}, client_options()};
  round_clients rounds_{world_, random_stream{options_.seed * 29}};
  pipeline_clients pipelines_{world_, random_stream{options_.seed * 47}};
  feed_consumers consumers_{world_, faults_.log(), random_stream{options_.seed * 59}};
  time_watch times_{world_};
  run_checks checks_{world_, history_, faults_};
  settling settling_{world_, faults_, checks_};
  scrubs scrubs_{world_};
};

run_result run_bursts(const run_options& options) {
  simulated_run r{options};
  r.run();
  return r.result();
}

} // namespace

run_result run(const run_options& options) {
  protocol::plant(options.planted);
  protocol::simulated_limits = {options.seed % 4 == 0 ? 0 : options.seed, false};
  auto result = options.overlaps ? lasting::run_overlaps(options) : run_bursts(options);
  protocol::simulated_limits = {};
  return result;
}

} // namespace crema::simulation
