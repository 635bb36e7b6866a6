// Turns a collection into the commands that rebuild it, a part at a time. Backups and dumps store these commands.
#pragma once

#include "commands/keyspace.hpp"
#include "commands/reply.hpp"

namespace crema::commands {

/// @param cursor 0 at first. The key must not change between the calls, so `keys` is a snapshot.
/// @returns [the next cursor or 0, [[command, argument ...] ...]]. The key is not among the arguments; it belongs
/// behind the name of the command, or of the subcommand of XGROUP. @pre The key holds a collection.
reply export_collection(keyspace& keys, const std::string& key, uint64_t cursor);

} // namespace crema::commands
