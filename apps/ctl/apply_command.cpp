// crema ctl apply: makes the cluster what a configuration file says. With --yes it is idempotent, and meant for
// scripts.
#include "apps/commands.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/ctl/topology_command.hpp"
#include "apps/ctl/topology_table.hpp"
#include "apps/transfer/cluster_reach.hpp"
#include "base/error_words.hpp"
#include "config/topology_difference.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <iostream>
#include <thread>

#include <unistd.h>

namespace crema::cli {

namespace {

struct apply_result {
  const char* word;
  int exit_code;
  bool may_pass; ///< With time, so --wait looks again.
};
constexpr int exit_unchanged = 3; ///< With --detailed-exit-code.
constexpr apply_result is_done{"done", exit_ok, false}, is_unchanged{"unchanged", exit_ok, false},
    is_refused{"refused", exit_failure, false}, needs_force{"needs-force", 4, true}, needs_retry{"retry", 5, true};

class apply_run {
public:
  apply_run(const ctl_options& options, const config::cluster_config& wanted) : options_(options), wanted_(wanted) {}

  int run() {
    constexpr std::chrono::milliseconds between{250};
    constexpr std::chrono::seconds usual_patience{
        10}; // For races with other changes, and nodes that have just started.
    auto end =
        std::chrono::steady_clock::now() + (options_.wait ? std::chrono::seconds{options_.timeout_s} : usual_patience);
    for (;; std::this_thread::sleep_for(between)) {
      auto found = look();
      if (!found && !options_.yes)
        return show_difference();
      if (!found)
        found = change();
      if (found && (!found->may_pass || (!options_.wait && (job_runs_ || !options_.yes))))
        return tell(*found);
      if (std::chrono::steady_clock::now() >= end)
        return tell(found.value_or(needs_retry));
    }
  }

private:
  /// @returns nothing if no change is under way, and difference_ says what is to be done.
  std::optional<apply_result> look() {
    auto shown = ask_at(where_, {"KV.TOPOLOGY", "SHOW"}, why_);
    auto status = shown ? ask_at({shown->from}, {"KV.STATUS"}, why_) : std::nullopt;
    if (!status)
      return options_.yes && !why_.contains("permissions") && !why_.contains("password") ? needs_retry : is_refused;
    node_ = shown->from;
    status_ = std::move(status->tree);
    job_runs_ = shown->tree.value("job", nlohmann::json{}).is_object();
    if (job_runs_) {
      auto blocked = text_in(status_, "blocked");
      why_ = "a change is under way: " + (blocked.empty() ? format_progress(shown->tree) : blocked);
      return blocked.empty() ? needs_retry : needs_force;
    }
    if (why_ = why_outdated(status_); !why_.empty()) {
      if (options_.yes) {
        std::ranges::rotate(where_, where_.begin() + (where_.size() > 1 ? 1 : 0)); // Another node may know better.
        return needs_retry;
      }
      std::cerr << "warning: " << harmless(why_) << "\n";
    }
    auto compared = config::topology_difference_of(wanted_, shown->tree, options_.drop);
    if (auto* no = std::get_if<protocol::refused>(&compared)) {
      why_ = no->why;
      return is_refused;
    }
    difference_ = std::get<config::topology_difference>(std::move(compared));
    return std::nullopt;
  }

  /// Scripts compare the output, so only a terminal gets this note.
  void tell_scope() const {
    if (!options_.json && ::isatty(STDERR_FILENO) != 0)
      std::cerr << "only members and buckets were compared: a node reads its other settings when it starts\n";
  }

  int show_difference() {
    tell_notes();
    if (!difference_.changes.empty())
      return show_plan(options_, dump(difference_.changes));
    // A `commit` that follows must not carry out somebody else's plan. Older releases refuse this, and cannot be told.
    ask_at({node_}, {"KV.TOPOLOGY", "PLAN", "[]"}, why_);
    std::cout << (options_.json ? dump(nullptr) : "the cluster is as the file says\n");
    tell_scope();
    return options_.detailed_exit_code ? exit_unchanged : exit_ok;
  }

  /// @returns nothing if a change was committed: the next look tells how far it is.
  std::optional<apply_result> change() {
    if (difference_.changes.empty())
      return changed_ ? is_done : is_unchanged;
    for (const auto& member : list_in(status_, "members"))
      if (auto name = text_in(member, "name");
          text_in(member, "state") == "down" && wanted_.find_node(name) == nullptr) {
        why_ = fmt::format("{0} is down, and cannot hand over its data: start it, or if it is gone for good: crema ctl "
                           "plan remove {0}",
                           name);
        return needs_force;
      }
    auto planned = ask_at({node_}, {"KV.TOPOLOGY", "PLAN", dump(difference_.changes)}, why_);
    if (!planned)
      return why_.contains(phrase::become_member) || was_overtaken() ? needs_retry : is_refused;
    if (!ask_at({node_}, commit_command(text_in(planned->tree, "id")), why_, commit_timeout)) {
      changed_ = changed_ || why_.contains(phrase::outcome_unknown);
      return why_.contains(phrase::force_epoch) ? needs_force : needs_retry;
    }
    changed_ = true;
    tell_committed(planned->tree);
    why_ = "the change is committed but has not finished";
    return std::nullopt;
  }

  /// Tells a refusal from a node that has gone away or has begun another change since the last look.
  bool was_overtaken() const {
    std::string why;
    auto shown = ask_at({node_}, {"KV.TOPOLOGY", "SHOW"}, why);
    return !shown || shown->tree.value("job", nlohmann::json{}).is_object();
  }

  /// Scripts compare the standard output, so the list goes to standard error.
  static void tell_committed(const nlohmann::json& plan) {
    auto changes = texts_in(plan, "changes");
    for (const auto& change : changes.empty() ? texts_in(plan, "bucket_changes") : changes)
      std::cerr << "committed: " << harmless(change) << "\n";
  }

  void tell_notes() const {
    if (!options_.json)
      for (const auto& note : difference_.notes)
        std::cout << harmless(note) << "\n";
  }

  int tell(const apply_result& result) const {
    auto is_good = result.exit_code == exit_ok;
    tell_notes();
    if (options_.json && (options_.yes || result.may_pass))
      std::cout << dump({{"result", result.word},
                         {"changed", changed_},
                         {"epoch", number_in(status_, "epoch")},
                         {"why", is_good ? "" : why_},
                         {"notes", difference_.notes}});
    else if (is_good)
      std::cout << result.word << ": the cluster is as the file says\n";
    if (is_good)
      tell_scope();
    if (!is_good)
      failed(harmless(result.may_pass ? result.word + (": " + why_) : why_));
    return is_good && !changed_ && options_.detailed_exit_code ? exit_unchanged : result.exit_code;
  }

  const ctl_options& options_;
  const config::cluster_config& wanted_;
  std::vector<address> where_ = options_.where;
  address node_; ///< That has answered last.
  nlohmann::json status_ = nlohmann::json::object();
  config::topology_difference difference_;
  bool job_runs_ = false, changed_ = false;
  std::string why_;
};

int apply(const ctl_options& options) {
  auto loaded = config::load_config(options.file);
  for (const auto& p : loaded.problems)
    failed(config::to_string(options.file, p));
  return loaded.config ? apply_run{options, *loaded.config}.run() : exit_usage;
}

} // namespace

void add_apply_command(const add_ctl_command& add, const std::shared_ptr<ctl_options>& options) {
  auto* command = add("apply", "Show how the cluster differs from a file; with --yes, apply the file", apply);
  command->add_option("FILE", options->file, "The desired configuration")->required();
  command->add_flag("--drop", options->drop, "Also drop buckets that the file does not name");
  auto* yes = command->add_flag("--yes", options->yes, "Plan and commit in one step");
  auto* wait = command->add_flag("--wait", options->wait, "Wait until the cluster matches the file")->needs(yes);
  command->add_option("--timeout", options->timeout_s, "Seconds to wait")->capture_default_str()->needs(wait);
  command->add_flag("--detailed-exit-code", options->detailed_exit_code, "Return 3 if nothing had to change");
  command->footer(
      "Compares buckets, and nodes with their zones, weights and groups. Nodes that are not in the file leave.\nNew "
      "nodes must already be running (crema node --join).\nExit codes, and the field `result` of --json: 0 "
      "done "
      "or unchanged; 1 refused; 4 needs-force: a required member is down,\nso start or remove it; 5 retry: the change "
      "has not finished, so run the same command again.\nExample:\n  crema ctl apply cluster.json --yes "
      "--wait --timeout 600");
}

} // namespace crema::cli
