#include "apps/simulation/measured_cluster.hpp"

#include "apps/simulation/run_settings.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

namespace crema::simulation {

world::options measured_cluster::options_for(size_t nodes, std::string_view mode, uint64_t seed) {
  run_options usual;
  usual.nodes = nodes;
  usual.buckets = {mode == "strong" ? "ordered" : mode == "causal" ? "threads" : "registers"};
  options o;
  o.seed = seed;
  o.cluster = cluster_of(usual);
  o.cluster.partitions = config::cluster_config{}.partitions;
  o.cluster.buckets.front().min_in_sync = 0;
  o.spares = o.coordinators = o.shards = 1;
  o.adjust = [peers = o.cluster.peers](size_t /*node*/, node_env& env) { env.config.peers = peers; };
  return o;
}

measured_cluster::measured_cluster(options opts, std::chrono::milliseconds round_trip) : world(std::move(opts)) {
  network_profile steady;
  steady.delay_min = std::chrono::microseconds{round_trip} / 2;
  steady.delay_max = steady.delay_min * 11 / 10;
  steady.slow_per_10000 = 0;
  set_network(steady);
  recover();
}

event_cost measured_cluster::idle() {
  return observe([] {});
}

event_cost measured_cluster::failover(const std::function<void()>& fault) {
  return observe([&] {
    fault();
    write_everywhere();
  });
}

event_cost measured_cluster::join() {
  return observe([this] {
    order(contact(), {topology_order::kind::plan, {protocol::join_node{newcomer(spare())}}, {}},
          [this](const auto&) { order(contact(), {topology_order::kind::commit, {}, {}}, [](const auto&) {}); });
    wait_for("the plan is agreed on", [this] { return member(spare()); });
    start(spare());
    wait_for("the join ends", [this] { return !newest_ring().job; });
  });
}

double measured_cluster::busiest_node_per_transaction() {
  constexpr size_t writes = 300;
  write_ten_keys();
  auto counts = [this] {
    std::vector<double> by_node;
    for (auto n : members())
      by_node.push_back(static_cast<double>(messages_of(n)));
    return by_node;
  };
  auto began = now();
  auto before = counts();
  for (size_t i = 0; i < writes; ++i)
    run_command(i % before.size(), {"MSET", fmt::format("left{}", i), "v", fmt::format("{}right", i), "v"});
  run_until(now() + std::chrono::seconds{1}); // The last commit records are removed.
  auto loaded = counts();
  run_until(now() + (now() - began));
  auto rested = counts();
  double most = 0;
  for (size_t n = 0; n < before.size(); ++n)
    most = std::max(most, (loaded[n] - before[n]) - (rested[n] - loaded[n]));
  return most / writes;
}

sim_time measured_cluster::slowest_mget() {
  auto mget = write_ten_keys();
  mget.insert(mget.begin(), "MGET");
  sim_time longest{};
  for (auto n : members())
    longest = std::max(longest, run_command(n, mget));
  return longest;
}

/// The first request across partitions also makes the members agree on its stored format.
std::vector<std::string> measured_cluster::write_ten_keys() {
  std::vector<std::string> names, mset{"MSET"};
  for (char letter = 'a'; letter <= 'j'; ++letter)
    mset.insert(mset.end(), {names.emplace_back(1, letter), "v"});
  run_command(contact(), mset);
  run_until(now() + std::chrono::seconds{2});
  return names;
}

sim_time measured_cluster::run_command(size_t node, const std::vector<std::string>& command) {
  auto took = std::make_shared<std::optional<sim_time>>();
  run_request(*this, node, newest_ring().buckets.front().id, command[1], {{command}, false, {}},
              [this, took, began = now()](const result<commands::reply>& told) {
                *took = now() - began;
                if (!told)
                  report({"a calm cluster serves", told.error().text, now()});
              });
  wait_for("one reply per request", [took] { return took->has_value(); });
  return took->value_or(sim_time{});
}

void measured_cluster::recover() {
  wait_for("all primaries are in place", [this] {
    const auto& ring = newest_ring();
    return protocol::roles_complete(ring) && all_of(ring.roles, [&](const auto& x) {
             return x.second.primary == ring.owners[x.first.partition].front();
           });
  });
  write_everywhere();
  run_until(now() + std::chrono::seconds{4}); // Owners compare their clocks, and trim their logs.
}

std::map<node_id, size_t> measured_cluster::primaries() const {
  std::map<node_id, size_t> led;
  for (const auto& [vnode, roles] : newest_ring().roles)
    ++led[roles.primary];
  return led;
}

event_cost measured_cluster::observe(const std::function<void()>& event) {
  constexpr std::chrono::seconds observed_min{5};
  auto began = now();
  event_cost before{{}, {}, messages(), bytes(), newest_ring().epoch};
  event();
  auto took = now() - began;
  run_until(std::max<sim_time>(now(), began + observed_min));
  return {took, now() - began, messages() - before.messages, bytes() - before.bytes,
          newest_ring().epoch - before.epochs};
}

void measured_cluster::wait_for(const std::string& what, const std::function<bool()>& holds) {
  auto until = now() + std::chrono::minutes{2};
  while (!holds() && run_until(now() + std::chrono::milliseconds{10}))
    if (now() > until)
      report({what, "not within two minutes", now()});
}

void measured_cluster::write_everywhere() {
  const auto& ring = newest_ring();
  std::set<partition_id> written;
  open_writes_ += ring.partitions();
  for (size_t i = 0; written.size() < ring.partitions(); ++i)
    if (auto key = std::to_string(i); written.insert(ring.buckets.front().partition_of(key, ring.partitions())).second)
      write(key);
  wait_for("all partitions take writes", [this] { return open_writes_ == 0; });
}

void measured_cluster::write(const std::string& key) {
  const auto& used = newest_ring().buckets.front();
  client_request r;
  r.what = used.has_primaries() ? client_request::kind::run : client_request::kind::put;
  r.bucket = used.id;
  r.key = key;
  r.value =
      used.has_primaries() ? protocol::strong::encode_command(std::vector<std::string_view>{"SET", key, "v"}) : "v";
  auto again = [this, key] { after(std::chrono::milliseconds{100}, [this, key] { write(key); }); };
  auto done = [this, again, is_command = used.has_primaries()](const client_reply& x) {
    if (x.status != errc::ok ||
        (is_command && protocol::strong::decode_reply(x.values.at(0).value).value_or(commands::reply{}).text != "OK"))
      return again();
    --open_writes_;
  };
  if (!submit(contact(), std::move(r), done, again))
    again();
}

std::optional<violation> print_scaling(const std::vector<size_t>& sizes, std::chrono::milliseconds round_trip,
                                       uint64_t seed) {
  using fractional = std::chrono::duration<double>;
  fmt::print("| mode | nodes | event | seconds | epochs | messages/s per node | KB/s per node | most primaries |\n"
             "|---|---|---|---|---|---|---|---|\n");
  std::string crossing =
      "\n| nodes | messages of the busiest node per write of two keys | round trips of MGET |\n|---|---|---|\n";
  for (const auto* mode : {"eventual", "causal", "strong"})
    for (auto nodes : sizes) {
      measured_cluster w{measured_cluster::options_for(nodes, mode, seed), round_trip};
      auto print = [&](const char* event, const event_cost& x) {
        if (!w.violations().empty())
          return;
        size_t most = 0;
        for (const auto& [node, led] : w.primaries())
          most = std::max(most, led);
        auto node_seconds = fractional{x.observed}.count() * static_cast<double>(nodes);
        fmt::print("| {} | {} | {} | {:.2f} | {} | {:.0f} | {:.1f} | {} |\n", mode, nodes, event,
                   fractional{x.took}.count(), x.epochs, static_cast<double>(x.messages) / node_seconds,
                   static_cast<double>(x.bytes) / 1000 / node_seconds, most);
        std::fflush(stdout);
      };
      print("idle", w.idle());
      if (w.newest_ring().buckets.front().has_primaries()) {
        auto busiest = w.busiest_node_per_transaction();
        crossing += fmt::format("| {} | {:.1f} | {} |\n", nodes, busiest, w.slowest_mget() / round_trip);
      }
      print("crash", w.failover([&w] { w.crash_process(0); })); // The first node is also the proposer.
      w.start(0);
      w.recover();
      print("pause", w.failover([&w] { w.pause(0, std::chrono::seconds{6}); }));
      w.recover();
      print("join", w.join());
      if (!w.violations().empty())
        return w.violations().front();
    }
  fmt::print("{}", crossing);
  return std::nullopt;
}

} // namespace crema::simulation
