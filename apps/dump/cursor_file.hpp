// The place of `crema dump --follow`, as a small file of JSON that is replaced atomically.
#pragma once

#include "base/result.hpp"
#include "storage/files.hpp"

#include <map>
#include <optional>
#include <string>

namespace crema::cli {

struct followed_place {
  std::map<std::string, std::string> cursors; ///< By the name of the bucket.
  std::string match;
  std::string output; ///< The absolute path of --output, if there is one.
  std::string format;
  uint64_t output_bytes = 0; ///< The output's size at this place.
};

/// Keeps other dumps from using the cursor file while the result lives. The lock is on a second file, PATH.lock.
result<storage::descriptor> lock_cursor_file(const std::string& path);
/// @returns nothing if there is no such file.
result<std::optional<followed_place>> read_cursor_file(const std::string& path);
/// Durable on return.
result<void> write_cursor_file(const std::string& path, const followed_place& x);

} // namespace crema::cli
