#include "protocol/link/disk_level.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

std::string_view to_string(disk_level level) {
  constexpr std::string_view names[] = {"ample", "low", "full", "exhausted"};
  return names[static_cast<size_t>(level)];
}

std::string_view in_words(disk_level level) {
  constexpr std::string_view words[] = {"has enough room", "is nearly full", "is full, so the node takes no new data",
                                        "is full and has used half of its reserve, so the node takes only deletes"};
  return words[static_cast<size_t>(level)];
}

uint64_t default_reserve(uint64_t capacity, uint64_t memtable_bytes) {
  constexpr uint64_t share_max = uint64_t{2} << 30; // RocksDB's largest compaction has 1.6 GiB.
  return std::min(capacity / 4, std::max(16 * memtable_bytes, std::min(capacity / 20, share_max)));
}

uint64_t room_floor(uint64_t room, uint64_t reserve) {
  room = std::min(room, reserve);
  return room - (room - std::min(room, reserve / 2)) / 2 - room / 16;
}

uint64_t bytes_until_low(uint64_t room, uint64_t reserve, uint64_t stored) {
  return room - std::min(room, std::max(2 * reserve, (stored + room) / 11));
}

disk_level next_level(disk_level before, uint64_t room, uint64_t reserve, uint64_t stored) {
  const std::pair<disk_level, uint64_t> limits[] = {{disk_level::exhausted, reserve / 2},
                                                    {disk_level::full, reserve},
                                                    {disk_level::low, std::max(2 * reserve, stored / 10)}};
  for (auto [level, limit] : limits)
    if (room < limit + (before >= level ? reserve / 8 : 0))
      return level;
  return disk_level::ample;
}

} // namespace crema::protocol
