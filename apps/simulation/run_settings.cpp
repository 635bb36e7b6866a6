#include "apps/simulation/run_settings.hpp"

#include "apps/simulation/faults/faults.hpp"
#include "apps/simulation/sites/site_settings.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "apps/simulation/world/random.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bitset>
#include <utility>

namespace crema::simulation {

namespace {

config::bucket_config bucket(std::string name, bucket_id db, conflict_rule rule, durability how, uint32_t n,
                             bool sloppy = false) {
  config::bucket_config b;
  b.name = std::move(name);
  b.id = b.db = db;
  b.conflict = rule;
  b.durability = how;
  b.n = n;
  b.r = b.w = n / 2 + 1;
  b.sloppy = sloppy;
  return b;
}

config::bucket_config strong_bucket(std::string name, bucket_id db, uint32_t n, bool in_one_partition) {
  auto b = bucket(std::move(name), db, conflict_rule::lww, durability::fsync, n);
  b.mode = *protocol::mode_named("strong");
  b.in_one_partition = in_one_partition;
  return b;
}

config::bucket_config causal_bucket(std::string name, bucket_id db, conflict_rule rule, durability how, uint32_t n) {
  auto b = bucket(std::move(name), db, rule, how, n);
  b.mode = *protocol::mode_named("causal");
  b.r = b.w = 1;
  return b;
}

std::vector<config::bucket_config> default_buckets(size_t nodes, size_t widest = 5) {
  auto three = static_cast<uint32_t>(std::min<size_t>(3, nodes));
  auto five = static_cast<uint32_t>(std::min<size_t>(widest, nodes));
  return {bucket("registers", 0, conflict_rule::lww, durability::interval, three),
          bucket("siblings", 1, conflict_rule::siblings, durability::fsync, three),
          bucket("loose", 2, conflict_rule::siblings, durability::interval, three, true),
          bucket("wide", 3, conflict_rule::lww, durability::interval, five),
          bucket("plain", 4, conflict_rule::lww, durability::interval, three, true),
          strong_bucket("ordered", 5, three, false),
          strong_bucket("at_once", 6, three, true),
          causal_bucket("threads", 7, conflict_rule::lww, durability::interval, three),
          causal_bucket("talks", 8, conflict_rule::siblings, durability::fsync, three),
          strong_bucket("flushed", flushed_bucket, three, true),
          strong_bucket("cached", cached_bucket, three, true),
          strong_bucket("sharded", sharded_bucket, three, false),
          bucket("tallies", 12, conflict_rule::crdt, durability::fsync, three),
          bucket("baskets", 13, conflict_rule::crdt, durability::interval, three, true),
          causal_bucket("boards", 14, conflict_rule::crdt, durability::interval, three),
          strong_bucket("split", split_bucket, three, true)};
}

bool suits_all_versions(const config::bucket_config& b) { return protocol::is_oldest(b.mode) && !b.is_convergent(); }

bool is_named(const run_options& o, const config::bucket_config& b) { return contains(o.buckets, b.name); }

/// Any one bucket can keep a member from being vacated, so a run with sites has only two.
void keep_two(std::vector<config::bucket_config>& buckets, random_stream& dice) {
  while (buckets.size() > 2)
    buckets.erase(buckets.begin() + static_cast<std::ptrdiff_t>(dice.below(buckets.size())));
}

} // namespace

bool has_topology(const run_options& options) {
  if (!options.faults.contains(fault_kind::topology))
    return false;
  if (options.faults.size() < all_faults().size())
    return true;
  return random_stream{options.seed}.below(3) < 2;
}

bool mixes_versions(const run_options& o) {
  auto all = default_buckets(o.nodes);
  return o.seed % 3 == 1 && !o.sites &&
         none_of(all, [&o](const auto& b) { return !suits_all_versions(b) && is_named(o, b); });
}

namespace {

/// Each start draws one of the versions that know all kinds of buckets.
bool mixes_late_versions(const run_options& o) {
  return o.seed % 9 == 5 && !o.sites && std::count(o.buckets.begin(), o.buckets.end(), "split") == 0;
}

/// For a run whose buckets are not named. A sharding job needs the newest version on all members.
bool is_drawn(const run_options& o, const config::bucket_config& b) {
  return (suits_all_versions(b) || !mixes_versions(o)) && (b.id != split_bucket || !mixes_late_versions(o));
}

} // namespace

config::cluster_config cluster_of(const run_options& o) {
  config::cluster_config cluster;
  cluster.cluster = "simulated";
  cluster.partitions = 8; // Few: keys share clocks.
  if (o.seed % 3 == 0) {  // Owners that are away are given up on soon.
    cluster.sync.log_entries_max = 10;
    cluster.hints.age_max = std::chrono::seconds{20};
  }
  cluster.slots_by_owner = o.seed % 7 == 6;
  if (o.seed % 4 == 2) // Nothing is in memory, so owners vouch by their clocks.
    cluster.storage.object_cache_mb = 0;
  for (size_t i = 0; i < o.nodes; ++i) {
    config::node_config n;
    n.name = fmt::format("n{}", i + 1);
    n.host = fmt::format("10.0.0.{}", i + 1);
    cluster.nodes.push_back(std::move(n));
  }
  auto widest = has_topology(o) ? 3 + o.seed / 5 % 3 : 5; // So that there is room to leave.
  for (auto& b : default_buckets(o.nodes, widest))
    if (o.buckets.empty() ? is_drawn(o, b) : is_named(o, b))
      cluster.buckets.push_back(std::move(b));
  random_stream dice{o.seed * 7};
  for (auto& b : cluster.buckets)
    if (b.has_primaries() && (b.in_one_partition || b.id == sharded_bucket) && dice.one_in(3))
      b.durability = durability::interval;
    else if (b.has_primaries() && dice.one_in(4))
      b.set_min_in_sync(1);
  for (auto& b : cluster.buckets)
    if (b.id == cached_bucket) {
      constexpr auto last_policy = static_cast<uint64_t>(protocol::eviction_policy::volatile_ttl);
      b.maxmemory = dice.between(2000, 4000);
      b.maxmemory_policy = static_cast<protocol::eviction_policy>(dice.between(0, last_policy));
      b.in_one_partition = b.durability == durability::interval || dice.one_in(3);
    } else if (b.id == flushed_bucket) {
      b.in_one_partition = b.durability == durability::interval || !dice.one_in(3);
    }
  if (random_stream feeds{o.seed * 53}; !mixes_versions(o) && !mixes_late_versions(o) && !feeds.one_in(4))
    for (auto& b : cluster.buckets) {
      b.keep_changes_s = static_cast<uint32_t>(feeds.one_in(4) ? feeds.between(1, 3) : feeds.between(4, 30));
      b.keep_changes_bytes = feeds.one_in(6) ? feeds.between(500, 20'000) : 0;
    }
  if (o.sites && o.buckets.empty())
    keep_two(cluster.buckets, dice);
  if (o.sites)
    add_sites(cluster, dice);
  return cluster;
}

bool has_lanes(uint64_t seed) { return std::bitset<64>{seed}.count() % 2 == 1; }

world::options world_options(const run_options& o) {
  world::options w;
  if (o.seed % 4 >= 2)
    w.pages = {800, 400, 300}; // Else all that is lacking fits into one.
  if (o.seed % 8 >= 4)
    w.trims = {4, 2};                                 // Else only the log of a vnode that rests.
  if (random_stream dice{~o.seed}; !dice.one_in(4)) { // Else no log of a primary is ever trimmed.
    w.logs.entries_max = dice.between(1, 40);
    w.logs.trim_entries_min = dice.between(1, 8);
    w.logs.trim_bytes_min = dice.between(1, 2000);
    w.logs.catch_up_bytes_max = dice.between(0, 20'000);
    w.logs.page_bytes = dice.between(1, 2000);
    // This also bounds the bytes per round trip. Between sites, a smaller one would carry less than the clients write.
    w.logs.page_bytes_max = std::max<size_t>(w.logs.page_bytes * dice.between(1, 8), o.sites ? 16'000 : 0);
    w.logs.catch_up_silence_max = std::chrono::seconds{dice.between(0, 10)};
    w.logs.window_bytes = w.logs.page_bytes * dice.between(0, 8);
  }
  w.seed = o.seed;
  w.has_lanes = has_lanes(o.seed);
  w.cluster = cluster_of(o);
  w.spares = has_topology(o) ? 2 : 0;
  w.mixed_versions = mixes_versions(o);
  if (o.sites)
    w.zone_delay = std::chrono::milliseconds{random_stream{o.seed * 11}.below(40)};
  else if (mixes_late_versions(o))
    w.adjust = [](size_t, node_env& env) {
      random_stream dice{env.incarnation};
      env.speaks.newest = static_cast<uint16_t>(dice.between(first_with_transactions, message_version_newest));
    };
  w.samples_wire = o.seed % 11 != 0;
  w.trace_file = o.trace_file;
  return w;
}

std::vector<std::string> bucket_names() {
  std::vector<std::string> names;
  for (const auto& b : default_buckets(5))
    names.push_back(b.name);
  return names;
}

namespace {

/// The options that a run with --overlaps draws by itself.
std::string cluster_and_load_of(const run_options& o) {
  auto command = fmt::format("--nodes {} --minutes {} --clients {}", o.nodes, o.duration.count(), o.clients);
  std::string list;
  for (auto f : o.faults)
    list += (list.empty() ? "" : ",") + std::string{to_string(f)};
  command += " --faults " + (o.faults.empty() ? "none" : o.faults.size() == all_faults().size() ? "all" : list);
  auto add = [&](const char* name, const auto& values) {
    if (!values.empty())
      command += fmt::format(" --{} {}", name, fmt::join(values, ","));
  };
  add("buckets", o.buckets);
  if (o.sites)
    command += " --sites";
  if (o.operations_max != 0)
    command += fmt::format(" --operations {}", o.operations_max);
  return command;
}

} // namespace

std::string command_of(const run_options& o) {
  auto command = fmt::format("crema sim --seed {} {}", o.seed, o.overlaps ? "--overlaps" : cluster_and_load_of(o));
  if (o.fault_events_max != 0)
    command += fmt::format(" --fault-events {}", o.fault_events_max);
  if (!o.planted.empty())
    command += " --bug " + o.planted;
  return command;
}

} // namespace crema::simulation
