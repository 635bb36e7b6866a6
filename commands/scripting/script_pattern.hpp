// Nothing interrupts Lua while it matches a pattern, and a short one may take years. So the search is first made here,
// by the rules of Lua 5.1 (manual, 5.4.1), and its steps are counted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace crema {

struct pattern_search {
  std::string_view text, pattern; ///< The latter without the ^ of an anchor.
  size_t from = 0;
  bool anchored = false;
  bool plain = false; ///< No character is special.
  uint64_t matches_max = 1;
};

/// Up to its end, or to a mistake in the pattern. Nothing: that takes more steps.
std::optional<uint64_t> count_matches(const pattern_search& search, uint64_t steps);

} // namespace crema
