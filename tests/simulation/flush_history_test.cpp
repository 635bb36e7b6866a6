#include "apps/simulation/checkers/flush_history.hpp"

#include <gtest/gtest.h>

namespace crema::simulation::flush_history_test {
namespace {

/// A write, a second step, and a read.
std::vector<violation> check(const flush_step& second, const std::set<size_t>& seen, int64_t keys) {
  std::vector<violation> found;
  check_flushes(
      {{false, true, sim_time{0}, sim_time{1}, {0}}, second, {false, false, sim_time{4}, sim_time{5}, seen, keys}},
      found);
  return found;
}

TEST(FlushHistory, AKeyIsGoneExactlyIfAFlushHasFollowed) {
  flush_step flush{true, false, sim_time{2}, sim_time{3}}, unknown{true, false, sim_time{2}}, nothing;
  EXPECT_TRUE(check(flush, {}, 0).empty());
  EXPECT_FALSE(check(flush, {0}, 2).empty());
  EXPECT_TRUE(check(unknown, {}, 0).empty());
  EXPECT_TRUE(check(unknown, {0}, 2).empty());
  EXPECT_FALSE(check(nothing, {}, 0).empty());
  EXPECT_FALSE(check(nothing, {0}, 3).empty());
}

} // namespace
} // namespace crema::simulation::flush_history_test
