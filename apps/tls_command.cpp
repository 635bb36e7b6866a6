// crema tls: a private authority, and certificates for nodes and clients.
#include "apps/client/any_node.hpp"
#include "apps/commands.hpp"
#include "apps/ctl/ctl_client.hpp"
#include "apps/serve/named_node.hpp"
#include "apps/serve/serve_config.hpp"
#include "config/resolve.hpp"
#include "config/rules.hpp"
#include "config/tls/authority.hpp"
#include "config/tls/credentials.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>

#include <fcntl.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

namespace crema::cli {

namespace {

namespace fs = std::filesystem;

constexpr int days_of_authority = 3650;

struct tls_options {
  std::string config, out, client;
  std::vector<std::string> nodes;
  std::vector<address> where;
  int days = 825;
  bool force = false;
};

/// The certificates of a directory: NAME.crt and NAME.key for each holder, "ca" among them.
class certificate_directory {
public:
  explicit certificate_directory(fs::path path) : path_(std::move(path)) {}

  std::string file(const std::string& name, const char* extension) const {
    return (path_ / (name + extension)).string();
  }
  bool has(const std::string& name) const {
    std::error_code error;
    return fs::exists(file(name, ".crt"), error) || fs::exists(file(name, ".key"), error);
  }
  /// @returns an error, or nothing.
  std::string write(const std::string& name, const tls::issued& x) const {
    constexpr mode_t for_all = 0644, for_owner = 0600;
    std::error_code error;
    fs::create_directories(path_, error);
    auto why = write(file(name, ".key"), x.key, for_owner);
    return why.empty() ? write(file(name, ".crt"), x.certificate, for_all) : why;
  }

private:
  /// A node that reads it meanwhile sees the old file or the new one.
  static std::string write(const std::string& file, const std::string& text, mode_t mode) {
    auto fresh = file + ".new";
    ::unlink(fresh.c_str());
    int fd = ::open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    auto written = fd >= 0 && ::write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size());
    auto why = errno;
    if (fd >= 0 && ::close(fd) != 0)
      written = false;
    if (written && ::rename(fresh.c_str(), file.c_str()) == 0)
      return {};
    return fmt::format("cannot write {}: {}", file, std::strerror(written ? errno : why));
  }

  fs::path path_;
};

/// That of the files that the configuration names, or would by default.
certificate_directory directory_of(const tls_options& options, config::cluster_config config) {
  if (!options.out.empty())
    return certificate_directory{options.out};
  if (!config.tls)
    config.tls.emplace();
  return certificate_directory{fs::path{tls::files_of(config, "").authority}.parent_path()};
}

/// What clients and nodes may call it: as the file does, and the addresses that its host stands for.
std::vector<std::string> hosts_of(const config::node_config& node) {
  std::vector<std::string> hosts;
  for (const auto& host : {node.host, node.http_host}) {
    hosts.push_back(host);
    auto found = config::resolve(host, "", 0, config::lookup_limit);
    for (const auto* a = found.list.get(); a != nullptr; a = a->ai_next) {
      char text[NI_MAXHOST];
      if (::getnameinfo(a->ai_addr, a->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST) == 0)
        hosts.emplace_back(text);
    }
  }
  if (any_of(hosts, [](const auto& x) { return x == "::1" || x.starts_with("127."); }))
    hosts.emplace_back("localhost");
  return hosts;
}

std::string already_there(const certificate_directory& directory, const std::string& name) {
  return fmt::format("{} exists, and nothing was written (--force replaces it)", directory.file(name, ".crt"));
}

int issue_for_nodes(const tls::authority& authority, const certificate_directory& directory,
                    const config::cluster_config& config, const std::vector<std::string>& nodes, int days) {
  for (const auto& name : nodes) {
    auto issued = authority.issue({name, hosts_of(*config.find_node(name)), true}, days);
    if (auto why = directory.write(name, issued); !why.empty())
      return failed(why);
    std::cout << fmt::format("{} and .key: for node {}\n", directory.file(name, ".crt"), name);
  }
  return exit_ok;
}

/// The nodes of `crema serve`: those of the command line, or else the members of the running cluster.
result<std::vector<config::node_config>> served_nodes(const tls_options& options,
                                                      const certificate_directory& directory) {
  std::vector<std::string> texts = options.nodes;
  if (texts.empty()) {
    std::string why;
    auto told = ask_at(options.where, {"KV.STATUS"}, why);
    if (!told)
      return fail("name the hosts of the nodes, or a running cluster with --address: " + why);
    for (const auto& m : members_in(told->tree))
      texts.push_back(m.name + "=" + to_string(m.where));
  }
  std::vector<config::node_config> nodes;
  for (const auto& text : texts) {
    CREMA_TRY(auto node, serving::read_named_node(text));
    if (node.name != text && directory.has(text))
      return fail(fmt::format("{0} is the name of a node: write {0}=HOST", text));
    nodes.push_back(std::move(node));
  }
  return nodes;
}

bool has_cluster_file(const tls_options& options) {
  return !options.config.empty() && !serving::is_settings_file(options.config);
}

/// @returns nothing, and says why, if the nodes are not known.
std::optional<config::cluster_config> cluster_of(const tls_options& options) {
  if (has_cluster_file(options))
    return load_or_complain(options.config);
  auto config = serving::load_settings_file(options.config);
  auto nodes = config.and_then([&](const auto& x) { return served_nodes(options, directory_of(options, x)); });
  if (!nodes) {
    failed(nodes.error().text);
    return std::nullopt;
  }
  config->nodes = std::move(*nodes);
  return std::move(*config);
}

int init(const tls_options& options) {
  if (has_cluster_file(options) && !options.nodes.empty())
    return misused(options.config + " names the nodes, so give none on the command line");
  auto config = cluster_of(options);
  if (!config)
    return exit_usage;
  auto directory = directory_of(options, *config);
  std::vector<std::string> names{"ca"};
  for (const auto& node : config->nodes)
    names.push_back(node.name);
  if (std::count(names.begin(), names.end(), "ca") > 1)
    return failed("the node name ca collides with the files of the authority: rename the node");
  for (const auto& name : names)
    if (!options.force && directory.has(name))
      return failed(already_there(directory, name));
  auto authority = tls::authority::create(config->cluster, days_of_authority);
  if (auto why = directory.write("ca", authority.to_pem()); !why.empty())
    return failed(why);
  std::cout << fmt::format("{0}: the authority, for all nodes and clients\n{1}: its private key, which signs "
                           "certificates. No node needs it: keep it elsewhere\n",
                           directory.file("ca", ".crt"), directory.file("ca", ".key"));
  names.erase(names.begin());
  if (auto code = issue_for_nodes(authority, directory, *config, names, options.days); code != exit_ok)
    return code;
  std::cout << "\nNext:\n"
               "1. Copy ca.crt and the node's own two files to the folder tls beside the configuration of each node.\n"
               "2. Add to the configuration:  \"tls\": {\"peers\": \"allow\", \"clients\": \"allow\"}\n"
               "   For `crema serve`, write that between braces into settings.json, and pass --config settings.json.\n"
               "3. Restart one node after the other. All of them use TLS among each other then, and clients may.\n"
               "4. To refuse everything else, write \"require\" in place of \"allow\", and restart them again.\n";
  return exit_ok;
}

std::optional<tls::authority> load_authority(const certificate_directory& directory) {
  std::string why;
  auto authority = tls::authority::load(directory.file("ca", ".crt"), directory.file("ca", ".key"), why);
  if (!authority)
    failed(why + " (crema tls init makes an authority; --out says where it is)");
  return authority;
}

int add(tls_options options) {
  if (has_cluster_file(options) && options.nodes.empty())
    return misused("name the nodes of " + options.config + " that need a certificate");
  auto config = cluster_of(options);
  if (!config)
    return exit_usage;
  if (!has_cluster_file(options)) {
    options.nodes.clear();
    for (const auto& node : config->nodes)
      options.nodes.push_back(node.name);
  }
  auto directory = directory_of(options, *config);
  for (const auto& name : options.nodes) {
    if (!has_node_or_complain(*config, name))
      return exit_usage;
    if (name == "ca")
      return misused("the files of a node named ca would replace those of the authority");
    if (!options.force && directory.has(name))
      return failed(already_there(directory, name));
  }
  auto authority = load_authority(directory);
  return authority ? issue_for_nodes(*authority, directory, *config, options.nodes, options.days) : exit_failure;
}

int client(const tls_options& options) {
  if (auto wrong = config::check_name(options.client); !wrong.empty() || options.client == "ca")
    return misused(
        fmt::format("the name {} (allowed: {}, but not ca)", wrong.empty() ? "is ca" : wrong, config::name_allowed));
  certificate_directory directory{options.out.empty() ? "tls" : options.out};
  if (!options.force && directory.has(options.client))
    return failed(already_there(directory, options.client));
  auto authority = load_authority(directory);
  if (!authority)
    return exit_failure;
  if (auto why = directory.write(options.client, authority->issue({options.client, {}, false}, options.days));
      !why.empty())
    return failed(why);
  std::cout << fmt::format(
      "{0} and .key: for client {1}. Try it:\n  redis-cli --tls --cacert {2} --cert {0} --key {3}\n",
      directory.file(options.client, ".crt"), options.client, directory.file("ca", ".crt"),
      directory.file(options.client, ".key"));
  return exit_ok;
}

} // namespace

void add_tls_commands(CLI::App& app, action& chosen) {
  auto options = std::make_shared<tls_options>();
  auto* family = app.add_subcommand("tls", "Make certificates, so that nodes and clients can use TLS");
  family->require_subcommand(1);
  family->footer("Example:\n  crema tls init --config config/three-nodes.json");
  auto add_common = [&options](CLI::App* command, const char* where) {
    command->add_option("--out", options->out, where);
    command->add_option("--days", options->days, "How long the certificates are valid")
        ->check(CLI::Range(1, days_of_authority))
        ->capture_default_str();
    command->add_flag("--force", options->force, "Replace files that exist");
  };
  auto add_nodes = [&options](CLI::App* command, const char* about) {
    command->add_option("NODE", options->nodes, about);
    command->add_option("--config", options->config, "A JSON file with the nodes, or the settings of crema serve");
    add_address_option(*command, options->where);
  };
  constexpr const char* beside = "The directory of the certificates (default: tls, beside FILE)";

  auto* first = family->add_subcommand("init", "Make a private authority, and a certificate for each node");
  add_nodes(first, "For crema serve: [NAME=]HOST[:PORT] as advertised (default: the members at --address)");
  add_common(first, beside);
  first->footer("Examples:\n  crema tls init 10.0.0.1 10.0.0.2 10.0.0.3\n  crema tls init --config shop.json");
  first->callback([options, &chosen] { chosen = [options] { return init(*options); }; });

  auto* next = family->add_subcommand("add", "Issue certificates for new nodes, or renew existing ones");
  add_nodes(next, "Nodes of the file, or for crema serve [NAME=]HOST[:PORT] (default: the members at --address)");
  add_common(next, beside);
  next->footer("Examples:\n  crema tls add 10.0.0.4\n  crema tls add n4 --config n4.json --out tls\n  crema tls add n1 "
               "n2 n3 --config shop.json --force");
  next->callback([options, &chosen] { chosen = [options] { return add(*options); }; });

  auto* person = family->add_subcommand("client", "Issue a client certificate");
  person->add_option("NAME", options->client, "Name of the client")->required();
  add_common(person, "The directory of the certificates (default: tls)");
  person->footer("Example:\n  crema tls client reports");
  person->callback([options, &chosen] { chosen = [options] { return client(*options); }; });
}

} // namespace crema::cli
