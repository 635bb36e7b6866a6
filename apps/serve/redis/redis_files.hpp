// The files that Redis has left, as the options of `crema serve` select them.
#pragma once

#include "apps/import/source_digest.hpp"
#include "apps/serve/serve_directory.hpp"
#include "apps/serve/serve_options.hpp"

namespace crema::cli::serving {

/// The directories whose files a first start loads, as absolute paths.
std::vector<std::string> directories_to_load(const serve_options& options);
/// The files that this node would load as the founder of a cluster. Fails if two directories have different data.
result<importer::redis_data> files_to_load(const serve_options& options);

// `path` names a dump, an append-only file, or a manifest, which stands for all of its files.

importer::source_glance glance_at_file(const std::string& path);
/// Equal for files with the same data; empty if there is none. Reads everything.
std::string digest_of_file(const std::string& path);
/// Reads the content only if the size or the time differs from `before`.
file_state state_of_file(const std::string& path, const file_state& before);

} // namespace crema::cli::serving
