// crema: the one binary. Each family of subcommands has a file of its own; run_node.cpp is the node itself.
#include "apps/commands.hpp"
#include "apps/usage/command_line.hpp"
#include "apps/usage/completion.hpp"
#include "apps/usage/help.hpp"
#include "apps/usage/option_facts.hpp"
#include "apps/usage/usage_error.hpp"
#include "gateway/wire/command_table.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cstdio>
#include <exception>
#include <iostream>

namespace {

using namespace crema::cli;

/// Parses the line, which sets `chosen`, and runs that.
int run_line(CLI::App& app, const command_line& line, const action& chosen) {
  if (line.unknown)
    return misused(explain_unknown_word(*line.command, *line.unknown));
  try {
    std::vector<std::string> words{line.arguments.rbegin(), line.arguments.rend()}; // CLI11 takes them in reverse.
    words.insert(words.end(), line.head.rbegin(), line.head.rend());
    app.parse(words);
  } catch (const CLI::CallForHelp&) {
    std::cout << help_of(*line.command);
    return exit_ok;
  } catch (const CLI::CallForVersion& version) {
    return app.exit(version);
  } catch (const CLI::ParseError& error) {
    if (commands_of(*line.command).empty())
      return misused(explain_parse_error(*line.command, error.what()));
    std::cerr << help_of(*line.command); // The command is missing.
    return exit_usage;
  }
  return chosen();
}

int parse_and_run(int argc, char** argv) {
  CLI::App app{"crema: a distributed key-value store", "crema"};
  app.set_version_flag("--version", "crema " CREMA_VERSION)->description("Print the version");
  app.require_subcommand(1);
  app.footer(
      "Example:\n  crema cluster up config/three-nodes.json && crema put greeting hello && crema get greeting\n\n"
      "Exit codes: 0 done, 1 failed or key not found, 2 wrong usage or configuration.\n"
      "'crema help COMMAND' describes a command.");
  action chosen;
  add_serve_command(app, chosen);
  add_node_command(app, chosen);
  add_cluster_commands(app, chosen);
  add_config_commands(app, chosen);
  add_ctl_commands(app, chosen);
  add_rebuild_command(app, chosen);
  add_detach_command(app, chosen);
  add_kv_commands(app, chosen);
  add_explain_command(app, chosen);
  add_dump_command(app, chosen);
  add_load_command(app, chosen);
  add_import_command(app, chosen);
  add_backup_command(app, chosen);
  add_restore_command(app, chosen);
  add_tls_commands(app, chosen);
  add_sim_command(app, chosen);
  auto* reference = app.add_subcommand("commands", "List the Redis commands that a node serves, in Markdown");
  reference->footer("Example:\n  crema commands | grep INCR");
  reference->callback([&] {
    chosen = [] {
      std::cout << crema::gateway::resp::command_reference();
      return exit_ok;
    };
  });
  auto* version = app.add_subcommand("version", "Print the version");
  version->footer("Example:\n  crema version");
  version->callback([&] {
    chosen = [] {
      std::cout << "crema " CREMA_VERSION "\n";
      return exit_ok;
    };
  });
  add_shorthands(app);

  std::vector<std::string> words{argv + std::min(argc, 1), argv + argc};
  if (!words.empty() && words.front() == "__complete") {
    std::cout << completions_of(app, {words.begin() + 1, words.end()});
    return exit_ok;
  }
  return run_line(app, read_command_line(app, with_redis_flags_regrouped(app, std::move(words))), chosen);
}

} // namespace

int crema::cli::run_command(std::vector<std::string> words) {
  words.insert(words.begin(), "crema");
  std::vector<char*> arguments(words.size() + 1, nullptr);
  std::transform(words.begin(), words.end(), arguments.begin(), [](std::string& word) { return word.data(); });
  return parse_and_run(static_cast<int>(words.size()), arguments.data());
}

int main(int argc, char** argv) {
  int code = exit_failure;
  try {
    code = parse_and_run(argc, argv);
  } catch (const std::exception& error) {
    std::cerr << "crema: " << error.what() << "\n";
  }
  // A full disk behind standard output must not look like success.
  std::cout.flush();
  if (code == exit_ok && (!std::cout || std::fflush(stdout) != 0))
    return failed("cannot write to standard output");
  return code;
}
