// How full a node's disk is. The *room* of a disk is its free space once the memtables are flushed and running
// compactions have ended. The *reserve* is the room that is kept for compactions and a restart.
//
//   room   0 ─── exhausted ─── reserve / 2 ─── full ─── reserve ─── low ─── 2 × reserve ─── ample ───▶
#pragma once

#include "base/types.hpp"

#include <cstdint>
#include <set>
#include <string_view>

namespace crema::protocol {

/// The numbers are on the wire.
enum class disk_level : uint8_t {
  ample = 0,
  low = 1,       ///< Operators are warned, and garbage is collected sooner.
  full = 2,      ///< Commands that add data are refused.
  exhausted = 3, ///< The node takes no data from other replicas either.
};
std::string_view to_string(disk_level level);
/// Describes the level for operators, worded to follow "the disk": "is nearly full".
std::string_view in_words(disk_level level);

struct disk_state {
  disk_level level = disk_level::ample;
  uint64_t room = 0, reserve = 0; ///< Bytes.
  bool blocks_writes = false;     ///< A write waits, because the disk has no free byte.
};

/// A twentieth of the disk, up to 2 GiB. It holds at least 16 memtables, unless that is more than a quarter of the
/// disk.
uint64_t default_reserve(uint64_t capacity, uint64_t memtable_bytes);

/// A disk leaves a level only with an eighth of the reserve to spare, so that it does not alternate between two.
/// @param stored the size of the database. A disk is also low with less room than a tenth of it.
disk_level next_level(disk_level before, uint64_t room, uint64_t reserve, uint64_t stored);

/// The bytes that a disk can take before it is low.
uint64_t bytes_until_low(uint64_t room, uint64_t reserve, uint64_t stored);

/// Deletes need space before they free any. So writes wait for the next compaction when the room falls below this
/// floor: half the way down to half of the reserve, which that compaction needs, and a further sixteenth of the room.
/// @param room as it was after the last compaction.
uint64_t room_floor(uint64_t room, uint64_t reserve);

/// Writes up to this size are judged by the disk's level alone, because the reserve absorbs them.
constexpr uint64_t small_write_bytes = 256 << 10;

/// The levels of all nodes, as far as one node knows them. By itself it knows of no full disk.
class disk_view {
public:
  virtual ~disk_view() = default;
  virtual disk_level level_of(node_id /*node*/) const { return disk_level::ample; }
  /// Cheap enough for every request.
  virtual bool any_is_full() const { return false; }
  /// False if a single write of this size would leave the node's disk without space, whatever its level.
  virtual bool fits(node_id /*node*/, uint64_t /*bytes*/) const { return true; }
  /// Claims room for a write on all of these disks (disk_room.hpp), or on none. @returns false if one lacks it.
  virtual bool claim(const std::set<node_id>& /*nodes*/, uint64_t /*bytes*/) const { return true; }
  bool is_full(node_id node) const { return any_is_full() && level_of(node) >= disk_level::full; }
};

} // namespace crema::protocol
