// Decides whether the disks of a cluster can take the keys that a tool is about to write.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace crema::cli {

struct disk_demand {
  std::string bucket;
  uint64_t bytes = 0; ///< One copy.
  uint64_t copies = 1;
  bool one_partition = false; ///< Each copy lies on a single disk.
};

/// Assumes the best placement, so it never refuses what could fit.
/// @param room the bytes that each member can still take. Empty: unknown, and nothing is refused.
/// @returns why the keys do not fit, or "".
std::string lack_of_disk_room(const std::vector<disk_demand>& demands, std::vector<uint64_t> room);

} // namespace crema::cli
