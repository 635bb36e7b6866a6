// Error replies that several commands, or both RESP and HTTP, share.
#pragma once

#include "base/result.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace crema::gateway::resp {

/// The failure as the client is told of it: a write that has timed out may have happened.
failure told_failure(failure x, bool write);
/// The error reply to a failed request: "TIMEOUT ...; outcome unknown", "NOQUORUM needed 2, reachable 1: n2 down".
std::string error_line(const failure& failed);

/// @param what a command, perhaps with an option. @param or_else another kind of bucket that would do.
unexpected needs_strong_bucket(std::string_view what, std::string_view or_else = {});
/// Recognizes such an error, also one that a replica has put into a command's reply. @returns it without the advice
/// that only applies to RESP.
std::optional<std::string> need_of_strong_bucket(std::string_view error);
/// These two check the length.
result<void> check_key(std::string_view key);
result<void> check_value(std::string_view value);

} // namespace crema::gateway::resp
