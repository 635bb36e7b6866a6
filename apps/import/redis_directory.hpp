// Finds the data that Redis would load from its directory at a start.
#pragma once

#include "base/result.hpp"

#include <optional>
#include <string>

namespace crema::cli::importer {

/// The options of redis-server with the same names.
struct redis_file_options {
  std::string dbfilename = "dump.rdb", appenddirname = "appendonlydir", appendfilename = "appendonly.aof";
  std::optional<bool> appendonly{}; ///< Nothing: unknown, so append-only files count unless the dump is later.
};

struct redis_data {
  /// The path of an RDB file, an append-only file, or the manifest that names the append-only files. Empty: Redis
  /// would start without data.
  std::string loaded;
  /// The path of the other kind of data, which Redis would not read with these options. Empty: there is none.
  std::string ignored;
};

/// Fails if the directory cannot be searched. A missing directory has no data.
result<redis_data> find_redis_data(const std::string& directory, const redis_file_options& options);

} // namespace crema::cli::importer
