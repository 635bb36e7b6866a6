#include "apps/simulation/checkers/cache_history.hpp"

#include <gtest/gtest.h>

namespace crema::simulation::cache_history_test {
namespace {

/// A write of 0, a second step, and a read.
bool is_valid(bool may_be_evicted, const cache_step& second, std::optional<size_t> seen) {
  std::vector<violation> found;
  check_cached_key("k", may_be_evicted,
                   {{true, sim_time{0}, sim_time{1}, 0}, second, {false, sim_time{4}, sim_time{5}, seen}}, found);
  return found.empty();
}

TEST(CacheHistory, AValueMayVanishButNeverReturns) {
  cache_step miss{false, sim_time{2}, sim_time{3}}, write{true, sim_time{2}, sim_time{3}, 1},
      unknown{true, sim_time{2}};
  EXPECT_TRUE(is_valid(true, miss, std::nullopt));
  EXPECT_FALSE(is_valid(false, unknown, std::nullopt));
  EXPECT_FALSE(is_valid(true, miss, 0));
  EXPECT_FALSE(is_valid(true, write, 0));
  EXPECT_TRUE(is_valid(false, unknown, 0));
  EXPECT_TRUE(is_valid(false, unknown, 1));
}

} // namespace
} // namespace crema::simulation::cache_history_test
