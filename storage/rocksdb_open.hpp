// Opening a RocksDB directory without ever losing a synced write in silence (docs/internals/formats.md, "Opening").
#pragma once

#include "storage/database_health.hpp"
#include "storage/rocksdb_store.hpp"
#include "storage/rocksdb_tuning.hpp"
#include "storage/synced_mark.hpp"
#include "storage/wal_check.hpp"
#include "storage/write_guard.hpp"

#include <rocksdb/db.h>

#include <memory>
#include <string>
#include <vector>

namespace crema::storage {

/// An open database, and what must live as long as it.
struct database {
  enum class use : uint8_t { write, read, read_what_is_sound };

  ~database();
  bool is_read_only() const { return how != use::write; }

  std::string path;
  use how = use::write;
  std::unique_ptr<wal_check> check;   ///< RocksDB keeps a pointer to it.
  std::shared_ptr<write_guard> guard; ///< Likewise.
  std::shared_ptr<database_health> health;
  std::unique_ptr<rocksdb::DB> db;
  std::vector<rocksdb::ColumnFamilyHandle*> families;
  synced_mark synced;
};

struct database_result {
  std::unique_ptr<database> opened; ///< Null on error.
  status what;
};
database_result open_database(const std::string& path, const rocksdb_options& options, bool create);
/// Runs the same checks, and writes nothing.
database_result open_database_to_read(const std::string& path);
/// The same, but a damaged or missing table or blob file fails only the reads that need it.
database_result open_damaged_database(const std::string& path, const rocksdb_options& options);

} // namespace crema::storage
