// crema node
#include "apps/client/client_tls.hpp"
#include "apps/cluster/local_node.hpp"
#include "apps/commands.hpp"
#include "apps/node/run_node.hpp"
#include "apps/serve/serve_config.hpp"
#include "base/saved_text.hpp"
#include "base/text.hpp"
#include "config/address.hpp"
#include "storage/files.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <iostream>
#include <memory>

crema::result<std::string> crema::read_recovery_password(const std::string& file) {
  if (file.empty())
    return "";
  const std::string option = "--recovery-password-file: ";
  auto content = storage::read_file(file);
  if (!content.bytes)
    return fail(option + (content.what.ok() ? file + " does not exist" : content.what.error));
  auto password = read_password(*content.bytes);
  if (!password)
    return fail(option + file + " " + password.error().text);
  if (!password->doubt.empty())
    std::cerr << "warning: " << option << file << " " << password->doubt << "\n";
  return std::move(password->text);
}

namespace crema::cli {

namespace {

struct node_options {
  std::string config;
  std::string node;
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
  auto recovery = read_recovery_password(options.recovery_file);
  if (!recovery)
    return misused(recovery.error().text);
  start.recovery_password = std::move(*recovery);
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

} // namespace

std::optional<config::cluster_config> load_or_complain(const std::string& file) {
  auto result = config::load_config(file);
  complain(file, result.problems);
  if (!result.config && serving::is_settings_file(file))
    failed(file +
           " names no nodes, like the settings of `crema serve`. --help shows this command's form for such a node");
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
      ->type_name("HOST:PEER_PORT")
      ->needs(file);
  command->add_option("--recovery-password-file", options->recovery_file,
                      "Enable the user crema-recovery on this node, with all rights and the password in this file");
  command->footer("Examples:\n  crema node\n  crema node --config config/three-nodes.json --node n1\n"
                  "  crema node --config n4.json --join 10.0.0.1:7101");
  command->callback([options, &chosen] { chosen = [options] { return node(*options); }; });
}

} // namespace crema::cli
