// crema backup: all buckets with their keys into a directory, while the cluster runs. The first run writes everything,
// each later one what has changed.
#include "apps/backup/backup_follower.hpp"
#include "apps/backup/backup_report.hpp"
#include "apps/backup/backup_run.hpp"
#include "apps/backup/damage_check.hpp"
#include "apps/backup/moment.hpp"
#include "apps/backup/outcome_report.hpp"
#include "apps/backup/thinning.hpp"
#include "apps/commands.hpp"
#include "apps/transfer/interrupt.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <iostream>
#include <system_error>

#include <sys/stat.h>

namespace crema::cli {

namespace {

bool has_met_full_disk(const backup_summary& summary) {
  return summary.point.number != 0 && any_of(summary.errors.shown(), [](const std::string& x) {
           return x.contains(std::generic_category().message(ENOSPC));
         });
}

int make_backup(const backup_options& options) {
  if (options.directory == "list" || options.directory == "check")
    std::cerr << fmt::format("warning: this makes a backup in ./{0}; did you mean `crema backup DIRECTORY --{0}`?\n",
                             options.directory);
  backup_summary summary;
  archive backups;
  damage_check check{backups, options.quiet};
  auto prune = [&]() -> result<void> {
    CREMA_TRY(summary.pruned, backups.reload() ? keep_newest(backups, check, options.keep) : fail(backups.error()));
    return {};
  };
  if (backups.open(options.directory, archive::use::write))
    backup_run{options, backups, check, summary}.run();
  else
    summary.errors.add(backups.error());
  if (options.keep > 0 && summary.point.complete) {
    if (auto done = prune(); !done)
      summary.errors.add("the backup is saved, but older ones were not removed: " + done.error().text);
  } else if (options.keep > 0 && has_met_full_disk(summary)) {
    auto done = prune();
    summary.errors.add(!done ? "older backups were not removed either: " + done.error().text
                       : summary.pruned.has_removed
                           ? "--keep has now removed older backups, so the next run may have room"
                           : "a lower --keep makes room if a newer backup was made with --full");
  }
  auto code = report_run(options, summary);
  if (backups.is_in_use()) // The other run reports its own outcome.
    return code;
  if (!counts_for_status(options.buckets, summary.point)) {
    if (options.late_after_s)
      std::cerr << "--late-after has no effect, because the cluster's status shows only runs that have all buckets\n";
    return code;
  }
  report_outcome(options.nodes, summary.point, options.late_after_s);
  return code;
}

int backup(const backup_options& options) {
  if (options.list && options.check)
    return misused("--list and --check are two things (allowed: one at a time)");
  if ((options.list || options.check) && (options.full || !options.buckets.empty()))
    return misused("--full and --bucket apply to a new backup (allowed: without --list and --check)");
  ::umask(S_IRWXG | S_IRWXO); // What is in a backup is nobody else's business.
  watch_for_interrupts();
  if (options.follow)
    return follow_with_backups(options);
  return options.list || options.check ? report_backups(options) : make_backup(options);
}

/// Turns a duration into seconds. A number without a unit is seconds already.
CLI::Validator seconds_between(uint64_t min_s, uint64_t max_s, const std::string& range) {
  auto convert = [=](std::string& text) -> std::string {
    auto has_unit = text.find_first_not_of("+0123456789 ") != std::string::npos;
    auto ms = parse_duration_ms(text.substr(text.starts_with('+') ? 1 : 0) + (has_unit ? "" : "s"));
    if (!ms || *ms / 1000 < min_s || *ms / 1000 > max_s)
      return "\"" + text + "\" is not a duration from " + range +
             " (allowed: a number with s, m, h, d or w, as in 1h30m)";
    text = std::to_string(*ms / 1000);
    return "";
  };
  return {convert, ""};
}

} // namespace

void add_backup_command(CLI::App& app, action& chosen) {
  auto options = std::make_shared<backup_options>();
  auto* command =
      app.add_subcommand("backup", "Save all buckets, keys and users in a directory, while the cluster runs");
  command
      ->add_option("DIRECTORY", options->directory,
                   "Where this cluster's backups are: a directory, or s3://BUCKET/PREFIX")
      ->required();
  add_transfer_options(*command, *options, "");
  command
      ->add_option("--keep", options->keep, "Remove old backups, some at a time; at least so many stay (default: all)")
      ->check(CLI::Range(1, 1'000'000));
  command->add_option("--bucket", options->buckets, "Save only these buckets, by name or db (default: all)")
      ->type_name("NAME[,...]")
      ->allow_extra_args(false)
      ->delimiter(',');
  command->add_flag("--full", options->full, "Read and store all keys, and build on no earlier backup");
  command
      ->add_option("--late-after", options->late_after_s,
                   "Warn when the last complete backup is older, such as 90m or 8d; 0: never (default: as before, or "
                   "26h; with --follow at most 5m)")
      ->transform(seconds_between(0, uint64_t{3650} * 86'400, "0 to 3650d"))
      ->type_name("TIME");
  command->add_flag("--json", options->json, "Print the result as JSON");
  command->add_flag("--list", options->list, "Show what backups there are, and do nothing else");
  command->add_flag("--check", options->check, "Only verify the backup's checksums");
  command
      ->add_flag("--follow", options->follow, "Keep running, and add a backup every few seconds from the change feeds")
      ->excludes("--list")
      ->excludes("--check")
      ->excludes("--keep");
  command->add_option("--every", options->every_s, "With --follow: the time between two backups (default: 5s)")
      ->transform(seconds_between(1, 86'400, "1s to 1d"))
      ->type_name("TIME")
      ->needs("--follow");
  command
      ->add_option("--keep-for", options->keep_for,
                   "With --follow: how long all backups stay, and one per minute, hour and day (default: 1h,1d,7d,30d)")
      ->type_name("AGE,AGE,AGE,AGE")
      ->allow_extra_args(false)
      ->delimiter(',')
      ->needs("--follow");
  command->footer(
      "The first run saves everything. Each later one reads and adds only what has changed, and makes a backup of "
      "its own:\n`crema restore` puts any of them back. What is interrupted goes on with the next run.\n"
      "A run that cannot read everything saves the rest, marks the backup as partial, and exits with 1.\n"
      "Examples:\n  crema backup /backups/shop\n  crema backup /backups/shop --keep 30\n"
      "  crema backup /backups/shop --follow\n  crema backup /backups/shop --list");
  command->callback([options, &chosen] { chosen = [options] { return backup(*options); }; });
}

} // namespace crema::cli
