// One state of Lua in which scripts run one after the other, with those that it has compiled.
#pragma once

#include "commands/scripting/script_context.hpp"
#include "commands/table.hpp"

#include <cstddef>
#include <memory>
#include <random>
#include <string>
#include <unordered_map>

namespace crema {

class script_interpreter {
public:
  /// @param log outlives it.
  script_interpreter(const script_limits& limits, const script_log& log);

  /// @param args as EVAL has them: its name, the script, the number of keys, keys ..., arguments ...
  /// @param begin where in the script Lua begins. @param keys_count is checked.
  /// Throws what a function of `keys` has thrown.
  commands::reply run(const commands::arguments& args, size_t begin, size_t keys_count, script_keys& keys,
                      bool in_passing);
  /// Did the last script pass a limit? Then what it has changed does not count.
  bool stopped() const { return context_.stopped(); }
  script_watch::cause why_stopped() const { return context_.why_stopped(); }
  /// What the compiler has to say against it, as an error of Redis; empty: nothing.
  std::string fault_of(const std::string& script, size_t begin, bool in_passing);
  /// Should the next script get another interpreter?
  bool worn() const;

private:
  /// Leaves the function on top of the stack, or what is wrong with the script.
  bool compile(const std::string& script, size_t begin, bool in_passing);
  commands::reply error_of(const std::string& script);

  script_limits limits_;
  script_context context_;
  std::unique_ptr<lua_State, decltype(&lua_close)> lua_;
  std::unordered_map<std::string, int> compiled_; // By text; where Lua keeps the function.
  size_t compiled_bytes_ = 0;
  std::mt19937_64 seeds_{std::random_device{}()}; // Of math.random: one for each run.
};

} // namespace crema
