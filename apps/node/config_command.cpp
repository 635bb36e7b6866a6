// crema config check, crema config secret
#include "apps/cluster/local_node.hpp"
#include "apps/commands.hpp"
#include "apps/node/start_checks.hpp"
#include "config/peer_secret.hpp"
#include "config/tls/credentials.hpp"
#include "storage/files.hpp"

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

int config_check(const config_options& options) {
  auto config = load_or_complain(options.config);
  if (!config)
    return exit_usage;
  std::vector<config::problem> problems;
  if (!options.node.empty()) {
    if (!has_node_or_complain(*config, options.node))
      return exit_usage;
    problems = check_start(*config, options.node);
    if (problems.empty())
      problems = check_certificate(*config, *config->find_node(options.node));
  } else if (config->tls) {
    for (const auto& node : config->nodes) // Of other machines' nodes the files are not here.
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
  return exit_ok;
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
  std::cout << file << " has a new secret: copy it to every host, and name it in peers.secret_file\n";
  return exit_ok;
}

} // namespace

void add_config_commands(CLI::App& app, action& chosen) {
  auto options = std::make_shared<config_options>();
  auto* family = app.add_subcommand("config", "Work with configuration files");
  family->require_subcommand(1);
  family->footer("Example:\n  crema config check config/three-nodes.json");
  auto* check = family->add_subcommand("check", "Check a configuration file, and report all that is wrong with it");
  check->add_option("FILE", options->config, "The cluster's JSON file")->required();
  check->add_option("--node", options->node, "Also run this node's startup checks on this host");
  check->footer("Example:\n  crema config check config/three-nodes.json --node n1");
  check->callback([options, &chosen] { chosen = [options] { return config_check(*options); }; });
  add_config_show(*family, chosen);
  auto* secret = family->add_subcommand("secret", "Write a new cluster secret, unless the file exists");
  secret->add_option("FILE", options->config, "The file to write, for peers.secret_file")->required();
  secret->footer("Example:\n  crema config secret /etc/crema/secret");
  secret->callback([options, &chosen] { chosen = [options] { return write_secret(options->config); }; });
}

} // namespace crema::cli
