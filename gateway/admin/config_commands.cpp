// CONFIG: what clients and frameworks ask about the server, and the few settings that change while it runs.
#include "base/byte_size.hpp"
#include "base/glob.hpp"
#include "base/types.hpp"
#include "base/whole_number.hpp"
#include "base/work_limit.hpp"
#include "config/rules.hpp"
#include "gateway/admin/shared.hpp"
#include "gateway/client/route.hpp"
#include "gateway/dispatch/requester.hpp"
#include "gateway/dispatch/settings_edit.hpp"
#include "protocol/ring/cluster_clients.hpp"
#include "protocol/ring/script_times.hpp"
#include "protocol/sizes/bucket_budget.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <spdlog/logger.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <set>

namespace crema::gateway::resp {

namespace {

struct parameter {
  std::string name;
  std::string value;
  /// @returns the reason for a refusal. Unset if the setting cannot be changed.
  std::function<std::optional<std::string>(std::string_view)> set{};
};

const std::pair<std::string_view, std::string_view> level_names[] = {
    {"verbose", "debug"}, {"notice", "info"}, {"warning", "warn"}, {"nothing", "off"}};

std::optional<std::string> set_log_level(const options& opts, std::string_view text) {
  auto level = to_lower(text.substr(0, 16));
  for (const auto& [redis, ours] : level_names)
    if (level == redis)
      level = ours;
  if (opts.facts->set_log_level(level))
    return std::nullopt;
  return "argument(s) must be one of the following: trace, debug, info, warn, error, off";
}

result<int64_t> parse_number(std::string_view text, int64_t smallest, int64_t largest = INT64_MAX) {
  auto x = protocol::to_integer(text);
  if (!x)
    return fail("argument couldn't be parsed into an integer");
  if (*x < smallest || *x > largest)
    return fail("argument must be between " + std::to_string(smallest) + " and " + std::to_string(largest) +
                " inclusive");
  return *x;
}

template <class Number>
parameter number(std::string name, std::atomic<Number>& place, int64_t smallest, int64_t largest = INT64_MAX) {
  return {std::move(name), std::to_string(place.load()),
          [&place, smallest, largest](auto text) -> std::optional<std::string> {
            auto x = parse_number(text, smallest, largest);
            if (!x)
              return x.error().text;
            place = static_cast<Number>(*x);
            return std::nullopt;
          }};
}

/// A time in milliseconds that holds for the whole cluster. The ring stores it only if it differs from the default.
struct script_time {
  const char* name;
  const char* setting;
  std::chrono::milliseconds usual;
  int64_t smallest;
};
constexpr script_time script_time_parameters[] = {
    {"lua-time-limit", protocol::setting::busy_after, protocol::script_times{}.busy_after, 0},
    {protocol::setting::busy_after, protocol::setting::busy_after, protocol::script_times{}.busy_after, 0},
    {protocol::setting::cpu_limit, protocol::setting::cpu_limit, protocol::script_times{}.cpu_limit, 1}};

constexpr const char* not_in_exec = "it cannot be a part of a transaction: send it before MULTI or after EXEC";

/// Frameworks raise the threshold when they start, and released versions accept these values in any state.
bool is_always_accepted(std::string_view setting, int64_t ms) {
  constexpr int64_t released_minimum_ms = 2000;
  return setting == protocol::setting::busy_after && (ms == 0 || ms >= released_minimum_ms);
}

/// @param wanted receives the new value. The same value goes there too, because this node's ring may be outdated.
parameter cluster_time(const script_time& x, const call& c, protocol::setting_changes& wanted) {
  auto stored = c.env.setting(x.setting);
  return {x.name, stored.empty() ? std::to_string(x.usual.count()) : stored,
          [&x, &c, &wanted, stored](std::string_view text) -> std::optional<std::string> {
            auto ms = parse_number(text, x.smallest);
            if (!ms)
              return ms.error().text;
            auto value = *ms == x.usual.count() ? "" : std::to_string(*ms);
            auto is_accepted = is_always_accepted(x.setting, *ms);
            if (c.in_exec && !is_accepted)
              return value == stored ? std::nullopt : std::optional<std::string>{not_in_exec};
            if (value != stored || c.in_exec || !is_accepted)
              wanted[x.setting] = std::move(value);
            return std::nullopt;
          }};
}

result<std::string> canonical_yes_or_no(std::string_view text) {
  if (iequals(text, "yes") || iequals(text, "no"))
    return to_lower(text);
  return fail("argument must be 'yes' or 'no'");
}

result<std::string> canonical_vacate_after(std::string_view text) {
  if (auto time = config::parse_vacate_after(text))
    return std::to_string(time->count());
  return fail("argument must be " + config::vacate_after_allowed());
}

result<std::string> canonical_cluster_clients(std::string_view text) {
  if (protocol::parse_cluster_clients(text).has_value())
    return to_lower(text);
  return fail("argument(s) must be one of the following: one_master, owners");
}

/// A setting of the ring that overrides a field of the configuration, and so is stored even at its default.
struct file_override {
  const char* name;
  uint16_t first_version;
  result<std::string> (*canonical)(std::string_view);
};
constexpr file_override cluster_support{protocol::setting::cluster_enabled, first_with_single_server,
                                        canonical_yes_or_no};
constexpr file_override slot_masters{protocol::setting::cluster_clients, first_with_cluster_clients,
                                     canonical_cluster_clients};
constexpr file_override vacating_time{protocol::setting::vacate_after, first_with_sites, canonical_vacate_after};

parameter overriding(const file_override& x, const std::string& configured, const call& c,
                     protocol::setting_changes& wanted) {
  auto stored = c.env.setting(x.name);
  auto present = stored.empty() ? configured : stored;
  return {x.name, present, [&x, &c, &wanted, present](std::string_view text) -> std::optional<std::string> {
            auto value = x.canonical(text);
            if (!value)
              return value.error().text;
            const auto* obstacle = c.in_exec ? not_in_exec
                                   : c.env.facts().all_speak(x.first_version)
                                       ? nullptr
                                       : "a member runs an older release, which would ignore it: finish the upgrade";
            if (obstacle == nullptr)
              wanted[x.name] = std::move(*value);
            else if (*value != present)
              return obstacle;
            return std::nullopt;
          }};
}

/// The dbs that FLUSHALL empties and that share maxmemory. A restore raises their number by this setting.
parameter served_dbs(const call& c, protocol::setting_changes& wanted) {
  auto count = protocol::count_of_dbs(*c.env.settings());
  return {protocol::setting::databases, std::to_string(count),
          [&c, &wanted, count](std::string_view text) -> std::optional<std::string> {
            auto number = parse_number(text, count, protocol::db_max + 1);
            if (!number)
              return number.error().text;
            if (*number == count)
              return std::nullopt;
            if (c.in_exec)
              return not_in_exec;
            wanted[protocol::setting::databases] = std::to_string(*number);
            return std::nullopt;
          }};
}

result<std::string> canonical_maxmemory(std::string_view text) {
  if (auto bytes = parse_byte_size(text))
    return std::to_string(*bytes);
  return fail("argument must be a memory value");
}

result<std::string> canonical_policy(std::string_view text) {
  if (auto policy = protocol::policy_named(text))
    return protocol::word_of(*policy);
  return fail("argument(s) must be one of the following: " + protocol::policy_names());
}

/// maxmemory or its policy: a field of the selected bucket, or a setting that the dbs of `crema serve` share.
struct budget_field {
  const char* name;
  result<std::string> (*canonical)(std::string_view);
  std::string (*text_of)(protocol::bucket_budget);
};
constexpr budget_field maxmemory_field{protocol::setting::maxmemory, canonical_maxmemory,
                                       [](protocol::bucket_budget x) { return std::to_string(x.bytes); }};
constexpr budget_field policy_field{protocol::setting::maxmemory_policy, canonical_policy,
                                    [](protocol::bucket_budget x) { return std::string{protocol::word_of(x.policy)}; }};

parameter budget_parameter(const budget_field& field, const call& c, protocol::setting_changes& wanted) {
  const auto* newest = c.env.view().find_bucket(c.client.bucket().id);
  auto budget = protocol::budget_of(newest != nullptr ? *newest : c.client.bucket(), *c.env.settings());
  auto set = [&field, &c, &wanted, budget](std::string_view text) -> std::optional<std::string> {
    auto value = field.canonical(text);
    if (!value)
      return value.error().text;
    if (*value == field.text_of(budget) && (c.in_exec || !c.client.bucket().has_primaries()))
      return std::nullopt;
    if (!c.client.bucket().has_primaries())
      return std::string{protocol::only_strong_buckets_evict} + ": SELECT a strong one first";
    if (c.in_exec)
      return not_in_exec;
    if (budget.is_shared)
      wanted[field.name] = *value == field.text_of({}) ? "" : *value;
    else
      wanted[protocol::bucket_setting(c.client.bucket().id, field.name)] = *value;
    return std::nullopt;
  };
  return {field.name, field.text_of(budget), set};
}

/// A setting of Redis' persistence. A request for less than the node does anyway is granted, and changes nothing.
/// @param granted empty: any value.
parameter persistence(std::string name, std::string value, std::vector<std::string_view> granted) {
  auto set = [value, granted = std::move(granted)](std::string_view wanted) -> std::optional<std::string> {
    auto is_wanted = [wanted](std::string_view x) { return iequals(wanted, x); };
    if (granted.empty() || is_wanted(value) || std::any_of(granted.begin(), granted.end(), is_wanted))
      return std::nullopt;
    return "every write is saved to disk; `crema ctl bucket set NAME durability=fsync` syncs it before the reply";
  };
  return {std::move(name), std::move(value), std::move(set)};
}

parameter client_limit(environment& env) {
  return {"maxclients", std::to_string(env.max_clients), [&env](std::string_view text) -> std::optional<std::string> {
            auto wanted = parse_number(text, 1, UINT32_MAX);
            if (!wanted)
              return wanted.error().text;
            auto more = static_cast<uint64_t>(std::max<int64_t>(*wanted - env.opts().max_clients, 0));
            if (auto granted = env.facts().allow_more_files(more); granted < more)
              return "The operating system is not able to handle the specified number of clients, try with " +
                     std::to_string(env.opts().max_clients + granted);
            env.max_clients = static_cast<uint32_t>(*wanted);
            return std::nullopt;
          }};
}

parameter idle_timeout(environment& env) {
  auto x = number("timeout", env.idle_timeout_s, 0, INT32_MAX);
  x.set = [&env, set = std::move(x.set)](std::string_view text) {
    auto refusal = set(text);
    env.hooks.follow_idle_timeout();
    return refusal;
  };
  return x;
}

constexpr const char* requirepass = "requirepass";

/// Only hashes of passwords are stored.
std::string password_shown(const environment& env) {
  return env.users()->find(acl::user_table::default_name)->passwords.empty() ? "" : "(hidden)";
}

// The names are those of Redis. A setting that has no meaning here has the nearest value.
// Changes of the cluster's settings are collected in `wanted`, where an empty value removes a setting.
std::vector<parameter> parameters(const call& c, protocol::setting_changes& wanted) {
  auto& env = c.env;
  const auto& opts = env.opts();
  uint16_t last_db = 0;
  for (const auto& x : env.view().buckets)
    last_db = std::max(last_db, x.db);
  auto syncs_each_write = c.client.bucket().durability == durability::fsync;
  return {persistence("save", "1 1", {}),
          persistence("appendonly", "yes", {"no"}),
          persistence("appendfsync", syncs_each_write ? "always" : "everysec", {"everysec", "no"}),
          {"replica-read-only", "no"},
          {"slave-read-only", "no"},
          budget_parameter(maxmemory_field, c, wanted),
          budget_parameter(policy_field, c, wanted),
          number("maxmemory-samples", env.eviction_tuning.samples, 1, 64),
          number("maxmemory-eviction-tenacity", env.eviction_tuning.tenacity, 0, 100),
          number("lfu-log-factor", env.eviction_tuning.log_factor, 0, INT32_MAX),
          number("lfu-decay-time", env.eviction_tuning.decay_minutes, 0, INT32_MAX),
          {"maxmemory-clients", "0"},
          client_limit(env),
          {"databases", std::to_string(last_db + 1)},
          served_dbs(c, wanted),
          {"loglevel", opts.facts->log_level(), [&opts](auto level) { return set_log_level(opts, level); }},
          {requirepass, password_shown(env)},
          {"protected-mode", opts.protected_mode.value_or(false) ? "yes" : "no"},
          {"port", std::to_string(opts.resp.port)},
          {"bind", opts.resp.host},
          {"unixsocket", opts.unix_socket},
          {"unixsocketperm", fmt::format("{:o}", opts.unix_socket_permissions)},
          idle_timeout(env),
          {"tcp-keepalive", "300"},
          {"proto-max-bulk-len", std::to_string(value_bytes_max)},
          overriding(cluster_support, opts.cluster_enabled ? "yes" : "no", c, wanted),
          overriding(slot_masters, protocol::cluster_clients_word(opts.slots_by_owner), c, wanted),
          overriding(vacating_time, std::to_string(opts.vacate_after_s), c, wanted),
          {"io-threads", std::to_string(opts.threads)},
          {protocol::setting::events, env.setting(protocol::setting::events)},
          cluster_time(script_time_parameters[0], c, wanted),
          cluster_time(script_time_parameters[1], c, wanted),
          cluster_time(script_time_parameters[2], c, wanted),
          {"latency-tracking", "yes"},
          {"latency-tracking-info-percentiles", "50 99 99.9"},
          number("latency-monitor-threshold", env.logs.spikes.threshold_ms, 0),
          number("tracking-table-max-keys", env.tracking.keys_max, 0),
          number("slowlog-log-slower-than", env.logs.slow.slower_than_us, -1),
          number("slowlog-max-len", env.logs.slow.entries_max, 0)};
}

unexpected cannot_set(std::string_view name, const std::string& why) {
  return fail("ERR CONFIG SET failed (possibly related to argument '" + std::string(name) + "') - " + why);
}

void config_get(call& c) {
  protocol::setting_changes unchanged;
  auto all = parameters(c, unchanged);
  auto select = [&](work_meter& meter) {
    auto is_left_out = [&](const auto& x) {
      return std::none_of(c.args.begin() + 2, c.args.end(),
                          [&](auto pattern) { return protocol::glob_matches(pattern, x.name, meter, true); });
    };
    all.erase(std::remove_if(all.begin(), all.end(), is_left_out), all.end());
  };
  if (!within_work_limit(select))
    return c.reply.error(protocol::costly_pattern);
  c.reply.map(all.size());
  for (const auto& x : all) {
    c.reply.bulk(x.name);
    c.reply.bulk(x.value);
  }
}

result<void> set_events(const call& c, std::string_view letters, protocol::setting_changes& wanted) {
  constexpr auto name = protocol::setting::events;
  auto classes = commands::parse_event_classes(letters);
  if (!classes)
    return cannot_set(name, classes.error().text);
  auto value = commands::event_letters(*classes);
  auto differs = value != c.env.setting(name);
  if (c.in_exec)
    return differs ? cannot_set(name, not_in_exec) : result<void>{};
  if (differs && !value.empty() && !c.client.via().is_atomic())
    return cannot_set(name, "only strong buckets report keyspace events: SELECT one first");
  wanted[name] = std::move(value);
  return {};
}

/// True if CONFIG SET succeeds even if the ring refuses it: older members may be the cause, or no script can run.
bool may_go_unstored(const environment& env, const protocol::setting_changes& wanted) {
  const auto& [name, value] = *wanted.begin();
  const auto& buckets = env.view().buckets;
  auto runs_scripts = std::any_of(buckets.begin(), buckets.end(), [](const auto& x) { return x.has_primaries(); });
  return wanted.size() == 1 && is_always_accepted(name, protocol::to_integer(value).value_or(0)) &&
         (env.settings()->empty() || !runs_scripts);
}

void warn_of_unstored(completion& done) {
  if (const auto& log = done.client.env.opts().log)
    log->warn("CONFIG SET {} has no effect: {}", protocol::setting::busy_after, done.reply.error);
  done.out.ok();
}

void store_in_ring(call& c, const protocol::setting_changes& wanted) {
  auto apply = [wanted](settings_draft& settings) -> result<std::string> {
    settings.changes = wanted;
    return "";
  };
  edit_settings(c, apply, may_go_unstored(c.env, wanted) ? warn_of_unstored : nullptr);
}

result<void> config_set(call& c) {
  if (c.args.size() % 2 != 0)
    return wrong_arity(c.spec.name);
  if (iequals(c.args[2], requirepass) && c.args.size() == 4) {
    if (c.in_exec)
      return cannot_set(requirepass, not_in_exec);
    require_password(c, std::string{c.args[3]});
    return {};
  }
  protocol::setting_changes wanted;
  auto all = parameters(c, wanted);
  std::set<std::string_view> given;
  std::vector<std::pair<const parameter*, std::string_view>> changes;
  for (size_t i = 2; i < c.args.size(); i += 2) {
    if (iequals(c.args[i], protocol::setting::events)) {
      CREMA_CHECK(set_events(c, c.args[i + 1], wanted));
      continue;
    }
    auto found = std::find_if(all.begin(), all.end(), [&](const auto& x) { return iequals(c.args[i], x.name); });
    // Any setting accepts its current value, because frameworks set such values at their start.
    if (found == all.end() || (!found->set && c.args[i + 1] != found->value)) {
      auto name = std::string(c.args[i].substr(0, 128));
      c.env.logs.unsupported.note("config|set|" + name, c.client.info.address);
      if (found != all.end())
        return cannot_set(name, "it is '" + found->value + "' in crema, and CONFIG SET cannot change it");
      return fail("ERR Unknown option or number of arguments for CONFIG SET - '" + name + "'");
    }
    if (!given.insert(found->name).second)
      return cannot_set(found->name, "duplicate parameter");
    if (found->set)
      changes.emplace_back(&*found, c.args[i + 1]);
  }
  for (auto x = changes.begin(); x != changes.end(); ++x) {
    auto why = x->first->set(x->second);
    if (!why)
      continue;
    for (auto done = changes.begin(); done != x; ++done) // All of them, or none.
      done->first->set(done->first->value);
    return cannot_set(x->first->name, *why);
  }
  wanted.empty() ? c.reply.ok() : store_in_ring(c, wanted);
  return {};
}

void config_resetstat(call& c) {
  c.env.stats.reset(c.env.facts());
  c.reply.ok();
}

void config_rewrite(call& c) {
  c.reply.error("ERR CONFIG REWRITE is not available: edit the configuration file instead");
}

} // namespace

void add_config_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("server", "", {
    {"config", -2, for_operators | container | has_secrets, {}, {}, "2.0.0", "Get and set the run-time settings of this node"},
    {"config|get", -3, admin | noscript | any_time | at_exec | for_operators, {}, config_get, "2.0.0",
     "Get the settings that match patterns"},
    {"config|help", 2, any_time | at_exec | for_operators, {}, run_help, "5.0.0", "List the subcommands"},
    {"config|resetstat", 2, admin | noscript | any_time | at_exec | for_operators, {}, config_resetstat, "2.0.0",
     "Reset the counters of INFO", tip::on_all_nodes},
    {"config|rewrite", 2, admin | noscript | any_time | at_exec | for_operators, {}, config_rewrite, "2.8.0",
     "Always fails: edit the configuration file instead", tip::on_all_nodes},
    {"config|set", -4, admin | noscript | any_time | has_secrets | at_exec | for_operators, {}, config_set, "2.0.0",
     "Change settings of the node or the cluster: name value [name value ...]", tip::on_all_nodes},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
