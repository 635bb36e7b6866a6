// Generates docs/reference/commands.md from the rows of the commands.
#include "gateway/wire/command_table.hpp"

#include <map>

namespace crema::gateway::resp {

namespace {

constexpr std::string_view reference_introduction = R"(# Commands

This page is the output of `crema commands`. It lists every command that a node serves; any other command gets `ERR unknown command`.
The column "Buckets" names the modes in which a command works.
"crdt" means an eventual or causal bucket with `"conflict": "crdt"`. It refuses conditions on values, `STORE`, and the patterns of `SORT`.
[Differences from Redis](differences.md) describes where commands differ, and
[the KV commands](kv-commands.md) describes crema's own commands in full.
)";

std::string_view modes_of(const command& x) {
  if (x.has(flag::strong_only))
    return x.has(flag::converges) ? "strong, crdt" : "strong";
  if (x.has(flag::quorum_only))
    return "eventual, causal";
  return "all";
}

std::string with_bars_as(std::string_view text, std::string_view replacement) {
  std::string changed;
  for (auto x : text)
    changed += x == '|' ? replacement : std::string_view{&x, 1};
  return changed;
}

} // namespace

std::string command_reference() {
  std::map<std::string_view, std::string> by_group;
  for (const auto& x : every_command())
    if (!x.has(flag::container) || !x.run.empty())
      by_group[x.group] += "| `" + to_upper(with_bars_as(x.name, " ")) + "` | " + std::string{modes_of(x)} + " | " +
                           with_bars_as(x.summary, "\\|") + " |\n";
  std::string page{reference_introduction};
  for (const auto& [group, lines] : by_group)
    page.append("\n## ").append(group).append("\n\n| Command | Buckets | Summary |\n|---|---|---|\n").append(lines);
  return page;
}

} // namespace crema::gateway::resp
