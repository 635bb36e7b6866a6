// store on RocksDB (docs/internals/formats.md). Column families: `data` (objects join through a merge operator), `log`
// (vnode, replica id, counter -> key), `graves`, `meta`. Keys of the first three start with (bucket, partition) in
// big-endian, so that a vnode is a range.
#pragma once

#include "protocol/link/disk_level.hpp"
#include "storage/store.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace crema::storage {

class write_witness;

struct rocksdb_options {
  size_t cache_bytes = 32 << 20;    ///< Block cache, shared by all column families; index and filter blocks included.
  size_t memtable_bytes = 16 << 20; ///< Size at which a memtable is flushed; each column family has up to two.
  uint64_t table_file_bytes = 64 << 20;         ///< The sizes of other files and of levels follow from it.
  uint64_t compaction_bytes = 1600 << 20;       ///< The most input of one compaction below level 0.
  int background_threads = 2;                   ///< Flushes and compactions.
  int table_files_max = 256;                    ///< Open at a time; there are some 30 more for logs and the like.
  std::shared_ptr<write_witness> witness;       ///< Told of each write before it returns. May be null.
  std::function<void(const std::string&)> warn; ///< Told what an operator should know although the store opens.
  /// Told how full the disk is, from any thread and several times a second. Empty: the disk is not watched.
  std::function<void(const protocol::disk_state&)> tell_space;
  uint64_t reserve_bytes = 0; ///< 0: protocol::default_reserve.
  /// open_damaged_database() then ends the write-ahead log at its first flaw, even if synced writes come after that.
  bool gives_up_end_of_log = false;
};

/// Opens (or, if `create`, makes) the database in directory `path`. All checksums are on; a damaged database is refused
/// with an error that names the file, never repaired or recreated silently. With `create`, a directory that is missing
/// or empty becomes a database; one with anything else in it is opened as a database or refused.
struct open_result {
  std::unique_ptr<store> opened; ///< Null on error.
  status what;
};
open_result open_rocksdb(const std::string& path, const rocksdb_options& options, bool create);

} // namespace crema::storage
