#include "apps/serve/redis/redis_settings.hpp"

#include "apps/serve/redis/directive_values.hpp"
#include "apps/serve/redis/redis_users.hpp"
#include "apps/serve/redis/unused_directives.hpp"
#include "base/text.hpp"
#include "commands/events.hpp"
#include "config/json_reader.hpp"
#include "config/schema.hpp"
#include "gateway/acl/redis_names.hpp"
#include "gateway/wire/command_table.hpp"
#include "protocol/ring/script_times.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <fmt/format.h>

#include <charconv>
#include <filesystem>

#include <fnmatch.h>

namespace crema::cli::serving {

namespace {

/// The settings so far, and the directives that make sense only together.
struct conf_draft : redis_settings {
  std::vector<directive> user_lines;
  const directive* aclfile = nullptr;
  std::string certificate, key, authority, client_certificates = "require";
  bool tls_between_nodes = false;
};

template <class Place, class Value>
result<void> assign_value(Place& place, result<Value> value) {
  if (!value)
    return unexpected{value.error()};
  place = std::move(*value);
  return {};
}

result<void> set_log_file(const directive& x, conf_draft& s) {
  CREMA_TRY(auto file, text_value(x));
  if (!file.empty())
    s.config["logging"]["file"] = s.path_of(file);
  return {};
}

result<void> set_databases(const directive& x, conf_draft& s) {
  CREMA_TRY(auto count, number_value(x, 1));
  s.databases = static_cast<uint16_t>(std::clamp<int64_t>(count, protocol::served_dbs, protocol::db_max + 1));
  if (count != s.databases)
    s.warnings.push_back(
        fmt::format("{}: crema has at {} {} dbs", x.origin, count < s.databases ? "least" : "most", s.databases));
  return {};
}

/// Redis too lowers a number that it cannot serve.
result<void> set_maxclients(const directive& x, conf_draft& s) {
  constexpr int64_t clients_max = 1'000'000;
  CREMA_TRY(auto count, number_value(x, 1, UINT32_MAX));
  s.config["limits"]["max_clients"] = std::min(count, clients_max);
  return {};
}

result<void> set_maxmemory(const directive& x, conf_draft& s) {
  CREMA_TRY(s.maxmemory, bytes_value(x));
  s.cluster[protocol::setting::maxmemory] = s.maxmemory == 0 ? "" : std::to_string(s.maxmemory);
  return {};
}

result<void> set_maxmemory_policy(const directive& x, conf_draft& s) {
  CREMA_TRY(auto word, text_value(x));
  auto policy = protocol::policy_named(word);
  if (!policy)
    return x.wrong(fmt::format("{} is unknown (allowed: {})", config::quoted(word), protocol::policy_names()));
  s.cluster[protocol::setting::maxmemory_policy] =
      *policy == protocol::eviction_policy::noeviction ? "" : protocol::word_of(*policy);
  return {};
}

result<void> set_keyspace_events(const directive& x, conf_draft& s) {
  CREMA_TRY(auto letters, text_value(x));
  auto classes = commands::parse_event_classes(letters);
  if (!classes)
    return x.wrong(classes.error().text);
  s.cluster[protocol::setting::events] = commands::event_letters(*classes);
  return {};
}

result<void> set_busy_threshold(const directive& x, conf_draft& s) {
  CREMA_TRY(auto ms, number_value(x, 0));
  s.cluster[protocol::setting::busy_after] =
      ms == protocol::script_times{}.busy_after.count() ? "" : std::to_string(ms);
  return {};
}

result<void> set_tls_port(const directive& x, conf_draft& s) {
  CREMA_TRY(auto port, number_value(x, 0, UINT16_MAX));
  s.tls_port = static_cast<uint16_t>(port);
  return {};
}

result<void> set_tls_between_nodes(const directive& x, conf_draft& s) {
  CREMA_TRY(auto is_on, yes_or_no(x));
  s.tls_between_nodes = s.tls_between_nodes || is_on;
  return {};
}

result<void> set_channel_default(const directive& x, conf_draft& s) {
  CREMA_TRY(auto rule, choice_value(x, {{"allchannels", "allchannels"}, {"resetchannels", ""}}));
  s.all_channels = !rule.empty();
  if (s.all_channels)
    s.warnings.push_back(x.origin + ": applies only to the users of the configuration, not to those of ACL SETUSER");
  return {};
}

result<void> set_certificate_user(const directive& x, conf_draft& s) {
  CREMA_TRY(auto field, choice_value(x, {{"cn", "cn"}, {"off", ""}}));
  s.certificate_names_user = !field.empty();
  return {};
}

result<void> disable_command(const directive& x, conf_draft& s) {
  if (x.values.size() != 2)
    return x.wrong("needs a command and \"\"");
  auto name = to_lower(x.values.front());
  if (name.find_first_of("@|, ") != std::string::npos ||
      (gateway::resp::find_command(name) == nullptr && !gateway::acl::is_name_in_redis(name)))
    return x.wrong(config::quoted(x.values.front()) + " is not a command");
  if (!x.values.back().empty())
    return x.wrong("a command can be disabled with \"\", but cannot get another name. An ACL rule keeps it for some "
                   "users only");
  s.disabled.names.insert(std::move(name));
  return {};
}

result<void> set_unix_socket(const directive& x, conf_draft& s) {
  CREMA_TRY(auto file, text_value(x));
  s.unix_socket = file.empty() ? "" : s.path_of(file);
  return {};
}

result<void> set_unix_socket_permissions(const directive& x, conf_draft& s) {
  CREMA_TRY(auto text, text_value(x));
  const auto* end = text.c_str() + text.size();
  auto read = std::from_chars(text.c_str(), end, s.unix_socket_permissions, 8);
  if (read.ec != std::errc{} || read.ptr != end || s.unix_socket_permissions > 0777)
    return x.wrong(config::quoted(text) + " is not an octal number from 0 to 777");
  return {};
}

using directive_handler = result<void> (*)(const directive& x, conf_draft& s);

/// The directives that crema applies. unused_directives.cpp has the others.
const std::map<std::string, directive_handler>& directive_handlers() {
  // clang-format off
  static const std::map<std::string, directive_handler> all{
    {"loglevel", [](auto& x, auto& s) {
      return assign_value(s.config["logging"]["level"], choice_value(x,
          {{"debug", "debug"}, {"verbose", "debug"}, {"notice", "info"}, {"warning", "warn"}, {"nothing", "off"}})); }},
    {"log-format", [](auto& x, auto& s) {
      return assign_value(s.config["logging"]["format"], choice_value(x,
          {{"legacy", "text"}, {"logfmt", "text"}, {"json", "json"}})); }},
    {"logfile", set_log_file},
    {"databases", set_databases},
    {"maxclients", set_maxclients},
    {"timeout", [](auto& x, auto& s) { return assign_value(s.idle_timeout_s, number_value(x, 0, INT32_MAX)); }},
    {"rename-command", disable_command},
    {"unixsocket", set_unix_socket},
    {"unixsocketperm", set_unix_socket_permissions},
    {"maxmemory", set_maxmemory},
    {"slowlog-log-slower-than", [](auto& x, auto& s) { return assign_value(s.slowlog_slower_than_us, number_value(x, -1)); }},
    {"slowlog-max-len", [](auto& x, auto& s) { return assign_value(s.slowlog_entries_max, number_value(x, 0)); }},
    {"latency-monitor-threshold", [](auto& x, auto& s) { return assign_value(s.latency_threshold_ms, number_value(x, 0)); }},
    {"tracking-table-max-keys", [](auto& x, auto& s) { return assign_value(s.tracking_keys_max, number_value(x, 0)); }},

    {"maxmemory-policy", set_maxmemory_policy},
    {"notify-keyspace-events", set_keyspace_events},
    {"busy-reply-threshold", set_busy_threshold},
    {"lua-time-limit", set_busy_threshold},

    {"user", [](auto& x, auto& s) { s.user_lines.push_back(x); return result<void>{}; }},
    {"aclfile", [](auto& x, auto& s) { s.aclfile = &x; return result<void>{}; }},
    {"acl-pubsub-default", set_channel_default},

    {"tls-port", set_tls_port},
    {"tls-cert-file", [](auto& x, auto& s) { return assign_value(s.certificate, text_value(x)); }},
    {"tls-key-file", [](auto& x, auto& s) { return assign_value(s.key, text_value(x)); }},
    {"tls-ca-cert-file", [](auto& x, auto& s) { return assign_value(s.authority, text_value(x)); }},
    {"tls-auth-clients", [](auto& x, auto& s) {
      return assign_value(s.client_certificates, choice_value(x, {{"yes", "require"}, {"optional", "allow"}, {"no", "off"}})); }},
    {"tls-auth-clients-user", set_certificate_user},
    {"tls-replication", set_tls_between_nodes},
    {"tls-cluster", set_tls_between_nodes},

    {"appendonly", [](auto& x, auto& s) { return assign_value(s.files.appendonly, yes_or_no(x)); }},
    {"dbfilename", [](auto& x, auto& s) { return assign_value(s.files.dbfilename, text_value(x)); }},
    {"appenddirname", [](auto& x, auto& s) { return assign_value(s.files.appenddirname, text_value(x)); }},
    {"appendfilename", [](auto& x, auto& s) { return assign_value(s.files.appendfilename, text_value(x)); }},
    {"aof-load-truncated", [](auto& x, auto& s) { return assign_value(s.loads_truncated, yes_or_no(x)); }},
    {"cluster-config-file", [](auto& x, auto& s) { return assign_value(s.cluster_config_file, text_value(x)); }},
  };
  // clang-format on
  return all;
}

unexpected unknown_directive(const directive& x, std::vector<std::string> known) {
  for (const auto& [name, handler] : directive_handlers())
    known.push_back(name);
  for (const auto& row : all_unused_directives())
    for (auto entry : split(row.names))
      if (!entry.contains('*'))
        known.emplace_back(entry.substr(0, entry.find('=')));
  for (auto& name : known) // nearest() compares with underscores.
    std::replace(name.begin(), name.end(), '-', '_');
  auto guess = config::nearest(x.name, known);
  std::replace(guess.begin(), guess.end(), '_', '-');
  return x.wrong("is unknown to crema" + (guess.empty() ? "" : ", did you mean " + guess + "?"));
}

struct unused_match {
  const unused_directives* row = nullptr; ///< Null: the directive is unknown.
  bool is_true_of_crema = false;
};

unused_match match_unused(const directive& x) {
  for (const auto& row : all_unused_directives())
    for (auto entry : split(row.names)) {
      auto equals = entry.find('=');
      if (::fnmatch(std::string{entry.substr(0, equals)}.c_str(), x.name.c_str(), 0) != 0)
        continue;
      auto value = joined(x.values, " ");
      std::replace(value.begin(), value.end(), ' ', '_');
      return {&row, equals != std::string_view::npos && iequals(value, entry.substr(equals + 1))};
    }
  return {};
}

/// Redis has separate ports with and without TLS. The caller decides whether the one without is open.
result<void> finish_tls(conf_draft& s) {
  if (s.tls_port == 0 && !s.tls_between_nodes) {
    if (!s.certificate.empty())
      s.warnings.emplace_back("tls-cert-file has no effect without tls-port");
    return {};
  }
  if (s.certificate.empty() || s.key.empty())
    return fail("TLS needs tls-cert-file and tls-key-file");
  if (s.authority.empty() && (s.tls_between_nodes || s.client_certificates != "off"))
    return fail("tls-auth-clients, which is on by default, and tls-replication need tls-ca-cert-file");
  s.certificate_names_user = s.certificate_names_user.value_or(false);
  s.config["tls"] = {{"certificate", s.path_of(s.certificate)},
                     {"key", s.path_of(s.key)},
                     {"authority", s.path_of(s.authority.empty() ? s.certificate : s.authority)},
                     {"clients", s.tls_port != 0 ? "allow" : "off"},
                     {"client_certificates", s.tls_port != 0 ? s.client_certificates : "off"},
                     {"peers", s.tls_between_nodes ? "require" : "off"}};
  if (!s.tls_between_nodes)
    s.warnings.emplace_back("links between nodes are not encrypted without `tls-replication yes`");
  return {};
}

} // namespace

std::string redis_settings::path_of(const std::string& file) const {
  return (std::filesystem::path{dir} / file).lexically_normal().string();
}

result<redis_settings> interpret(const std::vector<directive>& directives, const std::string& dir,
                                 const std::vector<std::string>& own_options) {
  conf_draft s;
  s.dir = dir;
  std::map<std::string, const directive*> last;
  for (const auto& x : directives)
    last[x.name] = &x;
  std::map<const unused_directives*, std::vector<std::string>> ignored;
  for (const auto& x : directives) {
    if (last[x.name] != &x && x.name != "user" && x.name != "rename-command")
      continue;
    if (auto handler = directive_handlers().find(x.name); handler != directive_handlers().end()) {
      CREMA_CHECK(handler->second(x, s));
      continue;
    }
    auto [row, is_true_of_crema] = match_unused(x);
    if (row == nullptr)
      return unknown_directive(x, own_options);
    if (is_true_of_crema)
      continue;
    if (row->how == unused_directives::treatment::refused)
      return x.wrong(std::string{row->reason});
    ignored[row].push_back(x.name);
  }
  for (const auto& [row, names] : ignored)
    s.warnings.push_back(fmt::format("ignored {}: {}", joined(names), row->reason));
  if (s.files.appendonly)
    s.warnings.emplace_back("appendonly only selects the files that the first start loads: crema keeps every write on "
                            "disk in any case");
  CREMA_CHECK(finish_tls(s));
  CREMA_CHECK(read_redis_users(s.user_lines, s.aclfile, s));
  return redis_settings{std::move(s)};
}

} // namespace crema::cli::serving
