// Invariant: a start that could mean two sets of data never picks one silently. It is refused if the set that it would
// serve may be an outdated version of the other, or belongs to another instance. Otherwise a warning names the other.
#pragma once

#include "apps/serve/serve_directory.hpp"
#include "apps/serve/serve_options.hpp"

namespace crema::cli::serving {

/// Looks for data in the directories that other options would select. @returns warnings.
result<std::vector<std::string>> check_other_directories(const serve_options& options);

/// Compares the instance and the files of Redis with those of the last start, and notes them in the record.
/// @param is_new the node has no data. @returns warnings.
result<std::vector<std::string>> check_origin(const serve_options& options, bool is_new, serve_directory& directory);

} // namespace crema::cli::serving
