#include "apps/ctl/shard_command.hpp"

#include "apps/commands.hpp"
#include "apps/ctl/progress_line.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/ctl/topology_command.hpp"
#include "apps/ctl/topology_table.hpp"
#include "base/error_words.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <thread>
#include <unistd.h>
#include <utility>

namespace crema::cli {

namespace {

/// @returns null if the topology has no bucket with this name or db.
nlohmann::json bucket_called(const nlohmann::json& topology, const std::string& name_or_db) {
  for (auto& b : list_in(topology, "buckets"))
    if (text_in(b, "name") == name_or_db || text_in(b, "db") == name_or_db)
      return std::move(b);
  return nullptr;
}

/// Follows the sharding of one bucket until it ends, through whichever member answers.
class sharding_watch {
public:
  /// @param epoch an epoch in which the job runs. Answers from earlier ones are ignored.
  sharding_watch(const ctl_options& options, const answer& shown, std::string bucket, uint64_t epoch)
      : options_(options), nodes_{shown.from}, bucket_(std::move(bucket)), epoch_(epoch) {
    learn_members(shown.tree);
  }

  int run() {
    constexpr std::chrono::milliseconds between{200};
    for (;; std::this_thread::sleep_for(between)) {
      if (std::string why; !look(why))
        return end("unknown", "no member answers, but the job goes on when they are back: " + why);
      const auto& job = field_in(now_, "sharding");
      if (text_in(job, "bucket") != bucket_)
        return conclude();
      if (text_in(job, "failed") == "true")
        return end("failed", fmt::format("the sharding of bucket {} has stopped: {} (`crema ctl resume` tries again, "
                                         "and `crema ctl cancel` gives up)",
                                         bucket_, text_in(job, "note")));
      if (!options_.json)
        line_.show(format_sharding_progress(now_));
    }
  }

private:
  void learn_members(const nlohmann::json& topology) {
    for (const auto& m : members_in(topology))
      if (!contains(nodes_, m.where))
        nodes_.push_back(m.where);
  }

  /// Moves on to the next member unless this one has news: it may be cut off from the others.
  bool look(std::string& why) {
    constexpr std::chrono::seconds patience{60}, timeout{2};
    constexpr std::chrono::milliseconds between{100};
    for (auto end = std::chrono::steady_clock::now() + patience; std::chrono::steady_clock::now() < end;
         std::this_thread::sleep_for(between)) {
      auto told = ask_at({nodes_.front()}, {"KV.TOPOLOGY", "SHOW"}, why, timeout);
      auto is_current = told && number_in(told->tree, "epoch") >= epoch_;
      if (!is_current || field_in(told->tree, "sharding") == field_in(now_, "sharding"))
        std::rotate(nodes_.begin(), nodes_.begin() + 1, nodes_.end());
      if (is_current) {
        now_ = std::move(told->tree);
        asked_ = told->from;
        epoch_ = number_in(now_, "epoch");
        learn_members(now_);
        return true;
      }
    }
    return false;
  }

  int conclude() {
    auto found = bucket_called(now_, bucket_);
    if (found.is_null())
      return end("cancelled", fmt::format("bucket {} was dropped", bucket_));
    if (text_in(found, "transactions") != "slot")
      return end("cancelled", fmt::format("the job was cancelled, and bucket {} stays in one partition", bucket_));
    wait_until_known({asked_}, epoch_);
    auto code = end("done", "");
    if (!options_.json)
      std::cout << fmt::format("bucket {} is sharded: {} partitions (epoch {})\n", harmless(bucket_),
                               number_in(found, "partitions"), epoch_);
    return code;
  }

  /// @param why empty after a success. @returns the exit code.
  int end(const char* result, const std::string& why) {
    line_.end();
    if (options_.json)
      std::cout << dump({{"result", result}, {"bucket", bucket_}, {"epoch", epoch_}, {"why", why}});
    return why.empty() ? exit_ok : failed(harmless(why));
  }

  const ctl_options& options_;
  std::vector<address> nodes_; ///< The first is asked next.
  address asked_;              ///< The source of `now_`.
  std::string bucket_;
  uint64_t epoch_;
  nlohmann::json now_ = nlohmann::json::object();
  progress_line line_{true};
};

/// Waits a while for a change of members, such as the join of a node that has just been started.
/// @returns nothing, and says why, if the plan is refused. `code` is then the exit code.
std::optional<answer> plan_sharding_at(const address& node, const std::string& changes, int& code) {
  constexpr std::chrono::milliseconds between{250};
  constexpr std::chrono::seconds patience{15};
  auto end = std::chrono::steady_clock::now() + patience;
  for (auto waits = false;; std::this_thread::sleep_for(between)) {
    std::string why;
    if (auto planned = ask_at({node}, {"KV.TOPOLOGY", "PLAN", changes}, why, commit_timeout))
      return planned;
    if (why.contains("changes[0].shard-bucket")) { // This release has accepted the same text.
      code = misused("the node that was asked runs an older release, which cannot choose the number of partitions "
                     "(allowed: the --address of an upgraded node, or no number)");
      return std::nullopt;
    }
    if (!why.contains(phrase::members_change) || std::chrono::steady_clock::now() > end) {
      code = failed(harmless(why));
      return std::nullopt;
    }
    if (!std::exchange(waits, true))
      std::cerr << fmt::format("waiting for a change of members to end, {} s at most\n", patience.count());
  }
}

/// Shows the plan's warnings, and asks unless --yes is given. Says why if the answer is not yes.
bool accepts_plan(const ctl_options& options, const answer& planned, const std::string& bucket) {
  if (!options.json)
    for (const auto& warning : texts_in(planned.tree, "warnings"))
      std::cout << "* " << harmless(warning) << "\n";
  else if (!options.yes)
    std::cout << planned.text << "\n";
  std::cout << std::flush;
  if (options.yes)
    return true;
  auto can_ask = !options.json && isatty(STDIN_FILENO) != 0;
  if (can_ask && is_confirmed(fmt::format("Shard bucket {}?", harmless(bucket))))
    return true;
  failed(can_ask ? "nothing is done" : "nothing is done: pass --yes, or confirm on a terminal");
  return false;
}

} // namespace

int shard_bucket(const ctl_options& options) {
  if (options.changes.empty() || options.changes.size() > 2)
    return misused("shard takes the name or db of one bucket, and partitions=NUMBER (crema ctl bucket --help)");
  auto words = options.changes;
  words.insert(words.begin(), "shard-bucket");
  auto changes = changes_in_words(words);
  if (!changes)
    return exit_usage;
  auto shown = topology_order_at(options, {"SHOW"});
  if (!shown)
    return exit_failure;
  int code = exit_failure;
  auto planned = plan_sharding_at(shown->from, *changes, code);
  if (!planned)
    return code;
  auto name = text_in(bucket_called(shown->tree, options.changes.front()), "name");
  if (!accepts_plan(options, *planned, name))
    return exit_failure;
  auto same_node = options; // Only this node knows the plan.
  same_node.where = {shown->from};
  auto agreed = commit_at(same_node, text_in(planned->tree, "id"),
                          [&] { return planned = plan_sharding_at(shown->from, *changes, code); });
  if (!agreed || !planned)
    return exit_failure;
  auto epoch = number_in(agreed->tree, "epoch");
  if (!options.json)
    std::cout << fmt::format("epoch {}: bucket {} is being sharded{}\n", epoch, harmless(name),
                             options.wait ? "" : "; `crema ctl jobs --watch` shows how far it is")
              << std::flush;
  if (options.wait)
    return sharding_watch{options, *shown, name, epoch}.run();
  auto unaware = wait_until_known(same_node.where, epoch); // `crema ctl jobs` then finds the job at any member.
  if (options.json)
    std::cout << dump({{"epoch", epoch}, {"plan", planned->tree}, {"not_known_to", unaware}});
  return exit_ok;
}

int watch_sharding(const ctl_options& options, const answer& shown) {
  auto name = text_in(field_in(shown.tree, "sharding"), "bucket");
  return sharding_watch{options, shown, name, number_in(shown.tree, "epoch")}.run();
}

} // namespace crema::cli
