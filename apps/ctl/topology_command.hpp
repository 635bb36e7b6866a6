// crema ctl plan, apply, commit, cancel, pause, resume, jobs, ring, bucket
#pragma once

#include "apps/client/parser_fwd.hpp"
#include "apps/ctl/ctl_client.hpp"

#include <functional>
#include <memory>

namespace crema::cli {

/// Adds a command with the options that all of `crema ctl` have.
using add_ctl_command =
    std::function<CLI::App*(const char* name, const char* what, int (*run)(const ctl_options& options))>;

void add_topology_commands(const add_ctl_command& add, const std::shared_ptr<ctl_options>& options);
void add_apply_command(const add_ctl_command& add, const std::shared_ptr<ctl_options>& options);
void add_bucket_command(const add_ctl_command& add, const std::shared_ptr<ctl_options>& options);
void add_acl_command(const add_ctl_command& add, const std::shared_ptr<ctl_options>& options);
void add_password_command(const add_ctl_command& add, const std::shared_ptr<ctl_options>& options);

/// KV.TOPOLOGY with these words, and its answer. @returns nothing, and says why, if it was not carried out.
std::optional<answer> topology_order_at(const ctl_options& options, const std::vector<std::string>& words);
/// Plans changes, given as JSON, and prints the plan. @returns the exit code.
int show_plan(const ctl_options& options, const std::string& changes);

constexpr std::chrono::seconds commit_timeout{30}; ///< Nodes try for 15 s to find a majority.
/// @param plan its id; older releases give none.
std::vector<std::string> commit_command(const std::string& plan);
/// Makes a new plan. @returns nothing, and says why, if that fails.
using plan_again_fn = std::function<std::optional<answer>()>;
/// Nodes that have just been started for the first time cannot vote yet: they are waited for.
/// @param plan_again if set, is called before another try when a different change came first.
std::optional<answer> commit_at(const ctl_options& options, std::string plan, const plan_again_fn& plan_again = {});
/// Waits a few seconds until all members know the epoch, so that any of them shows the change.
/// @returns the members that do not know it.
std::vector<std::string> wait_until_known(const std::vector<address>& nodes, uint64_t epoch);
/// Asks on the terminal. @returns true for a yes.
bool is_confirmed(const std::string& question);
struct agreed_change {
  nlohmann::json plan;
  uint64_t epoch = 0;
  std::vector<std::string> unaware; ///< Members that do not know it yet.
};
/// Plans changes, as JSON, and commits them. @returns nothing, and says why, if they are refused.
std::optional<agreed_change> change_at_once(const ctl_options& options, const std::string& changes);
/// Changes in words as JSON for PLAN. @returns nothing, and says why, if they are not understood.
std::optional<std::string> changes_in_words(const std::vector<std::string>& words);

} // namespace crema::cli
