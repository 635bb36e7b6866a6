// Turns a collection into the commands that rebuild it, a part at a time. Backups and dumps store these commands.
//
// A part of a hash is HSET, and then "HPEXPIREAT time FIELDS n field ..." for each deadline of its fields. If a hash
// with deadlines has several parts, the first one begins with an HPEXPIREAT that finds no key yet. It announces the
// earliest deadline, which the writer of an RDB needs before the first field.
#pragma once

#include "commands/arguments.hpp"
#include "commands/keyspace.hpp"
#include "commands/reply.hpp"

namespace crema::commands {

/// @param cursor 0 at first. The key must not change between the calls, so `keys` is a snapshot.
/// @returns [the next cursor or 0, [[command, argument ...] ...]]. The key is not among the arguments; it belongs
/// behind the name of the command, or of the subcommand of XGROUP. @pre The key holds a collection.
reply export_collection(keyspace& keys, const std::string& key, uint64_t cursor);

/// The same, and appends the commands to `all`. @returns the next cursor or 0.
uint64_t export_commands(keyspace& keys, const std::string& key, uint64_t cursor, std::vector<arguments>& all);

/// @returns [field, deadline ...] for the expiring fields in the page that HSCAN returns for these arguments.
result<reply> export_deadlines(const arguments& hscan, keyspace& keys);

} // namespace crema::commands
