// Reads the commands of an append-only file or of a replication stream. Both are called a log here.
#pragma once

#include "apps/transfer/collection_part.hpp"
#include "commands/rdb/source.hpp"

#include <functional>
#include <optional>

namespace crema::cli::importer {

/// A line without its LF or CRLF; nothing if the input ends before the line does.
result<std::optional<std::string>> read_line(commands::rdb::source& in);
/// Passes on the next `size` bytes in pieces. @returns false if the input ends before.
result<bool> read_bytes(commands::rdb::source& in, uint64_t size,
                        const std::function<result<void>(std::string_view)>& take);
/// @returns no words for an annotation or an empty line, and nothing if the input ends before the command does.
result<std::optional<command_words>> read_command(commands::rdb::source& in);

/// Tracks whether a log is between MULTI and EXEC.
bool is_in_multi_after(const command_words& command, bool was_in_multi);

} // namespace crema::cli::importer
