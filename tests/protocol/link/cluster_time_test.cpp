#include "protocol/link/cluster_time.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::cluster_time_test {
namespace {

constexpr int64_t second = 1'000'000, minute = 60 * second, hour = 60 * minute;
constexpr uint64_t noon = 1'700'000'000'000'000; // When the steady clock of the host began.

/// A node and the clocks of others, each ahead of the right time by so much.
class ClusterTime : public testing::Test {
protected:
  /// Everybody is heard each second.
  void go_on(int64_t time = second) {
    for (auto end = steady + static_cast<uint64_t>(time); steady < end;) {
      steady += second;
      for (size_t i = 0; i < others.size(); ++i)
        if (others[i])
          node.heard(node_id{static_cast<uint32_t>(i + 1)}, {now(*others[i]), agreed[i] ? now(*agreed[i]) : 0}, 0,
                     steady);
      node.look(now(own), steady);
    }
  }
  /// The last `vacated` of them are vacated.
  void have_others(std::vector<std::optional<int64_t>> clocks, int vacated = 0) {
    others = std::move(clocks);
    agreed.resize(others.size());
    std::vector<node_id> ids;
    ids.reserve(others.size());
    for (size_t i = 0; i < others.size(); ++i)
      ids.push_back(node_id{static_cast<uint32_t>(i + 1)});
    node.set_others(ids, {ids.end() - vacated, ids.end()});
  }
  uint64_t now(int64_t ahead) const { return noon + steady + static_cast<uint64_t>(ahead); }
  /// Of the time that the node goes by.
  int64_t ahead() { return node.look(now(own), steady) - static_cast<int64_t>(noon); }

  cluster_time node;
  uint64_t steady = 5;
  int64_t own = 0;
  std::vector<std::optional<int64_t>> others, agreed; // Nothing: it is not heard, or has no time yet.
};

TEST_F(ClusterTime, IsThatOfMostClocksWhateverTheOwnOneShows) {
  have_others({0, 0});
  for (auto wrong : {2 * hour, -hour}) {
    own = wrong;
    go_on();
    EXPECT_EQ(ahead(), 0);
    go_on(10 * minute);
    EXPECT_EQ(ahead(), 0);
  }
}

TEST_F(ClusterTime, IsTheOwnClockWhileItAgreesWithMost) {
  own = second / 2;
  have_others({0, 2 * hour});
  go_on();
  EXPECT_EQ(ahead(), own);
  EXPECT_TRUE(node.is_agreed());
}

TEST_F(ClusterTime, DoesNotFollowTheOwnClockWhereOneStandsAgainstAnother) {
  have_others({0});
  go_on();
  own = 2 * hour;
  go_on(10 * minute);
  EXPECT_EQ(ahead(), 0);
}

TEST_F(ClusterTime, IsCarriedOnWhileNobodyIsHeard) {
  have_others({0, 0});
  go_on();
  others = {std::nullopt, std::nullopt};
  own = -hour;
  go_on(10 * minute);
  EXPECT_EQ(ahead(), 0);
}

TEST_F(ClusterTime, FollowsAJumpOfAllClocksWhenItHasLasted) {
  have_others({0, 0});
  go_on();
  own = hour;
  others = {hour, hour};
  go_on(30 * second);
  EXPECT_EQ(ahead(), 0) << "they may be wrong together for a moment";
  go_on(minute);
  EXPECT_EQ(ahead(), hour);
}

TEST_F(ClusterTime, OfASingleNodeFollowsItsClockWhenAJumpHasLasted) {
  go_on();
  own = hour;
  go_on(30 * second);
  EXPECT_EQ(ahead(), 0);
  go_on(minute);
  EXPECT_EQ(ahead(), hour);
}

TEST_F(ClusterTime, IsTakenFromTheOthersAfterAStart) {
  have_others({hour});
  agreed = {0};
  own = 2 * hour;
  go_on();
  EXPECT_EQ(ahead(), 0);
}

TEST_F(ClusterTime, IsTheSameForEverybodyWhereNoClocksAgree) {
  have_others({hour});
  go_on();
  EXPECT_EQ(ahead(), hour);
  EXPECT_FALSE(node.is_agreed()) << "nobody else is to go by it";
  own = hour;
  others = {0};
  go_on();
  EXPECT_EQ(ahead(), hour);
}

TEST_F(ClusterTime, IsPutRightAfterTheMachineStoodStill) {
  have_others({0, 0});
  go_on();
  for (uint32_t id : {1, 2}) // Both clocks of this host have missed an hour.
    node.heard(node_id{id}, {now(hour), now(hour)}, 0, steady);
  EXPECT_EQ(ahead(), hour);
}

TEST_F(ClusterTime, TakesNothingFromASlowMessage) {
  have_others({0, 0});
  go_on();
  for (uint32_t id : {1, 2})
    node.heard(node_id{id}, {now(hour), now(hour)}, 2 * second, steady);
  EXPECT_EQ(ahead(), 0);
}

TEST_F(ClusterTime, CountsNobodyWhoseReleaseTellsNoClock) {
  have_others({0, 0});
  go_on();
  others = {std::nullopt, std::nullopt};
  for (uint32_t id : {1, 2})
    node.heard(node_id{id}, {}, 0, steady);
  own = hour;
  go_on(2 * minute);
  EXPECT_EQ(ahead(), hour) << "as that release does";
}

TEST_F(ClusterTime, IsNotConfirmedWhileTheOnlyTwoClocksOfThreeAreFarApart) {
  have_others({std::nullopt, std::nullopt});
  go_on();
  EXPECT_FALSE(node.is_confirmed());
  others[0] = 2 * hour;
  go_on(2 * minute);
  EXPECT_FALSE(node.is_confirmed());
  others[0] = 3 * second;
  go_on();
  EXPECT_TRUE(node.is_confirmed()) << "clocks that are a little apart do not stop expiry";
}

TEST_F(ClusterTime, TheMiddleOfThreeClocksIsConfirmed) {
  have_others({-hour, 2 * hour});
  go_on();
  EXPECT_TRUE(node.is_confirmed());
  EXPECT_EQ(ahead(), 0);
}

TEST_F(ClusterTime, IsTheEarliestClockOfAMinorityThatDisagrees) {
  own = 2 * hour;
  have_others({0, std::nullopt});
  go_on();
  EXPECT_EQ(ahead(), 0);
  EXPECT_TRUE(node.is_disputed());
  others[1] = 0;
  go_on();
  EXPECT_FALSE(node.is_disputed());
}

TEST_F(ClusterTime, IsNotDisputedAloneOrWhereAllMembersAreHeard) {
  have_others({std::nullopt});
  go_on();
  EXPECT_FALSE(node.is_disputed());
  others = {hour};
  go_on();
  EXPECT_FALSE(node.is_disputed());
}

TEST_F(ClusterTime, VacatingMakesNoMajorityOfTwoWrongClocksOfFive) {
  have_others({0, 0, std::nullopt, std::nullopt}, 2);
  go_on();
  EXPECT_TRUE(node.is_confirmed());
  others[0] = others[1] = hour;
  go_on(10 * minute);
  EXPECT_EQ(ahead(), 0);

  node = {};
  have_others(others, 2);
  go_on();
  EXPECT_FALSE(node.is_confirmed()) << "nor after a start";
  others[0] = std::nullopt;
  others[1] = 0;
  go_on(2 * minute);
  EXPECT_TRUE(node.is_confirmed()) << "two of the three that are left suffice if no clock contradicts them";
}

} // namespace
} // namespace crema::protocol::cluster_time_test
