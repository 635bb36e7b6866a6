// crema node, crema config check
#include "apps/client/client_tls.hpp"
#include "apps/cluster/local_node.hpp"
#include "apps/commands.hpp"
#include "apps/node/run_node.hpp"
#include "apps/node/start_checks.hpp"
#include "base/text.hpp"
#include "config/address.hpp"
#include "config/host_check.hpp"
#include "config/peer_secret.hpp"
#include "config/tls/credentials.hpp"
#include "storage/files.hpp"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>

#include <sys/stat.h>

namespace crema::cli {

namespace {

struct node_options {
  std::string config;
  std::string node;
  bool force = false;
  std::string join;
  std::string recovery_file;
};

/// So that several hosts can have the same file, and start their nodes in the same way.
/// @returns nullptr if none or several nodes of the file belong on this machine.
const config::node_config* node_of_this_machine(const config::cluster_config& config) {
  if (config.nodes.size() == 1)
    return &config.nodes.front();
  const config::node_config* found = nullptr;
  for (const auto& node : config.nodes) {
    if (!is_this_machine(node.host))
      continue;
    if (found != nullptr)
      return nullptr;
    found = &node;
  }
  return found;
}

int node(const node_options& options) {
  start_options start;
  if (!options.recovery_file.empty()) {
    std::ifstream in{options.recovery_file};
    if (!std::getline(in, start.recovery_password) || start.recovery_password.empty())
      return misused("--recovery-password-file: the first line of " + options.recovery_file +
                     " is empty or unreadable: put the password there");
  }
  if (options.config.empty())
    return run_node(config::single_node_config(), "n1", start);
  auto config = load_or_complain(options.config);
  if (!config)
    return exit_usage;
  if (!options.join.empty()) {
    config::address member;
    if (auto why = config::read_address(options.join, member, 0); !why.empty())
      return misused("--join: " + why + "; the port is the member's peer_port");
    start.join = peer_address{member.host, member.port};
  }
  if (options.node.empty()) {
    if (const auto* me = node_of_this_machine(*config))
      return run_node(*config, me->name, start);
    return misused(fmt::format(
        "{} has {} nodes, and none or several of them are on this machine: say which to run with --node (allowed: {})",
        config->file, config->nodes.size(), node_names(*config)));
  }
  return has_node_or_complain(*config, options.node) ? run_node(*config, options.node, start) : exit_usage;
}

/// Buckets of which this node may have the only copy.
std::string only_copies(const config::cluster_config& config) {
  std::string result;
  for (const auto& b : config.buckets)
    if (b.n == 1)
      result += (result.empty() ? "" : ", ") + b.name;
  return result;
}

int rebuild(const node_options& options) {
  auto config = load_or_complain(options.config);
  if (!config || !has_node_or_complain(*config, options.node))
    return exit_usage;
  const auto* me = config->find_node(options.node);
  if (auto lost = only_copies(*config); !lost.empty() && !options.force)
    return failed(fmt::format(
        "{} has the only replica of its data in: {} (n = 1). A rebuild loses that data; pass --force to accept this",
        me->name, lost));
  if (auto error = set_aside(*config, me->name); !error.empty())
    return failed(error);
  std::cout << fmt::format(
      "{0}: its data is in {1}/damaged now. Start the node: it copies its data from the other replicas, and then "
      "serves reads.\n`crema ctl status` shows the progress. Remove {1}/damaged afterwards.\n",
      me->name, me->data_dir);
  return exit_ok;
}

/// Says on standard error when it ends soon.
std::vector<config::problem> check_certificate(const config::cluster_config& config, const config::node_config& node) {
  if (!config.tls || !config.tls->is_on())
    return {};
  auto found = tls::check(*config.tls, tls::files_of(config, node.name), node.name);
  if (!found.warning.empty())
    std::cerr << "crema: " << found.warning << "\n";
  return found.problems;
}

int config_check(const node_options& options) {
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

std::optional<config::cluster_config> load_or_complain(const std::string& file) {
  auto result = config::load_config(file);
  complain(file, result.problems);
  if (result.config)
    use_tls_of(*result.config); // Should the command ask the nodes.
  return std::move(result.config);
}

void complain(const std::string& file, const std::vector<config::problem>& problems) {
  for (const auto& p : problems)
    std::cerr << config::to_string(file, p) << "\n";
}

bool has_node_or_complain(const config::cluster_config& config, const std::string& name) {
  if (config.find_node(name) == nullptr)
    failed(fmt::format("{} has no node \"{}\" (allowed: {})", config.file, name, node_names(config)));
  return config.find_node(name) != nullptr;
}

std::string node_names(const config::cluster_config& config) {
  return joined(config.nodes, ", ", &config::node_config::name);
}

void add_node_command(CLI::App& app, action& chosen) {
  auto options = std::make_shared<node_options>();
  auto* command = app.add_subcommand("node", "Run one node in the foreground, until SIGTERM or Ctrl-C");
  auto* file = command->add_option("--config", options->config,
                                   "The cluster's JSON file (default: a single node with its data in ./crema-data)");
  command
      ->add_option("--node", options->node,
                   "Which node of the file to run (default: the one whose host is this machine)")
      ->needs(file);
  command
      ->add_option("--join", options->join,
                   "Join a running cluster through the member at HOST:PEER_PORT. The file needs only the cluster's "
                   "name and this node's section. The node waits for `crema ctl plan join NAME` and `crema ctl "
                   "commit`. The option may be kept for later starts")
      ->needs(file);
  command->add_option("--recovery-password-file", options->recovery_file,
                      "Enable the user crema-recovery on this node, with all rights and the password in this file");
  command->footer("Examples:\n  crema node\n  crema node --config config/three-nodes.json --node n1\n"
                  "  crema node --config n4.json --join 10.0.0.1:7101");
  command->callback([options, &chosen] { chosen = [options] { return node(*options); }; });
}

void add_rebuild_command(CLI::App& app, action& chosen) {
  auto options = std::make_shared<node_options>();
  auto* command = app.add_subcommand(
      "rebuild", "Set a stopped node's damaged data aside, so that it is copied from other replicas");
  command->add_option("--config", options->config, "The cluster's JSON file")->required();
  command->add_option("--node", options->node, "Which node of the file")->required();
  command->add_flag("--force", options->force, "Proceed even if some data has no other replica");
  command->footer("Run it on the node's host. The data is moved to DATA_DIR/damaged, not deleted. Unreplicated writes "
                  "are not\nrecovered: if the node still runs, use `crema ctl sync-point` before you stop it.\n"
                  "Example:\n  crema rebuild --config config/three-nodes.json --node n2");
  command->callback([options, &chosen] { chosen = [options] { return rebuild(*options); }; });
}

void add_config_commands(CLI::App& app, action& chosen) {
  auto options = std::make_shared<node_options>();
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
