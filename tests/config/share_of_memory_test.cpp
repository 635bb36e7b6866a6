#include "config/share_of_memory.hpp"

#include "config/control_groups.hpp"
#include "tests/config/config_documents.hpp"
#include "tests/storage/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace crema::config::test {

namespace {

constexpr uint64_t gb = uint64_t{1} << 30;

void write(const std::filesystem::path& file, const std::string& text) {
  std::filesystem::create_directories(file.parent_path());
  std::ofstream{file} << text;
}

cluster_config shared(cluster_config config, uint64_t usable) {
  share_memory(config, config.nodes[0].host, usable);
  return config;
}

} // namespace

TEST(ShareOfMemory, IsAThirdForAllNodesOfTheHost) {
  auto config = single_node_config();
  auto alone = shared(config, 24 * gb).storage;
  EXPECT_EQ(*alone.cache_mb + *alone.object_cache_mb, 8192U);
  config.nodes.push_back(config.nodes[0]);
  config.nodes.push_back(config.nodes[0]);
  config.nodes[2].host = "10.0.0.1"; // Another machine.
  auto one_of_two = shared(config, 24 * gb).storage;
  EXPECT_EQ(*one_of_two.cache_mb + *one_of_two.object_cache_mb, 4096U);
}

TEST(ShareOfMemory, HasTheLimitOfTheFile) {
  auto config = single_node_config();
  config.storage.memory_mb = 300;
  auto storage = shared(config, 24 * gb).storage;
  EXPECT_EQ(*storage.cache_mb + *storage.object_cache_mb, 300U);
  config.storage.object_cache_mb = 0; // Said by the user: the other one gets the rest.
  storage = shared(config, 24 * gb).storage;
  EXPECT_EQ(*storage.cache_mb, 300U);
  EXPECT_EQ(*storage.object_cache_mb, 0U);
}

TEST(ShareOfMemory, IsEnoughToWorkWithOnSmallMachines) {
  auto storage = shared(single_node_config(), gb / 16).storage;
  EXPECT_EQ(*storage.cache_mb, 32U);
  EXPECT_EQ(*storage.object_cache_mb, 32U);
}

TEST(ContainerLimit, IsTheLeastOfAllGroupsThatTheProcessIsIn) {
  storage::testing::temporary_directory root;
  auto path = std::filesystem::path{root.path()};
  EXPECT_EQ(container_limit(path), UINT64_MAX) << "nothing is there";
  write(path / "proc/self/cgroup", "0::/system.slice/crema.service\n");
  write(path / "sys/fs/cgroup/system.slice/crema.service/memory.max", "max\n");
  EXPECT_EQ(container_limit(path), UINT64_MAX);
  write(path / "sys/fs/cgroup/system.slice/memory.max", "5000\n");
  EXPECT_EQ(container_limit(path), 5000U);
  write(path / "sys/fs/cgroup/memory.max", "4000\n");
  EXPECT_EQ(container_limit(path), 4000U);
}

TEST(ContainerLimit, IsFoundInTheFirstVersionOfControlGroups) {
  storage::testing::temporary_directory root;
  auto path = std::filesystem::path{root.path()};
  write(path / "proc/self/cgroup", "6:cpu,cpuacct:/docker/ab\n5:memory:/docker/ab\n");
  write(path / "sys/fs/cgroup/memory/memory.limit_in_bytes", "7000\n"); // In a container its own group is the root.
  EXPECT_EQ(container_limit(path), 7000U);
}

TEST(ContainerLimit, OfCoresIsTheQuotaRoundedUp) {
  storage::testing::temporary_directory root;
  auto path = std::filesystem::path{root.path()};
  write(path / "proc/self/cgroup", "7:cpuset:/other\n6:cpu,cpuacct:/docker\n0::/pod\n");
  write(path / "sys/fs/cgroup/pod/cpu.max", "max 100000\n");
  write(path / "sys/fs/cgroup/cpu/docker/cpu.cfs_quota_us", "-1\n");
  write(path / "sys/fs/cgroup/cpu/docker/cpu.cfs_period_us", "100000\n");
  EXPECT_EQ(container_cores(path), UINT64_MAX);
  write(path / "sys/fs/cgroup/pod/cpu.max", "350000 100000\n");
  EXPECT_EQ(container_cores(path), 4U);
  write(path / "sys/fs/cgroup/cpu/docker/cpu.cfs_quota_us", "200000\n");
  EXPECT_EQ(container_cores(path), 2U);
}

} // namespace crema::config::test
