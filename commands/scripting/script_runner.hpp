// Lua 5.1 scripts as Redis runs them (EVAL and FCALL).
#pragma once

#include "commands/function_library.hpp"
#include "commands/scripting/script_settings.hpp"
#include "commands/table.hpp"

#include <memory>
#include <string_view>
#include <unordered_set>
#include <utility>

namespace crema {

class script_interpreter;

/// Each script sees and changes keys only through redis.call and redis.pcall.
class script_runner {
public:
  using limits = script_limits;

  explicit script_runner(limits l = {});
  script_runner(const script_runner&) = delete;
  script_runner& operator=(const script_runner&) = delete;
  ~script_runner();

  /// For redis.log; until it is set nobody hears what scripts say.
  void on_log(script_log log) { log_ = std::move(log); }
  /// Lets the error tell a command that scripts may not call from an unknown one.
  void know_client_commands(script_name_check check) { is_client_command_ = std::move(check); }
  /// Until it is set, no channel has subscribers and scripts cannot call INFO or PUBSUB.
  void know_node_commands(script_node_commands ask_node) { ask_node_ = std::move(ask_node); }

  /// @param args "eval" or "eval_ro" in any case, script, number of keys, keys ..., arguments ...
  /// A script that passes a limit changes nothing; one that ends with an error keeps what it had changed, as in Redis.
  /// What the keys throw ends the script, and is thrown to the caller; then nothing is changed either.
  /// @param runs_inline others wait meanwhile: a script that runs for long changes nothing, and too_long is thrown.
  /// @param scope a library keeps its local variables between calls with the same scope. So a scope must end when the
  /// keys may have been changed by a call at another runner. Nothing: the variables are new for this call alone.
  commands::reply run(const commands::arguments& args, commands::keyspace& keys, bool runs_inline = false,
                      std::optional<uint64_t> scope = 0);
  struct too_long {};
  /// True if the script has once run too many instructions inline.
  bool is_slow(std::string_view script) const;
  bool has_slow() const { return !slow_.empty(); }

  /// Counts the calls of functions that have a scope.
  uint64_t function_calls() const { return function_calls_; }
  /// Gives all libraries new local variables. The old ones may hold what a function saw in a run that did not count.
  void reset_libraries() { ++generation_; }

private:
  limits limits_;
  uint64_t function_calls_ = 0, generation_ = 0;
  script_log log_;
  script_name_check is_client_command_;
  script_node_commands ask_node_;
  std::unordered_set<size_t> slow_;                 // Hashes.
  std::unique_ptr<script_interpreter> interpreter_; // From the first script on; sometimes it is replaced.
};

/// Why EVAL would not even begin it; empty: it would. Thread-safe.
std::string fault_in_lua(const std::string& script);
/// What FUNCTION LOAD makes of the code, which it runs for at most half a second. Thread-safe.
result<commands::function_library> compile_library(const std::string& code);

} // namespace crema
