#include "gateway/context/vitals/vitals_board.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::vitals_test {
namespace {

constexpr node_id first{1}, second{2};

vital_sample sample_at(uint32_t time_s) { return {{time_s, 2 * time_s}}; }

std::vector<uint32_t> times_in(const vitals_board& board, node_id node) {
  std::vector<uint32_t> times;
  for (const auto& x : board.samples_of(node, 0))
    times.push_back(x.numbers[vital_sample::time_s]);
  return times;
}

TEST(VitalsBoard, APeerHasTheSameHistoryAfterNotesAGapAndASnapshot) {
  vitals_board own, peer;
  vital_details details{"host:8101", {{7, 20'000, "GET \xff", "client"}}, {{3, std::string{"a\0b", 3}, 12.5}}};
  ASSERT_TRUE(peer.learn(first, own.add_own(first, sample_at(5), details)));
  auto lost = own.add_own(first, sample_at(10), details);
  EXPECT_LT(lost.size(), 16U) << "details that have not changed are not sent again";
  ASSERT_TRUE(peer.learn(first, own.add_own(first, sample_at(15), details)));
  EXPECT_EQ(peer.details_of(first).encode(), details.encode());
  ASSERT_TRUE(peer.learn(first, own.encoded(first)));
  EXPECT_EQ(times_in(peer, first), (std::vector<uint32_t>{5, 10, 15}));
  EXPECT_EQ(peer.samples_of(first, 10).at(0).numbers[vital_sample::requests], 30U);
}

TEST(VitalsBoard, KeepsTheHistoryOfAPeerThatRestartsAndRefusesACutNote) {
  vitals_board before, restarted, peer;
  auto note = before.add_own(first, sample_at(5), {"page"});
  EXPECT_FALSE(peer.learn(first, note.substr(0, note.size() - 1)));
  ASSERT_TRUE(peer.learn(first, note));
  restarted.add_own(first, sample_at(50), {});
  ASSERT_TRUE(peer.learn(first, restarted.encoded(first)));
  EXPECT_EQ(times_in(peer, first), (std::vector<uint32_t>{5, 50}));
}

TEST(VitalsBoard, HoldsAnHourAndAFewMegabytesAtAnySize) {
  for (uint32_t size : {3, 300}) {
    vitals_board board;
    std::set<node_id> members;
    for (uint32_t i = 0; i < size; ++i)
      members.insert(static_cast<node_id>(i));
    for (uint32_t time = 5; time <= 4000; time += 5) {
      for (auto node : members)
        board.add_own(node, sample_at(time), {});
      board.trim(members, time);
    }
    auto kept = board.samples_of(second, 0).size();
    EXPECT_TRUE(size > 3 || kept == 720) << kept;
    EXPECT_LE(kept * size * sizeof(vital_sample), size_t{4} << 20);
    board.trim({first}, 4000);
    EXPECT_EQ(times_in(board, second).size(), 0U);
  }
}

/// Pipelines of 100 requests, of which always the last five are for one key.
TEST(HotKeys, EstimatesTheRateOfAPopularKeyFromFewSamples) {
  hot_keys keys;
  request_sampler sampler;
  std::vector<hot_key> shown;
  uint64_t samples = 0, requests = 0;
  for (uint64_t now_us = 1000; now_us <= 60'000'000; now_us += 1000) {
    for (int i = 0; i < 100; ++i, ++requests)
      if (auto weight = sampler.weight_of_next(now_us); weight > 0) {
        keys.add(1, i >= 95 ? "popular" : std::to_string(requests), weight);
        ++samples;
      }
    if (now_us % 5'000'000 == 0) {
      keys.add(2, "quiet", 5);
      shown = keys.end_period(5);
    }
  }
  EXPECT_LT(samples, requests / 100);
  ASSERT_EQ(shown.size(), hot_keys::shown_per_bucket + 1);
  EXPECT_EQ(shown[0].key, "popular");
  EXPECT_NEAR(shown[0].per_second, 5000, 3500);
  EXPECT_EQ(shown[1].key, "quiet");
  EXPECT_LT(shown[2].per_second, 0.1) << "it was used once";
  EXPECT_EQ(sampler.weight_of_next(61'000'000), 1U) << "a request after the load stands only for itself";
}

TEST(HotKeys, GivesTheMeanOfTheLastFourPeriods) {
  hot_keys keys;
  for (uint64_t weight : {500, 500, 99'998}) // The first two samples stand only for themselves.
    keys.add(1, "k", weight);
  for (size_t i = 0; i < hot_keys::periods; ++i)
    EXPECT_DOUBLE_EQ(keys.end_period(5).at(0).per_second, 5000);
  EXPECT_TRUE(keys.end_period(5).empty());
}

} // namespace
} // namespace crema::gateway::resp::vitals_test
