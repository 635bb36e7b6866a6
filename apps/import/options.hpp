// The command line of `crema import`.
#pragma once

#include "apps/transfer/options.hpp"
#include "config/tls/credentials.hpp"

#include <map>
#include <optional>

namespace crema::cli::importer {

struct import_options : transfer_options {
  std::string source;                  ///< A path or a URL.
  std::vector<std::string> shards;     ///< The paths of further shards.
  std::map<uint64_t, std::string> dbs; ///< --db: the chosen dbs and their buckets. Empty: all dbs.
  tls::files source_tls;
  std::string spool_dir = "/var/tmp";
  uint32_t hold_s = 120;
  bool verify = false, once = false, scan = false, finish = false;
  bool flush = false, merge = false, skip_unsupported = false;
  /// Writes the keys of an RDB from cold to hot, because eviction ranks keys without a recorded use by their last
  /// write. It changes the positions in a checkpoint, so it is only for a load that never resumes.
  bool coldest_first = false;

  /// The name or number of the bucket that receives a db of the source; nothing if the db is not chosen.
  std::optional<std::string> bucket_for(uint64_t db) const {
    auto found = dbs.find(db);
    if (found == dbs.end() && !dbs.empty())
      return std::nullopt;
    return found != dbs.end() && !found->second.empty() ? found->second : bucket.empty() ? std::to_string(db) : bucket;
  }
};

} // namespace crema::cli::importer
