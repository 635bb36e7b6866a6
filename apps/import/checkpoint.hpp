// The state of an unfinished import. Each transaction stores it in the marker key of its bucket, and only one
// transaction is in flight. The marker with the highest serial number therefore describes all buckets exactly.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace crema::cli::importer {

/// The progress in one sequence of writes. Positions count the records of files and snapshots, and the bytes of a
/// replication stream.
struct stream_progress {
  std::string slots;                    ///< The slots of a master of a Redis Cluster; empty: all keys.
  uint64_t position = 0;                ///< All buckets have applied everything up to here.
  std::map<uint64_t, uint64_t> ahead{}; ///< The later positions that single buckets have reached, by their db.
  uint64_t selected_db = 0;             ///< The db that the source had selected at `position`.
  std::string replication_id{};
  bool has_snapshot = false; ///< The snapshot of a live source is loaded, so `position` is a replication offset.
};

struct checkpoint {
  std::string source; ///< Names the source and the options that decide what is written where.
  uint64_t run = 0;   ///< Random, so that two processes never write the same marker.
  uint64_t serial = 0;
  std::vector<stream_progress> streams; ///< Empty: the buckets may hold remains of an earlier attempt.
  std::map<uint64_t, uint64_t> dbs;     ///< The db of each claimed bucket, and the db of the source that it receives.
  std::set<std::string> libraries;      ///< The function libraries that the import has loaded.
  std::string failure;                  ///< A write of the source that is missing. Empty: there is none.
  bool is_finishing = false;            ///< Nothing more is applied; only the clean-up is left.
  // See held_expiry.hpp.
  bool holds_expiry = false;
  uint64_t earliest_expiry = 0; ///< No expiry that is not held is earlier. 0: there is none.
  uint64_t hold_ms = 0;
  bool has_field_deadlines = false; ///< Sweeps have to read the hashes too.

  std::string encode() const;
  static std::optional<checkpoint> decode(const std::string& text);
};

} // namespace crema::cli::importer
