#include "apps/ctl/events_command.hpp"

#include "apps/commands.hpp"
#include "apps/ctl/status_table.hpp"

#include <fmt/format.h>

#include <iostream>
#include <map>

namespace crema::cli {

namespace {

std::string format_events(const nlohmann::json& events) {
  std::vector<std::vector<std::string>> rows{{"time", "node", "kind", "user", "address", "event"}};
  for (const auto& x : events) {
    auto& cells = rows.emplace_back(1, moment_in_words(number_in(x, "time_us") / 1000));
    for (const char* name : {"node", "kind", "user", "address", "text"})
      cells.push_back(text_in(x, name).empty() ? "-" : text_in(x, name));
  }
  return events.empty() ? "no events\n" : format_table(rows);
}

} // namespace

int show_events(const ctl_options& options) {
  std::string why;
  auto status = ask_at(options.where, {"KV.STATUS"}, why);
  if (!status)
    return failed(why);
  std::map<std::pair<uint64_t, std::string>, nlohmann::json> by_time_and_node;
  std::string gaps;
  auto has_answer = false;
  for (const auto& m : members_to_ask(status->tree)) {
    auto told = ask_at({m.name == text_in(status->tree, "node") ? status->from : m.where}, {"KV.EVENTS"}, why);
    if (!told) {
      auto is_older = why.starts_with("unknown command");
      gaps += harmless(
                  fmt::format("events of {} may be missing: {}", m.name, is_older ? "it runs an older release" : why)) +
              "\n";
      continue;
    }
    has_answer = true;
    for (const auto& x : list_in(told->tree, "events"))
      if (options.kind.empty() || text_in(x, "kind") == options.kind)
        by_time_and_node[{number_in(x, "time_us"), text_in(x, "node")}] = x;
  }
  auto events = nlohmann::json::array();
  for (auto& [id, x] : by_time_and_node)
    events.push_back(std::move(x));
  if (has_answer)
    std::cout << (options.json ? dump(events) : format_events(events));
  std::cerr << gaps;
  return has_answer ? exit_ok : exit_failure;
}

} // namespace crema::cli
