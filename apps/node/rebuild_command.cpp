// crema rebuild
#include "apps/commands.hpp"
#include "apps/node/run_node.hpp"

#include <fmt/format.h>

#include <memory>

namespace crema::cli {

namespace {

struct rebuild_options {
  std::string config;
  std::string node;
  bool force = false;
};

/// Buckets of which this node may have the only copy.
std::string only_copies(const config::cluster_config& config) {
  std::string result;
  for (const auto& b : config.buckets)
    if (b.n == 1)
      result += (result.empty() ? "" : ", ") + b.name;
  return result;
}

int rebuild(const rebuild_options& options) {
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

} // namespace

void add_rebuild_command(CLI::App& app, action& chosen) {
  auto options = std::make_shared<rebuild_options>();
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

} // namespace crema::cli
