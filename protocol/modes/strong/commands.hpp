// Redis' commands on strings, as functions: (keys, arguments, time) -> (changes, reply). The primary of a partition
// runs them one after the other, so none sees half of another.
#pragma once

#include "protocol/modes/strong/key_changes.hpp"
#include "protocol/modes/strong/reply.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol::strong {

/// The name of the command first, as the client sent it.
using arguments = std::vector<std::string>;

/// Is it a command on keys that run() knows? By its name, in any case.
bool is_command(std::string_view name);
/// Does it change nothing, and tell of no time?
bool only_looks(std::string_view name);
/// KEYS, FLUSHDB and their like.
bool is_about_all_keys(std::string_view name);

/// An error changes nothing.
reply run(const arguments& args, key_changes& keys);

} // namespace crema::protocol::strong
