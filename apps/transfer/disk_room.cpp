#include "apps/transfer/disk_room.hpp"

#include "protocol/topology/topology_costs.hpp"

#include <algorithm>
#include <functional>
#include <numeric>

namespace crema::cli {

std::string lack_of_disk_room(const std::vector<disk_demand>& demands, std::vector<uint64_t> room) {
  using protocol::bytes_in_words;
  if (room.empty())
    return "";
  std::sort(room.begin(), room.end(), std::greater<>{});
  auto copies_of = [&room](const disk_demand& x) { return std::clamp<uint64_t>(x.copies, 1, room.size()); };
  uint64_t needed = 0;
  for (const auto& x : demands)
    needed += x.bytes * copies_of(x);
  if (auto all = std::accumulate(room.begin(), room.end(), uint64_t{0}); needed > all)
    return "the keys need at least " + bytes_in_words(needed) + " of disk space with all their copies, and the nodes " +
           "have " + bytes_in_words(all) + " (allowed: after adding disk space or nodes, or deleting keys)";
  for (const auto& x : demands)
    if (auto least = room[copies_of(x) - 1]; x.one_partition && x.bytes > least)
      return "bucket " + x.bucket + " is in one partition, so each of its owners needs at least " +
             bytes_in_words(x.bytes) + " of disk space, and one has only " + bytes_in_words(least) +
             " (allowed: after 'crema ctl bucket shard " + x.bucket + "', or with larger disks)";
  return "";
}

} // namespace crema::cli
