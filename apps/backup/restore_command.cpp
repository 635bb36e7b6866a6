// crema restore: writes what `crema backup` has saved into a cluster, of whatever size.
#include "apps/backup/moment.hpp"
#include "apps/backup/restore_run.hpp"
#include "apps/commands.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "apps/usage/option_facts.hpp"
#include "base/whole_number.hpp"

#include <CLI/CLI.hpp>

namespace crema::cli {

namespace {

/// Only the report goes to standard output. The text for people goes to standard error meanwhile.
int restore_with_report(restore_run& run) {
  auto* output = std::cout.rdbuf(std::cerr.rdbuf());
  auto code = run.run();
  std::cout.rdbuf(output);
  std::cout << dump(run.report());
  return code;
}

void choose_moment(const std::string& text, restore_options& options) {
  options.at = protocol::parse_whole<uint64_t>(text.substr(text.starts_with('+') ? 1 : 0)).value_or(0);
  options.at_ms = options.at == 0 ? parse_moment_ms(text, ms_since_1970()) : std::nullopt;
  if (options.at == 0 && !options.at_ms)
    throw CLI::ValidationError{"--at", std::string{"neither a time nor the number of a backup (allowed: a number that "
                                                   "crema backup --list shows, or a time such as "} +
                                           moments_allowed + ")"};
}

int restore(const restore_options& options) {
  if (!options.into.empty() && options.bucket.empty())
    return failed("--into needs --bucket: which one is it?"), exit_usage;
  watch_for_interrupts();
  archive backups;
  if (!backups.open(options.directory, archive::use::read)) {
    if (options.json)
      std::cout << dump({{"result", "refused"}, {"errors", nlohmann::json::array({backups.error()})}});
    return failed(backups.error());
  }
  restore_run run{options, backups};
  return options.json ? restore_with_report(run) : run.run();
}

} // namespace

void add_restore_command(CLI::App& app, action& chosen) {
  auto options = std::make_shared<restore_options>();
  auto* command =
      app.add_subcommand("restore", "Write a backup into a cluster, which may have another number of nodes");
  command
      ->add_option("DIRECTORY", options->directory, "Where crema backup has saved it: a folder or s3://BUCKET/PREFIX")
      ->required();
  refusing_empty(add_transfer_options(*command, *options,
                                      "Only this bucket or db (default: all, with users and function libraries)"));
  command
      ->add_option_function<std::string>(
          "--at", [options](const std::string& text) { choose_moment(text, *options); },
          "A time, such as 14:02 or '10 minutes ago', or the number of a backup from crema backup --list (default: the "
          "newest)")
      ->type_name("TIME|NUMBER");
  refusing_empty(command->add_option("--into", options->into, "The bucket or db that gets the keys of --bucket"))
      ->type_name("BUCKET");
  command->add_flag("--overwrite", options->overwrite,
                    "Also into buckets that have keys: those that the backup has are replaced, others stay");
  command
      ->add_flag("--missing", options->missing, "Write only the keys that the cluster lacks, and no users or settings")
      ->excludes("--overwrite");
  command
      ->add_flag("--writers-stopped", options->writers_stopped,
                 "Confirm that no client writes, which --missing needs for eventual and causal buckets")
      ->needs("--missing");
  command
      ->add_flag("--exact", options->exact,
                 "Make the buckets equal to the backup: replace its keys, and remove all others. It asks first")
      ->excludes("--overwrite")
      ->excludes("--missing");
  command->add_flag("--yes", options->yes, "With --exact: do not ask")->needs("--exact");
  command->add_flag("--json", options->json, "Print the outcome as one line of JSON");
  command->add_flag("--dry-run", options->dry_run, "Check everything, say what would be done, and do nothing");
  command
      ->add_option("--skip", options->skip,
                   "Continue a restore that ended early: leave out so many keys, as it has said")
      ->each([options](const std::string&) { options->is_resumed = true; });
  command->footer(
      "Buckets that the cluster lacks are created. Nothing is changed if a file is damaged, a bucket has keys "
      "already,\nor the keys have no room.\nExamples:\n  crema restore /backups/shop --address 10.0.0.1:6401\n"
      "  crema restore /backups/shop --at 12 --missing\n"
      "  crema restore /backups/shop --at 14:02 --bucket carts --exact\n"
      "  crema restore /backups/shop --at 12 --bucket carts --into carts-before");
  command->callback([options, &chosen] { chosen = [options] { return restore(*options); }; });
}

} // namespace crema::cli
