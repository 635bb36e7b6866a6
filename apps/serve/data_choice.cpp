#include "apps/serve/data_choice.hpp"

#include "apps/serve/redis/redis_files.hpp"
#include "storage/identity_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>

namespace crema::cli::serving {

namespace {

bool holds_a_node(const std::string& dir) { return storage::read_identity(data_dir_in(dir)).record.has_value(); }

/// The nodes that `crema serve` keeps under `root`, with or without --dir and --nodes.
std::set<std::string> nodes_under(const std::string& root) {
  std::set<std::string> found;
  for (const auto* below : {"", "/n1", "/crema-serve", "/crema-serve/n1"})
    if (holds_a_node(root + below))
      found.insert(resolved_path(root + below));
  return found;
}

/// The dumps, append-only files and manifests in `dir`, whatever the options call them.
std::set<std::string> redis_files_in(const std::string& dir, bool with_append_directories = true) {
  std::set<std::string> found;
  std::error_code error; // A directory that cannot be read has nothing that a start could mean.
  for (std::filesystem::directory_iterator at{dir, error}, end; !error && at != end; at.increment(error)) {
    auto kind = at->path().extension(), inner_kind = at->path().stem().extension();
    auto is_data =
        kind == ".manifest" ? inner_kind == ".aof" : with_append_directories && (kind == ".rdb" || kind == ".aof");
    if (std::error_code unused; is_data && at->is_regular_file(unused))
      found.insert(at->path().string());
    else if (with_append_directories && at->path().filename().string().contains("append"))
      found.merge(redis_files_in(at->path().string(), false));
  }
  return found;
}

/// The dump and the append-only files with the names in the options.
std::set<std::string> files_of_instance(const serve_options& options) {
  std::set<std::string> paths;
  for (const auto& dir : directories_to_load(options))
    if (auto found = importer::find_redis_data(dir, options.redis.files)) // The load reports a failure.
      paths.insert({found->loaded, found->ignored});
  paths.erase("");
  return paths;
}

/// Instances of Redis that share a directory differ in their ports and in the names of their files.
result<void> compare_instances(const data_origin& before, const data_origin& now, const std::string& dir,
                               std::vector<std::string>& warnings) {
  auto owner =
      fmt::format("{} holds the data of the instance with port {} and the files {}", dir, before.port, before.names);
  if (before.port != now.port && before.names != now.names)
    return fail(owner + ". Give each instance its own --dir. If this is the same instance, change the port and the "
                        "names of the files in separate starts");
  if (before.port != now.port || before.names != now.names)
    warnings.push_back(owner + ", and this node serves that data. Another instance needs its own --dir");
  return {};
}

std::string choice_of_data(const std::string& file, const std::string& dir) {
  return fmt::format(
      "To keep the data of crema, move {} away. To load that file instead, stop the cluster, and move {} "
      "and {}/serve.json away, likewise for every other node",
      file, data_dir_in(dir), dir);
}

/// @param is_dump only a dump can be a mere export of crema. Redis adds its writes to an append-only file that was one.
result<void> compare_file(const std::string& path, bool is_dump, const data_origin& before, const file_state& now,
                          const std::string& dir, std::vector<std::string>& warnings) {
  auto is_same = [&now](const auto& x) { return x.second.content == now.content; };
  if (std::any_of(before.files.begin(), before.files.end(), is_same))
    return {};
  auto what = fmt::format("{} has {} since the last start of this node", path,
                          before.files.contains(path) ? "changed" : "appeared");
  if (auto seen = glance_at_file(path); seen.has_data && !(is_dump && seen.is_export))
    return fail(what + ", so Redis may have newer data than crema. " + choice_of_data(path, dir));
  warnings.push_back(what + ", and is not loaded: the node serves its own data");
  return {};
}

/// Older releases have recorded no files. Their first start wrote the secret.
std::vector<std::string> warnings_without_origin(const data_origin& now, const serve_directory& directory) {
  std::vector<std::string> warnings;
  auto first_start_ns = state_of_file(directory.secret_file(), {}).modified_ns;
  for (const auto& [path, state] : now.files)
    if (state.modified_ns > first_start_ns)
      warnings.push_back(path + " was written after the first start of this node, and is not loaded. " +
                         choice_of_data(path, directory.path()));
  return warnings;
}

} // namespace

result<std::vector<std::string>> check_other_directories(const serve_options& options) {
  std::vector<std::string> warnings;
  if (options.local_nodes > 0 || (!options.join.empty() && !options.founds_together()))
    return warnings; // The parent has looked, or the data comes from the cluster.
  auto own = resolved_path(options.nodes > 0 ? options.dir + "/n1" : options.dir);
  auto is_new = !holds_a_node(own);
  CREMA_TRY(auto files, is_new ? files_to_load(options) : importer::redis_data{});
  auto loads = glance_at_file(files.loaded).has_data;
  std::set<std::string> roots{resolved_path(options.redis.dir)}, nodes;
  for (const auto& dir : options.overruled_dirs)
    roots.insert(resolved_path(dir));
  if (is_new)
    roots.insert({resolved_path("."), resolved_path(options.dir)});
  for (const auto& root : roots)
    nodes.merge(nodes_under(root));
  nodes.erase(own);
  for (const auto& dir : nodes) {
    auto other = serve_directory::record_in(dir).value_or(serve_record{});
    if (loads && other.has_served() && other.origin && other.origin->loaded == files.loaded)
      return fail(fmt::format("the node in {0} has loaded {1} before, and may have newer data. To serve that, start "
                              "with its --dir and --nodes. To load the file again, move {2} away",
                              dir, files.loaded, data_dir_in(dir)));
    warnings.push_back(fmt::format("{} holds the data of another `crema serve`, and these options select {}. To serve "
                                   "that data, start with its --dir and --nodes",
                                   dir, own));
  }
  auto selected = is_new ? std::set<std::string>{files.loaded, files.ignored} : files_of_instance(options);
  auto may_be_meant = [is_new](importer::source_glance x) { return x.has_data && (is_new || !x.is_export); };
  for (const auto& root : roots)
    for (const auto& path : redis_files_in(root))
      if (!selected.contains(path) && may_be_meant(glance_at_file(path)))
        warnings.push_back(path + " is not loaded, because dir, dbfilename and appendfilename do not select it");
  return warnings;
}

result<std::vector<std::string>> check_origin(const serve_options& options, bool is_new, serve_directory& directory) {
  auto& record = directory.record;
  std::vector<std::string> warnings;
  if (is_new && record.has_served() && !record.joins && record.members.empty()) {
    warnings.push_back(data_dir_in(directory.path()) +
                       " is missing or empty, although this node has served clients from it. The node starts again as "
                       "a new one, without their writes");
    record.host = std::exchange(record, {}).host; // The options that it has stored are gone with the data.
  }
  auto has_data = !is_new && record.has_served();
  auto now = has_data ? record.origin.value_or(data_origin{}) : data_origin{};
  const auto& names = options.redis.files;
  now.port = options.port;
  now.names = fmt::format("{} and {}/{}", names.dbfilename, names.appenddirname, names.appendfilename);
  auto paths = files_of_instance(options);
  for (const auto& path : paths)
    now.files[path] = state_of_file(path, now.files[path]);
  if (has_data && record.origin) {
    CREMA_CHECK(compare_instances(*record.origin, now, directory.path(), warnings));
    for (const auto& path : paths)
      if (auto same = compare_file(path, std::filesystem::path{path}.filename() == names.dbfilename, *record.origin,
                                   now.files[path], directory.path(), warnings);
          !same)
        return fail(same.error().text + (record.members.empty()
                                             ? ""
                                             : ". The other nodes do not know of this file and serve the data of "
                                               "crema, so stop them until you have chosen"));
  } else if (has_data) {
    warnings = warnings_without_origin(now, directory);
    if (!warnings.empty())
      return warnings; // Nothing is noted, so every start repeats them.
  } else if (!is_new && record.origin) {
    now.loaded = record.origin->loaded;
  }
  record.origin = std::move(now);
  return warnings;
}

} // namespace crema::cli::serving
