// crema cluster up: starts the nodes of a file that belong on this machine, and waits until each serves requests.
#include "apps/cluster/cluster_wait.hpp"
#include "apps/commands.hpp"
#include "apps/node/membership.hpp"
#include "apps/node/start_checks.hpp"
#include "config/host_check.hpp"
#include "config/tls/credentials.hpp"
#include "storage/files.hpp"
#include "storage/identity_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <thread>

#include <fcntl.h>
#include <sys/file.h>

namespace crema::cli {

namespace {

/// What is wrong with this machine is no obstacle if it is that of a node whose place another one has taken.
std::optional<std::string> explain_non_member(const config::cluster_config& config, const config::node_config& node) {
  auto members = membership_now(config);
  return members && !members->has(node.name) ? std::optional{members->explain(node.name)} : std::nullopt;
}

/// Looks before anything is started or written: which nodes are to be started, and can they be?
/// @param left_out a line about each that is not.
int plan(const cluster_options& options, const config::cluster_config& config, std::vector<starting_node>& nodes,
         std::vector<std::string>& left_out) {
  const auto file = absolute_file(options.file);
  std::vector<config::problem> problems;
  nodes.clear();
  left_out.clear();
  for (const auto& node : config.nodes) {
    auto named = contains(options.names, node.name);
    if (!(options.names.empty() ? is_this_machine(node.host) : named))
      continue;
    starting_node starting;
    starting.config = &node;
    if (auto running = find_running(options.dir, node.name)) {
      if (running->config_file != file)
        return failed(fmt::format("{} in {} runs with another configuration, {} (pid {}): use another --dir, or stop "
                                  "it first",
                                  node.name, options.dir, running->config_file, running->pid));
      starting.process = *running;
    } else {
      auto found = check_start(config, node.name);
      if (auto foreign = found.empty() ? std::nullopt : explain_non_member(config, node)) {
        left_out.push_back(std::move(*foreign));
        continue;
      }
      problems.insert(problems.end(), found.begin(), found.end());
    }
    nodes.push_back(std::move(starting));
  }
  complain(options.file, problems);
  if (!problems.empty())
    return exit_usage;
  if (nodes.empty() && left_out.empty())
    return misused(fmt::format("none of the nodes of {} has an address of this machine as its host", options.file));
  return exit_ok;
}

bool has_data(const starting_node& node) { return storage::read_identity(node.config->data_dir).record.has_value(); }

/// A node without data asks the others of the file whether their cluster runs; else it founds one. So one of those that
/// have data must answer first.
void wait_for_an_answer(const config::cluster_config& config) {
  constexpr std::chrono::seconds longest{10};
  constexpr std::chrono::milliseconds between{20};
  auto deadline = std::chrono::steady_clock::now() + longest;
  while (!membership_now(config) && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(between);
}

int start(const cluster_options& options, const config::cluster_config& config, std::vector<starting_node>& nodes) {
  const auto file = absolute_file(options.file);
  auto first_without = std::stable_partition(nodes.begin(), nodes.end(), has_data);
  for (auto at = nodes.begin(); at != nodes.end(); ++at) {
    if (at == first_without && at != nodes.begin())
      wait_for_an_answer(config);
    auto& node = *at;
    const auto& name = node.config->name;
    if (node.process.pid != 0) {
      std::cout << fmt::format("{}: already running (pid {})\n", name, node.process.pid);
      continue;
    }
    std::error_code ignored;
    auto size = fs::file_size(log_file(options.dir, name), ignored);
    node.log_before = ignored ? 0 : size;
    auto process = spawn_node(options.dir, file, name);
    if (!process)
      return failed(fmt::format("{}: {}", name, process.error().text));
    node.process = *process;
    node.ours = true;
    std::cout << fmt::format("{}: started (pid {}, log {})\n", name, process->pid, log_file(options.dir, name).string())
              << std::flush;
  }
  return exit_ok;
}

std::string redis_cli(const config::cluster_config& config, const config::node_config& node) {
  bool default_host = node.host == "127.0.0.1" || node.host == "localhost";
  return "redis-cli" + (default_host ? "" : " -h " + node.host) + " -p " + std::to_string(node.resp_port) +
         (config.tls && config.tls->clients == tls::use::require
              ? " --tls --cacert " + tls::files_of(config, node.name).authority
              : "");
}

} // namespace

int cluster_up(const cluster_options& options) {
  auto config = load_or_complain(options.file);
  if (!config)
    return exit_usage;
  std::vector<starting_node> nodes;
  std::vector<std::string> left_out;
  if (int code = plan(options, *config, nodes, left_out); code != exit_ok)
    return code;
  std::error_code error;
  fs::create_directories(options.dir, error);
  if (error)
    return failed(fmt::format("cannot create {}: {}", options.dir, error.message()));
  {
    // Two `up` in one directory must not both start a node. Released when the nodes are started, before they are ready.
    storage::descriptor lock{::open(options.dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    ::flock(lock.get(), LOCK_EX);
    // Once more: somebody else may have started nodes before we held the lock.
    if (int code = plan(options, *config, nodes, left_out); code != exit_ok)
      return code;
    for (const auto& line : left_out)
      std::cout << line << "\n";
    if (int code = start(options, *config, nodes); code != exit_ok)
      return code;
  }
  const auto started = nodes;
  if (int code = wait_until_ready(options, *config, nodes); code != exit_ok)
    return code;
  auto runs = [&](const starting_node& node) { return find_running(options.dir, node.config->name).has_value(); };
  if (nodes.empty() && none_of(started, runs))
    return failed("none of the nodes that were started is a member of the cluster");
  if (nodes.empty() || !options.names.empty())
    return exit_ok;
  if (nodes.size() == config->nodes.size())
    wait_until_complete(nodes);
  std::cout << fmt::format("\nCluster \"{}\" is up. Next:\n  {} set greeting hello\n  {} get greeting\n",
                           config->cluster, redis_cli(*config, *nodes.front().config),
                           redis_cli(*config, *nodes.back().config))
            << fmt::format("  crema cluster status{}\n",
                           options.dir == cluster_options{}.dir ? "" : " --dir " + options.dir);
  return exit_ok;
}

} // namespace crema::cli
