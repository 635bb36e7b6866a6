#include "apps/ctl/topology_command.hpp"

#include "apps/commands.hpp"
#include "apps/ctl/progress_line.hpp"
#include "apps/ctl/shard_command.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/ctl/topology_table.hpp"
#include "base/text.hpp"
#include "config/json_text.hpp"
#include "config/topology_changes.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <iostream>
#include <thread>
#include <unistd.h>
#include <utility>

namespace crema::cli {

std::optional<answer> topology_order_at(const ctl_options& options, const std::vector<std::string>& words) {
  std::string why;
  std::vector<std::string> all{"KV.TOPOLOGY"};
  all.insert(all.end(), words.begin(), words.end());
  auto told = ask_at(options.where, all, why, commit_timeout);
  if (!told)
    failed(harmless(why));
  return told;
}

std::vector<std::string> commit_command(const std::string& plan) {
  std::vector<std::string> words{"KV.TOPOLOGY", "COMMIT"};
  if (!plan.empty())
    words.push_back(plan);
  return words;
}

std::optional<answer> commit_at(const ctl_options& options, std::string plan, const plan_again_fn& plan_again) {
  constexpr std::chrono::milliseconds between{500};
  constexpr std::chrono::seconds patience{10};
  auto end = std::chrono::steady_clock::now() + patience;
  auto waits = false;
  for (std::string why;;) {
    if (auto told = ask_at(options.where, commit_command(plan), why, commit_timeout))
      return told;
    auto says = [&why](const char* words) { return why.contains(words); };
    auto in_time = std::chrono::steady_clock::now() <= end;
    if (plan_again && in_time &&
        (says("another change ") || says("nothing to commit"))) { // Primaries move, for example.
      std::this_thread::sleep_for(between / 5);
      auto planned = plan_again();
      if (!planned)
        return std::nullopt;
      plan = text_in(planned->tree, "id");
      continue;
    }
    auto may_come = says(" cannot vote") || says(" was never heard");
    if (may_come && !std::exchange(waits, true))
      std::cerr << fmt::format("waiting for members that have just been started, {} s at most\n", patience.count());
    if (!may_come || !in_time) {
      failed(harmless(why));
      return std::nullopt;
    }
    std::this_thread::sleep_for(between);
  }
}

bool is_confirmed(const std::string& question) {
  std::cout << question << " [y/N] " << std::flush;
  std::string line;
  std::getline(std::cin, line);
  return line == "y" || line == "Y" || line == "yes";
}

std::optional<std::string> changes_in_words(const std::vector<std::string>& words) {
  auto changes = config::topology_changes_from_words(words);
  if (auto* no = std::get_if<protocol::refused>(&changes)) {
    failed(no->why);
    return std::nullopt;
  }
  auto text = dump(std::get<nlohmann::json>(changes));
  auto checked = config::topology_changes_from_json(text);
  if (auto* no = std::get_if<protocol::refused>(&checked)) {
    failed(no->why);
    return std::nullopt;
  }
  return text;
}

namespace {

/// @param text what is shown to people. @returns the exit code.
int show(const ctl_options& options, const std::optional<answer>& told, std::string (*text)(const nlohmann::json&)) {
  if (!told)
    return exit_failure;
  std::cout << (options.json ? told->text + "\n" : text(told->tree));
  return exit_ok;
}

/// Prints the epoch that an order has led to, and what it means. @returns the exit code.
int show_epoch(const ctl_options& options, const std::optional<answer>& told, const std::string& meaning) {
  if (!told)
    return exit_failure;
  std::cout << (options.json ? told->text : fmt::format("epoch {}: {}", number_in(told->tree, "epoch"), meaning))
            << "\n";
  return exit_ok;
}

int plan(const ctl_options& options) {
  auto changes = changes_in_words(options.changes);
  return changes ? show_plan(options, *changes) : exit_usage;
}

/// As JSON. @returns nothing, and says why, if the words are wrong.
std::optional<std::string> forced_changes(const std::vector<std::string>& words) {
  if (words == std::vector<std::string>{"new-disks"})
    return "[]";
  if (words.size() < 2 || words.front() != "remove") {
    failed("name the permanently lost members (allowed: force-epoch remove NODE [NODE]...; force-epoch new-disks)");
    return std::nullopt;
  }
  std::vector<std::string> wanted{"remove", words[1]};
  for (size_t i = 2; i < words.size(); ++i)
    wanted.insert(wanted.end(), {"+", "remove", words[i]});
  return changes_in_words(wanted);
}

/// Shows what it would mean, asks, and does exactly that.
int force_epoch(const ctl_options& options) {
  auto changes = forced_changes(options.changes);
  if (!changes)
    return exit_usage;
  auto shown = topology_order_at(options, {"FORCE", *changes});
  if (!shown)
    return exit_failure;
  if (!options.json)
    std::cout << format_plan(shown->tree);
  else if (!options.yes)
    std::cout << shown->text + "\n";
  if (!options.yes && (options.json || isatty(STDIN_FILENO) == 0))
    return options.json ? exit_ok : failed("nothing is done: pass --yes, or confirm on a terminal");
  if (!options.yes && !is_confirmed("do it?"))
    return failed("nothing is done");
  auto epoch = std::to_string(number_in(shown->tree, "next_epoch"));
  return show_epoch(options, topology_order_at(options, {"FORCE", *changes, epoch}),
                    "forced; `crema ctl jobs --watch` shows how far the copies are");
}

int commit(const ctl_options& options) {
  return show_epoch(options, commit_at(options, options.plan), "agreed; `crema ctl jobs --watch` shows how far it is");
}

std::vector<std::string> running_jobs(const nlohmann::json& topology) {
  std::vector<std::string> ids;
  for (const auto* job : {&member_change_in(topology), &field_in(topology, "sharding")})
    if (job->is_object())
      ids.push_back(text_in(*job, "id"));
  return ids;
}

/// @param wanted the id of a job, or empty for all. A cancellation cannot be undone, so it takes one job at a time.
std::string objection_to(std::string_view word, const std::string& wanted, const std::vector<std::string>& running) {
  if (!wanted.empty() && !contains(running, wanted))
    return fmt::format("job {} is not under way ({})", wanted,
                       running.empty() ? "no job is running" : "allowed: " + joined(running));
  if (wanted.empty() && running.size() > 1 && word == "CANCEL")
    return fmt::format("jobs {} are under way (allowed: the same with one of them as JOB)", joined(running, " and "));
  return {};
}

/// @param word CANCEL, PAUSE or RESUME. @param meaning describes the outcome, given the topology before the order.
int change_job(const ctl_options& options, const char* word,
               const std::function<std::string(const nlohmann::json&)>& meaning) {
  constexpr std::chrono::milliseconds between{100};
  constexpr std::chrono::seconds patience{10};
  for (auto end = std::chrono::steady_clock::now() + patience;; std::this_thread::sleep_for(between)) {
    auto now = topology_order_at(options, {"SHOW"});
    if (!now)
      return exit_failure;
    auto running = running_jobs(now->tree);
    auto wanted = options.job ? std::to_string(*options.job) : "";
    auto why = objection_to(word, wanted, running);
    if (!why.empty())
      return failed(harmless(why));
    std::vector<std::string> order{"KV.TOPOLOGY", word};
    if (options.job && running.size() > 1) // Older releases take no id, and run only one job.
      order.push_back(wanted);
    if (auto told = ask_at(options.where, order, why, commit_timeout))
      return show_epoch(options, told, meaning(now->tree));
    // A job makes epochs of its own, for example when primaries move.
    if (!why.contains("another change ") || std::chrono::steady_clock::now() > end)
      return failed(harmless(why));
  }
}

int cancel(const ctl_options& options) {
  return change_job(options, "CANCEL", [&options](const nlohmann::json& before) -> std::string {
    const auto& sharding = field_in(before, "sharding");
    if (sharding.is_object() && (!options.job || *options.job == number_in(sharding, "id")))
      return "cancelled, bucket " + harmless(text_in(sharding, "bucket")) + " stays in one partition";
    auto after = topology_order_at(options, {"SHOW"});
    return after && !member_change_in(after->tree).is_object()
               ? "cancelled, the previous owners are restored"
               : "cancelled; `crema ctl jobs --watch` shows when the previous owners are restored";
  });
}

int pause(const ctl_options& options) {
  return change_job(options, "PAUSE", [](const auto&) -> std::string { return "paused until `crema ctl resume`"; });
}

int resume(const ctl_options& options) {
  return change_job(options, "RESUME", [](const auto&) -> std::string { return "goes on"; });
}

int ring(const ctl_options& options) {
  return show(options, topology_order_at(options, {"SHOW"}), options.partitions ? format_partitions : format_ring);
}

nlohmann::json job_json(const nlohmann::json& topology) {
  return {{"epoch", number_in(topology, "epoch")},
          {"phase", text_in(topology, "phase")},
          {"job", field_in(topology, "job")},
          {"sharding", field_in(topology, "sharding")}};
}

/// Of the node that was asked, in its own words; empty: it is no member any more.
std::string own_state(const nlohmann::json& topology) {
  for (const auto& m : topology.value("members", nlohmann::json::array()))
    if (text_in(m, "name") == text_in(topology, "node"))
      return text_in(m, "state");
  return {};
}

/// Follows one change until it is over, and a majority of the members knows that.
class job_watch {
public:
  job_watch(const ctl_options& options, nlohmann::json first) : options_(options), now_(std::move(first)) {}

  int run() {
    constexpr std::chrono::milliseconds between{500};
    id_ = number_in(now_["job"], "id");
    if (!options_.json)
      std::cout << format_job(now_);
    auto ended = false, cancelled = false;
    // Who has left may be switched off when a majority knows. If that was asked itself, it is not told that.
    while (!ended || !(now_.value("majority_knows", true) || own_state(now_).empty())) {
      tell(ended);
      std::this_thread::sleep_for(between);
      if (!ask_again())
        return exit_failure;
      if (!ended && !runs()) {
        ended = true;
        cancelled = !settling_ && now_["owners"] == owners_ && now_["owners"] != next_;
      }
    }
    line_.end();
    if (options_.json)
      std::cout << dump(job_json(now_));
    else
      std::cout << fmt::format(
          "job {} {} (epoch {}){}\n", id_, cancelled ? "was cancelled" : "is done", number_in(now_, "epoch"),
          own_state(now_).empty() ? "; the node that was asked has left, and stops by itself" : "");
    return cancelled ? exit_failure : exit_ok;
  }

private:
  /// A later job, such as a vacating, can begin while a member of this one still hands over its data.
  bool runs() const {
    const auto& members = field_in(now_, "members");
    return field_in(now_, "job").is_object() &&
           (number_in(now_["job"], "id") == id_ ||
            (settling_ && any_of(members, [](const auto& m) { return text_in(m, "state") == "leaving"; })));
  }

  /// A node that is being restarted is waited for. @returns false, and says why, if it takes too long.
  bool ask_again() {
    constexpr std::chrono::seconds patience{20};
    constexpr std::chrono::milliseconds between{500};
    settling_ = settling_ || now_["phase"] == "settling";
    owners_ = std::move(now_["owners"]);
    next_ = std::move(now_["next"]);
    auto begun = std::chrono::steady_clock::now();
    std::string why;
    for (;;) {
      auto told = ask_at(options_.where, {"KV.TOPOLOGY", "SHOW"}, why);
      // Another node than before may answer, and not know yet what is watched.
      if (told && number_in(told->tree, "epoch") >= number_in(now_, "epoch")) {
        now_ = std::move(told->tree);
        return true;
      }
      if (std::chrono::steady_clock::now() - begun > patience)
        return failed(harmless(why) +
                      (own_state(now_) == "leaving" ? "; the node was leaving: ask another node" : "")) == exit_ok;
      std::this_thread::sleep_for(between);
    }
  }

  void tell(bool ended) {
    if (options_.json)
      line_.show(json_text(job_json(now_)));
    else
      line_.show(format_progress(now_) + (ended ? "; waiting: for a majority of the members to know it" : ""));
  }

  const ctl_options& options_;
  nlohmann::json now_, owners_, next_; ///< The last two: of the answer before.
  uint64_t id_ = 0;
  bool settling_ = false; ///< It was: then it is not cancelled any more.
  progress_line line_{!options_.json};
};

int jobs(const ctl_options& options) {
  auto now = topology_order_at(options, {"SHOW"});
  if (!now)
    return exit_failure;
  auto shards = options.watch && field_in(now->tree, "sharding").is_object();
  if (options.watch && member_change_in(now->tree).is_object()) {
    auto code = job_watch{options, now->tree}.run();
    return shards && code == exit_ok ? watch_sharding(options, *now) : code;
  }
  if (!options.json || !shards)
    std::cout << (options.json ? dump(job_json(now->tree)) : format_job(now->tree));
  return shards ? watch_sharding(options, *now) : exit_ok;
}

} // namespace

int show_plan(const ctl_options& options, const std::string& changes) {
  auto planned = topology_order_at(options, {"PLAN", changes});
  auto code = show(options, planned, format_plan);
  if (code != exit_ok || options.json)
    return code;
  auto id = harmless(text_in(planned->tree, "id"));
  std::cout << fmt::format("nothing is done yet: `crema ctl commit{}{}`\n", id.empty() ? "" : " " + id,
                           planned->from == address{} ? "" : " --address " + to_string(planned->from));
  return exit_ok;
}

void add_topology_commands(const add_ctl_command& add, const std::shared_ptr<ctl_options>& options) {
  auto* planning = add("plan", "Preview a membership change without applying it", plan);
  auto first_word = [](const std::string& usage) { return usage.substr(0, usage.find(' ')); };
  planning->add_option("CHANGE", options->changes, "The change; separate several with +")
      ->type_name(joined(config::topology_change_usages(), "|", first_word))
      ->required();
  std::string changes = "Changes:\n";
  for (const auto& usage : config::topology_change_usages())
    changes += "  " + usage + "\n";
  planning->footer(changes + "A joining or replacing node must already be running (crema node --join). `gone` means "
                             "that the replaced node\nis permanently down; without it, that node hands over its data.\n"
                             "Examples:\n  crema ctl plan join n5 + leave n2\n  crema ctl plan remove n4");
  add_apply_command(add, options);
  auto* committing =
      add("commit", "Apply a plan made at this node, unless members or buckets have changed since", commit);
  committing->add_option("PLAN", options->plan, "The id that `plan` or `apply` has printed, or `last`");
  committing->footer("The id is required if different changes were planned at the node within 15 minutes.\nThe change "
                     "runs in the background and survives restarts.\nExample:\n  crema ctl plan leave n4 && "
                     "crema ctl commit && crema ctl jobs --watch");
  auto* forcing = add("force-epoch", "Recover from the permanent loss of a majority of the members", force_epoch);
  forcing->add_option("CHANGE", options->changes, "remove NODE [NODE]... (the lost members), or new-disks")
      ->type_name("remove|new-disks")
      ->required();
  forcing->add_flag("--yes", options->yes, "Do not ask for confirmation");
  forcing->footer(
      "Use it only if a majority is permanently lost; otherwise `plan remove` and `commit` lose less. Shows the data "
      "loss\nand asks for confirmation. The named nodes are removed, stop when they learn of it, and must not return "
      "with\ntheir data. The remaining nodes restore the replicas, and new nodes may join. --json only prints the "
      "plan;\n--json --yes applies it.\n"
      "new-disks removes nobody. It lets members vote again after most of them were started with new or restored data\n"
      "directories.\nExamples:\n  crema ctl force-epoch remove n3 n4 n5\n  crema ctl force-epoch new-disks");
  auto of_job = [&](CLI::App* command, const char* example) {
    command->add_option("JOB", options->job, "Act on this job only (`crema ctl jobs`)");
    command->footer(example);
  };
  of_job(add("cancel", "Cancel the running change of members, or the sharding of a bucket", cancel),
         "Possible only while data is still being copied. The previous owners are restored, and a bucket stays in "
         "one\npartition.\nExample:\n  crema ctl cancel");
  of_job(add("pause", "Pause the copying of data for the running change, until `resume`", pause),
         "Example:\n  crema ctl pause");
  of_job(add("resume", "Resume a paused change", resume), "Example:\n  crema ctl resume");
  auto* following = add("jobs", "Show the running change, its progress, and what it waits for", jobs);
  following->add_flag("--watch", options->watch, "Follow the change until a majority knows that it has ended");
  following->footer(
      "With --watch, the exit code is 0 when the change is done, and 1 if it was cancelled or has failed. If a "
      "bucket\nis sharded during a change of members, it follows both.\nExample:\n  crema ctl "
      "jobs --watch");
  auto* drawing = add("ring", "Draw each node's share of the partitions, and pending moves", ring);
  drawing->add_flag("--partitions", options->partitions, "List the owners of each partition");
  drawing->footer("Example:\n  crema ctl ring --partitions");
}

} // namespace crema::cli
