// JSON -> cluster_config: which fields there are, their types and their bounds.
#include "config/bucket_settings.hpp"
#include "config/first_ring.hpp"
#include "config/json_reader.hpp"
#include "config/json_text.hpp"
#include "config/rules.hpp"
#include "config/schema.hpp"
#include "protocol/modes/strong/leases.hpp"
#include "protocol/ring/zone_copies.hpp"
#include "protocol/topology/setting_table.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>

namespace crema::config {

namespace {

using nlohmann::json;

constexpr size_t file_bytes_max = size_t{16} * 1024 * 1024;
constexpr size_t nodes_max = 1024;
constexpr size_t buckets_max = 1024; // As many as there are dbs.
constexpr uint64_t milliseconds_max = 600000;

std::string check_path(const std::string& path) {
  if (path.empty())
    return "is empty";
  if (path.size() > 4096)
    return "is too long";
  if (path.contains('\0'))
    return "has a NUL character";
  return {};
}

node_config parse_node(const json& value, const std::string& path, std::vector<problem>& problems) {
  node_config node;
  object_reader reader{value, path, problems};
  reader.require("name", name_allowed);
  reader.require("host", host_allowed);
  reader.string("name", node.name, check_name, name_allowed);
  reader.string("host", node.host, check_host, host_allowed);
  reader.integer("peer_port", node.peer_port, 1, 65535, "a port number");
  reader.integer("resp_port", node.resp_port, 1, 65535, "a port number");
  reader.integer("http_port", node.http_port, 1, 65535, "a port number");
  reader.integer("sentinel_port", node.sentinel_port, 0, 65535, "a port number (0: none)");
  reader.string("listen_host", node.listen_host, check_host, host_allowed);
  reader.integer("listen_peer_port", node.listen_peer_port, 1, 65535, "a port number");
  reader.integer("listen_resp_port", node.listen_resp_port, 1, 65535, "a port number");
  reader.integer("listen_sentinel_port", node.listen_sentinel_port, 1, 65535, "a port number");
  reader.string("http_host", node.http_host, check_host, host_allowed);
  if (!node.name.empty())
    node.data_dir = "data/" + node.name;
  reader.string("data_dir", node.data_dir, check_path, "a path, absolute or relative to the working directory");
  reader.string("zone", node.zone, check_zone, zone_allowed);
  reader.integer("weight", node.weight, 1, 1000, "an integer");
  reader.string("group", node.group, check_name, name_allowed);
  reader.report_unknown();
  return node;
}

/// Where the nodes are missing or wrong, nothing is said about n: it would only repeat that.
size_t nodes_for_copies(const std::vector<protocol::member>& members) {
  return members.empty() ? nodes_max : members.size();
}

void resolve_numbers(const protocol::bucket_settings& given, const std::vector<protocol::member>& members,
                     const std::string& path, bucket_config& bucket, std::vector<problem>& problems) {
  bucket.zones = {given.n_per_zone.value_or(0), given.local_r.has_value(), given.local_w.has_value()};
  if ((given.local_r || given.local_w) && !given.n_per_zone && !bucket.has_primaries())
    problems.push_back({path + (given.local_r ? ".r" : ".w"), protocol::local_needs_copies_per_zone,
                        "a number, or n_per_zone in place of n"});
  auto n = given.n;
  if (given.n_per_zone && members.size() > 1) {
    bucket.n = 0; // It stays so if n_per_zone is wrong.
    protocol::derive_zone_numbers(bucket, members);
    n = bucket.n;
  }
  resolve_quorum({n, given.r, given.w}, nodes_for_copies(members), path, bucket, problems);
  protocol::derive_zone_numbers(bucket, members);
}

bucket_config parse_bucket(const json& value, size_t index, const std::vector<protocol::member>& members,
                           std::vector<problem>& problems) {
  bucket_config bucket;
  auto path = "buckets[" + std::to_string(index) + "]";
  object_reader reader{value, path, problems};
  reader.require("name", bucket_name_allowed);
  reader.string("name", bucket.name, check_bucket_name, bucket_name_allowed);
  bucket.db = static_cast<bucket_id>(index);
  if (!reader.integer("db", bucket.db, 0, protocol::db_max, "a number"))
    bucket.db = no_db;
  bucket.id = bucket.db;
  read_bucket_kind(reader, bucket.mode, bucket.conflict, bucket.in_one_partition);
  auto settings = read_bucket_settings(reader);
  resolve_numbers(settings, members, path, bucket, problems);
  // A file for one node may have been one for more.
  if (members.size() != 1 && bucket.n != 0 && settings.min_in_sync > bucket.n)
    reader.report("min_in_sync", std::to_string(*settings.min_in_sync) + " is more than n, " + std::to_string(bucket.n),
                  "1 to " + std::to_string(bucket.n));
  bucket.set_min_in_sync(std::min(settings.min_in_sync.value_or(0), bucket.n));
  bucket.sloppy = !bucket.has_sessions();
  bucket.durability = bucket.has_primaries() ? durability::fsync : durability::interval;
  protocol::assign_settings(bucket, settings);
  for (auto [name, of_owners, all] : {std::tuple{"r", bucket.pr, bucket.r}, std::tuple{"w", bucket.pw, bucket.w}})
    if (members.size() != 1 && !bucket.has_primaries() && all != 0 && of_owners > all)
      reader.report(std::string{"p"} + name,
                    std::to_string(of_owners) + " is more than " + name + ", " + std::to_string(all),
                    "0 to " + std::to_string(all) + ", or a larger " + name);
  bucket.fit_owner_quorums();
  reader.report_unknown();
  return bucket;
}

/// @returns the elements of a list of 1 to `max`; none if it is absent or wrong.
const json::array_t& parse_list(object_reader& top, const std::string& name, size_t max,
                                std::vector<problem>& problems) {
  static const json::array_t none;
  const auto* list = top.any(name);
  auto allowed = "a list of 1 to " + std::to_string(max) + " objects";
  return list != nullptr ? read_list(*list, name, 1, max, allowed, problems) : none;
}

void parse_logging(object_reader& reader, cluster_config& config) {
  auto& logging = config.logging;
  reader.choice<std::string>(
      "level", logging.level,
      {{"trace", "trace"}, {"debug", "debug"}, {"info", "info"}, {"warn", "warn"}, {"error", "error"}, {"off", "off"}});
  reader.choice<std::string>("format", logging.format, {{"text", "text"}, {"json", "json"}});
  if (const auto* file = reader.any("file"); file != nullptr && !file->is_null()) {
    logging.file.emplace();
    reader.string("file", *logging.file, check_path, "a path, or null for standard error");
  }
}

void parse_storage(object_reader& reader, cluster_config& config) {
  reader.integer("memory_mb", config.storage.memory_mb, 0, 16777216, "megabytes (0: a share of the machine's)");
  reader.integer("cache_mb", config.storage.cache_mb, 1, 1048576, "megabytes");
  reader.integer("object_cache_mb", config.storage.object_cache_mb, 0, 1048576, "megabytes");
  reader.integer("memtable_mb", config.storage.memtable_mb, 1, 4096, "megabytes");
  reader.integer("reserve_mb", config.storage.reserve_mb, 0, 16777216, "megabytes (0: a share of the disk)");
  reader.integer("background_threads", config.storage.background_threads, 1, 64, "a number");
  reader.integer("shards", config.storage.shards, 0, 64, "a number (0: one per two cores)");
  reader.choice<on_damage>("on_damage", config.storage.on_damage,
                           {{"repair", on_damage::repair}, {"wait", on_damage::wait}, {"salvage", on_damage::salvage}});
}

void parse_limits(object_reader& reader, cluster_config& config) {
  reader.integer("gateway_threads", config.limits.gateway_threads, 0, 64, "a number (0: no dedicated client threads)");
  reader.integer("coordinators", config.limits.coordinators, 0, 64, "a number (0: as many as storage.shards)");
  reader.integer("max_clients", config.limits.max_clients, 1, 1000000, "a number");
  reader.integer("backlog_ms", config.limits.backlog_ms, 0, 600000, "milliseconds (0: commands wait forever)");
}

void parse_http(object_reader& reader, cluster_config& config) {
  constexpr const char* allowed = "a list of host names, or [\"*\"] for any";
  const auto* names = reader.any("names");
  if (names != nullptr && !names->is_array())
    reader.report("names", wrong_type(*names, "a list"), allowed);
  for (const auto& name : names != nullptr && names->is_array() ? *names : json::array()) {
    if (name.is_string() && (name == "*" || check_host(name).empty()))
      config.http.names.push_back(name);
    else
      reader.report("names", json_text(name) + " is not a host name", allowed);
  }
}

void parse_peers(object_reader& reader, cluster_config& config) {
  auto& peers = config.peers;
  reader.milliseconds("heartbeat_ms", peers.heartbeat, 10, 60000);
  reader.milliseconds("suspect_after_ms", peers.suspect_after, 20, milliseconds_max);
  reader.milliseconds("failover_ms", peers.failover, 400, protocol::strong::lease_times::failover_max.count());
  reader.milliseconds("connect_timeout_ms", peers.connect_timeout, 10, milliseconds_max);
  reader.integer("message_version", peers.message_version, message_version_oldest, message_version_newest,
                 "a message version");
  reader.choice<transport>("transport", peers.transport, {{"caf", transport::caf}, {"direct", transport::direct}});
#ifndef CREMA_FAST_PATH
  if (peers.transport == transport::direct)
    reader.report("transport", "is \"direct\", which this build of crema does not have", "\"caf\"");
#endif
  reader.string("secret_file", peers.secret_file, check_path, "a file that `crema config secret` has written");
  reader.choice<bool>("secret", peers.secret_required, {{"allow", false}, {"require", true}});
  if (reader.has("secret") && !reader.has("secret_file"))
    reader.report("secret", "is set, but peers.secret_file is not", "both, or neither");
  if (peers.suspect_after < 2 * peers.heartbeat)
    reader.report("suspect_after_ms",
                  std::to_string(peers.suspect_after.count()) + " is less than two heartbeats of " +
                      std::to_string(peers.heartbeat.count()) + " ms",
                  "at least twice peers.heartbeat_ms");
}

void parse_sync(object_reader& reader, cluster_config& config) {
  reader.milliseconds("interval_ms", config.sync.interval, 10, 60000);
  reader.integer("mb_per_s_max", config.sync.mb_per_s_max, 1, 100000, "MiB per second");
  reader.integer("log_entries_max", config.sync.log_entries_max, 1000, 1'000'000'000, "entries");
  reader.integer("tombstones_mb_max", config.sync.tombstones_mb_max, 0, 1'000'000'000, "MiB");
  reader.integer("scrub_days", config.sync.scrub_days, 0, 365, "days, 0: only when asked");
}

void parse_hints(object_reader& reader, cluster_config& config) {
  uint32_t seconds = static_cast<uint32_t>(config.hints.age_max.count());
  reader.integer("age_max_s", seconds, 1, 31'536'000, "seconds");
  config.hints.age_max = std::chrono::seconds{seconds};
  reader.integer("vnode_mb_max", config.hints.vnode_mb_max, 1, 1'048'576, "MiB");
}

void parse_tls(object_reader& reader, cluster_config& config) {
  const std::vector<std::pair<const char*, tls::use>> uses{
      {"off", tls::use::off}, {"allow", tls::use::allow}, {"require", tls::use::require}};
  constexpr const char* file = "a PEM file; {node} in its path stands for the node's name";
  auto& section = config.tls.emplace();
  reader.string("authority", section.authority, check_path, file);
  reader.string("certificate", section.certificate, check_path, file);
  reader.string("key", section.key, check_path, file);
  reader.choice("peers", section.peers, uses);
  reader.choice("clients", section.clients, uses);
  reader.choice("client_certificates", section.client_certificates, uses);
}

void parse_timeouts(object_reader& reader, cluster_config& config) {
  reader.milliseconds("read_ms", config.read_timeout, 1, milliseconds_max);
  reader.milliseconds("write_ms", config.write_timeout, 1, milliseconds_max);
}

void parse_partitions(object_reader& top, cluster_config& config) {
  if (!top.integer("partitions", config.partitions, 8, 16384, "a power of two"))
    return;
  if ((config.partitions & (config.partitions - 1)) != 0)
    top.report("partitions", std::to_string(config.partitions) + " is not a power of two",
               "a power of two, 8 to 16384");
}

void parse_vacating(object_reader& top, cluster_config& config) {
  const auto* given = top.any("vacate_after_s");
  if (given == nullptr)
    return;
  if (auto time = parse_vacate_after(json_text(*given)))
    config.vacate_after = *time;
  else
    top.report("vacate_after_s",
               given->is_number_integer() ? json_text(*given) + " is out of range" : wrong_type(*given, "an integer"),
               vacate_after_allowed());
}

void parse_cluster(const json& value, bool with_nodes, cluster_config& config, std::vector<problem>& problems) {
  object_reader top{value, "", problems};
  top.require("cluster", name_allowed);
  if (with_nodes)
    top.require("nodes", "a list of objects with at least name and host");
  top.string("cluster", config.cluster, check_name, name_allowed);
  parse_partitions(top, config);

  for (const auto& node : parse_list(top, "nodes", nodes_max, problems))
    config.nodes.push_back(parse_node(node, "nodes[" + std::to_string(config.nodes.size()) + "]", problems));
  const auto members = members_of(config);
  for (const auto& bucket : parse_list(top, "buckets", buckets_max, problems))
    config.buckets.push_back(parse_bucket(bucket, config.buckets.size(), members, problems));
  if (!top.has("buckets")) {
    bucket_config bucket;
    bucket.name = "default";
    resolve_numbers({}, members, "buckets[0]", bucket, problems);
    config.buckets.push_back(bucket);
  }

  using section = void (*)(object_reader&, cluster_config&);
  const std::pair<const char*, section> sections[] = {
      {"timeouts", parse_timeouts}, {"logging", parse_logging}, {"storage", parse_storage},
      {"limits", parse_limits},     {"http", parse_http},       {"peers", parse_peers},
      {"sync", parse_sync},         {"hints", parse_hints},     {"tls", parse_tls}};
  for (auto [name, parse] : sections)
    if (const auto* object = top.any(name)) {
      object_reader reader{*object, name, problems};
      parse(reader, config);
      reader.report_unknown();
    }
  top.milliseconds("durability_interval_ms", config.durability_interval, 1, 60000);
  auto is_protected = false;
  top.boolean("protected_mode", is_protected);
  if (top.has("protected_mode"))
    config.protected_mode = is_protected;
  auto is_cluster = true;
  top.boolean("cluster_enabled", is_cluster);
  if (top.has("cluster_enabled"))
    config.cluster_enabled = is_cluster;
  top.choice<bool>("cluster_clients", config.slots_by_owner, {{"one_master", false}, {"owners", true}});
  parse_vacating(top, config);
  top.report_unknown();
}

load_result unreadable(std::string what, std::string allowed) {
  return {std::nullopt, {{"", std::move(what), std::move(allowed)}}};
}

load_result parse(std::string_view json_text, const std::string& file, bool with_nodes) {
  load_result result;
  auto tree = read_json_file(json_text, result.problems);
  if (!tree)
    return result;
  cluster_config config;
  config.file = file;
  parse_cluster(*tree, with_nodes, config, result.problems);
  check_clashes(config, result.problems);
  if (result.problems.empty())
    check_zone_settings(config, result.problems);
  if (result.problems.empty())
    result.config = std::move(config);
  return result;
}

} // namespace

load_result parse_config(std::string_view json_text, const std::string& file) { return parse(json_text, file, true); }

load_result parse_shape(std::string_view json_text, const std::string& file) { return parse(json_text, file, false); }

std::string shape_of(const cluster_config& config, uint16_t version) {
  auto buckets = json::array();
  for (auto b : config.buckets) {
    b.zones = {}; // Without the nodes, the numbers could not be derived again. The ring has the rules.
    buckets.push_back(definition_of(b));
  }
  json shape{{"cluster", config.cluster},
             {"partitions", config.partitions},
             {"buckets", std::move(buckets)},
             {"timeouts", {{"read_ms", config.read_timeout.count()}, {"write_ms", config.write_timeout.count()}}},
             {"durability_interval_ms", config.durability_interval.count()}};
  if (config.vacate_after.count() != 0 && version >= first_with_sites)
    shape["vacate_after_s"] = config.vacate_after.count();
  if (config.slots_by_owner && version >= first_with_cluster_clients)
    shape["cluster_clients"] = "owners";
  return json_text(shape, 2);
}

load_result load_config(const std::string& file) {
  errno = 0;
  std::ifstream in{file, std::ios::binary};
  std::string text;
  char buffer[65536];
  // A directory opens, and fails at the first read.
  while (in && text.size() <= file_bytes_max) {
    in.read(buffer, sizeof buffer);
    text.append(buffer, static_cast<size_t>(in.gcount()));
  }
  if (text.size() > file_bytes_max)
    return unreadable("is longer than 16 MiB", "a configuration file");
  if (!in.eof())
    return unreadable(std::string{"cannot be read: "} + std::strerror(errno != 0 ? errno : EIO),
                      "a readable JSON file");
  return parse_config(text, file);
}

} // namespace crema::config
