#include "apps/transfer/sibling_writes.hpp"

#include "base/types.hpp"

namespace crema::cli {

/// A node limits the siblings only for writes without a context, so concurrent writers can exceed the limits. Such a
/// key is written with the context that it had before, which covers none of the new values.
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
  return sets;
}

} // namespace crema::cli
