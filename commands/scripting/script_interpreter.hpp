// One state of Lua in which scripts run one after the other, with those that it has compiled.
#pragma once

#include "commands/function_library.hpp"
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
  /// @param log outlives it. @param runs_code false: only fault_of() is called, which needs no libraries.
  script_interpreter(const script_limits& limits, const script_log& log, bool runs_code = true);

  /// @param args as EVAL has them: its name, the script, the number of keys, keys ..., arguments ...
  /// @param begin where in the script Lua begins. @param keys_count is checked.
  /// @param function not empty: the script is a library, and this function of it is called.
  /// Throws what a function of `keys` has thrown.
  commands::reply run(const commands::arguments& args, size_t begin, size_t keys_count, const std::string& function,
                      script_keys& keys, bool runs_inline);
  /// Did the last script pass a limit? Then what it has changed does not count.
  bool stopped() const { return context_.stopped(); }
  script_watch::cause why_stopped() const { return context_.why_stopped(); }
  /// What the compiler has to say against it, as an error of Redis; empty: nothing.
  std::string fault_of(const std::string& script, size_t begin, bool runs_inline);
  /// Runs the code of a library. Its first line is skipped.
  result<std::vector<commands::library_function>> functions_of(const std::string& code);
  /// Should the next script get another interpreter?
  bool worn() const;
  /// Makes it usable again after run() has passed on what redis.call threw.
  void recover();
  /// Gives the library new local variables, unless its last call had the same `stamp`: the scope and the runner's
  /// generation. Without a stamp, the variables are always reset.
  void reset_library(const std::string& code, std::optional<std::pair<uint64_t, uint64_t>> stamp);

private:
  using references = std::unordered_map<std::string, int>; // By text; where Lua keeps what was made of it.

  // These push what their names say, compiling the text unless it is known.
  result<void> push_script(const std::string& script, size_t begin, bool runs_inline);
  result<void> push_registered_functions(const std::string& code, bool runs_inline);
  /// Clears what an earlier run has left on the stack.
  bool push_known(const references& known, const std::string& text);
  /// Keeps the value on top for push_known().
  void remember(references& known, const std::string& text);
  result<void> compile(std::string_view source, const char* name, const char* error_prefix, bool runs_inline);
  /// Calls the function below its arguments within the limits. @returns false if it has raised an error.
  bool call(int arguments_count, bool runs_inline);
  /// Words the error on top. @param name the script's SHA-1, or the function's name.
  commands::reply error_of(const std::string& name);

  script_limits limits_;
  script_context context_;
  std::unique_ptr<lua_State, decltype(&lua_close)> lua_;
  references scripts_, libraries_;
  references functions_; // The functions that the code of each library has registered.
  std::unordered_map<std::string, std::optional<std::pair<uint64_t, uint64_t>>> stamps_; // By library.
  size_t compiled_bytes_ = 0;
  std::mt19937_64 seeds_{std::random_device{}()}; // Of math.random: one for each run.
};

} // namespace crema
