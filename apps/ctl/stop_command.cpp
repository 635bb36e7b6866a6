#include "apps/ctl/stop_command.hpp"

#include "apps/commands.hpp"
#include "apps/ctl/status_table.hpp"

#include <iostream>
#include <thread>

namespace crema::cli {

namespace {

/// Releases before 0.5.0 have no stop check, so their status is read as an operator would read it.
std::string obstacle_in_older_status(const nlohmann::json& status) {
  constexpr uint64_t difference_ms_max = 5000; // Under load, owners differ for a few rounds of sync.
  for (const auto& m : list_in(status, "members")) {
    auto name = text_in(m, "name");
    if (text_in(m, "state") != "up")
      return name + " is down";
    if (m.contains("unfit"))
      return name + " is unfit: " + text_in(m, "unfit");
    if (text_in(m, "drained") == "true")
      return name + " is drained";
  }
  for (const auto& m : list_in(status, "members")) // A fault makes new epochs, so it is reported before them.
    if (number_in(m, "epoch") != number_in(status, "epoch"))
      return text_in(m, "name") + " and " + text_in(status, "node") + " do not have the same ring yet";
  for (const auto& b : list_in(status, "strong"))
    if (!text_in(b, "not_in_sync").empty() || !text_in(b, "without_quorum").empty())
      return "bucket " + text_in(b, "bucket") + " has replicas that are not in sync";
  const auto& counters = field_in(status, "counters");
  if (number_in(status, "uptime_ms") < 2 * difference_ms_max)
    return text_in(status, "node") + " has just started";
  if (number_in(counters, "status_unanswered") > 0 || number_in(counters, "vnodes_incomplete") > 0 ||
      number_in(counters, "oldest_difference_ms") > difference_ms_max)
    return text_in(status, "node") + " is not in sync with its peers";
  return {};
}

std::string obstacle_at(const answer& status) {
  if (status.tree.contains("stop_check"))
    return text_in(field_in(status.tree, "stop_check"), "cluster");
  auto why = obstacle_in_older_status(status.tree);
  auto topology = why.empty() ? ask_at({status.from}, {"KV.TOPOLOGY", "SHOW"}, why) : std::nullopt;
  if (topology && field_in(topology->tree, "job").is_object())
    return "a change of the cluster is under way (`crema ctl jobs`)";
  return why;
}

struct stop_answer {
  std::string why, warning{};
};

stop_answer ask_members_about_stop(const std::vector<address>& where) {
  std::string why;
  auto first = ask_at(where, {"KV.STATUS"}, why);
  if (!first)
    return {why};
  why = obstacle_at(*first);
  for (const auto& m : members_to_ask(first->tree))
    if (why.empty() && m.name != text_in(first->tree, "node")) {
      std::string error;
      auto status = ask_at({m.where}, {"KV.STATUS"}, error);
      why = status ? obstacle_at(*status) : "cannot query " + m.name + ": " + error;
    }
  return {harmless(why), harmless(text_in(field_in(first->tree, "stop_check"), "warning"))};
}

} // namespace

int ok_to_stop(const ctl_options& options) {
  constexpr std::chrono::milliseconds between{500};
  auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{options.wait_s};
  auto found = ask_members_about_stop(options.where);
  for (std::string shown; !found.why.empty() && std::chrono::steady_clock::now() < deadline;) {
    if (!options.json && shown != found.why)
      std::cerr << "waiting: " << found.why << "\n";
    shown = found.why;
    std::this_thread::sleep_for(between);
    found = ask_members_about_stop(options.where);
  }
  if (options.json)
    std::cout << dump({{"ok", found.why.empty()}, {"why", found.why}, {"warning", found.warning}});
  else if (found.why.empty())
    std::cout << "one node may stop now" << (found.warning.empty() ? "" : ", but ") << found.warning << "\n";
  return found.why.empty() ? exit_ok : failed(found.why);
}

} // namespace crema::cli
