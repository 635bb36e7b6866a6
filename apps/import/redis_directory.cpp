#include "apps/import/redis_directory.hpp"

#include "commands/rdb/format.hpp"

#include <filesystem>
#include <fstream>

#include <sys/stat.h>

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

/// The second in which Redis began to write the file, from the field "ctime" in its header; 0 if there is none.
int64_t snapshot_time_s(const std::string& dump) {
  constexpr std::string_view field = "\xfa\5ctime\xc2";
  constexpr size_t header_bytes = 256, time_bytes = 4;
  std::string header(header_bytes, '\0');
  std::ifstream{dump, std::ios::binary}.read(header.data(), header_bytes);
  auto at = header.find(field);
  if (at == std::string::npos)
    return 0;
  return static_cast<int64_t>(commands::rdb::little_endian(header.substr(at + field.size(), time_bytes)));
}

/// True only if that is certain. Copying changes the times of files, so the time of the dump is taken from its content.
bool is_later_than_log(const std::string& dump, const std::filesystem::path& log) {
  auto taken_s = snapshot_time_s(dump);
  auto is_older = [taken_s](const std::filesystem::path& file) {
    struct stat facts{};
    return ::stat(file.c_str(), &facts) == 0 && facts.st_mtime < taken_s;
  };
  if (is_older(dump)) // The times of the files are made up.
    return false;
  if (log.extension() != ".manifest")
    return is_older(log);
  std::error_code error;
  for (std::filesystem::directory_iterator at{log.parent_path(), error}, end; !error && at != end; at.increment(error))
    if (!is_older(at->path()))
      return false;
  return !error;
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
  auto takes_log = options.appendonly ? *options.appendonly : !log.empty() && !is_later_than_log(dump, log);
  return takes_log ? redis_data{log, dump} : redis_data{dump, log};
}

} // namespace crema::cli::importer
