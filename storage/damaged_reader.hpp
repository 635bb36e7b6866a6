// Reads one column family of a damaged database, and finds the bounds of its damage. RocksDB does not tell the keys of
// a bad block, so the bounds come from probing.
#pragma once

#include "base/key_ranges.hpp"
#include "storage/keys.hpp"
#include "storage/rocksdb_open.hpp"

#include <functional>
#include <map>

namespace crema::storage {

inline bool is_unreadable(const rocksdb::Status& s) { return s.IsCorruption() || s.IsPathNotFound(); }

class damaged_reader {
public:
  using visitor = std::function<bool(std::string_view key, std::string_view value)>;
  /// Above the keys of every column family: no bucket has this id.
  static std::string after_all_keys() { return std::string(vnode_prefix_bytes + 1, '\xff'); }

  damaged_reader(database& db, column_family which);

  /// Visits the entries from `first` on until `visit` returns false. It stops at the first error, like a
  /// checked_iterator, but leaves the database open for further reads.
  rocksdb::Status walk(const std::string& first, const visitor& visit) const {
    return walk(first, after_all_keys(), visit);
  }

  /// The first and the end of a range that holds the damage at which a walk from `first` fails. The entries in front of
  /// it, if there are any, are visited. The range is empty if `visit` has returned false.
  std::pair<std::string, std::string> find_damage(const std::string& first, const visitor& visit) const {
    return find_damage(first, after_all_keys(), visit);
  }

  /// Visits the entries that the other files hold in a damaged range. A damaged file may have newer records of them.
  void walk_around_damage(const std::string& first, const std::string& end, const visitor& visit) const;

private:
  rocksdb::Status walk(const std::string& first, const std::string& end, const visitor& visit) const;
  std::pair<std::string, std::string> find_damage(std::string first, std::string high, const visitor& visit) const;
  std::string end_of_damage(const std::string& bad) const;

  database& db_;
  rocksdb::ColumnFamilyHandle* family_;
  std::map<uint64_t, key_ranges> files_;     // The keys that each table file spans, by its number.
  std::function<bool(uint64_t file)> reads_; // Empty: all files are read.
};

} // namespace crema::storage
