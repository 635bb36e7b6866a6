// The conditions under which a replica answers a piece of a read round.
#include "protocol/modes/strong/reads/round_part.hpp"
#include "tests/protocol/modes/strong/three_replicas.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::round_read_test {
namespace {

using namespace std::chrono_literals;

class RoundRead : public testing::Test, protected three_replicas {
protected:
  RoundRead() {
    name(a, {a, b, c});
    ask({"MSET", "k", "1", "other", "1"});
    known = (*this)[a].copy().last();
  }
  std::optional<stamped_reply> get(node_id node, const std::string& key, std::optional<position> permit = {}) {
    request_budget budget;
    return (*this)[node].round_read({{arguments{"GET", key}}, false, {}}, permit, wall, {}, budget);
  }

  position known;
};

TEST_F(RoundRead, NeedsALeaseOrAPermit) {
  EXPECT_EQ(get(a, "k").value().newest, known);
  EXPECT_TRUE(get(b, "k", known));
  EXPECT_FALSE(get(b, "k"));
  hold_leases(false);
  EXPECT_FALSE(get(a, "k"));
}

TEST_F(RoundRead, NeedsAWholeCopy) {
  log_message damaged;
  damaged.what = log_message::kind::damaged;
  (*this)[b].on_message(a, damaged, {}, {});
  EXPECT_FALSE(get(b, "k", known));
  (*this)[c].doubt();
  EXPECT_FALSE(get(c, "k", known));
}

TEST_F(RoundRead, IgnoresTheRemovalOfAnotherKey) {
  ask({"DEL", "other"});
  EXPECT_TRUE(get(b, "absent", known));
  EXPECT_FALSE(get(b, "other", known));
  EXPECT_LT(known, get(a, "other").value().newest);
}

TEST_F(RoundRead, KnowsOfRemovalsWhoseKeysItHasForgotten) {
  ask({"DEL", "k"});
  for (auto i = 0; i < 3; ++i)
    pass(1s);
  EXPECT_FALSE(get(b, "k", known));
  restart(c);
  EXPECT_FALSE(get(c, "k", known));
}

TEST_F(RoundRead, LeavesANearDeadlineToThePrimary) {
  ask({"PEXPIRE", "k", "100"});
  EXPECT_FALSE(get(b, "k", (*this)[a].copy().last()));
  EXPECT_TRUE(get(a, "k"));
  wall.ms += 101;
  EXPECT_FALSE(get(a, "k"));
}

TEST_F(RoundRead, NoticesThatAnAbsentKeyMayShareTheDeadlineOfAPresentOne) {
  auto sent_bounds = [this](const std::string& key) {
    std::string bytes;
    byte_writer out{bytes};
    round_result{{}, {}, {}, {}, get(a, key).value().deadlines}.write(out);
    byte_reader in{bytes};
    return round_result::read(in).deadlines;
  };
  ask({"PEXPIRE", "k", "100"});
  auto all = sent_bounds("k");
  all.merge(sent_bounds("absent"));
  wall.ms += 100;
  all.merge(sent_bounds("other"));
  EXPECT_FALSE(all.overlap());
  all.merge(sent_bounds("absent"));
  EXPECT_TRUE(all.overlap());
}

TEST(RoundResult, AllowsForClocksOfDifferentRates) {
  EXPECT_TRUE(round_result{}.predates(1h));
  EXPECT_TRUE((round_result{{}, 150ms}.predates(100ms)));
  EXPECT_FALSE((round_result{{}, 135ms}.predates(100ms)));
}

TEST(CommitTimes, UnderestimatesAgesByAtMostThreeQuarters) {
  constexpr int entries = 5000;
  commit_times times;
  for (auto i = 1; i <= entries; ++i)
    times.add({1, static_cast<uint64_t>(i)}, lease_instant{i * 1ms});
  for (auto i = 1; i <= entries; ++i) {
    auto age = times.age_of({1, static_cast<uint64_t>(i)}, lease_instant{entries * 1ms});
    ASSERT_LE(age, (entries - i) * 1ms);
    ASSERT_GE(4 * age, (entries - i) * 1ms);
  }
  EXPECT_EQ(times.age_of({2, 1}, lease_instant{1h}), 0ms);
}

} // namespace
} // namespace crema::protocol::strong::round_read_test
