// Numbers in values and arguments, read and written as Redis does.
#pragma once

#include "base/whole_number.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

namespace crema::commands {

using protocol::to_integer;
std::optional<long double> to_float(std::string_view text);
/// With 17 digits after the point at most, and without an exponent.
std::string to_text(long double x);

/// Resolves a range whose bounds are inclusive and count from the end if negative. It is empty if first > second.
inline std::pair<int64_t, int64_t> clamp_range(int64_t first, int64_t last, int64_t size) {
  return {std::max<int64_t>(first < 0 ? first + size : first, 0),
          std::min(std::max<int64_t>(last < 0 ? last + size : last, 0), size - 1)};
}

} // namespace crema::commands
