// May somebody do this?
#pragma once

#include "gateway/acl/user.hpp"
#include "gateway/dispatch/command_table.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace crema::gateway::acl {

/// Why not, in the order in which it is looked at.
enum class denial : uint8_t { none, command, bucket, key, channel };

struct verdict {
  denial why = denial::none;
  std::string what; ///< The command, bucket, key or channel.
};

/// @param args of the command, of which there are as many as it needs. @param bucket where it is to be carried out.
verdict judge(const user& who, const resp::command& spec, const std::vector<std::string_view>& args,
              std::string_view bucket);
bool may_use_bucket(const user& who, std::string_view name);
/// May its scripts use keys that their arguments do not name? That is looked at where they run.
bool may_script_any_key(const user& who);
/// The commands that the user's scripts must not call. The primary checks them call by call.
std::vector<std::string> denied_to_scripts(const user& who);
/// The commands that one run of a script must not call because the selector that admits it lacks them. Empty if an
/// admitting selector has all commands of released versions, whose primaries refuse a script that comes with this list.
std::vector<std::string> lacked_by_script(const user& who, const resp::command& spec,
                                          const std::vector<std::string_view>& args, std::string_view bucket);
/// May its scripts list and delete all keys?
bool may_go_through_keys(const user& who);
/// A user who may not use all keys sees only the traces of its own requests.
bool may_see_trace(const user& who, std::string_view traced_user);

/// As Redis says it: "NOPERM this user has no permissions to run the 'get' command".
std::string in_words(const verdict& x);

} // namespace crema::gateway::acl
