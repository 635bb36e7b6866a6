// crema cluster start, stop, restart: nodes by name.
#include "apps/cluster/cluster_command.hpp"
#include "apps/commands.hpp"
#include "apps/node/start_checks.hpp"
#include "base/text.hpp"

#include <fmt/format.h>

namespace crema::cli {

namespace {

int tell_unknown(const cluster_options& options, const std::string& name, const char* cure) {
  auto known = joined(nodes_ever_started(options.dir));
  return misused(fmt::format("no node {} was ever started from {} (allowed: {}{}){}", name, options.dir,
                             known.empty() ? "none" : known, cure,
                             known.empty() ? ". The nodes of `crema serve` are started by that command" : ""));
}

/// The same options for one node, with the file that it is to run with; nothing, and says why, if there is none for it.
std::optional<cluster_options> for_node(const cluster_options& options, const std::string& name) {
  auto result = options;
  result.names = {name};
  if (options.file.empty())
    result.file = last_config_file(options.dir, name);
  if (result.file.empty()) {
    tell_unknown(options, name, "; any node of a file with --config FILE");
    return std::nullopt;
  }
  auto config = load_or_complain(result.file);
  if (!config || !has_node_or_complain(*config, name))
    return std::nullopt;
  auto problems = check_named_files(*config, name);
  complain(result.file, problems);
  return problems.empty() ? std::optional{result} : std::nullopt;
}

/// Each node is served by `act` before the next one. Nothing is done if one of them has no usable file.
int for_each_node(const cluster_options& options, int (*act)(const cluster_options&)) {
  std::vector<cluster_options> nodes;
  for (const auto& name : options.names) {
    auto one = for_node(options, name);
    if (!one)
      return exit_usage;
    nodes.push_back(std::move(*one));
  }
  for (const auto& one : nodes)
    if (auto code = act(one); code != exit_ok)
      return code;
  return exit_ok;
}

/// Whatever file it runs with.
int stop_one(const cluster_options& node) {
  auto any_file = node;
  any_file.file.clear();
  return cluster_down(any_file);
}

} // namespace

int cluster_start(const cluster_options& options) { return for_each_node(options, cluster_up); }

int cluster_stop(const cluster_options& options) {
  for (const auto& name : options.names)
    if (last_config_file(options.dir, name).empty())
      return tell_unknown(options, name, "");
  return stop_one(options);
}

int cluster_restart(const cluster_options& options) {
  return for_each_node(options, [](const cluster_options& node) {
    auto code = stop_one(node);
    return code != exit_ok ? code : cluster_up(node);
  });
}

} // namespace crema::cli
