// Point reads and range scans of an open database. Every error is noted in the database's health, and returned with the
// path and the vnode.
#pragma once

#include "storage/checked_iterator.hpp"
#include "storage/rocksdb_open.hpp"

#include <rocksdb/perf_level.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace crema::storage {

/// RocksDB counts key comparisons per thread unless told otherwise; nobody reads the counts.
inline void count_nothing() { rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable); }

/// Options that leave the block cache alone. An object is cached above the store, where nobody asks for its neighbours
/// in the block, and one scan must not evict what clients read. Checksums are verified by default.
const rocksdb::ReadOptions& without_caching();

/// Thread-safe.
class database_reader {
public:
  using visitor = std::function<bool(std::string_view key, std::string_view value)>;

  explicit database_reader(database& db) : database_(db) {}

  rocksdb::Status read(const rocksdb::ReadOptions& how, column_family which, std::string_view key,
                       std::string& value) const;
  store::read_result get(const rocksdb::ReadOptions& how, vnode_id vnode, std::string_view key) const;
  /// As store::try_get.
  std::optional<store::read_result> try_get(vnode_id vnode, std::string_view key) const;

  /// As store::scan. It also visits gaps if `how` limits the skipped keys.
  status scan(const rocksdb::ReadOptions& how, vnode_id vnode, std::string_view after, const visitor& visit,
              scan_series* series = nullptr) const;
  /// As store::scan_span.
  status scan_span(vnode_id vnode, const key_span& keys, const visitor& visit) const;
  /// Visits begin <= key < end within one snapshot. With `as_of` it also visits gaps.
  status scan_range(column_family which, const std::string& begin, const std::optional<std::string>& end,
                    vnode_id vnode, const visitor& visit, const rocksdb::Snapshot* as_of = nullptr) const;
  checked_iterator iterate(column_family which, const std::optional<std::string>& end) const {
    return {database_, which, without_caching(), end};
  }

  status outcome(vnode_id vnode, const rocksdb::Status& s) const;
  status damaged_entry(const char* what, vnode_id vnode) const;

private:
  template <class Visit>
  rocksdb::Status walk(const rocksdb::ReadOptions& options, column_family which, const std::string& begin,
                       const std::optional<std::string>& end, const Visit& visit, scan_series* series = nullptr) const;
  template <class Visit>
  rocksdb::Status walk_backwards(const rocksdb::ReadOptions& options, const std::string& begin, std::string end,
                                 const Visit& visit) const;
  /// Visits the key at which an iterator has given up, and leaves it in `stop`. @returns nothing if the walk goes on.
  template <class Visit>
  std::optional<rocksdb::Status> visit_stop(const rocksdb::ReadOptions& options, column_family which,
                                            checked_iterator& it, std::string& stop, const Visit& visit) const;

  database& database_;
};

} // namespace crema::storage
