#include "protocol/topology/shard_placement.hpp"

#include "protocol/ring/zone_copies.hpp"
#include "protocol/sizes/uneven_load.hpp"
#include "protocol/topology/sharding_job.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "protocol/topology/vacating.hpp"
#include "tests/protocol/topology_life.hpp"

#include <random>
#include <regex>

namespace crema::protocol::shard_placement_test {
namespace {

constexpr uint64_t db_bytes = 640; // Below 1 KiB, refusals state exact numbers.
constexpr uint64_t plenty = 1'000'000;

/// Members that are all up, with a db in one partition, and a bucket that uses every row of the table.
struct cluster {
  cluster(std::vector<member> all, quorums numbers) : now(first_ring(std::move(all), numbers.n)) {
    now.buckets.resize(2);
    for (uint16_t db = 0; db < 2; ++db) {
      auto& b = now.buckets[db];
      b.name = "db" + std::to_string(db);
      b.id = b.db = db;
      b.set(numbers);
    }
    now.buckets[0].mode = bucket_mode::strong;
    now.buckets[0].in_one_partition = true;
    given.bytes[strong_vnodes(now, now.buckets[0]).front()] = db_bytes;
    enter(now);
  }

  void enter(const ring& next) {
    EXPECT_TRUE(decode_ring(encode_ring(next)) == next);
    now = deal_roles(next).value_or(next);
    for (const auto& m : now.members) {
      given.state.directories[m.id] = m.directory;
      given.state.progress[m.id].epoch = now.epoch;
    }
  }
  void finish(const ring& next) {
    enter(next);
    if (!now.joint())
      return;
    for (auto& [vnode, roles] : now.roles) {
      auto owners = owners_to_be(now, vnode);
      roles.in_sync = {owners.begin(), owners.end()};
      roles.primary = owners.front();
    }
    enter(allowed(settle_change(allowed(complete_change(now)))));
  }
  void change(const topology_change& what) { finish(allowed(plan_topology(now, {what}, given)).after); }
  void join(uint64_t room, const std::string& zone = "", const std::string& group = "") {
    auto node = node_named(now.next_id, zone, group);
    finish(allowed(is_served(now) ? plan_admission(now, node, given) : plan_topology(now, {join_node{node}}, given))
               .after);
    given.room[now.members.back().id] = room;
  }

  or_refused<topology_plan> plan() const { return plan_topology(now, {shard_bucket{"0"}}, given); }
  const bucket& target() const { return now.sharding ? *now.find_bucket(now.sharding->target) : *now.successor_of(0); }
  std::map<node_id, uint64_t> partitions_by_owner() const {
    std::map<node_id, uint64_t> counts;
    for (auto vnode : strong_vnodes(now, target()))
      for (auto node : owners_to_be(now, vnode))
        ++counts[node];
    return counts;
  }
  void expect_room_for_the_copy() const {
    for (auto [node, count] : partitions_by_owner())
      EXPECT_LT(count * db_bytes / target().shards, given.room.at(node)) << now.find(node)->name;
  }
  void switch_over() {
    enter(take_sharding_step(now, {sharding_step::kind::switch_over, 0}).value());
    for (auto vnode : strong_vnodes(now, target()))
      given.bytes[vnode] = db_bytes / target().shards;
  }
  /// The decision that the ring manager makes every second.
  std::optional<topology_step> late_moves() const {
    vacating_facts facts{{}, {}};
    facts.seen.has_majority = true;
    for (const auto& m : now.members)
      facts.seen.fit_for[m.id] = std::chrono::seconds{10};
    facts.plan = given;
    return plan_vacating(now, facts).step;
  }
  void set_room_of_founders(uint64_t room) {
    for (uint32_t i = 0; i < 3; ++i)
      given.room[node_id{i}] = room;
  }

  ring now;
  planning given;
};

/// Three members with too little room, and three that have joined with plenty.
cluster outgrown() {
  cluster c{members(3), {}};
  c.set_room_of_founders(100);
  for (int i = 0; i < 3; ++i)
    c.join(plenty);
  return c;
}

TEST(ShardPlacement, FollowsTheTableIfAllMembersHaveRoom) {
  auto c = outgrown();
  c.set_room_of_founders(db_bytes);
  auto plan = allowed(c.plan());
  EXPECT_TRUE(plan.after.kept.empty());
  EXPECT_TRUE(plan.after.is_readable_by(first_with_sharding_jobs));
}

TEST(ShardPlacement, StaysWhereThereIsRoomUntilTheSwitch) {
  auto c = outgrown();
  auto before = c.now.owners;
  auto plan = allowed(c.plan());
  EXPECT_NE(plan.warnings.back().find("no room for a share of the second copy on n0, n1, n2"), std::string::npos);
  EXPECT_FALSE(plan.after.is_readable_by(first_with_partial_vacating - 1));
  c.enter(plan.after);
  EXPECT_EQ(c.now.owners, before);
  c.expect_room_for_the_copy();
  EXPECT_FALSE(c.late_moves());
  c.enter(take_sharding_step(c.now, {sharding_step::kind::restart, 0, "why"}).value());
  c.expect_room_for_the_copy();
  c.join(plenty);
  c.expect_room_for_the_copy();
  c.enter(allowed(cancel_change(c.now)));
  EXPECT_TRUE(c.now.kept.empty());
}

TEST(ShardPlacement, IsEvenedOutAfterTheSwitchAsFarAsThereIsRoom) {
  auto c = outgrown();
  c.enter(allowed(c.plan()).after);
  c.switch_over();
  c.enter(c.late_moves().value().next);
  c.expect_room_for_the_copy();
  EXPECT_FALSE(c.late_moves()) << "the disks do not yet show the moves under way";
  c.finish(c.now);
  c.set_room_of_founders(0);
  EXPECT_FALSE(c.late_moves());
  EXPECT_NE(uneven_data(c.now, {}).at(0).find("to n0, n1, n2 as soon as"), std::string::npos);
  c.set_room_of_founders(db_bytes);
  c.finish(c.late_moves().value().next);
  EXPECT_TRUE(c.now.kept.empty());
  EXPECT_TRUE(uneven_data(c.now, {}).empty());
}

TEST(ShardPlacement, FollowsAPlanThatChangesItsOwnersOrItsNumbers) {
  auto c = outgrown();
  c.enter(allowed(c.plan()).after);
  c.change(leave_node{"n5"});
  EXPECT_EQ(c.partitions_by_owner().count(node_id{5}), 0U);
  c = outgrown();
  c.enter(allowed(c.plan()).after);
  set_bucket more{"db0", {}};
  more.settings.n = 4;
  c.change(more);
  for (auto vnode : strong_vnodes(c.now, c.target()))
    EXPECT_EQ(owners_to_be(c.now, vnode).size(), 4U);
}

TEST(ShardPlacement, GivesNoFurtherPlacesToAnAbsentMember) {
  auto c = outgrown();
  c.given.state.directories.erase(node_id{5});
  EXPECT_NE(why_refused(c.plan()).find("after adding 1 node with"), std::string::npos);
}

TEST(ShardPlacement, WarnsIfTheRoomIsInFewerZones) {
  cluster c{in_zones(members(3), 3), {}};
  c.set_room_of_founders(0);
  for (int i = 0; i < 3; ++i)
    c.join(plenty, "zone0");
  EXPECT_NE(allowed(c.plan()).warnings.back().find("fewer zones"), std::string::npos);
}

cluster random_cluster(std::mt19937& random) {
  auto kind = random() % 4;
  auto count = static_cast<uint32_t>(kind == 0 ? 1 + random() % 5 : kind == 1 ? 3 + random() % 6 : 6);
  auto n = std::min(count, 3U);
  cluster c{in_zones(members(count), kind == 0 ? 1 : 3), {n, n / 2 + 1, n / 2 + 1, {kind == 2 ? 1U : 0U}}};
  if (kind == 0)
    c.now.settings = c.now.settings.with({{setting::served, "on"}});
  if (kind == 3)
    c.change(set_groups{{{"left", {"n0", "n1", "n2"}}, {"right", {"n3", "n4", "n5"}}}});
  for (const auto& m : c.now.members)
    c.given.room[m.id] = random() % 3 == 0 ? 0 : random() % (2 * db_bytes);
  return c;
}

void expect_sharding(cluster c) {
  auto planned = c.plan();
  ASSERT_FALSE(std::holds_alternative<refused>(planned)) << why_refused(planned);
  c.enter(allowed(planned).after);
  c.expect_room_for_the_copy();
  for (const auto& [vnode, row] : c.now.kept) {
    auto even = c.now.owners_of(vnode.partition, copies{c.target().n});
    EXPECT_EQ(std::set<node_id>(row.begin(), row.end()).size(), even.size());
    EXPECT_TRUE(all_of(row, [&](node_id x) { return c.now.group_of(x) == c.now.group_of(even.front()); }));
    if (c.target().counts_per_zone()) {
      EXPECT_EQ(owners_by_zone(row, 3, c.now.members), owners_by_zone(even, 3, c.now.members));
    }
  }
}

/// The matches of `pattern` in the text, which has to outlive them.
std::vector<std::smatch> matches(const std::string& text, const char* pattern) {
  std::regex parsed{pattern};
  return {std::sregex_iterator{text.begin(), text.end(), parsed}, {}};
}

TEST(ShardPlacement, FindsRoomOrNamesTwoStepsThatWork) {
  size_t refusals = 0;
  for (uint32_t seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed));
    std::mt19937 random{seed};
    auto c = random_cluster(random);
    if (!std::holds_alternative<refused>(c.plan())) {
      expect_sharding(c);
      continue;
    }
    ++refusals;
    auto why = why_refused(c.plan());
    SCOPED_TRACE(why);
    auto with_space = c;
    auto space = matches(why, R"(made room for (\d+) B on (.*)\))").at(0);
    for (const auto& m : c.now.members)
      if (space.str(2).contains(m.name))
        with_space.given.room[m.id] = std::stoull(space[1]) + 1;
    expect_sharding(with_space);
    auto room = std::stoull(matches(why, R"(a further (\d+) B each)").at(0)[1]) + 1;
    for (const auto& nodes : matches(why, R"re((\d+) nodes?(?: in group "(\w+)")?(?: in zone "(\w+)")?)re"))
      for (auto left = std::stoul(nodes[1]); left > 0; --left)
        c.join(room, nodes[3], nodes[2]);
    expect_sharding(c);
  }
  EXPECT_GT(refusals, 50U);
  EXPECT_LT(refusals, 170U);
}

} // namespace
} // namespace crema::protocol::shard_placement_test
