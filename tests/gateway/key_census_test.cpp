#include "gateway/context/key_census.hpp"

#include <gtest/gtest.h>

#include <utility>

namespace crema::gateway::resp::key_census_test {
namespace {

/// One strong bucket of two partitions.
class KeyCensus : public ::testing::Test {
protected:
  void ask(uint64_t now_us, bool stays_nearby = false) {
    protocol::bucket strong;
    strong.mode = protocol::bucket_mode::strong;
    key_page distant;
    distant.left_out = listing_scope::distant;
    told_.reset();
    census_->ask(
        {strong}, 2, {now_us, 1000},
        [&](const key_query& x, auto then) { x.scope.nearby ? then(distant) : open_.push_back(std::move(then)); },
        [this](const std::vector<bucket_keys>& x) { told_ = x; }, stays_nearby);
  }
  void answer(std::optional<key_page::totals> counts) {
    key_page page;
    page.counts = counts;
    for (const auto& then : std::exchange(open_, {}))
      then(page);
  }

  std::shared_ptr<key_census> census_ = std::make_shared<key_census>();
  std::vector<std::function<void(key_page)>> open_;
  std::optional<std::vector<bucket_keys>> told_;
};

TEST_F(KeyCensus, AddsUpCountedPartitions) {
  ask(0);
  answer(std::nullopt);
  EXPECT_TRUE(told_.value().empty());
  ask(0);
  answer({{5, 2, 4000}});
  EXPECT_EQ(told_.value().at(0).keys, 10U);
  EXPECT_EQ(told_.value().at(0).expiring, 4U);
  EXPECT_EQ(told_.value().at(0).ttl_ms_avg, 3000U);
}

TEST_F(KeyCensus, WaitsOnlyOnceForASilentPrimary) {
  ask(0);
  answer({{5, 0, 0}});
  ask(1);
  census_->on_tick(key_census::patience_us);
  EXPECT_FALSE(told_);
  census_->on_tick(key_census::patience_us + 1);
  EXPECT_EQ(told_.value().at(0).keys, 10U);
  ask(key_census::remembered_us);
  EXPECT_TRUE(told_.value().empty());
  EXPECT_EQ(open_.size(), 2U);
  answer({{6, 0, 0}});
  ask(key_census::remembered_us);
  EXPECT_EQ(open_.size(), 2U);
}

TEST_F(KeyCensus, CountsDistantPartitionsInTheBackground) {
  ask(0, true);
  ask(1, true);
  EXPECT_TRUE(told_.value().empty());
  answer({{5, 0, 0}});
  ask(2, true);
  EXPECT_EQ(told_.value().at(0).keys, 10U);
  ask(3);
  EXPECT_FALSE(told_);
}

TEST_F(KeyCensus, RepeatsItsAnswerWhenItIsAskedTooOften) {
  for (uint64_t i = 0; i < key_census::burst_us / key_census::query_interval_us / 2; ++i) {
    ask(0);
    answer({{5, 0, 0}});
  }
  ask(0);
  EXPECT_EQ(told_.value().at(0).keys, 10U);
  ask(1000);
  EXPECT_EQ(open_.size(), 2U);
}

} // namespace
} // namespace crema::gateway::resp::key_census_test
