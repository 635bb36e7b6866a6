// Matches the patterns of Lua 5.1 (manual, 5.4.1). Lua's own matcher cannot be interrupted, and a short pattern may
// take it years. This one counts its steps and checks the script_watch as it goes.
#pragma once

#include <lua5.1/lua.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace crema {

/// Every method may raise an error of Lua, so the class has no destructor.
class pattern_search {
public:
  static constexpr size_t none = std::string_view::npos;

  pattern_search(lua_State* lua, std::string_view text);

  /// These two return the end of the match that begins at `at`, or `none`. @param pattern without the ^ of an anchor.
  size_t match_at(size_t at, std::string_view pattern);
  size_t behind(size_t at, std::string_view word);

  /// The number of captures in the last match.
  size_t captures() const { return captures_; }
  /// Pushes a capture of the last match. If the pattern has none, the first one is `whole`.
  void push_capture(size_t index, std::string_view whole);
  /// Stops the script if the search has taken too many steps, or the script too much time.
  void spend(size_t steps);

private:
  struct capture {
    size_t begin; ///< `none`: the capture is a position.
    size_t end;   ///< `none`: the capture is open.
  };

  void expect(bool is_well_formed, const char* error) const;
  std::string_view first_item(std::string_view pattern) const;
  bool fits(size_t at, std::string_view item);
  size_t match(size_t at, std::string_view pattern);
  size_t repeated(size_t at, std::string_view item, char how, std::string_view rest);
  size_t open(size_t at, std::string_view rest);
  size_t close(size_t at, std::string_view rest);
  size_t as_captured(size_t at, char digit);
  size_t balanced(size_t at, std::string_view& pattern);
  size_t frontier(size_t at, std::string_view& pattern);

  lua_State* lua_;
  std::string_view text_;
  uint64_t steps_ = 0, next_check_;
  std::array<capture, 32> captured_{}; // As many as Lua has.
  size_t captures_ = 0;
};

} // namespace crema
