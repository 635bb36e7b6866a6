// Every command that a client can send: the data commands of commands/, and those that the gateway handles itself.
// The latter have their rows beside their handlers as well (commands/spec.hpp).
#pragma once

#include "commands/table.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace crema::gateway::resp {

namespace flag = commands::flag;
using commands::argument_views;

struct call;

/// At most one member is set. A container whose subcommands do all the work has none.
struct handler {
  handler() = default;
  handler(void (*f)(call&)) : replies(f) {}
  handler(result<void> (*f)(call&)) : may_fail(f) {}
  explicit handler(const commands::handler* f) : data(f) {}

  bool empty() const { return replies == nullptr && may_fail == nullptr && data == nullptr; }
  static uint64_t implied_flags(const commands::command_spec& /*spec*/) { return 0; }

  void (*replies)(call&) = nullptr;
  result<void> (*may_fail)(call&) = nullptr; ///< A failure is written as the error reply.
  const commands::handler* data = nullptr;
};

using command = commands::row<handler>;
using command_table = commands::row_table<handler>;

/// Sorted by name, with the subcommands. command_spec::number is the index.
const std::vector<command>& every_command();
/// @param name in any case; "client|list" names a subcommand. @returns null if there is no such command.
const command* find_named(std::string_view name);
/// As find_named(), but never a subcommand.
const command* find_command(std::string_view name);
/// The subcommand that the arguments name, or else the command.
const command* find_command(const argument_views& args);
/// @param container null: the commands that are not subcommands.
std::vector<const command*> subcommands_of(const command* container);

/// The manual's page with all commands, in Markdown.
std::string command_reference();

} // namespace crema::gateway::resp
