#include "config/share_of_cores.hpp"

#include <gtest/gtest.h>

#include <sched.h>

#include <thread>
#include <utility>

namespace crema::config {

namespace {

std::pair<uint32_t, uint32_t> shards_and_coordinators(cluster_config config, uint32_t cores) {
  share_cores(config, "here", cores);
  return {config.storage.shards, config.limits.coordinators};
}

} // namespace

TEST(ShareOfCores, IsWhatWasConfigured) {
  cluster_config config;
  config.storage.shards = 3;
  EXPECT_EQ(shards_and_coordinators(config, 64), std::pair(3U, 3U));
  config.limits.coordinators = 64;
  EXPECT_EQ(shards_and_coordinators(config, 1), std::pair(3U, 64U));
}

TEST(ShareOfCores, IsOneLanePerTwoCoresOfEachNodeOfTheHost) {
  cluster_config config;
  for (auto [cores, lanes] : {std::pair{1U, 1U}, {3U, 1U}, {4U, 2U}, {16U, 8U}, {512U, 16U}})
    EXPECT_EQ(shards_and_coordinators(config, cores), std::pair(lanes, lanes));
  for (const auto* host : {"here", "here", "elsewhere"})
    config.nodes.emplace_back().host = host;
  EXPECT_EQ(shards_and_coordinators(config, 16), std::pair(4U, 4U));
}

TEST(ShareOfCores, CountsOnlyThoseThatTheProcessMayRunOn) {
  std::thread([] {
    cpu_set_t one{};
    CPU_SET(::sched_getcpu(), &one);
    ASSERT_EQ(::sched_setaffinity(0, sizeof one, &one), 0);
    EXPECT_EQ(usable_cores(), 1U);
  }).join();
}

} // namespace crema::config
