#include "commands/scripting/script_watch.hpp"

#include "commands/scripting/sliced_thread.hpp"

#include <algorithm>
#include <cstdlib>

namespace crema {

namespace {

// Some tenths of a millisecond, unless they are about large values.
constexpr uint64_t inline_instructions_max = 10'000;
// One instruction may compare, hash or move all that a script holds: the more that is, the sooner the next look.
constexpr int instructions_between_looks = 1000, instructions_between_close_looks = 20;
constexpr size_t much_bytes = size_t{2} << 20;
constexpr size_t bytes_between_looks = size_t{64} << 10; // For C functions, which count no instructions.
constexpr uint64_t frees_between_looks = 4096;

} // namespace

void* script_watch::allocate(void* watch, void* block, size_t old_bytes, size_t bytes) {
  auto& self = *static_cast<script_watch*>(watch);
  if (bytes > old_bytes && self.running_ != nullptr) {
    auto more = bytes - old_bytes;
    if (!self.grants(more))
      return nullptr;
    if (self.heap_bytes_ < much_bytes && self.heap_bytes_ + more >= much_bytes)
      lua_sethook(self.running_, count, LUA_MASKCOUNT, instructions_between_close_looks);
  }
  if (bytes == 0 && ++self.frees_ % frees_between_looks == 0) // A collection or lua_close() may free millions.
    sliced_thread::pause_if_due();
  auto* result = bytes > 0 ? std::realloc(block, bytes) : nullptr;
  if (bytes == 0)
    std::free(block);
  if (bytes == 0 || result != nullptr)
    self.heap_bytes_ += bytes - old_bytes;
  return result;
}

bool script_watch::grants(size_t more_bytes) {
  bytes_since_look_ += more_bytes;
  if (bytes_since_look_ >= bytes_between_looks) {
    bytes_since_look_ = 0;
    has_time();
  }
  if (has_room(more_bytes))
    return true;
  if (library_input_)
    std::fill_n(library_input_->first, std::exchange(library_input_->second, 0), '\0');
  return library_input_.has_value();
}

void script_watch::begin_library_call(char* input, size_t size) { library_input_.emplace(input, size); }

script_watch& script_watch::of(lua_State* lua) {
  void* watch = nullptr;
  lua_getallocf(lua, &watch);
  return *static_cast<script_watch*>(watch);
}

void script_watch::begin(lua_State* lua, bool runs_inline) {
  running_ = lua;
  stopped_ = cause::none;
  keys_bytes_ = bytes_since_look_ = 0;
  bytes_max_ = heap_bytes_ + limits_.memory_bytes_max;
  instructions_ = 0;
  deadline_ = limits_.now() + (runs_inline ? limits_.inline_time_max : limits_.time_max);
  instructions_max_ = runs_inline ? inline_instructions_max : limits_.instructions_max;
  set_hook(lua);
}

void script_watch::set_hook(lua_State* lua) const {
  lua_sethook(lua, count, LUA_MASKCOUNT,
              heap_bytes_ < much_bytes ? instructions_between_looks : instructions_between_close_looks);
}

void script_watch::end(lua_State* lua) {
  running_ = nullptr;
  goes_on_ = nullptr;
  lua_sethook(lua, nullptr, 0, 0);
}

size_t script_watch::room() const {
  auto used = heap_bytes_ + keys_bytes_;
  return used < bytes_max_ ? bytes_max_ - used : 0;
}

bool script_watch::has_room(size_t more_bytes) {
  if (more_bytes > room() || room() == 0)
    stop(cause::memory);
  return !stopped();
}

bool script_watch::has_time() {
  if (limits_.now() >= deadline_)
    stop(cause::time);
  if (goes_on_ != nullptr && !(*goes_on_)())
    stop(cause::failure);
  sliced_thread::pause_if_due();
  if (sliced_thread::is_cancelled())
    stop(cause::time);
  return !stopped();
}

void script_watch::stop(cause why) {
  if (!stopped())
    stopped_ = why;
}

void script_watch::count(lua_State* lua, lua_Debug* /*where*/) {
  auto& self = of(lua);
  self.instructions_ += static_cast<uint64_t>(lua_gethookcount(lua));
  if (self.instructions_ > self.instructions_max_)
    self.stop(cause::instructions);
  if (!self.has_time())
    self.raise(lua);
  self.set_hook(lua); // Each coroutine has its own.
}

int script_watch::raise(lua_State* lua) {
  lua_sethook(lua, count, LUA_MASKCOUNT, 1);
  lua_newuserdata(lua, 1); // There is no memory.
  std::abort();
}

std::string script_watch::verdict() const {
  std::string what =
      stopped_ == cause::instructions ? "ran more than " + std::to_string(limits_.instructions_max) + " instructions"
      : stopped_ == cause::memory ? "used more than " + std::to_string(limits_.memory_bytes_max) + " bytes of memory"
                                  : "ran for more than " + std::to_string(limits_.time_max.count()) + " ms";
  return "ERR the script " + what + " and was stopped; nothing was changed";
}

} // namespace crema
