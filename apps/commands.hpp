// The command line: each family of commands adds itself to the parser and, when chosen, leaves what is to be done.
#pragma once

#include "apps/client/parser_fwd.hpp"
#include "config/cluster_config.hpp"

#include <functional>
#include <iostream>
#include <optional>
#include <string>
#include <vector>

namespace crema::cli {

constexpr int exit_ok = 0;
constexpr int exit_failure = 1; ///< It did not work, or the key does not exist.
constexpr int exit_usage = 2;   ///< The command line or the configuration is wrong; nothing was done.

/// Says why on standard error. @returns exit_failure.
inline int failed(const std::string& why) {
  std::cerr << "crema: " << why << "\n";
  return exit_failure;
}

/// Says why on standard error. @returns exit_usage.
inline int misused(const std::string& why) {
  failed(why);
  return exit_usage;
}

/// What the chosen command does. Returns the exit code.
using action = std::function<int()>;

void add_serve_command(CLI::App& app, action& chosen);
/// Regroups the flags of redis-server if the command is `serve`. @param words the command line without the program.
std::vector<std::string> with_redis_flags_regrouped(const CLI::App& app, std::vector<std::string> words);
void add_node_command(CLI::App& app, action& chosen);
void add_rebuild_command(CLI::App& app, action& chosen);
void add_detach_command(CLI::App& app, action& chosen);
void add_cluster_commands(CLI::App& app, action& chosen);
void add_config_commands(CLI::App& app, action& chosen);
void add_config_show(CLI::App& family, action& chosen); // Of add_config_commands.
void add_ctl_commands(CLI::App& app, action& chosen);
void add_backup_command(CLI::App& app, action& chosen);
void add_restore_command(CLI::App& app, action& chosen);
void add_dump_command(CLI::App& app, action& chosen);
void add_load_command(CLI::App& app, action& chosen);
void add_import_command(CLI::App& app, action& chosen);
void add_kv_commands(CLI::App& app, action& chosen);
void add_explain_command(CLI::App& app, action& chosen);
void add_sim_command(CLI::App& app, action& chosen);
void add_tls_commands(CLI::App& app, action& chosen);

/// Runs `crema` with these arguments in this process. @returns the exit code.
int run_command(std::vector<std::string> words);

/// Loads a configuration, or prints all its problems on standard error.
std::optional<config::cluster_config> load_or_complain(const std::string& file);
void complain(const std::string& file, const std::vector<config::problem>& problems);
/// Says on standard error if the configuration has no such node.
bool has_node_or_complain(const config::cluster_config& config, const std::string& name);
/// "n1, n2, n3"
std::string node_names(const config::cluster_config& config);

} // namespace crema::cli
