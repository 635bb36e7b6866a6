#include "base/pacing.hpp"
#include "base/work_limit.hpp"
#include "tests/protocol/convergent/vnode_cluster.hpp"

namespace crema::protocol::convergent::large_keys_test {
namespace {

struct cost {
  size_t rows = 0, sent_bytes = 0;
};

/// The costs of the commands at one owner, and then of another owner's catch-up.
std::vector<cost> costs_of(const std::string& content, const std::vector<std::string>& lines) {
  vnode_cluster c;
  auto take_cost = [&c] {
    cost x{0, std::exchange(c.sent_bytes, 0)};
    for (auto& replica : c.replicas)
      x.rows += std::exchange(replica.rows.touched, 0);
    return x;
  };
  c.call(content + ", expire 50", {0, 1});
  EXPECT_TRUE(c.open(0).is_large());
  take_cost();
  std::vector<cost> all;
  for (const auto& line : lines) {
    c.call(line, {0});
    all.push_back(take_cost());
  }
  c.repair(1, 0);
  all.push_back(take_cost());
  EXPECT_EQ(digest(c.open(1).whole()), digest(c.open(0).whole()));
  return all;
}

TEST(LargeKeys, CommandsAndCatchUpCostWhatTheyTouch) {
  const std::array<std::vector<std::string>, 2> lines{
      {{"sismember 7", "sadd new", "srem 8", "scard", "expire 100", "persist"},
       {"zrevrange 0 9 withscores", "zincrby 5 7", "zrank 9", "zcount 0 2", "zremrangebyrank 0 1"}}};
  for (size_t type = 0; type < lines.size(); ++type) {
    auto content = [type](uint64_t count) {
      return type == 0 ? "sadd" + numbers(count) : "zadd" + numbers(count, " 1 ");
    };
    auto small = costs_of(content(300), lines.at(type)), large = costs_of(content(3000), lines.at(type));
    for (size_t i = 0; i < small.size(); ++i) {
      SCOPED_TRACE(i < lines.at(type).size() ? lines.at(type)[i] : "catch-up");
      EXPECT_LE(large[i].rows, 2 * small[i].rows + 4);
      EXPECT_LE(large[i].sent_bytes, 2 * small[i].sent_bytes);
    }
  }
}

TEST(LargeKeys, TheJournalNamesTheChangedMembersUnlessTheOthersHaveExpired) {
  vnode_cluster c;
  auto members_of = [&c](const std::vector<std::string>& lines) {
    auto first = c.history.size();
    for (const auto& line : lines)
      c.call(line, {0});
    dot_clock writes;
    for (auto i = first; i < c.history.size(); ++i)
      writes.add(c.history[i].id);
    return c.open(0).members_changed_by(writes);
  };
  using names = std::set<std::string>;
  EXPECT_EQ(members_of({"sadd" + numbers(3000)}), std::nullopt);
  EXPECT_EQ(members_of({"sadd new", "srem 8"}), (names{"8", "new"}));
  EXPECT_EQ(members_of({"expire 50"}), names{});
  c.now_ms += 60'000;
  EXPECT_EQ(members_of({"sadd later"}), std::nullopt);
}

TEST(LargeKeys, TheJournalNamesNoMembersForARenewalThatAnotherOwnerMayHaveGotLate) {
  vnode_cluster c;
  for (const auto& line : {"sadd" + numbers(3000), std::string{"expire 50"}, std::string{"expire 500"}})
    c.call(line, {0});
  dot_clock renewal;
  renewal.add(c.history.back().id);
  EXPECT_EQ(c.open(0).members_changed_by(renewal), std::set<std::string>{});
  c.now_ms += 60'000;
  EXPECT_EQ(c.open(0).members_changed_by(renewal), std::nullopt);
}

TEST(LargeKeys, PfaddSendsOnlyItsRegistersAndFoldsItsCells) {
  vnode_cluster c, at_once;
  auto elements = numbers(5000);
  c.call("pfadd" + elements, {0});
  c.sent_bytes = 0;
  constexpr size_t writes = 130;
  for (size_t i = 0; i < writes; ++i)
    c.call("pfadd new" + std::to_string(i), {0});
  EXPECT_LT(c.sent_bytes / writes, 500U);
  EXPECT_LT(writes_of(c.open(0).whole()).size(), writes / 2);
  at_once.call("pfadd" + elements + numbers(writes, " new"));
  EXPECT_EQ(c.call("pfcount", {0}), at_once.call("pfcount"));
}

TEST(LargeKeys, ARemovalInStepsTakesExactlyWhatItRead) {
  vnode_cluster c;
  c.call("zadd 1 assigned" + numbers(selection::runs_per_step + 100, ", zincrby 10 "), {0, 1});
  c.call("zincrby 1 0, zincrby 2 999", {1});
  selection few{{}, false, true};
  few.runs_max = selection::runs_per_step;
  write_plan step{{}, {}, true, few.encode()};
  size_t steps = 0;
  for (; !step.reads_next.empty(); ++steps) {
    step = c.plan("del", {0}, step.reads_next);
    c.deliver(c.give(0, step.intent).value(), {1});
  }
  EXPECT_EQ(steps, 2U);
  EXPECT_EQ(c.call("exists", {0}), "0");
  EXPECT_EQ(c.call("zrange 0 -1 withscores", {1}), "0 1 999 2");
}

TEST(LargeKeys, AWriteThatIsGivenUpLeavesNoEffect) {
  vnode_cluster c;
  for (const auto& line :
       {"zadd" + numbers(150, " 1 "), "zadd 0 a" + numbers(30, ", zincrby 1 "), std::string{"del"}}) {
    auto intent = c.plan(line, {0}).intent;
    auto state = [&c] {
      return std::tuple{c.open(0).whole(), c.call("zrange 0 -1 withscores", {0}), c.replicas[0].node.counter()};
    };
    auto before = state();
    auto write = [&](work_meter& limit) {
      pacing scope{&limit};
      auto stored = c.open(0);
      EXPECT_TRUE(c.replicas[0].node.give_convergent({"k", intent}, stored, ++c.time, c.replicas[0]));
    };
    uint64_t units = 0;
    for (; !within_work_limit(write, units); units += 2 * work_meter::step_units)
      ASSERT_EQ(state(), before);
    EXPECT_GT(units, 0U);
  }
  c.settle();
  EXPECT_TRUE(c.is_erased());
}

TEST(LargeKeys, ALostRowIsNoticed) {
  vnode_cluster c;
  c.call("sadd" + numbers(200), {0});
  auto id = large_head::of(c.open(0).record()).value().rows_id;
  ASSERT_EQ(c.replicas[0].rows.all.erase(row_name(id, row_kind::slot, slot_name{slot_kind::set, "7"}.encode())), 1U);
  EXPECT_THROW(c.open(0).whole(), damaged_rows);
}

} // namespace
} // namespace crema::protocol::convergent::large_keys_test
