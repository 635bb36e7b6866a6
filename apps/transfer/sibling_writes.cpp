#include "apps/transfer/sibling_writes.hpp"

#include "base/types.hpp"

namespace crema::cli {

/// Concurrent writers can take a key beyond the limits on siblings. Such a key is written under CLIENT NO-LIMIT, with
/// the context that it had before, which covers none of the new values. For an older node that context is enough.
std::optional<std::vector<command_words>> sibling_writes(pipeline& nodes, std::vector<command_words> sets) {
  if (sets.size() < 2)
    return sets;
  size_t bytes = 0;
  for (const auto& command : sets)
    bytes += command[2].size();
  std::string context;
  if (sets.size() > siblings_max || bytes > object_bytes_max / 2) {
    auto before = nodes.ask({"KV.GET", sets.front()[1]});
    if (!before)
      return std::nullopt;
    context =
        before->elements.empty() ? "" : before->elements.front().text; // Without one, the writes report the limit.
  }
  for (auto command = sets.begin() + 1; command != sets.end(); ++command) {
    command->front() = "KV.PUT";
    if (!context.empty())
      command->insert(command->end(), {"CONTEXT", context});
  }
  if (sets.size() <= siblings_max && bytes <= object_bytes_max)
    return sets;
  command_words lift{"CLIENT", "NO-LIMIT", "ON"};
  auto tried = nodes.ask({"CLIENT", "NO-LIMIT", "OFF"});
  if (!tried)
    return std::nullopt;
  if (tried->text.starts_with("NOPERM")) // The request then only reports that error, and leaves the key as it is.
    return std::vector<command_words>{lift};
  if (!tried->is_error())
    sets.insert(sets.begin(), lift);
  return sets;
}

} // namespace crema::cli
