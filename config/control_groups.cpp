#include "config/control_groups.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <vector>

namespace crema::config {

namespace fs = std::filesystem;

namespace {

/// The folders of this process's group for a controller, and of all groups that it is in. Not all of them exist.
std::vector<fs::path> groups_of(const std::string& root, const std::string& controller) {
  std::vector<fs::path> folders;
  std::ifstream lines{root + "/proc/self/cgroup"};
  for (std::string line; std::getline(lines, line);) { // "0::/a/b", or, of the first version, "5:cpu,cpuacct:/a/b"
    auto controllers = line.find(':') + 1;
    auto group = line.find(':', controllers) + 1;
    if (controllers == 0 || group == 0)
      continue;
    auto which = line.substr(controllers, group - controllers - 1);
    if (!which.empty() && !("," + which + ",").contains("," + controller + ","))
      continue;
    folders.push_back(fs::path{root + "/sys/fs/cgroup"} / (which.empty() ? "" : controller));
    for (const auto& name : fs::path{line.substr(group)}.relative_path().lexically_normal())
      folders.push_back(folders.back() / name);
  }
  return folders;
}

} // namespace

uint64_t container_limit(const std::string& root) {
  auto limit = UINT64_MAX;
  for (const auto& group : groups_of(root, "memory"))
    for (const auto* file : {"memory.max", "memory.limit_in_bytes"})
      if (uint64_t bytes = 0; std::ifstream{group / file} >> bytes) // "max" is no number.
        limit = std::min(limit, bytes);
  return limit;
}

uint64_t container_cores(const std::string& root) {
  auto limit = UINT64_MAX;
  for (const auto& group : groups_of(root, "cpu")) {
    int64_t quota = 0, period = 0; // A file that is not there leaves them alone. "max" and -1 set no limit.
    std::ifstream{group / "cpu.max"} >> quota >> period;
    std::ifstream{group / "cpu.cfs_quota_us"} >> quota;
    std::ifstream{group / "cpu.cfs_period_us"} >> period;
    if (quota > 0 && period > 0)
      limit = std::min(limit, static_cast<uint64_t>((quota + period - 1) / period));
  }
  return limit;
}

} // namespace crema::config
