// What the functions that scripts call work on; the state of Lua leads to it.
//
// An error in Lua leaves C++ functions without running their destructors, and an exception must not leave them at all.
// So whatever has a destructor is kept here, or in a function that calls nothing of Lua that may raise an error.
#pragma once

#include "commands/reply.hpp"
#include "commands/scripting/script_keys.hpp"
#include "commands/scripting/script_watch.hpp"

#include <cstdint>
#include <exception>

namespace crema {

struct script_context final : script_watch {
  script_context(const script_limits& limits, const script_log& log_of_runner)
      : script_watch(limits), log(log_of_runner) {}
  static script_context& of(lua_State* lua) { return static_cast<script_context&>(script_watch::of(lua)); }

  /// Runs what may throw. If it does, the script is stopped and its caller gets the exception.
  template <class Function>
  void attempt(Function f) noexcept {
    try {
      f();
    } catch (...) {
      failure = std::current_exception();
      stop(cause::failure);
    }
  }

  void seed(int x) { random = uint64_t{static_cast<uint32_t>(x)} << 16 | 0x330E; }

  const script_log& log;
  script_keys* keys = nullptr;
  commands::reply answer; ///< To the last command.
  std::exception_ptr failure;
  uint64_t random = 0; ///< State of math.random.
  bool resp3 = false;  ///< Set by redis.setresp(3), for the rest of the script.
  bool worn = false;   ///< The script has changed what others would see: they get another interpreter.
};

} // namespace crema
