// Stops a script that takes too much. Lua asks here for its memory, and calls back after every thousand instructions.
//
// A stopped script gets no more memory. Of all errors in Lua only this one skips the script's own error handlers, and
// Lua counts no instructions while one of those runs. A script that catches the error meets it again at once.
#pragma once

#include "commands/scripting/script_settings.hpp"

#include <lua5.1/lua.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace crema {

class script_watch {
public:
  enum class cause : uint8_t { none, instructions, memory, time, failure };

  explicit script_watch(script_limits limits) : limits_(std::move(limits)) {}
  /// Memory for lua_newstate(); @param watch a script_watch.
  static void* allocate(void* watch, void* block, size_t old_bytes, size_t bytes);
  static script_watch& of(lua_State* lua);

  /// Nothing is limited before begin() and after end().
  /// @param runs_inline other requests wait for the script, so much lower limits apply.
  void begin(lua_State* lua, bool runs_inline);
  void end(lua_State* lua);
  /// Until the next end(), the script is also stopped when this returns false. May be null.
  void also_ask(const std::function<bool()>* goes_on) { goes_on_ = goes_on; }
  /// Between these two, memory is never refused, because a library that is running would leak its own. Instead,
  /// `input` is overwritten with zeros if the script is stopped, which makes a parser give up.
  void begin_library_call(char* input, size_t size);
  void end_library_call() { library_input_.reset(); }
  /// These two stop the script if the answer is no.
  bool has_room(size_t more_bytes);
  bool has_time();
  void stop(cause why);
  void forget_stop() { stopped_ = cause::none; }
  /// @returns never, like lua_error(). @pre stopped()
  int raise(lua_State* lua);

  /// Memory that the script may still take.
  size_t room() const;
  size_t memory_bytes_max() const { return limits_.memory_bytes_max; }
  /// For one search of a pattern: each takes as long as some four instructions.
  uint64_t steps_max() const { return instructions_max_ / 4; }
  bool stopped() const { return stopped_ != cause::none; }
  cause why_stopped() const { return stopped_; }
  size_t heap_bytes() const { return heap_bytes_; }
  /// @param bytes what the keys take.
  void hold(size_t bytes) { keys_bytes_ = bytes; }
  /// The limit that was passed, for the client.
  std::string verdict() const;

private:
  static void count(lua_State* lua, lua_Debug* where);
  void set_hook(lua_State* lua) const;
  bool grants(size_t more_bytes);

  script_limits limits_;
  lua_State* running_ = nullptr;
  const std::function<bool()>* goes_on_ = nullptr;
  cause stopped_ = cause::none;
  size_t heap_bytes_ = 0, keys_bytes_ = 0;
  size_t bytes_max_ = 0;        // With what the interpreter took before.
  size_t bytes_since_look_ = 0; // At the clock.
  std::optional<std::pair<char*, size_t>> library_input_;
  uint64_t frees_ = 0, instructions_ = 0, instructions_max_ = 0;
  std::chrono::nanoseconds deadline_{};
};

} // namespace crema
