// crema serve: its options, from the command line, the environment and a redis.conf, in this order of precedence.
#include "apps/commands.hpp"
#include "apps/node/stop_signals.hpp"
#include "apps/serve/redis/arguments.hpp"
#include "apps/serve/redis/directive_values.hpp"
#include "apps/serve/serve_network.hpp"
#include "apps/serve/serve_options.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "config/json_reader.hpp"
#include "config/peer_secret.hpp"
#include "config/rules.hpp"
#include "protocol/ring/cluster_clients.hpp"
#include "storage/files.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <set>

namespace crema::cli::serving {

namespace {

constexpr uint16_t local_nodes_max = 16, founders_max = 256;

/// True for the options that a redis.conf can also give.
bool is_shared_with_redis(const std::string& name) {
  return name == "port" || name == "bind" || name == "dir" || name == "requirepass" || name == "protected-mode" ||
         name == "cluster-enabled" || name == "cluster-clients";
}

/// The text of each option by its name, without the dashes. An empty text counts as not given.
class given_options {
public:
  CLI::Option* add(CLI::App& command, const std::string& name, const std::string& description) {
    auto* option = options_[name] = command.add_option("--" + name, texts_[name], description);
    return is_shared_with_redis(name) ? option->take_last() : option;
  }

  /// An option that needs no value. In the environment it is yes or no.
  void add_switch(CLI::App& command, const std::string& name, const std::string& description) {
    options_[name] = command.add_flag_callback("--" + name, [&text = texts_[name]] { text = "yes"; }, description);
  }

  /// Fills in CREMA_HTTP_PORT for --http-port, and so on.
  void read_environment() {
    auto has_secret = has("secret") || has("secret-file");
    for (auto& [name, text] : texts_) {
      auto variable = "CREMA_" + to_upper(name);
      std::replace(variable.begin(), variable.end(), '-', '_');
      const char* value = std::getenv(variable.c_str());
      auto is_overruled = !text.empty() || (has_secret && name.starts_with("secret"));
      // Kubernetes sets CREMA_PORT=tcp://... in every pod that sees a service named crema.
      if (value == nullptr || *value == '\0' || is_overruled || name == "local-nodes" ||
          std::string_view{value}.starts_with("tcp://"))
        continue;
      text = value;
      variables_[name] = variable;
    }
  }

  /// Takes the directives that are options out of the list. The container image sets CREMA_DIR, so for the directory
  /// the file counts more than the environment.
  result<void> take_directives(std::vector<directive>& all) {
    auto first = std::stable_partition(all.begin(), all.end(), [](auto& x) { return !is_shared_with_redis(x.name); });
    auto from_environment = variables_;
    from_environment.erase("dir");
    for (auto x = first; x != all.end(); ++x) {
      CREMA_TRY(auto value, x->name == "bind" ? joined(x->values, " ") : text_value(*x));
      if (x->name == "bind" && value.empty())
        return x->wrong("needs an address");
      if (x->name == "dir" && !value.empty())
        dirs_of_file.push_back(value);
      if (options_.at(x->name)->count() > 0 || from_environment.contains(x->name))
        continue;
      texts_[x->name] = std::move(value);
      variables_[x->name] = x->origin;
      directives_.insert(x->name);
    }
    all.erase(first, all.end());
    return {};
  }

  std::vector<std::string> names() const {
    std::vector<std::string> all;
    all.reserve(texts_.size());
    for (const auto& [name, text] : texts_)
      all.push_back(name);
    return all;
  }

  void replace(const std::string& name, std::string text) { texts_.at(name) = std::move(text); }
  bool has(const std::string& name) const { return !text(name).empty(); }
  /// True if the text has come from a line of the redis.conf.
  bool is_directive(const std::string& name) const { return directives_.contains(name); }
  const std::string& text(const std::string& name) const { return texts_.at(name); }

  unexpected wrong(const std::string& name, const std::string& why) const {
    auto variable = variables_.find(name);
    return fail((variable != variables_.end() ? variable->second : "--" + name) + ": " + why);
  }

  result<std::optional<uint16_t>> number(const std::string& name, uint16_t max) const {
    auto value = protocol::parse_whole<uint16_t>(text(name));
    if (has(name) && (!value || *value == 0 || *value > max))
      return wrong(name, fmt::format("{} is not a number from 1 to {}", config::quoted(text(name)), max));
    return value;
  }

  result<std::optional<bool>> yes_or_no(const std::string& name) const {
    if (has(name) && !iequals(text(name), "yes") && !iequals(text(name), "no"))
      return wrong(name, config::quoted(text(name)) + " is neither yes nor no");
    return has(name) ? std::optional{iequals(text(name), "yes")} : std::nullopt;
  }

  result<std::optional<config::address>> host_and_port(const std::string& name, uint16_t port_if_missing) const {
    if (!has(name))
      return std::nullopt;
    return address_in(name, text(name), port_if_missing);
  }

  /// Reads addresses that are separated by commas or spaces. Each may have its own port.
  result<std::vector<config::address>> hosts_and_ports(const std::string& name, uint16_t port_if_missing) const {
    auto list = text(name);
    std::replace(list.begin(), list.end(), ',', ' ');
    std::vector<config::address> all;
    for (auto word : split(list))
      if (!word.empty()) {
        CREMA_TRY(auto where, address_in(name, std::string{word}, port_if_missing));
        all.push_back(std::move(where));
      }
    if (has(name) && all.empty())
      return wrong(name, config::quoted(text(name)) + " names no host");
    return all;
  }

  std::vector<std::string> dirs_of_file;
  bool check_only = false;
  std::string redis_conf;
  std::vector<std::string> redis_flags; ///< Each as a line of a redis.conf.

private:
  result<config::address> address_in(const std::string& name, const std::string& word, uint16_t port_if_missing) const {
    config::address where;
    if (auto why = config::read_address(word, where, port_if_missing); !why.empty())
      return wrong(name, why);
    if (is_any_address(where.host))
      return wrong(name, where.host + " cannot be dialled (allowed: the name or address of one machine)");
    return where;
  }

  std::map<std::string, std::string> texts_;
  std::map<std::string, CLI::Option*> options_;
  std::map<std::string, std::string> variables_; // The environment variable or the line that an option has come from.
  std::set<std::string> directives_;
};

result<redis_settings> read_redis_settings(given_options& given) {
  CREMA_TRY(auto directives, read_directives(given.redis_conf, given.redis_flags));
  CREMA_CHECK(given.take_directives(directives));
  auto dir = given.text(given.has("redis-dir") ? "redis-dir" : "dir");
  std::error_code error;
  auto absolute = std::filesystem::absolute(dir.empty() ? "." : dir, error).lexically_normal().string();
  if (error)
    return fail("cannot find the working directory: " + error.message());
  CREMA_TRY(auto x, interpret(directives, absolute, given.names()));
  x.arguments = {"--redis-dir", absolute};
  x.has_file = !given.redis_conf.empty();
  if (x.has_file) {
    x.arguments.push_back(given.redis_conf);
    x.files.appendonly = x.files.appendonly.value_or(false);
  }
  for (const auto& line : given.redis_flags)
    x.arguments.insert(x.arguments.end(), {directive_option, line});
  if (x.users.stored.contains("default") && given.has("requirepass")) {
    x.warnings.emplace_back("ignored requirepass: the rules of the user default replace it");
    given.replace("requirepass", "");
  }
  // Without another port, the TLS port becomes the port for clients. The nodes of --nodes have got theirs already.
  auto is_child = given.has("redis-dir");
  auto tls_port = std::to_string(x.tls_port),
       port = given.has("port") ? given.text("port") : std::to_string(default_port);
  if (x.tls_port != 0 && (port == "0" || port == tls_port || is_child)) {
    given.replace("port", is_child ? port : tls_port);
    x.config["tls"]["clients"] = "require";
    x.tls_port = 0;
  } else if (port == "0" && !x.unix_socket.empty()) {
    x.serves_tcp = false;
    given.replace("port", std::to_string(nominal_port_for(x.unix_socket)));
    given.replace("bind", "127.0.0.1");
    given.replace("sentinel-port", "0");
  }
  return x;
}

result<std::string> read_secret(const given_options& given) {
  if (given.has("secret") && given.has("secret-file"))
    return given.wrong("secret", "the secret is also given as a file (allowed: one of the two)");
  if (!given.has("secret") && !given.has("secret-file"))
    return "";
  const auto* name = given.has("secret") ? "secret" : "secret-file";
  auto text = given.text("secret");
  if (given.has("secret-file")) {
    auto file = storage::read_file(given.text(name));
    if (!file.bytes)
      return given.wrong(name, file.what.ok() ? given.text(name) + " does not exist" : file.what.error);
    text = std::move(*file.bytes);
  }
  auto secrets = config::peer_secret::parse(text);
  if (!secrets)
    return given.wrong(name, secrets.error().text + "; `crema config secret FILE` writes a good one");
  return text;
}

result<void> read_network(const given_options& given, serve_options& x) {
  CREMA_TRY(auto port, given.number("port", UINT16_MAX));
  x.port = port.value_or(default_port);
  CREMA_TRY(x.peer_port, given.number("peer-port", UINT16_MAX));
  CREMA_TRY(x.http_port, given.number("http-port", UINT16_MAX));
  if (x.own_peer_port() == x.port || x.http_port == x.port || x.http_port == x.own_peer_port())
    return fail("--port, --peer-port and --http-port need three different ports");
  CREMA_TRY(x.sentinel_port, given.text("sentinel-port") == "0" ? std::optional<uint16_t>{0}
                                                                : given.number("sentinel-port", UINT16_MAX));
  if (auto own = x.sentinel_port; own && (own == x.port || own == x.own_peer_port() || own == x.http_port))
    return given.wrong("sentinel-port", "the node uses this port for something else");
  CREMA_TRY(x.advertise, given.host_and_port("advertise", x.port));
  CREMA_TRY(x.join, given.hosts_and_ports("join", default_port));
  if (x.founds_together()) { // Nodes with one command line have one port.
    CREMA_TRY(x.join, given.hosts_and_ports("join", x.advertise ? x.advertise->port : x.port));
  }
  auto bind = addresses_to_bind(given.has("bind") ? given.text("bind") : x.nodes > 0 ? "localhost" : "");
  if (!bind)
    return given.wrong("bind", bind.error().text);
  x.bind = std::move(*bind);
  if (!given.has("bind") && x.advertise && x.advertise->host.contains(':'))
    x.bind = {"::"};
  if (given.has("http-bind"))
    x.http_bind = given.text("http-bind");
  if (x.http_bind == "*")
    x.http_bind = bind_error({"::"}, 0) == 0 ? "::" : "0.0.0.0";
  if (auto why = config::check_host(x.http_bind); !why.empty())
    return given.wrong("http-bind", config::quoted(x.http_bind) + " " + why);
  return {};
}

result<serve_options> read_options(given_options given) {
  given.read_environment();
  serve_options x;
  CREMA_TRY(x.redis, read_redis_settings(given));
  CREMA_TRY(auto nodes, given.number("nodes", given.has("join") ? founders_max : local_nodes_max));
  CREMA_TRY(auto local_nodes, given.number("local-nodes", local_nodes_max));
  x.local_nodes = local_nodes.value_or(0);
  (given.has("join") ? x.founders : x.nodes) = local_nodes ? 0 : nodes.value_or(0);
  for (const auto* name : {"name", "peer-port", "http-port"})
    if (x.nodes > 0 && given.has(name))
      return given.wrong(name, "applies to a single node, so it cannot be combined with --nodes");
  if (x.nodes > 0 && (x.redis.tls_port != 0 || given.redis_conf == "-"))
    return given.wrong("nodes", "cannot be combined with standard input, or with both port and tls-port");
  if (x.nodes > 0 && !x.redis.unix_socket.empty())
    return given.wrong("nodes", "cannot be combined with unixsocket, because the nodes cannot share one");
  if (!x.redis.serves_tcp && given.has("join"))
    return given.wrong("join", cluster_needs_port);
  CREMA_CHECK(read_network(given, x));
  if (std::max(x.port, x.advertise ? x.advertise->port : x.port) + x.nodes - 1 > UINT16_MAX)
    return given.wrong("nodes", "the last node would need a port above 65535: choose a lower --port");
  CREMA_TRY(x.secret, read_secret(given));
  x.secret_file = given.text("secret-file");
  x.overruled_dirs = given.dirs_of_file;
  if (const char* dir = std::getenv("CREMA_DIR"); dir != nullptr && *dir != '\0')
    x.overruled_dirs.emplace_back(dir);
  x.dir = given.has("dir") ? given.text("dir") : "crema-serve";
  x.password = given.text("requirepass");
  x.password_is_literal = given.is_directive("requirepass");
  x.config_file = given.text("config");
  x.recovery_file = given.text("recovery-password-file");
  x.check_only = given.check_only;
  x.name = given.text("name");
  x.zone = given.text("zone");
  for (const auto* name : {"name", "zone"})
    if (auto why = config::check_name(given.text(name)); given.has(name) && !why.empty())
      return given.wrong(
          name, fmt::format("{} {} (allowed: {})", config::quoted(given.text(name)), why, config::name_allowed));
  x.vacate_after = config::parse_vacate_after(given.text("vacate-after-s"));
  if (given.has("vacate-after-s") && !x.vacate_after)
    return given.wrong("vacate-after-s", "must be " + config::vacate_after_allowed());
  CREMA_TRY(x.protected_mode, given.yes_or_no("protected-mode"));
  CREMA_TRY(x.cluster_enabled, given.yes_or_no("cluster-enabled"));
  x.slots_by_owner = protocol::parse_cluster_clients(given.text("cluster-clients"));
  if (given.has("cluster-clients") && !x.slots_by_owner.has_value())
    return given.wrong("cluster-clients", "must be one_master or owners");
  CREMA_TRY(auto sharded, given.yes_or_no("sharded"));
  x.sharded = sharded.value_or(false);
  CREMA_TRY(auto skips, given.yes_or_no("skip-unsupported"));
  x.skip_unsupported = skips.value_or(false);
  return x;
}

int run_serve(const given_options& given) {
  ignore_hangups();
  auto options = read_options(given);
  if (!options)
    return misused(options.error().text);
  return options->nodes > 0 ? serve_local_cluster(*options) : serve_node(*options);
}

} // namespace

} // namespace crema::cli::serving

namespace crema::cli {

void add_serve_command(CLI::App& app, action& chosen) {
  auto given = std::make_shared<serving::given_options>();
  auto* command = app.add_subcommand("serve", "Run a node with numbered dbs like Redis, alone or in a cluster");
  auto add = [&](const char* name, const char* type, const char* description) {
    return given->add(*command, name, description)->type_name(type);
  };
  command->add_option("REDIS_CONF", given->redis_conf,
                      "A redis.conf. Any of its directives can also be a flag, as for redis-server");
  command->add_option(serving::directive_option, given->redis_flags)->allow_extra_args(false)->group("");
  add("port", "PORT", "The port for Redis clients (default: 6379)");
  add("bind", "ADDRESSES",
      "The addresses to listen on, separated by commas or spaces (default: all IPv4 addresses, and ::1)");
  add("dir", "DIR",
      "The directory for the data and the cluster secret (default: ./crema-serve). The first start loads the files "
      "that Redis has left there");
  add("requirepass", "PASSWORD", "The password for clients, on all nodes. Without one, only this machine is served");
  add("advertise", "HOST",
      "The HOST or HOST:PORT at which other nodes and clients reach this node (default: this machine's address)");
  add("join", "HOSTS",
      "Nodes of the cluster, as HOST or HOST:PORT, separated by commas. If the list has this node too, the listed "
      "nodes "
      "found the cluster together when all are new. Keep the option for later starts");
  add("secret", "SECRET",
      "The cluster secret, of at least 16 characters (default: DIR/cluster-secret, which the first node creates)");
  add("secret-file", "FILE", "Read the cluster secret from this file");
  add("nodes", "COUNT",
      "Run a cluster of so many processes on this machine, on --port and the ports after it. With --join: the number "
      "of "
      "nodes behind its names");
  given->add_switch(
      *command, "sharded",
      "Found a cluster that spreads each db over all nodes. They add throughput if the clients use them all");
  add("name", "NAME", "The name of this node, read at its first start (default: HOST-PORT as advertised)");
  add("zone", "NAME", "The rack or site of this node, read at its first start. Copies go to different zones");
  add("vacate-after-s", "SECONDS", "Copy the data of a node that is absent so long to the others (default: 0, never)");
  add("peer-port", "PORT", "The port for other nodes (default: --port plus 10111, so 16490)");
  add("sentinel-port", "PORT", "The port for Sentinel clients, or 0 (default: --port plus 20000, if that is free)");
  add("http-port", "PORT", "The port for HTTP (default: --port plus 2011, so 8390)");
  add("http-bind", "ADDRESS", "The address on which HTTP listens, or * for all of IPv4 and IPv6 (default: 127.0.0.1)");
  add("protected-mode", "yes|no", "With no, other machines are served without a password (default: yes)");
  add("cluster-enabled", "yes|no", "With no, all nodes look like one Redis server to clients (default: yes)");
  add("cluster-clients", "one_master|owners",
      "With owners, slots and sharded primaries are spread over all nodes (default: one_master)");
  add("config", "FILE", "Further settings, such as tls and storage: a configuration file without nodes and buckets");
  add("recovery-password-file", "FILE",
      "Enable the user crema-recovery here, with all rights and the password in this file");
  command->add_flag("--check", given->check_only, "Only run the checks of a start, and write nothing");
  add("skip-unsupported", "yes|no",
      "With yes, the first start lists and leaves out Redis' data that crema cannot hold");
  add("redis-dir", "DIR", "Set by --nodes: the directory that Redis would use")->group("");
  add("local-nodes", "COUNT", "Set by --nodes for the processes that it starts")->group("");
  command->footer("Every option can also be set in the environment: CREMA_PORT, CREMA_SECRET_FILE and so on.\n"
                  "Each db is a strong bucket. Copies rise to three as nodes join, and three nodes survive the loss of "
                  "one.\nExamples:\n  crema serve\n  crema serve /etc/redis/redis.conf --maxclients 500\n"
                  "  crema serve --requirepass PASSWORD --secret SECRET --join a,b,c   # on the machines a, b and c\n"
                  "  crema serve --nodes 3");
  command->callback([given, &chosen] { chosen = [given] { return serving::run_serve(*given); }; });
}

std::vector<std::string> with_redis_flags_regrouped(const CLI::App& app, std::vector<std::string> words) {
  auto names_server = [&words](size_t i) {
    auto program = std::filesystem::path{i < words.size() ? words[i] : ""}.filename();
    return program == "redis-server" || program == "valkey-server";
  };
  if (!names_server(0) && (words.empty() || words.front() != "serve"))
    return words;
  if (names_server(1)) // The command of a container or a service, taken over as it is.
    words.erase(words.begin());
  auto regrouped = serving::regroup_serve_arguments(*app.get_subcommand("serve"), {words.begin() + 1, words.end()});
  regrouped.insert(regrouped.begin(), "serve");
  return regrouped;
}

} // namespace crema::cli
