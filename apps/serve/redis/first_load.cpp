#include "apps/serve/redis/first_load.hpp"

#include "apps/client/client_tls.hpp"
#include "apps/import/file_import.hpp"
#include "apps/import/source_finder.hpp"
#include "apps/import/survey.hpp"
#include "apps/serve/redis/frequent_keys.hpp"
#include "apps/serve/redis/redis_files.hpp"
#include "apps/transfer/info_field.hpp"
#include "base/counted_noun.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "protocol/sizes/bucket_budget.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <fmt/format.h>

#include <filesystem>

namespace crema::cli::serving {

namespace {

/// A node of a Redis Cluster lists all nodes in this file. Its own files hold only the keys of its slots.
result<void> refuse_one_shard(const std::string& nodes_file, const std::string& source) {
  auto file = storage::read_file(nodes_file);
  if (!file.what.ok())
    return fail(file.what.error);
  auto text = file.bytes.value_or("");
  auto lines = split(text, '\n');
  auto is_master = [](std::string_view line) { return line.contains("master"); };
  if (std::count_if(lines.begin(), lines.end(), is_master) < 2)
    return {};
  return fail(fmt::format("{} holds only one shard of the Redis Cluster in {}. Start with another --dir, and give the "
                          "files of all masters to `crema import`",
                          source, nodes_file));
}

/// @returns true if a db has keys.
result<bool> has_loaded_keys(importer::marked_target& target) {
  for (const auto& bucket : target.buckets()) {
    CREMA_TRY(auto replies, target.ask(&bucket, {command_words{"DBSIZE"}}));
    if (replies.front().integer > 0)
      return true;
  }
  return false;
}

result<void> delete_loaded_data(importer::marked_target& target) {
  for (const auto& bucket : target.buckets())
    CREMA_CHECK(target.ask(&bucket, {command_words{"FLUSHDB"}}));
  CREMA_CHECK(target.ask(nullptr, {command_words{"FUNCTION", "FLUSH"}}));
  return {};
}

result<void> check_length(const serve_options& options, const importer::byte_file& last, uint64_t whole_size) {
  if (last.size != whole_size && !options.redis.loads_truncated)
    return fail(last.name + " is truncated, and aof-load-truncated is no");
  return {};
}

/// The dbs get their shared budget after the load. So nothing has been evicted, and each db reports its own size.
result<uint64_t> loaded_size(importer::marked_target& target) {
  uint64_t used = 0;
  for (const auto& bucket : target.buckets()) {
    CREMA_TRY(auto told, target.ask(&bucket, {command_words{"INFO", "memory"}}));
    auto bytes = protocol::parse_whole<uint64_t>(info_field(told.front().text, "used_memory"));
    if (!bytes)
      return fail("the size of bucket " + bucket.name + " is unknown");
    used += *bytes > protocol::used_memory_min ? *bytes : 0;
  }
  return used;
}

bool asks_for_lfu(const redis_settings& given) {
  auto line = given.cluster.find(protocol::setting::maxmemory_policy);
  auto policy = line != given.cluster.end() ? protocol::policy_named(line->second) : std::nullopt;
  return policy && protocol::is_lfu(*policy);
}

result<void> check_loaded_size(uint64_t maxmemory, uint64_t used) {
  if (maxmemory == 0 || used < maxmemory)
    return {};
  auto needed_mb = ((used + used / 10) >> 20) + 1; // With room for the next writes.
  return fail(fmt::format("the data needs `maxmemory {}mb` or more. crema counts it as {} bytes on disk, so the given "
                          "{} would evict keys or refuse writes",
                          needed_mb, used, maxmemory));
}

} // namespace

result<void> check_files_to_load(const serve_options& options) {
  CREMA_TRY(auto found, files_to_load(options));
  if (found.loaded.empty())
    return {};
  CREMA_CHECK(refuse_one_shard(options.redis.path_of(options.redis.cluster_config_file), found.loaded));
  importer::import_options how;
  how.source = found.loaded;
  CREMA_TRY(auto files, importer::open_source_files(how));
  auto whole_size = files.back().size;
  CREMA_TRY(auto content, importer::survey::of(files, true));
  if (auto count = content.unsupported(options.redis.databases); count > 0 && !options.skip_unsupported)
    return fail(
        fmt::format("{} has {} that crema cannot hold. A start lists them, and --skip-unsupported yes loads the rest",
                    found.loaded, protocol::number(count, "item")));
  if (options.redis.maxmemory != 0)
    importer::remark("only a start can tell whether " + found.loaded + " fits into maxmemory");
  return check_length(options, files.back(), whole_size);
}

result<bool> first_load::plan(const protocol::ring& ring, bool is_new, spdlog::logger& log) {
  auto& record = directory_.record;
  auto found = files_to_load(options_);
  if (record.joins || protocol::is_served(ring)) {
    auto file = !found ? "" : found->loaded.empty() ? found->ignored : found->loaded;
    auto name_of = [](const std::string& path) { return std::filesystem::path{path}.filename(); };
    auto loaded = record.origin ? record.origin->loaded : "";
    if (!found)
      log.warn("the files of Redis are not loaded: {}", found.error().text);
    else if ((is_new || (record.joins && !record.has_served())) && glance_at_file(file).has_data)
      log.warn("{} is not loaded, because this node joins a cluster and gets the data from there. If the node that "
               "has founded the cluster had no copy of the file, load it with `crema import`",
               file);
    else if (!record.joins && record.origin && name_of(found->loaded) != name_of(loaded) &&
             glance_at_file(found->loaded).has_data)
      log.warn("{} is not loaded: this node has begun with {}, and serves its own data", file,
               loaded.empty() ? "no file" : loaded);
    else if (!file.empty())
      log.info("{} is not read or updated: only the first start of a cluster loads the files of Redis", file);
    return false;
  }
  if (!found)
    return unexpected{found.error()};
  if (!found->ignored.empty()) {
    auto is_dump = std::filesystem::path{found->ignored}.filename() == options_.redis.files.dbfilename;
    log.warn("{} is not loaded, as in Redis with `appendonly {}`", found->ignored, is_dump ? "yes" : "no");
  }
  source_ = found->loaded;
  is_retry_ = record.has_begun_load && !is_new;
  if (source_.empty())
    return is_retry_;
  CREMA_CHECK(refuse_one_shard(options_.redis.path_of(options_.redis.cluster_config_file), source_));
  record.has_begun_load = true;
  if (record.origin)
    record.origin->loaded = source_;
  CREMA_CHECK(directory_.save());
  return true;
}

result<void> first_load::import_into(const config::address& node, spdlog::logger& log) {
  importer::import_options how;
  how.source = source_;
  how.nodes = {node};
  how.quiet = true;
  how.coldest_first = true;
  how.spool_dir = directory_.path();
  how.skip_unsupported = options_.skip_unsupported;
  importer::marked_target target{how};
  CREMA_CHECK(target.open());
  CREMA_TRY(auto has_remains, is_retry_ ? has_loaded_keys(target) : false);
  if (has_remains && source_.empty())
    return fail(fmt::format("an earlier start has loaded only a part of the files, and they are gone. Put them back, "
                            "or delete {} to start without data",
                            data_dir_in(directory_.path())));
  if (has_remains)
    log.warn("an earlier start has not finished its load, which begins again");
  if (is_retry_)
    CREMA_CHECK(delete_loaded_data(target));
  if (source_.empty())
    return {};
  log.info("loading {}. Clients can connect when that is done", source_);
  CREMA_TRY(auto files, importer::open_source_files(how));
  auto whole_size = files.back().size;
  CREMA_CHECK(importer::import_files(how, files, target, {}));
  CREMA_CHECK(check_length(options_, files.back(), whole_size));
  CREMA_TRY(loaded_bytes_, loaded_size(target));
  CREMA_CHECK(check_loaded_size(options_.redis.maxmemory, loaded_bytes_));
  if (asks_for_lfu(options_.redis))
    CREMA_CHECK(touch_frequent_keys(files.front(), target));
  log.info("loaded {}, which stays as it is", source_);
  return {};
}

result<void> first_load::run(const redis_url& node, const std::shared_ptr<spdlog::logger>& log) {
  url_of_cluster() = node;
  forget_tls_options();
  importer::send_remarks_to([log](const std::string& line) { log->warn("{}", line); });
  auto loaded = import_into(node.where, *log);
  if (loaded)
    return {};
  auto& why = loaded.error().text;
  why.erase(std::min(why.find(". The import "), why.size())); // Removes advice meant for `crema import`.
  if (auto advice = why.find(" (--skip-unsupported"); advice != std::string::npos)
    why.replace(advice, std::string::npos, " (`--skip-unsupported yes` loads the rest, and `--databases N` adds dbs)");
  return fail(fmt::format("cannot load {}: {}. The node has served no client, and the next start tries again",
                          source_.empty() ? "the data of Redis" : source_, why));
}

} // namespace crema::cli::serving
