#include "apps/simulation/sites/overlap_settings.hpp"

#include "apps/simulation/run_settings.hpp"
#include "protocol/ring/zone_copies.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace crema::simulation::lasting {

namespace {

/// One letter for the zone of each node.
constexpr std::array<std::string_view, 9> layouts{"aabbc", "aabbc", "aaabc",  "aaabc",  "abc",
                                                  "aaaaa", "aabc",  "aaabbc", "aaabbcc"};

struct bucket_kind {
  const char* name;
  const char* mode;
  uint32_t n; ///< 0: one copy in each zone.
  bool sloppy = false, in_one_partition = false;
};
/// Each cluster has one of the first kinds, which have three copies.
constexpr size_t kinds_of_three = 5;
constexpr bucket_kind bucket_kinds[] = {
    {"shop", "strong", 3},     {"queue", "strong", 3, false, true},
    {"strict", "eventual", 3}, {"sloppy", "eventual", 3, true},
    {"threads", "causal", 3},  {"scratch", "eventual", 1},
    {"single", "strong", 1},   {"pair", "strong", 2},
    {"wide", "eventual", 5},   {"zoned", "eventual", 0},
};

config::bucket_config bucket_of(size_t index, const config::cluster_config& cluster) {
  const auto& kind = bucket_kinds[index];
  config::bucket_config b;
  b.name = kind.name;
  b.id = b.db = static_cast<uint16_t>(index);
  b.mode = protocol::mode_named(kind.mode).value();
  b.sloppy = kind.sloppy;
  b.in_one_partition = kind.in_one_partition;
  b.durability = b.has_primaries() ? durability::fsync : durability::interval;
  b.n = std::min(kind.n, static_cast<uint32_t>(cluster.nodes.size()));
  if (kind.n == 0) {
    std::vector<protocol::member> members(cluster.nodes.size());
    for (size_t n = 0; n < members.size(); ++n)
      members[n].zone = cluster.nodes[n].zone;
    b.zones.n_per_zone = 1;
    protocol::derive_zone_numbers(b, members);
  }
  b.r = b.w = protocol::usual_quorum(b.mode, b.n);
  return b;
}

} // namespace

world::options draw_cluster(uint64_t seed) {
  random_stream dice{seed * 17};
  world::options o;
  o.seed = seed;
  o.has_lanes = has_lanes(seed);
  o.spares = 2;
  o.coordinators = o.shards = 1;
  o.samples_wire = true;
  o.zone_delay = std::chrono::milliseconds{dice.below(20)};
  auto& cluster = o.cluster;
  cluster.cluster = "simulated";
  cluster.partitions = 8;
  cluster.vacate_after = std::chrono::seconds{dice.between(5, 7)};
  if (dice.one_in(3)) // A node that returns is refilled.
    cluster.sync.log_entries_max = 2;
  for (auto zone : layouts.at(dice.below(layouts.size()))) {
    auto& node = cluster.nodes.emplace_back();
    node.name = fmt::format("n{}", cluster.nodes.size());
    node.host = fmt::format("10.0.0.{}", cluster.nodes.size());
    node.zone = {zone};
  }
  std::set<size_t> kinds{dice.below(kinds_of_three)};
  for (auto more = dice.between(1, 2); more > 0; --more)
    kinds.insert(dice.below(std::size(bucket_kinds)));
  for (auto kind : kinds)
    cluster.buckets.push_back(bucket_of(kind, cluster));
  return o;
}

std::string in_words(const config::cluster_config& cluster) {
  std::string zones;
  for (const auto& node : cluster.nodes)
    zones += node.zone;
  std::vector<std::string> buckets;
  buckets.reserve(cluster.buckets.size());
  for (const auto& b : cluster.buckets)
    buckets.push_back(fmt::format("{} ({}, n {})", b.name, protocol::word_of(b.mode), b.n));
  return fmt::format("zones {}; buckets {}", zones, fmt::join(buckets, ", "));
}

} // namespace crema::simulation::lasting
