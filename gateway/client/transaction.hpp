// What a connection has said of a transaction in a strong bucket: MULTI, the commands after it, and WATCH before it.
#pragma once

#include "protocol/modes/strong/primary/queued_commands.hpp"

#include <string>
#include <vector>

#include <set>

namespace crema::gateway::resp {

struct transaction {
  /// A command that concerns no key, such as PUBLISH. This node runs it when the others have happened.
  struct own_command {
    size_t behind = 0; ///< So many of `commands`.
    protocol::strong::arguments args;
    std::string error; ///< Its reply, if it cannot be run.
    bool is_deferrable = false;
  };

  bool open = false;   ///< Commands are queued until EXEC.
  bool failed = false; ///< One of them was refused.
  /// The bucket has no transactions, and MULTI was refused. The commands behind it were meant to be atomic, so none of
  /// them runs until the client ends the transaction.
  bool refused = false;
  bool outdated = false; ///< Nobody can tell whether the watched keys have changed: EXEC does nothing.
  protocol::strong::queued_commands commands; ///< For the primary.
  std::vector<size_t> pops; ///< The places of the commands that pop, and of the scripts that may write.
  bool has_script = false;
  std::set<std::string> scripts;    ///< In a large transaction: the SHA-1 of each script whose text is queued.
  size_t repeated_script_bytes = 0; ///< The total size of the scripts that are queued as a SHA-1 only.
  bool follower_read = true;        ///< A backup may answer all of `commands`.
  std::vector<own_command> own;
  std::string first_key; ///< Says which primary.
  bool crosses = false;  ///< Its keys are in several partitions.
  std::vector<protocol::strong::watched_key> watched;
  bucket_id watched_bucket = 0;
  std::set<uint16_t> watched_dbs;
  size_t bytes = 0;        ///< The size of the queued commands and the watched keys.
  bool runs_alone = false; ///< A command is a barrier, or an own command that is not deferrable.

  // EXEC checks the commands again if the user's rights have changed since they were queued.
  bool rights_have_changed = false;
  std::string sent;        ///< The commands as the client sent them.
  bool has_unkept = false; ///< `sent` lacks a command that is large, or a script, which carries the former rights.

  /// True if EXEC may share a request with its neighbours in the pipeline. A large one gains nothing by that, and the
  /// pipeline does not count its size. A watched key would fail the whole request.
  bool lines_up() const {
    constexpr size_t lined_bytes_max = size_t{64} << 10;
    return !runs_alone && !commands.empty() && watched.empty() && bytes <= lined_bytes_max;
  }
  void clear() { *this = {}; }
};

} // namespace crema::gateway::resp
