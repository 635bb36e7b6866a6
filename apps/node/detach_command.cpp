// crema detach
#include "apps/commands.hpp"
#include "apps/node/run_node.hpp"
#include "apps/serve/serve_detach.hpp"
#include "apps/usage/option_facts.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <filesystem>
#include <memory>

namespace crema::cli {

namespace {

struct detach_options {
  std::string config;
  std::string node;
  std::string dir;
  std::vector<std::string> moves;
};

int detach_served(const detach_options& options) {
  auto node = serving::detach_directory(options.dir, options.moves);
  if (!node)
    return failed(node.error().text);
  std::cout << fmt::format("{}: its data in {} belongs to a new cluster. Start it at its new address\n", *node,
                           options.dir);
  return exit_ok;
}

int detach(const detach_options& options) {
  if (!options.dir.empty())
    return detach_served(options);
  if (options.config.empty())
    return misused("--config or --dir is required");
  auto config = load_or_complain(options.config);
  if (!config || (!options.node.empty() && !has_node_or_complain(*config, options.node)))
    return exit_usage;
  size_t done = 0;
  auto code = exit_ok;
  for (const auto& node : config->nodes) {
    std::error_code error;
    if (options.node.empty() ? !std::filesystem::exists(node.data_dir, error) : node.name != options.node)
      continue;
    if (auto failed_why = detach_copy(*config, node.name); !failed_why.empty())
      code = failed(failed_why);
    else
      std::cout << fmt::format("{}: its data in {} now belongs to cluster {}\n", node.name, node.data_dir,
                               config->cluster);
    ++done;
  }
  return done > 0 ? code : failed("none of the nodes in " + config->file + " has its data_dir on this machine");
}

} // namespace

void add_detach_command(CLI::App& app, action& chosen) {
  auto options = std::make_shared<detach_options>();
  auto* command = app.add_subcommand("detach", "Turn a copy of a cluster's data into an independent cluster");
  auto* dir = command->add_option("--dir", options->dir, "The copy of a --dir of crema serve");
  command->add_option("MEMBER", options->moves, "With --dir: NAME=HOST[:PORT], the new address of each member")
      ->needs(dir);
  command->add_option("--config", options->config, "The JSON file of the copy: another cluster name, its own addresses")
      ->excludes(dir);
  refusing_empty(
      command->add_option("--node", options->node, "Only this node (default: all whose data is on this machine)"))
      ->excludes(dir);
  command->footer(
      "Run it on each machine of the copy before you start its nodes; the original may keep running.\nCopy "
      "the data of all nodes at the same moment: the new cluster has only what was copied.\n"
      "Examples:\n  crema detach --config test.json\n  crema detach --dir copy n1=10.1.0.1 n2=10.1.0.2 n3=10.1.0.3");
  command->callback([options, &chosen] { chosen = [options] { return detach(*options); }; });
}

} // namespace crema::cli
