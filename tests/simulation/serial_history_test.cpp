#include "apps/simulation/checkers/serial_history.hpp"

#include <gtest/gtest.h>

namespace crema::simulation::serial_history_test {
namespace {

constexpr const char* serializable = "transactions are serializable";

serial_request ran(int from, int to, std::vector<std::string> appends, std::vector<key_view> views = {}) {
  return {sim_time{from}, sim_time{to}, std::move(appends), std::move(views)};
}
serial_request unanswered(std::vector<std::string> appends) { return {{}, std::nullopt, std::move(appends)}; }
key_view saw(const char* key, const std::vector<size_t>& writers) { return key_view::of_value(key, writers); }

serial_history with_values(std::vector<serial_request> requests, std::vector<size_t> a, std::vector<size_t> b) {
  return {std::move(requests), {{"a", std::move(a)}, {"b", std::move(b)}}};
}
std::string broken_rule(std::vector<serial_request> requests, std::vector<size_t> a, std::vector<size_t> b) {
  return with_values(std::move(requests), std::move(a), std::move(b)).check().value_or(violation{}).checker;
}

TEST(SerialHistory, AcceptsASerialRunWithOverlappingRequests) {
  random_stream dice{1};
  serial_history history;
  for (int now = 0; now < 500; ++now) {
    auto x = ran(now - static_cast<int>(dice.below(20)), now + static_cast<int>(dice.below(20)), {});
    for (const auto* key : {"a", "b", "c"}) {
      if (dice.one_in(2))
        x.views.push_back(saw(key, history.final_values[key]));
      if (dice.one_in(3))
        history.final_values[x.appends.emplace_back(key)].push_back(history.requests.size());
    }
    history.requests.push_back(x);
  }
  EXPECT_FALSE(history.check());
}

TEST(SerialHistory, RejectsWritersInDifferentOrders) {
  EXPECT_EQ(broken_rule({ran(0, 9, {"a", "b"}), ran(0, 9, {"a", "b"})}, {0, 1}, {1, 0}), serializable);
}

TEST(SerialHistory, RejectsAReaderOfHalfARequest) {
  EXPECT_EQ(broken_rule({ran(0, 9, {"a", "b"}), ran(0, 9, {}, {saw("a", {0}), saw("b", {})})}, {0}, {0}), serializable);
}

TEST(SerialHistory, RejectsWriteSkewAndNamesItsCycle) {
  auto skew = with_values({ran(0, 9, {"a"}, {saw("b", {})}), ran(0, 9, {"b"}, {saw("a", {})})}, {0}, {1});
  EXPECT_EQ(skew.check().value_or(violation{}).what,
            "request 0 () misses the change of b by\nrequest 1 () misses the change of a by\nthe first of these");
}

TEST(SerialHistory, RejectsReadersThatDisagreeOnTheOrder) {
  auto first = ran(0, 9, {}, {saw("a", {0}), saw("b", {})}), second = ran(0, 9, {}, {saw("a", {}), saw("b", {1})});
  EXPECT_EQ(broken_rule({ran(0, 9, {"a"}), ran(0, 9, {"b"}), first}, {0}, {1}), "");
  EXPECT_EQ(broken_rule({ran(0, 9, {"a"}), ran(0, 9, {"b"}), first, second}, {0}, {1}), serializable);
}

TEST(SerialHistory, RejectsARequestThatOvertakesAnAnsweredOneOfItsPipeline) {
  auto second = ran(0, 9, {"b"}), reader = ran(0, 9, {}, {saw("a", {}), saw("b", {1})});
  EXPECT_EQ(broken_rule({ran(0, 9, {"a"}), second, reader}, {0}, {1}), "");
  second.follows = {0};
  EXPECT_EQ(broken_rule({ran(0, 9, {"a"}), second, reader}, {0}, {1}), serializable);
  EXPECT_EQ(broken_rule({unanswered({"a"}), second, reader}, {0}, {1}), "");
}

TEST(SerialHistory, RejectsAStaleReadOnlyAfterTheAnswer) {
  EXPECT_EQ(broken_rule({ran(0, 5, {"a"}), ran(5, 9, {}, {saw("a", {})})}, {0}, {}), "");
  EXPECT_EQ(broken_rule({ran(0, 5, {"a"}), ran(0, 6, {}), ran(7, 9, {}, {saw("a", {})})}, {0}, {}), serializable);
}

TEST(SerialHistory, RejectsListingsThatShowHalfARequest) {
  auto with_a = ran(1, 2, {}, {key_view::of_presence("a", true)});
  for (auto has_b : {true, false})
    EXPECT_EQ(
        broken_rule({unanswered({"a", "b"}), with_a, ran(3, 4, {}, {key_view::of_presence("b", has_b)})}, {0}, {0}),
        has_b ? "" : serializable);
}

TEST(SerialHistory, RejectsAValueThatDidNotLast) {
  EXPECT_EQ(broken_rule({unanswered({"a"}), ran(0, 9, {}, {saw("a", {0})})}, {}, {}), serializable);
  EXPECT_EQ(broken_rule({unanswered({"a"}), ran(0, 9, {}, {saw("a", {0})}), ran(0, 9, {"a"})}, {2}, {}), serializable);
}

TEST(SerialHistory, WantsAnUnansweredRequestEverywhereOrNowhere) {
  EXPECT_EQ(broken_rule({unanswered({"a", "b"})}, {}, {}), "");
  EXPECT_EQ(broken_rule({unanswered({"a", "b"})}, {0}, {0}), "");
  EXPECT_EQ(broken_rule({unanswered({"a", "b"})}, {0}, {}), "transactions are atomic");
}

TEST(SerialHistory, RejectsLostRepeatedInventedAndRefusedWrites) {
  EXPECT_EQ(broken_rule({ran(0, 1, {"a"})}, {}, {}), "no acknowledged write lost");
  EXPECT_EQ(broken_rule({ran(0, 1, {"a"})}, {0, 0}, {}), "transactions run once");
  EXPECT_EQ(broken_rule({ran(0, 1, {"a"}, {saw("a", {0})})}, {0}, {}), "transactions run once");
  EXPECT_EQ(broken_rule({ran(0, 1, {"a"})}, {0}, {0}), "nothing invented");
  EXPECT_EQ(broken_rule({}, {7}, {}), "nothing invented");
  auto refused = unanswered({"a"});
  refused.refused = true;
  EXPECT_EQ(broken_rule({refused}, {0}, {}), "refusals are certain");
}

TEST(SerialHistory, FindsALostWriteWithoutFinalValues) {
  serial_history history{{ran(0, 1, {"a"}, {saw("a", {})})}};
  EXPECT_FALSE(history.check());
  history.requests.push_back(ran(2, 3, {}, {key_view::of_presence("a", false)}));
  EXPECT_TRUE(history.check());
  history.requests.back() = ran(0, 1, {"a"}, {saw("a", {})});
  EXPECT_TRUE(history.check());
}

TEST(SerialHistory, ExcusesOnlyWholeRequestsAfterACrash) {
  std::vector requests{ran(0, 1, {"a", "b"}), ran(2, 3, {}, {saw("a", {0})}), ran(6, 7, {}, {saw("a", {})})};
  EXPECT_FALSE(with_values(requests, {}, {}).check_with_losses_from(sim_time{5}));
  EXPECT_TRUE(with_values(requests, {}, {}).check_with_losses_from(sim_time{8}));
  EXPECT_TRUE(with_values(requests, {}, {0}).check_with_losses_from(sim_time{5}));
}

} // namespace
} // namespace crema::simulation::serial_history_test
