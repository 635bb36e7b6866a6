// INFO, in the sections and fields of Redis that have a meaning here.
#include "commands/redis_version.hpp"
#include "gateway/admin/shared.hpp"
#include "gateway/dispatch/requester.hpp"
#include "gateway/sentinel/topology.hpp"
#include "protocol/sizes/bucket_budget.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>
#include <utility>

namespace crema::gateway::resp {

namespace {

std::string seconds(const timeval& t) {
  auto micros = std::to_string(t.tv_usec);
  return std::to_string(t.tv_sec) + "." + std::string(6 - std::min<size_t>(6, micros.size()), '0') + micros;
}

class info_text {
public:
  void section(std::string_view title) { text += (text.empty() ? "# " : "\r\n# ") + std::string(title) + "\r\n"; }
  void field(std::string_view name, std::string_view value) {
    text.append(name).append(":").append(value).append("\r\n");
  }
  void field(std::string_view name, uint64_t value) { field(name, std::to_string(value)); }
  std::string text;
  const client_info* reader = nullptr;
};

void info_server(environment& env, info_text& out) {
  const auto& opts = env.opts();
  auto uptime = (std::max(env.now_ms(), env.started_ms) - env.started_ms) / 1000;
  out.section("Server");
  out.field("redis_version", commands::redis_version);
  out.field("redis_mode", out.reader->on_sentinel_port ? "sentinel" : "standalone");
  utsname os{};
  if (uname(&os) == 0)
    out.field("os", fmt::format("{} {} {}", os.sysname, os.release, os.machine));
  out.field("crema_version", opts.version);
  out.field("crema_cluster", opts.cluster);
  out.field("crema_node", opts.node);
  out.field("arch_bits", 64);
  out.field("server_time_usec", env.now_ms() * 1000);
  out.field("process_id", static_cast<uint64_t>(getpid()));
  out.field("run_id", id_of_node(opts.cluster, opts.node));
  out.field("tcp_port", out.reader->on_sentinel_port ? opts.sentinel_port.port : opts.resp.port);
  out.field("uptime_in_seconds", uptime);
  out.field("uptime_in_days", uptime / 86400);
}

void info_clients(environment& env, info_text& out) {
  out.section("Clients");
  out.field("connected_clients", env.counters.connected);
  out.field("maxclients", env.max_clients.load());
  out.field("blocked_clients", env.counters.blocked.load());
  out.field("tracking_clients", env.tracking.clients.load());
  auto counted = env.clients.count();
  out.field("pubsub_clients", counted.subscribers);
  out.field("watching_clients", counted.watchers);
  out.field("total_blocking_keys", counted.awaited_keys);
  out.field("total_blocking_keys_on_nokey", counted.awaited_removals);
}

/// As Redis: 1.50M
std::string in_units(uint64_t bytes) {
  constexpr std::string_view units = "BKMGTP";
  size_t unit = 0;
  auto x = static_cast<double>(bytes);
  for (; x >= 1024 && unit + 1 < units.size(); ++unit)
    x /= 1024;
  return unit == 0 ? fmt::format("{}B", bytes) : fmt::format("{:.2f}{}", x, units[unit]);
}

void add_size(info_text& out, const std::string& name, uint64_t bytes) {
  out.field(name, bytes);
  out.field(name + "_human", in_units(bytes));
}

/// The selected bucket if it is strong, or else null. Its used_memory is stored data, so that it compares with
/// maxmemory.
const protocol::bucket* measured_bucket(const environment& env, const client_info& reader) {
  const auto* bucket = env.view().find_db(reader.db);
  return bucket != nullptr && bucket->has_primaries() ? bucket : nullptr;
}

void info_memory(environment& env, info_text& out) {
  out.section("Memory");
  auto field = [&out](const std::string& name, uint64_t bytes) { add_size(out, name, bytes); };
  const auto* bucket = measured_bucket(env, *out.reader);
  auto budget = bucket != nullptr ? protocol::budget_of(*bucket, *env.settings()) : protocol::bucket_budget{};
  auto resident = resident_bytes();
  field("used_memory",
        bucket != nullptr ? std::max(env.facts().used_bytes(bucket->id), protocol::used_memory_min) : resident);
  field("used_memory_rss", resident);
  field("used_memory_peak", std::max(resident, resident_bytes_max()));
  field("total_system_memory",
        static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE)));
  out.field("number_of_cached_scripts", env.scripts.size());
  field("maxmemory", budget.bytes);
  out.field("maxmemory_policy", protocol::word_of(budget.policy));
}

/// A node logs every write to disk, which is nearest to Redis' append-only file.
void info_persistence(environment& env, info_text& out) {
  out.section("Persistence");
  out.field("loading", env.ready() ? 0 : 1);
  out.field("rdb_changes_since_last_save", 0);
  out.field("rdb_bgsave_in_progress", 0);
  out.field("rdb_last_save_time", env.now_ms() / 1000);
  out.field("rdb_last_bgsave_status", "ok");
  out.field("aof_enabled", 1);
  out.field("aof_rewrite_in_progress", 0);
  out.field("aof_rewrite_scheduled", 0);
  out.field("aof_last_bgrewrite_status", "ok");
  out.field("aof_last_write_status", "ok"); // A node stops when it cannot write.
}

void info_stats(environment& env, info_text& out) {
  out.section("Stats");
  out.field("total_connections_received", env.counters.accepted);
  out.field("total_commands_processed", env.stats.recent(&statistics::commands));
  out.field("instantaneous_ops_per_sec", env.stats.per_second(&statistics::commands_pace, env.steady_us()));
  out.field("total_net_input_bytes", env.stats.recent(&statistics::bytes_in));
  out.field("total_net_output_bytes", env.stats.recent(&statistics::bytes_out));
  auto kib = [&env](auto field) {
    return fmt::format("{:.2f}", static_cast<double>(env.stats.per_second(field, env.steady_us())) / 1024);
  };
  out.field("instantaneous_input_kbps", kib(&statistics::bytes_in_pace));
  out.field("instantaneous_output_kbps", kib(&statistics::bytes_out_pace));
  out.field("rejected_connections", env.counters.rejected);
  uint64_t expired_before = env.stats.expired_at_reset;
  out.field("expired_keys", env.facts().expired_keys() - expired_before);
  uint64_t fields_before = env.stats.expired_fields_at_reset;
  out.field("expired_subkeys", env.facts().expired_fields() - fields_before);
  uint64_t evicted_before = env.stats.evicted_at_reset;
  out.field("evicted_keys", env.facts().evicted_keys() - evicted_before);
  out.field("keyspace_hits", env.stats.recent(&statistics::found));
  out.field("keyspace_misses", env.stats.recent(&statistics::missing));
  out.field("pubsub_channels", env.channels.own_names(subscription::channel));
  out.field("pubsub_patterns", env.channels.own_names(subscription::pattern));
  out.field("migrate_cached_sockets", 0); // MIGRATE is refused.
  out.field("pubsubshard_channels", env.channels.own_names(subscription::shard));
  out.field("tracking_total_keys", env.tracking.keys.load());
  out.field("tracking_total_items", env.tracking.items.load());
  out.field("tracking_total_prefixes", env.tracking.prefixes.load());
  out.field("total_error_replies", env.stats.recent(&statistics::errors));
  out.field("client_output_buffer_limit_disconnections", env.stats.recent(&statistics::slow_clients));
  out.field("crema_key_requests", env.stats.recent(&statistics::requests));
  out.field("crema_request_batches", env.stats.recent(&statistics::batches));
}

/// Every node takes writes, and some clients send none to a replica. So a node calls itself a replica only before a
/// Sentinel client that has asked for replicas, and that may check what it has got.
void info_replication(environment& env, info_text& out) {
  out.section("Replication");
  sentinel_topology all{env};
  auto is_replica = all.is_replica_for(*out.reader);
  out.field("role", is_replica ? "slave" : "master");
  if (is_replica) {
    out.field("master_host", all.master->host);
    out.field("master_port", all.master->resp_port);
    out.field("master_link_status", "up");
    out.field("slave_read_only", 0);
  }
  out.field("connected_slaves", 0);
  out.field("master_repl_offset", 0); // As in a Redis that has never had a replica.
}

void info_cpu(environment&, info_text& out) {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  out.section("CPU");
  out.field("used_cpu_sys", seconds(usage.ru_stime));
  out.field("used_cpu_user", seconds(usage.ru_utime));
}

void info_commandstats(environment& env, info_text& out) {
  out.section("Commandstats");
  for (const auto& x : every_command()) {
    auto counts = env.stats.recent_of(x);
    if (counts.calls + counts.rejected == 0)
      continue;
    auto each = static_cast<double>(counts.micros) / static_cast<double>(std::max<uint64_t>(counts.calls, 1));
    out.field(fmt::format("cmdstat_{}", x.name),
              fmt::format("calls={},usec={},usec_per_call={:.2f},rejected_calls={},failed_calls={}", counts.calls,
                          counts.micros, each, counts.rejected, counts.failed));
  }
}

void info_errorstats(environment& env, info_text& out) {
  out.section("Errorstats");
  for (const auto& [code, count] : env.stats.recent_errors())
    out.field("errorstat_" + code, "count=" + std::to_string(count));
}

void info_latencystats(environment& env, info_text& out) {
  out.section("Latencystats");
  for (const auto& x : every_command()) {
    auto counts = env.stats.recent_of(x);
    if (counts.timed() > 0)
      out.field(fmt::format("latency_percentiles_usec_{}", x.name),
                fmt::format("p50={}.000,p99={}.000,p99.9={}.000", counts.percentile(50), counts.percentile(99),
                            counts.percentile(99.9)));
  }
}

void info_cluster(environment& env, info_text& out) {
  out.section("Cluster");
  out.field("cluster_enabled", env.cluster_enabled() ? 1 : 0); // Some clients ask for that before CLUSTER SLOTS.
  out.field("crema_partitions", env.opts().partitions);
  for (const auto& x : env.view().nodes)
    out.field("crema_node_" + x.name, "host=" + x.host + ",resp_port=" + std::to_string(x.resp_port));
  for (const auto& x : env.view().buckets) {
    auto n = protocol::copies_in_words(x.n);
    out.field("crema_bucket_" + x.name,
              x.has_primaries() ? fmt::format("db={},mode=strong,n={},transactions={}", x.db, n,
                                              x.in_one_partition ? "bucket" : "slot")
                                : fmt::format("db={},conflict={},n={},r={},w={}{}", x.db, protocol::word_of(x.conflict),
                                              n, x.r, x.w, x.has_sessions() ? ",mode=causal" : ""));
  }
}

void info_sentinel(environment& env, info_text& out) {
  sentinel_topology all{env};
  auto names = listed_master_names(env, all);
  out.section("Sentinel");
  out.field("sentinel_masters", names.size());
  out.field("sentinel_tilt", 0);
  out.field("sentinel_tilt_since_seconds", "-1");
  out.field("sentinel_running_scripts", 0);
  out.field("sentinel_scripts_queue_length", 0);
  out.field("sentinel_simulate_failure_flags", 0);
  auto sentinels = all.other_sentinels(env, *out.reader).size() + 1;
  for (size_t i = 0; i < names.size(); ++i)
    out.field(fmt::format("master{}", i),
              fmt::format("name={},status=ok,address={}:{},slaves={},sentinels={}", names[i], all.master->host,
                          all.master->resp_port, all.view.nodes.size() - 1, sentinels));
}

struct info_section {
  std::string_view name;
  void (*write)(environment&, info_text&);
  bool by_default = true; ///< Else it has to be named, or "all".
};

const info_section info_sections[] = {
    {"server", info_server},
    {"clients", info_clients},
    {"memory", info_memory},
    {"persistence", info_persistence},
    {"stats", info_stats},
    {"replication", info_replication},
    {"cpu", info_cpu},
    {"commandstats", info_commandstats, false},
    {"errorstats", info_errorstats},
    {"latencystats", info_latencystats, false},
    {"cluster", info_cluster},
};

const info_section sentinel_sections[] = {{"server", info_server},
                                          {"clients", info_clients},
                                          {"stats", info_stats},
                                          {"cpu", info_cpu},
                                          {"sentinel", info_sentinel}};
/// For a client of the Sentinel port that has not logged in.
const info_section open_sections[] = {{"server", info_server}, {"sentinel", info_sentinel}};

template <size_t Count>
std::string write_sections(environment& env, const client_info& reader, const argument_views& args,
                           const info_section (&sections)[Count]) {
  info_text out{{}, &reader};
  for (const auto& section : sections)
    if (asks_for_section(args, section.name, section.by_default))
      section.write(env, out);
  return std::move(out.text);
}

void run_info(call& c) {
  const auto& reader = c.client.info;
  if (reader.on_sentinel_port)
    return c.reply.verbatim(c.client.user() != nullptr ? write_sections(c.env, reader, c.args, sentinel_sections)
                                                       : write_sections(c.env, reader, c.args, open_sections));
  if (asks_for_section(c.args, "replication") && sentinel_topology{c.env}.is_replica_for(reader)) {
    c.client.info.saw_replica_role = true;
    c.client.publish();
  }
  keyspace_request rest{info_without_keyspace(c.env, reader, c.args), asks_for_section(c.args, "keyspace")};
  rest.stays_nearby = c.args.size() == 1; // Some clients send a plain INFO whenever they connect.
  // A sharded cache shows the sum by which it evicts. Its partitions would answer at different moments, and those with
  // a waiting write only after it, so their sum would exceed any size that the bucket has had.
  const auto* bucket = measured_bucket(c.env, reader);
  if (bucket != nullptr && asks_for_section(c.args, "memory") && (bucket->in_one_partition || bucket->maxmemory == 0))
    rest.measured = protocol::buckets_in_budget(*bucket, c.env.view().buckets, *c.env.settings());
  if ((!rest.adds_keyspace && rest.measured.empty()) || c.in_exec)
    return c.reply.verbatim(rest.info);
  c.requests.ask(c, std::move(rest), on_success([](completion& done) { done.out.verbatim(done.text()); }));
}

} // namespace

bool asks_for_section(const argument_views& args, std::string_view section, bool by_default) {
  return (args.size() == 1 && by_default) || std::any_of(args.begin() + 1, args.end(), [&](auto arg) {
           return iequals(arg, section) || iequals(arg, "all") || iequals(arg, "everything") ||
                  (by_default && iequals(arg, "default"));
         });
}

std::string info_without_keyspace(environment& env, const client_info& reader, const argument_views& args) {
  return write_sections(env, reader, args, info_sections);
}

std::string with_used_memory(std::string info, const std::vector<bucket_id>& measured,
                             const std::vector<bucket_keys>& counted) {
  uint64_t bytes = 0;
  for (auto id : measured) {
    auto x = std::find_if(counted.begin(), counted.end(), [id](const auto& y) { return y.bucket == id; });
    if (x == counted.end())
      return info;
    bytes += x->bytes;
  }
  if (!measured.empty()) {
    info_text lines{"\n"};
    add_size(lines, "used_memory", std::max(bytes, protocol::used_memory_min));
    auto begin = info.find("\nused_memory:");
    info.replace(begin, info.find("used_memory_rss:", begin) - begin, lines.text);
  }
  return info;
}

std::string with_keyspace(std::string info, const cluster_view& view, const std::vector<bucket_keys>& counted) {
  info_text out{std::move(info)};
  out.section("Keyspace");
  for (const auto& bucket : view.buckets) {
    auto x = std::find_if(counted.begin(), counted.end(), [&](const auto& y) { return y.bucket == bucket.id; });
    if (x != counted.end()) // Exporters read these three fields, and no line with more.
      out.field("db" + std::to_string(bucket.db), "keys=" + std::to_string(x->keys) +
                                                      ",expires=" + std::to_string(x->expiring) +
                                                      ",avg_ttl=" + std::to_string(x->ttl_ms_avg));
  }
  return std::move(out.text);
}

void add_info_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("server", "", {
    {"info", -1, any_time | dangerous | served_when_drained | at_exec, {}, run_info, "1.0.0",
     "Get information about the node", tip::report_by_shard},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
