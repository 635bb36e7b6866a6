// The files in which RocksDB keeps large values apart from their keys. Such a file is deleted when none of its values
// is needed any more, so the live values of old files have to be moved now and then.
//
// RocksDB can move them in every compaction. But the keys of large values fill so few table files that nearly every
// compaction would meet all old values. So crema asks for it, and only when enough of the space is garbage.
#pragma once

#include "storage/rocksdb_open.hpp"

#include <atomic>
#include <cstdint>
#include <vector>

namespace crema::storage {

/// The size of all blob files, including their garbage.
uint64_t blob_bytes(database& db);

/// The size of so many large values on average, and at most that of all.
uint64_t blob_bytes_of(database& db, uint64_t count);

/// Fails with the name of the first blob file that is missing or has the wrong size.
rocksdb::Status check_blob_files(database& db);

struct blob_usage {
  uint64_t live = 0, garbage = 0;
};
/// The number of the oldest files whose live values are to be moved next; 0 if that is not worth its cost.
/// @param files oldest first. @param table_bytes the size of the table files, which are rewritten each time.
/// @param quiet no large values are being written. Otherwise it pays to wait, because more of them become garbage.
size_t blob_files_to_empty(const std::vector<blob_usage>& files, uint64_t table_bytes, bool quiet);

/// Moves values until blob_files_to_empty() is satisfied, or `stop` becomes true.
rocksdb::Status collect_blob_garbage(database& db, bool quiet, std::atomic<bool>& stop);

/// As blob_files_to_empty(), for a disk that is short of space. A sixteenth of the reserve is worth any cost, and one
/// step moves no more than half of the room, or one file.
size_t blob_files_to_empty(const std::vector<blob_usage>& files, const protocol::disk_state& disk);
rocksdb::Status collect_blob_garbage(database& db, const protocol::disk_state& disk, std::atomic<bool>& stop);

} // namespace crema::storage
