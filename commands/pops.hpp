// Helpers for the blocking and non-blocking pop commands of lists and sorted sets.
#pragma once

#include "commands/arguments.hpp"
#include "commands/collections/collection.hpp"
#include "commands/reply.hpp"

namespace crema::commands {

/// These two return milliseconds; 0 means no timeout.
result<uint64_t> parse_timeout_seconds(std::string_view text, uint64_t now_ms);
result<uint64_t> parse_timeout_ms(std::string_view text, uint64_t now_ms);

/// The keys that a command tries in their order.
struct pop_sources {
  value_type type;
  arguments::const_iterator first, end;
  std::optional<uint64_t> timeout_ms{}; ///< Nothing: the command does not block.

  /// Opens the first key that exists. If there is none, a blocking command is reported as blocked. A client that is
  /// already waiting ignores a key of another type.
  result<std::optional<collection>> open(keyspace& keys) const;
};

/// The arguments of BLPOP, BRPOP, BZPOPMIN and BZPOPMAX: key ... timeout.
result<pop_sources> parse_blocking_pop(const arguments& args, value_type type, uint64_t now_ms);

/// The arguments of LMPOP, ZMPOP, BLMPOP and BZMPOP: [timeout] numkeys key ... side [COUNT n].
struct multi_pop {
  pop_sources sources;
  bool from_back = false;
  uint64_t count = 1;
};
result<multi_pop> parse_multi_pop(const arguments& args, value_type type, bool blocks, uint64_t now_ms);

/// The command that returns the elements in a reply which its client has not received. It is empty if nothing was
/// popped, or if the elements are still stored, as after LMOVE and XREADGROUP.
arguments put_back_command(const arguments& popped_by, const reply& popped);
/// Splits such a command into small ones, which have the same effect when they run in their order.
std::vector<arguments> split_put_back(arguments whole);

} // namespace crema::commands
