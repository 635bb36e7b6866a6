// crema detach
#include "apps/commands.hpp"
#include "apps/node/run_node.hpp"

#include <fmt/format.h>

#include <filesystem>
#include <memory>

namespace crema::cli {

namespace {

struct detach_options {
  std::string config;
  std::string node;
};

int detach(const detach_options& options) {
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
      std::cout << fmt::format("{}: its data in {} is of cluster {} now\n", node.name, node.data_dir, config->cluster);
    ++done;
  }
  return done > 0 ? code : failed("none of the nodes in " + config->file + " has its data_dir on this machine");
}

} // namespace

void add_detach_command(CLI::App& app, action& chosen) {
  auto options = std::make_shared<detach_options>();
  auto* command = app.add_subcommand("detach", "Make copied data of a cluster a cluster of its own");
  command->add_option("--config", options->config, "The JSON file of the copy: another cluster name, its own addresses")
      ->required();
  command->add_option("--node", options->node, "Only this node (default: all whose data is on this machine)");
  command->footer("To be run on each machine of the copy, before its nodes are started; those of the original may run. "
                  "Copy all nodes' data at one moment: what a copy lacks is lost for the new cluster.\n"
                  "Example:\n  crema detach --config test.json");
  command->callback([options, &chosen] { chosen = [options] { return detach(*options); }; });
}

} // namespace crema::cli
