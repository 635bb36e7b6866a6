// What the owner of a script_runner can set.
#pragma once

#include "commands/arguments.hpp"
#include "commands/reply.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

namespace crema {

/// Instructions and time are checked after every thousand instructions, more often if the script holds much, and before
/// each search for a pattern.
struct script_limits {
  uint64_t instructions_max = 1'000'000'000;
  /// What the script holds itself, and the keys it has read or changed. There may be as much garbage as what it holds.
  size_t memory_bytes_max = size_t{192} << 20;
  std::chrono::milliseconds time_max{2000};
  std::chrono::milliseconds inline_time_max{20}; ///< An inline run that takes longer is repeated in slices.
  /// The clock for these two.
  std::function<std::chrono::nanoseconds()> now = [] { return std::chrono::steady_clock::now().time_since_epoch(); };

  /// For scripts that run on a sliced_thread, whose owner ends them.
  static script_limits until_cancelled() {
    script_limits x;
    x.instructions_max = UINT64_MAX;
    x.time_max = std::chrono::hours{1'000'000};
    return x;
  }
};

/// Gets what scripts say. @param level from 0, redis.LOG_DEBUG, to 3, redis.LOG_WARNING.
using script_log = std::function<void(int level, const std::string& text)>;
/// True for a command that clients can call and that scripts cannot.
/// @param is_called a script has called the command and is refused; false: it only asks for its rights.
using script_name_check = std::function<bool(std::string_view name, bool is_called)>;
/// Answers INFO and PUBSUB, and counts the receivers of PUBLISH and SPUBLISH.
using script_node_commands = std::function<commands::reply(const commands::arguments& args)>;

} // namespace crema
