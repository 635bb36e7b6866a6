#include "apps/import/redis_directory.hpp"

#include <filesystem>

namespace crema::cli::importer {

namespace {

/// @returns "" if none of the paths exists.
result<std::string> first_existing(std::initializer_list<std::filesystem::path> paths) {
  for (const auto& path : paths) {
    std::error_code error;
    if (std::filesystem::exists(path, error))
      return path.string();
    if (error)
      return fail("cannot read " + path.string() + ": " + error.message());
  }
  return "";
}

} // namespace

result<redis_data> find_redis_data(const std::string& directory, const redis_file_options& options) {
  std::filesystem::path root{directory};
  // Redis 7 moves the single append-only file of an older version into its directory, after it has written a manifest.
  auto manifest = root / options.appenddirname / (options.appendfilename + ".manifest");
  CREMA_TRY(auto log, first_existing({manifest, root / options.appendfilename}));
  if (std::error_code unused; log != manifest && std::filesystem::file_size(log, unused) == 0)
    log.clear();
  CREMA_TRY(auto dump, first_existing({root / options.dbfilename}));
  return options.appendonly.value_or(!log.empty()) ? redis_data{log, dump} : redis_data{dump, log};
}

} // namespace crema::cli::importer
