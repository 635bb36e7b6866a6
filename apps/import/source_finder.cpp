#include "apps/import/source_finder.hpp"

#include "apps/import/findings.hpp"
#include "apps/import/log_reader.hpp"
#include "apps/import/packing.hpp"
#include "apps/import/redis_directory.hpp"
#include "commands/rdb/reader.hpp"
#include "config/json_reader.hpp"

#include <fmt/format.h>

#include <filesystem>
#include <iomanip>
#include <set>
#include <sstream>

namespace crema::cli::importer {

namespace {

namespace fs = std::filesystem;

/// A line is "file NAME seq N type b|i|h", for the base, an increment, or history that awaits its deletion.
result<std::vector<byte_file>> open_manifest(const fs::path& manifest, const std::string& spool_dir) {
  CREMA_TRY(auto listing, byte_file::open(manifest, spool_dir));
  file_source in{listing};
  std::vector<byte_file> files;
  auto has_base = false;
  while (in.offset() < listing.size) {
    CREMA_TRY(auto line, read_line(in));
    if (!line)
      return fail(manifest.string() + " ends in the middle of a line");
    if (line->empty() || line->front() == '#')
      continue;
    std::map<std::string, std::string> fields;
    std::istringstream words{*line};
    for (std::string name, value; words >> name >> std::quoted(value);)
      fields[name] = value;
    const auto &name = fields["file"], &type = fields["type"];
    if (name.empty() || name.contains('/') || (type != "b" && type != "i" && type != "h") ||
        (type == "b" && std::exchange(has_base, true)))
      return fail(fmt::format("{} has an invalid line: {}", manifest.string(), config::quoted(*line)));
    if (type == "h")
      continue;
    CREMA_TRY(auto file, byte_file::open(manifest.parent_path() / name, spool_dir));
    files.insert(type == "b" ? files.begin() : files.end(), std::move(file));
  }
  if (files.empty())
    return fail(manifest.string() + " names no files");
  return files;
}

/// Leaves out hidden entries, those of other programs, and the unfinished files of Redis.
result<std::set<fs::path>> entries_of(const fs::path& directory) {
  std::set<fs::path> found;
  std::error_code error;
  for (fs::directory_iterator at{directory, error}, end; !error && at != end; at.increment(error))
    if (auto name = at->path().filename().string();
        name[0] != '.' && !name.starts_with("temp-") && name != "lost+found" && name != "__MACOSX")
      found.insert(at->path());
  if (error)
    return fail("cannot read " + directory.string() + ": " + error.message());
  return found;
}

/// @returns ".manifest", ".rdb", ".aof", or "" if the name does not look like data.
std::string_view kind_by_name(const fs::path& file) {
  if (file.extension() == ".manifest")
    return ".manifest";
  for (std::string_view kind : {".rdb", ".aof"})
    if (file.extension() == kind || file.stem().extension() == kind)
      return kind;
  return "";
}

class source_finder {
public:
  explicit source_finder(const std::string& spool_dir) : spool_dir_(spool_dir) {}

  /// @param name is shown in place of the path. @param depth counts the directories and packings around it.
  result<void> add(const fs::path& path, const fs::path& name, int depth) {
    if (std::error_code unused; fs::is_directory(path, unused))
      return add_all(path, name, depth);
    if (path.extension() == ".manifest") {
      CREMA_TRY(auto listed, open_manifest(path, spool_dir_));
      for (auto& file : listed)
        file.name = name.parent_path() / fs::path{file.name}.filename();
      add_shard(std::move(listed));
      return {};
    }
    CREMA_TRY(auto file, byte_file::open(path, spool_dir_));
    if (depth > 0)
      file.name = name;
    if (auto role = path.stem().extension(); role == ".base" || role == ".incr")
      remark(file.name + " is only one file of an append-only directory; name the directory to import all of it");
    return add_file(std::move(file), depth);
  }

  std::vector<byte_file> take() { return std::move(files_); }

private:
  static constexpr int depth_max = 16;

  void add_shard(std::vector<byte_file> files) {
    auto shard = files_.empty() ? 0 : files_.back().shard + 1;
    for (auto& file : files)
      files_.emplace_back(std::move(file)).shard = shard;
  }

  result<void> add_file(byte_file file, int depth) {
    file_source in{file};
    CREMA_TRY(auto start, in.peek());
    if (start.empty())
      return fail(file.name + " is empty");
    if (commands::rdb::has_file_header(start) || start[0] == '*' || start[0] == '#') {
      add_shard({std::move(file)});
      return {};
    }
    const auto* format = packing_of(start);
    if (format == nullptr || depth >= depth_max)
      return fail(file.name + " is neither an RDB file nor an append-only file ('crema load' reads crema's own dumps)");
    if (format->is_archive)
      return extract(file, *format, spool_dir_,
                     [&](const auto& members) { return add_all(members, file.name, depth); });
    CREMA_TRY(auto plain, decompress(file, *format, spool_dir_));
    return add_file(std::move(plain), depth + 1);
  }

  result<void> add_all(const fs::path& directory, const fs::path& name, int depth) {
    CREMA_TRY(auto found, data_in(directory, name, depth));
    CREMA_TRY(auto entries, entries_of(directory));
    if (found.empty() && entries.size() == 1 && depth < depth_max) // The only file may have any name.
      found.push_back(*entries.begin());
    if (found.empty())
      return fail(name.string() + " has no data of Redis (allowed: files named *.rdb or *.aof, or a manifest)");
    for (const auto& path : found) {
      auto shown = name / path.lexically_relative(directory);
      remark("reading " + shown.string());
      CREMA_CHECK(add(path, shown, depth + 1));
    }
    return {};
  }

  /// The file that Redis would load with its default names, or else the file of each shard, also in subdirectories.
  static result<std::vector<fs::path>> data_in(const fs::path& directory, const fs::path& name, int depth) {
    CREMA_TRY(auto entries, entries_of(directory));
    CREMA_TRY(auto usual, find_redis_data(directory, {}));
    std::map<std::string_view, std::vector<fs::path>> by_kind;
    for (const auto& path : entries) {
      if (std::error_code unused; !fs::is_directory(path, unused)) {
        by_kind[kind_by_name(path)].push_back(path);
      } else if (!usual.loaded.empty()) {
        for (const auto& inner : entries_of(path).value_or(std::set<fs::path>{})) // It may be another program's.
          if (kind_by_name(inner) == ".manifest")
            by_kind[".aof"].push_back(inner);
      } else if (depth < depth_max) {
        CREMA_TRY(auto inner, data_in(path, name / path.filename(), depth + 1));
        for (auto& one : inner)
          by_kind["directory"].push_back(std::move(one));
      }
    }
    by_kind.erase("");
    if (by_kind.contains(".manifest"))
      return by_kind[".manifest"];
    // A dump beside append-only files with other names may be older than they are.
    auto may_be_stale = kind_by_name(usual.loaded) == ".rdb" && usual.ignored.empty() && by_kind.contains(".aof");
    if (!usual.loaded.empty() && !may_be_stale) {
      for (const auto& [kind, paths] : by_kind)
        for (const auto& path : paths)
          if (path != usual.loaded)
            remark((name / path.lexically_relative(directory)).string() + " is not read; name it to import it");
      return std::vector<fs::path>{usual.loaded};
    }
    if (by_kind.size() > 1)
      return fail(fmt::format("{} has both {} and {}: name the files to import", name.string(),
                              by_kind.begin()->second[0].lexically_relative(directory).string(),
                              by_kind.rbegin()->second[0].lexically_relative(directory).string()));
    return by_kind.empty() ? std::vector<fs::path>{} : by_kind.begin()->second;
  }

  const std::string& spool_dir_;
  std::vector<byte_file> files_;
};

} // namespace

result<std::vector<byte_file>> open_source_files(const import_options& options) {
  source_finder finder{options.spool_dir};
  CREMA_CHECK(finder.add(options.source, options.source, 0));
  for (const auto& path : options.shards)
    CREMA_CHECK(finder.add(path, path, 0));
  return finder.take();
}

} // namespace crema::cli::importer
