// The commands that `rename-command NAME ""` has taken from all clients of this node.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

namespace crema::gateway::acl {

struct disabled_commands {
  std::set<std::string, std::less<>> names; ///< In lower case, and without subcommands.

  /// @param command in lower case, such as "keys" or "config|get".
  bool has(std::string_view command) const {
    return !names.empty() && names.find(command.substr(0, command.find('|'))) != names.end();
  }
};

} // namespace crema::gateway::acl
