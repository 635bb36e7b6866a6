// crema config check, crema config secret
#include "apps/cluster/local_node.hpp"
#include "apps/commands.hpp"
#include "apps/node/start_checks.hpp"
#include "apps/serve/serve_config.hpp"
#include "config/first_ring.hpp"
#include "config/peer_secret.hpp"
#include "config/tls/credentials.hpp"
#include "protocol/ring/ring_names.hpp"
#include "protocol/topology/zone_risks.hpp"
#include "storage/files.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <filesystem>
#include <memory>

#include <sys/stat.h>

namespace crema::cli {

namespace {

struct config_options {
  std::string config;
  std::string node;
};

/// Says on standard error when it ends soon.
std::vector<config::problem> check_certificate(const config::cluster_config& config, const config::node_config& node) {
  if (!config.tls || !config.tls->is_on())
    return {};
  auto found = tls::check(*config.tls, tls::files_of(config, node.name), node.name);
  if (!found.warning.empty())
    std::cerr << "crema: " << found.warning << "\n";
  return found.problems;
}

void show_warnings(const config::cluster_config& config) {
  auto ring = config::claim_ring(config);
  for (const auto& warnings : {protocol::name_warnings({}, ring), protocol::zone_risks(ring)})
    for (const auto& warning : warnings)
      std::cout << fmt::format("{}: warning: {}\n", config.file, warning);
}

int check_cluster_file(const config_options& options) {
  auto config = load_or_complain(options.config);
  if (!config)
    return exit_usage;
  std::vector<config::problem> problems;
  if (!options.node.empty()) {
    if (!has_node_or_complain(*config, options.node))
      return exit_usage;
    problems = check_start_and_data(*config, options.node);
    if (problems.empty())
      problems = check_certificate(*config, *config->find_node(options.node));
  } else if (config->tls) {
    for (const auto& node : config->nodes) // Certificates of remote nodes are not on this machine.
      if (is_this_machine(node.host))
        for (auto& p : check_certificate(*config, node))
          problems.push_back(std::move(p));
  }
  if (!problems.empty()) {
    complain(config->file, problems);
    return exit_usage;
  }
  std::cout << fmt::format("{}: ok: cluster \"{}\", {} nodes, {} buckets, {} partitions\n", config->file,
                           config->cluster, config->nodes.size(), config->buckets.size(), config->partitions);
  show_warnings(*config);
  return exit_ok;
}

int check_settings_file(const std::string& file) {
  auto config = serving::load_settings_file(file);
  if (!config)
    return misused(config.error().text);
  if (std::string why; config->tls && config->tls->is_on() && !config->tls->authority.contains("{node}") &&
                       !tls::read_certificate(tls::files_of(*config, "").authority, why))
    return misused(fmt::format("{}: tls.authority: {}; `crema tls init` makes one", file, why));
  std::cout << file
            << ": ok: settings for `crema serve`. Add --dir and its other options to run the checks of a start\n";
  return exit_ok;
}

/// A file that is empty or missing counts as JSON, whose parser says so, unless its name is that of a redis.conf.
bool is_json_file(const std::string& file) {
  auto text = storage::read_file(file).bytes.value_or("");
  auto first = text.find_first_not_of(" \t\r\n\xef\xbb\xbf");
  if (first == std::string::npos)
    return std::filesystem::path{file}.extension() != ".conf";
  return std::string_view{"{[/"}.contains(text[first]);
}

/// @param words the file, if there is one, and options of `crema serve`.
int config_check(config_options options, std::vector<std::string> words) {
  if (!words.empty() && !words.front().starts_with('-')) {
    options.config = words.front();
    words.erase(words.begin());
  }
  const auto& file = options.config;
  if (file.empty() && !options.node.empty())
    return misused("--node needs the cluster's file: crema config check FILE --node NAME");
  auto is_settings = serving::is_settings_file(file);
  if (!file.empty() && (!options.node.empty() || (is_json_file(file) && !is_settings)))
    return words.empty() ? check_cluster_file(options)
                         : misused(words.front() + " does not apply to the file of a cluster");
  if (is_settings && words.empty())
    return check_settings_file(file);
  words.emplace_back("--check");
  if (!file.empty())
    words.insert(words.begin(), is_settings ? "--config=" + file : file);
  words.insert(words.begin(), "serve");
  return run_command(std::move(words));
}

int write_secret(const std::string& file) {
  std::error_code error;
  if (std::filesystem::exists(file, error)) {
    std::cout << file << " exists, and stays as it is\n";
    return exit_ok;
  }
  auto line = config::peer_secret::generate() + "\n";
  ::umask(S_IRWXG | S_IRWXO);
  if (auto written = storage::write_file_atomically(std::filesystem::absolute(file).string(), line); !written.ok())
    return failed(written.error);
  std::cout << file << " has a new secret: copy it to every host, and name it in --secret-file or peers.secret_file\n";
  return exit_ok;
}

} // namespace

void add_config_commands(CLI::App& app, action& chosen) {
  auto options = std::make_shared<config_options>();
  auto* family = app.add_subcommand("config", "Work with configuration files");
  family->require_subcommand(1);
  family->footer("Example:\n  crema config check config/three-nodes.json");
  auto* check = family->add_subcommand(
      "check", "Check a configuration FILE, or options of crema serve, and report what is wrong");
  check->allow_extras();
  check->add_option("--node", options->node, "Also run this node's startup checks on this host");
  check->footer(
      "FILE is the JSON file of a cluster, or the settings or redis.conf of `crema serve`. With options of `crema "
      "serve`,\nthe checks of its start are run. Nothing is written.\nExamples:\n  crema config check "
      "config/three-nodes.json --node n1\n  crema config check settings.json --dir /var/lib/crema/serve");
  check->callback([options, check, &chosen] {
    chosen = [options, words = check->remaining()] { return config_check(*options, words); };
  });
  add_config_show(*family, chosen);
  auto* secret = family->add_subcommand("secret", "Write a new cluster secret, unless the file exists");
  secret->add_option("FILE", options->config, "The file to write, for --secret-file or peers.secret_file")->required();
  secret->footer("Example:\n  crema config secret /etc/crema/secret");
  secret->callback([options, &chosen] { chosen = [options] { return write_secret(options->config); }; });
}

} // namespace crema::cli
