#include "apps/backup/backup_report.hpp"

#include "apps/backup/damage_check.hpp"
#include "apps/ctl/status_table.hpp"
#include "base/containers.hpp"
#include "base/text.hpp"
#include "config/json_text.hpp"
#include "protocol/topology/topology_costs.hpp"

#include <fmt/format.h>

#include <iostream>

namespace crema::cli {

namespace {

using nlohmann::ordered_json;

ordered_json described(const backup_point& x) {
  auto buckets = ordered_json::array();
  for (const auto& b : x.buckets)
    buckets.push_back({{"name", b.name()}, {"keys", b.keys}, {"full", b.whole}, {"may_lack_keys", b.may_lack_keys()}});
  return {{"backup", x.number},
          {"state", x.complete && !x.is_partial() ? "complete" : state_of(x)},
          {"missing_nodes", lacking_nodes_of(x)},
          {"marks", marks_of(x)},
          {"cluster", x.cluster},
          {"begun_ms", x.begun_ms},
          {"ended_ms", x.ended_ms},
          {"keys", x.keys()},
          {"bytes", x.bytes()},
          {"buckets", std::move(buckets)}};
}

void print_json(ordered_json tree, const failures& errors) {
  tree["errors"] = errors.shown();
  std::cout << json_text(tree) << "\n";
}

/// A run that continues an interrupted one needs no --full, because that one has begun anew.
void tell_how_to_go_on(const backup_options& o, const backup_summary& summary) {
  auto options = same_options(o);
  if (!o.buckets.empty())
    options += " --bucket " + shell_word(joined(o.buckets, ","));
  if (o.keep > 0)
    options += fmt::format(" --keep {}", o.keep);
  if (o.full && summary.point.bytes() == 0)
    options += " --full";
  std::cerr << fmt::format(
      "{} backups are as they were, and {} keys need not be read again; to go on: crema backup {}{}\n",
      summary.pruned.has_removed ? "the remaining" : "earlier", summary.changed, shell_word(o.directory), options);
}

void tell_result(const backup_summary& summary) {
  const auto& x = summary.point;
  auto since =
      summary.continues != 0 ? fmt::format(", beyond what the interrupted backup {} has read", summary.continues) : "";
  std::cout << fmt::format("backup {} is {}: {} keys, of which {} are new or changed, and {} gone{}; {} written\n",
                           x.number, harmless(state_of(x)), x.keys(), summary.changed, summary.gone, since,
                           protocol::bytes_in_words(x.bytes()));
  for (const auto& note : notes_of(x))
    std::cout << harmless(note) << "\n";
  for (auto number : summary.pruned.spared)
    std::cout << fmt::format("backup {} is kept, because the newer ones may lack something that it has\n", number);
}

void tell_newest(const backup_point& x) {
  std::cout << fmt::format(
      "the newest complete, intact backup was begun at {}, and has {}{} keys of the cluster {}{}\n",
      moment_in_words(x.begun_ms), x.has_estimates() ? "about " : "", x.keys(), harmless(x.cluster),
      x.left_out.empty() ? "" : ", without " + harmless(joined(x.left_out)));
  if (auto exceptions = exceptions_of(x); !exceptions.empty())
    std::cout << fmt::format("that backup is complete except for {}\n", harmless(exceptions));
}

bool is_damage(const std::string& finding) {
  return finding.contains(" is damaged") || finding.contains(" is missing");
}

bool is_running(const archive& backups, const backup_point& x) {
  return !x.complete && &x == &backups.points().back() && backups.target().has_other_writer();
}

/// What is wrong with the files of each backup that was examined, by its number.
using findings = std::map<uint64_t, std::vector<std::string>>;

/// A list stays quick, so it examines only the newest backups, as far as that is cheap.
findings examine(archive& backups, const backup_options& options) {
  damage_check check{backups, options.quiet};
  findings found;
  for (auto x = backups.points().rbegin(); x != backups.points().rend(); ++x) {
    if (!x->complete)
      continue;
    auto damages = options.check ? check.of(*x) : check.if_cheap(*x);
    if (!damages)
      break;
    found[x->number] = std::move(*damages);
  }
  return found;
}

/// The state that replaces the one with which the run has ended, or empty.
std::string present_state(const archive& backups, const findings& found, const backup_point& x) {
  if (auto own = found.find(x.number); own != found.end() && !own->second.empty())
    return any_of(own->second, is_damage) ? "damaged" : "unreadable";
  return is_running(backups, x) ? "running" : "";
}

void print_list(const archive& backups, const findings& found) {
  std::vector<std::vector<std::string>> rows{
      {"backup", "begun", "took", "cluster", "buckets", "keys", "added", "state"}};
  std::string marks;
  uint64_t last_unread = 0;
  for (const auto& x : backups.points()) {
    auto state = present_state(backups, found, x);
    if (auto own = found.find(x.number); own == found.end() && x.complete)
      last_unread = x.number;
    else if (own != found.end() && !own->second.empty())
      marks += fmt::format("backup {}: {}\n", x.number, harmless(own->second.front()));
    rows.push_back({std::to_string(x.number), moment_in_words(x.begun_ms),
                    x.ended_ms < x.begun_ms ? "-" : format_duration(x.ended_ms - x.begun_ms), x.cluster,
                    std::to_string(x.buckets.size()),
                    x.complete ? (x.has_estimates() ? "~" : "") + std::to_string(x.keys()) : "-",
                    protocol::bytes_in_words(x.bytes()),
                    !state.empty() ? state : state_of(x) + (x.complete ? "" : ": the next one uses what it has")});
    for (const auto& mark : marks_of(x))
      marks += fmt::format("backup {}: {}\n", x.number, harmless(mark));
  }
  if (last_unread != 0)
    marks += fmt::format("the files up to backup {} were not read: --check verifies them\n", last_unread);
  std::cout << format_table(rows) << (marks.empty() ? "" : "\n") << marks;
}

} // namespace

int report_run(const backup_options& options, const backup_summary& summary) {
  const auto& point = summary.point;
  auto code = summary.errors.tell();
  if (point.number != 0 && !point.complete)
    tell_how_to_go_on(options, summary);
  if (point.complete && point.is_partial())
    code = failed(fmt::format("backup {} lacks what could not be read, and is marked as partial", point.number));
  for (const auto& warning : point.complete ? warnings_of(point) : std::vector<std::string>{})
    std::cerr << "warning: " << harmless(warning) << "\n";
  if (summary.pruned.is_postponed)
    std::cerr << "warning: older backups stay until the next run, because a restore or check is reading them\n";
  if (options.json && point.number == 0) {
    print_json({{"state", "failed"}}, summary.errors);
  } else if (options.json) {
    auto tree = described(point);
    tree.update({{"changed", summary.changed}, {"gone", summary.gone}});
    print_json(std::move(tree), summary.errors);
  } else if (point.complete && !options.quiet) {
    tell_result(summary);
  }
  return code;
}

int report_backups(const backup_options& options) {
  archive backups;
  failures errors;
  auto all = ordered_json::array();
  auto is_open = backups.open(options.directory, archive::use::read);
  if (!is_open)
    errors.add(backups.error());
  else if (options.check && backups.complete_ones().empty())
    errors.add("there is no complete backup");
  for (const auto& [number, what] : backups.damaged())
    errors.add(what);
  for (const auto& [number, what] : backups.damaged())
    std::cerr << fmt::format(
        "backup {} stays until --keep passes it: put its backup.json back from a copy, or delete {}\n", number,
        backups.target().path_of(folder_of(number)));
  auto found = is_open ? examine(backups, options) : findings{};
  for (size_t i = 0; is_open && i < backups.points().size(); ++i) {
    const auto& x = backups.points()[i];
    all.push_back(described(x));
    if (auto state = present_state(backups, found, x); !state.empty())
      all.back()["state"] = state;
    auto tells = options.check && !options.quiet && !options.json;
    if (tells && !x.complete && i + 1 == backups.points().size())
      std::cout << fmt::format("backup {} is {}, and cannot be restored\n", x.number,
                               is_running(backups, x) ? "running" : "interrupted");
    if (!found.contains(x.number))
      continue;
    const auto& damages = found.at(x.number);
    all.back()["damage"] = damages;
    if (!options.check)
      continue;
    for (const auto& what : damages)
      errors.add(fmt::format("backup {}: {}", x.number, what));
    if (tells)
      std::cout << fmt::format("backup {} {}\n", x.number,
                               damages.empty() ? harmless(soundness_of(x)) : "has failed the check");
  }
  auto intact = std::find_if(found.rbegin(), found.rend(), [&backups](const auto& x) {
    return x.second.empty() && !backups.find(x.first)->is_partial();
  });
  if (auto tells = options.check && !options.json && !options.quiet; tells && intact != found.rend())
    tell_newest(*backups.find(intact->first));
  else if (tells && !found.empty())
    std::cout << "no backup that was checked is both complete and intact\n";
  if (options.json)
    print_json({{"backups", std::move(all)}}, errors);
  else if (options.list && is_open)
    print_list(backups, found);
  return errors.tell();
}

} // namespace crema::cli
