#include "apps/serve/serve_config.hpp"

#include "apps/serve/serve_network.hpp"
#include "base/text.hpp"
#include "config/json_reader.hpp"
#include "config/json_text.hpp"
#include "config/listen.hpp"
#include "config/loose_json.hpp"
#include "config/share_of_cores.hpp"
#include "config/share_of_memory.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

namespace crema::cli::serving {

namespace {

unexpected fail_with(const std::string& file, const std::vector<config::problem>& problems) {
  return fail(joined(problems, "\n", [&file](const config::problem& p) { return config::to_string(file, p); }));
}

result<nlohmann::json> further_settings(const std::string& file) {
  if (file.empty())
    return nlohmann::json::object();
  auto content = storage::read_file(file);
  if (!content.bytes)
    return fail("--config: " + (content.what.ok() ? file + " does not exist" : content.what.error));
  std::vector<config::problem> problems;
  auto tree = config::read_json_file(*content.bytes, problems);
  if (!tree && std::filesystem::path{file}.extension() == ".conf")
    return fail(fmt::format("--config: {0} is not JSON. Name a redis.conf without the option: crema serve {0}", file));
  if (!tree)
    return fail_with(file, problems);
  if (!tree->is_object())
    return fail(file + " is not a JSON object");
  if (tree->contains("nodes") || tree->contains("buckets"))
    return fail(file + " names nodes or buckets, which `crema serve` chooses itself. Remove them, or run `crema node "
                       "--config` with this file");
  if (config::field_in(*tree, "peers").contains("secret_file"))
    return fail(file + ": peers.secret_file: pass this file as --secret-file instead");
  return std::move(*tree);
}

result<void> add_redis_settings(const serve_options& options, nlohmann::json& tree) {
  const auto& given = options.redis;
  if (tree.contains("tls") && given.config.contains("tls"))
    return fail(options.config_file +
                " has a section tls, and the directives of Redis set TLS too (allowed: one of them)");
  if (given.has_file)
    tree.emplace("cluster_enabled", false);
  // The caches get the same share of maxmemory as they would get of a machine.
  auto cache_mb = std::max<uint64_t>((std::min(given.maxmemory, config::usable_memory()) >> 20) / 3, 1);
  if (given.maxmemory > 0 && !config::field_in(tree, "storage").contains("memory_mb"))
    tree.merge_patch({{"storage", {{"memory_mb", cache_mb}}}});
  tree.merge_patch(given.config);
  return {};
}

nlohmann::json dbs_of_redis(bool sharded) {
  auto buckets = nlohmann::json::array();
  for (uint16_t db = 0; db < protocol::served_dbs; ++db)
    buckets.push_back(db_of_redis(db, sharded));
  return buckets;
}

/// The nodes of --nodes divide the machine among them, as the nodes of one host in a file do.
void share_machine(config::cluster_config& x, uint32_t nodes) {
  const auto& host = x.nodes.front().host;
  config::share_memory(x, host, config::usable_memory() / nodes);
  config::share_cores(x, host, config::usable_cores() / nodes);
}

} // namespace

result<uint16_t> choose_http_port(const serve_options& options) {
  constexpr uint16_t step = 97, tries = 20;
  auto hosts = config::listening_addresses(options.http_bind);
  auto port = options.http_port.value_or(http_port_for(options.port));
  auto error_at = [&] {
    return port == options.own_peer_port() || port == options.sentinel_port ? EADDRINUSE : bind_error(hosts, port);
  };
  for (uint16_t i = 0; !options.http_port && i < tries && error_at() == EADDRINUSE; ++i)
    port = port_beside(port, step);
  if (auto error = error_at(); error != 0)
    return fail(fmt::format("cannot listen for HTTP on {}: {}. Choose another --http-port or --http-bind",
                            config::to_string({options.http_bind, port}), std::strerror(error)));
  return port;
}

nlohmann::json db_of_redis(uint16_t db, bool sharded) {
  nlohmann::json x{{"name", protocol::name_of_db(db)}, {"db", db}, {"mode", "strong"}, {"transactions", "bucket"}};
  if (sharded)
    x.update({{"transactions", "slot"}, {"ordered_pipelines", true}});
  return x;
}

result<config::cluster_config> serve_config(const serve_options& options, const serve_directory& directory,
                                            const config::address& advertised) {
  CREMA_TRY(auto tree, further_settings(options.config_file));
  CREMA_TRY(auto http_port, choose_http_port(options));
  CREMA_CHECK(add_redis_settings(options, tree));
  tree.emplace("cluster", "crema-serve");
  if (options.protected_mode || !tree.contains("protected_mode"))
    tree["protected_mode"] = options.protected_mode.value_or(true);
  if (options.cluster_enabled)
    tree["cluster_enabled"] = *options.cluster_enabled;
  // Every partition of every db has a log, and a flush or backup locks all partitions of its db.
  constexpr int sharded_partitions = 32;
  if (directory.record.sharded)
    tree.emplace("partitions", sharded_partitions);
  tree["buckets"] = dbs_of_redis(directory.record.sharded);
  tree["nodes"] = nlohmann::json::array({{{"name", directory.record.name}, {"host", advertised.host}}});
  if (auto& peers = tree["peers"]; peers.is_null() || peers.is_object())
    peers["secret_file"] = directory.secret_file();
  auto file = options.config_file.empty() ? "crema serve" : options.config_file;
  auto parsed = config::parse_config(json_text(tree), file);
  if (!parsed.config)
    return fail_with(file, parsed.problems);

  if (auto& tls = parsed.config->tls)
    tls->certificate_names_user = options.redis.certificate_names_user.value_or(true);
  parsed.config->slots_by_owner = options.slots_by_owner.value_or(parsed.config->slots_by_owner);
  parsed.config->vacate_after = options.vacate_after.value_or(parsed.config->vacate_after);
  auto& node = parsed.config->nodes.front();
  node.zone = options.zone;
  node.resp_port = advertised.port;
  node.peer_port = options.peer_port.value_or(peer_port_for(advertised.port));
  node.listen_host = joined(options.bind, " ");
  node.listen_resp_port = options.port;
  node.listen_peer_port = options.own_peer_port();
  node.sentinel_is_optional = !options.sentinel_port;
  node.listen_sentinel_port = options.sentinel_port.value_or(sentinel_port_for(options.port));
  if (node.listen_sentinel_port != node.listen_peer_port)
    node.sentinel_port = options.sentinel_port.value_or(sentinel_port_for(advertised.port));
  node.http_host = options.http_bind;
  node.http_port = http_port;
  node.data_dir = data_dir_in(directory.path());
  if (options.local_nodes > 0)
    share_machine(*parsed.config, options.local_nodes);
  return std::move(*parsed.config);
}

bool is_settings_file(const std::string& file) {
  std::vector<config::problem> problems;
  auto tree = config::read_json_file(storage::read_file(file).bytes.value_or(""), problems);
  return tree && tree->is_object() && !tree->contains("nodes") && !tree->contains("buckets");
}

result<config::cluster_config> load_settings_file(const std::string& file) {
  CREMA_TRY(auto tree, further_settings(file));
  tree.emplace("cluster", "crema-serve");
  tree["nodes"] = nlohmann::json::array({{{"name", "n1"}, {"host", "127.0.0.1"}}});
  auto parsed = config::parse_config(json_text(tree), file);
  if (!parsed.config)
    return fail_with(file, parsed.problems);
  return std::move(*parsed.config);
}

} // namespace crema::cli::serving
