#include "apps/serve/redis/redis_files.hpp"

#include "apps/import/source_files.hpp"
#include "apps/import/source_finder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include <sys/stat.h>

namespace crema::cli::serving {

namespace {

result<std::vector<importer::byte_file>> open_redis_file(const std::string& path) {
  importer::import_options how;
  how.source = path;
  return importer::open_source_files(how);
}

} // namespace

std::vector<std::string> directories_to_load(const serve_options& options) {
  std::vector<std::string> all{resolved_path(options.dir)};
  if (options.local_nodes > 0)
    all.push_back(std::filesystem::path{all.front()}.parent_path().string());
  all.push_back(resolved_path(options.redis.dir));
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return all;
}

result<importer::redis_data> files_to_load(const serve_options& options) {
  importer::redis_data chosen;
  auto directories = directories_to_load(options);
  for (const auto& dir : directories) {
    auto searched = importer::find_redis_data(dir, options.redis.files);
    // Without --dir, Redis' directory is the working directory, which the node need not be able to read.
    if (!searched && dir == directories.front())
      return searched;
    auto found = searched.value_or(importer::redis_data{});
    // A dump without append-only files was put there to be loaded, although Redis would then start empty.
    if (found.loaded.empty() && options.redis.files.appendonly.value_or(false))
      std::swap(found.loaded, found.ignored);
    if (chosen.ignored.empty())
      chosen.ignored = found.ignored;
    if (found.loaded.empty())
      continue;
    if (!glance_at_file(chosen.loaded).has_data)
      chosen.loaded = found.loaded;
    else if (glance_at_file(found.loaded).has_data && digest_of_file(chosen.loaded) != digest_of_file(found.loaded))
      return fail(fmt::format("{} and {} hold different data. Move away the one that is not to be loaded",
                              chosen.loaded, found.loaded));
  }
  return chosen;
}

importer::source_glance glance_at_file(const std::string& path) {
  if (std::error_code unused; path.empty() || std::filesystem::file_size(path, unused) == 0)
    return {};
  return open_redis_file(path).transform(importer::glance_at).value_or(importer::source_glance{true, false});
}

std::string digest_of_file(const std::string& path) {
  if (!glance_at_file(path).has_data)
    return {};
  auto digest = open_redis_file(path).and_then(importer::digest_of_data);
  return digest ? fmt::format("{:016x}", *digest) : "unreadable"; // The load gives the reason.
}

file_state state_of_file(const std::string& path, const file_state& before) {
  file_state x;
  auto files = open_redis_file(path);
  for (const auto& file : files.value_or(std::vector<importer::byte_file>{{path, nullptr}}))
    if (struct stat facts{}; ::stat(file.name.c_str(), &facts) == 0) {
      x.bytes += static_cast<uint64_t>(facts.st_size);
      x.modified_ns = std::max(x.modified_ns, static_cast<uint64_t>(facts.st_mtim.tv_sec) * 1'000'000'000 +
                                                  static_cast<uint64_t>(facts.st_mtim.tv_nsec));
    }
  if (x.bytes == before.bytes && x.modified_ns == before.modified_ns)
    return before;
  x.content = files.and_then(importer::fingerprint_of).value_or(fmt::format("an unreadable file of {} bytes", x.bytes));
  return x;
}

} // namespace crema::cli::serving
