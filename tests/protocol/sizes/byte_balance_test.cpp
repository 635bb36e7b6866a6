#include "protocol/sizes/byte_balance.hpp"

#include "protocol/sizes/cluster_sizes.hpp"
#include "tests/protocol/topology_life.hpp"

#include <random>

namespace crema::protocol::byte_balance_test {
namespace {

constexpr uint64_t gib = uint64_t{1} << 30;

/// Sixteen dbs of one partition each, as `crema serve` has them.
struct served {
  explicit served(std::vector<member> all, uint32_t n = 3) : now(first_ring(std::move(all), 3, 256)) {
    for (uint16_t db = 0; db < 16; ++db) {
      auto& b = now.buckets.emplace_back();
      b.name = "db" + std::to_string(db);
      b.id = b.db = db;
      b.mode = bucket_mode::strong;
      b.in_one_partition = true;
      b.set(db < 15 ? quorums{n, n / 2 + 1, n / 2 + 1} : quorums{});
    }
  }
  void fill(uint16_t dbs, uint64_t bytes) {
    for (uint16_t db = 0; db < dbs; ++db)
      given.bytes[{db, now.buckets[db].partition_of({}, 256)}] = bytes;
  }
  /// @returns the bytes that the plan announces.
  uint64_t change(const std::vector<topology_change>& changes) {
    auto plan = allowed(plan_topology(now, changes, given));
    now = allowed(complete_change(plan.after));
    if (!now.former.empty())
      now = allowed(settle_change(now));
    uint64_t bytes = 0;
    for (const auto& x : plan.transfers)
      bytes += x.bytes;
    return bytes;
  }
  std::vector<uint64_t> disks() const {
    auto owned = bytes_owned(now, given.bytes);
    std::vector<uint64_t> all;
    all.reserve(now.members.size());
    for (const auto& m : now.members)
      all.push_back(owned[m.id] / gib);
    return all;
  }

  ring now;
  planning given{1, {}, {}};
};

TEST(ByteBalance, FillsNewNodesAsFullAsTheOthers) {
  served x{members(3)};
  x.fill(4, gib);
  EXPECT_EQ(x.change({join_node{node_named(3)}}), 3 * gib);
  EXPECT_EQ(x.disks(), std::vector<uint64_t>(4, 3));
  EXPECT_EQ(x.change({join_node{node_named(4)}, join_node{node_named(5)}}), 4 * gib);
  EXPECT_EQ(x.disks(), std::vector<uint64_t>(6, 2));
  EXPECT_NE(why_refused(plan_topology(x.now, {rebalance{}}, x.given)).find("change nothing"), std::string::npos);
}

TEST(ByteBalance, CopiesNoLargePartitionWithoutAGain) {
  served x{members(3)};
  x.fill(1, gib);
  for (uint32_t node = 3; node < 7; ++node)
    EXPECT_EQ(x.change({join_node{node_named(node)}}), 0U);
  EXPECT_EQ(x.change({leave_node{"n0"}}), gib);
}

TEST(ByteBalance, FollowsWeightsAndTheCopiesOfEachBucket) {
  served x{members(3), 1};
  x.fill(8, gib);
  x.change({set_weight{"n0", 2}});
  EXPECT_EQ(x.disks(), (std::vector<uint64_t>{4, 2, 2}));
}

TEST(ByteBalance, MovesWholeRowsBetweenGroups) {
  served x{members(6)};
  x.fill(6, gib);
  x.change({set_groups{{{"a", {"n0", "n1", "n2"}}, {"b", {"n3", "n4", "n5"}}}}});
  EXPECT_EQ(x.disks(), std::vector<uint64_t>(6, 3));
  for (const auto& row : x.now.owners)
    for (auto owner : row)
      EXPECT_EQ(x.now.group_of(owner), x.now.group_of(row.front()));
}

TEST(ByteBalance, KeepsTheSharesAndTheSpreadOverZones) {
  size_t changed = 0;
  for (uint32_t seed = 0; seed < 10; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random{seed};
    auto all = members(5 + seed);
    for (auto& m : all)
      m.zone = std::to_string(to_index(m.id) % (2 + seed % 3));
    served x{all};
    for (uint16_t dbs = 8; dbs > 0; --dbs)
      x.fill(dbs, random() % 100 * gib);
    auto next = balance_bytes(x.now, x.now.owners, allowed(draft_topology(x.now, {rebalance{}})), x.given.bytes);
    auto shape = [&x](const ring_table& table) {
      std::multiset<std::pair<node_id, size_t>> positions;
      std::vector<size_t> spread;
      for (const auto& row : table) {
        EXPECT_EQ(std::set<node_id>(row.begin(), row.end()).size(), 3U);
        std::set<std::string> zones;
        for (size_t i = 0; i < row.size(); ++i) {
          positions.emplace(row[i], i);
          zones.insert(x.now.find(row[i])->zone);
          spread.push_back(zones.size());
        }
      }
      return std::pair{positions, spread};
    };
    EXPECT_TRUE(shape(next) == shape(x.now.owners));
    changed += moved(x.now.owners, next);
  }
  EXPECT_GT(changed, 0U);
}

} // namespace
} // namespace crema::protocol::byte_balance_test
