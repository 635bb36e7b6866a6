// Numbers in values and arguments, read and written as Redis does.
#pragma once

#include "base/result.hpp"
#include "base/whole_number.hpp"
#include "commands/reply.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

namespace crema::commands {

using protocol::to_integer;
std::optional<long double> to_float(std::string_view text);
/// With 17 digits after the point at most, and without an exponent.
std::string to_text(long double x);

std::optional<double> to_double(std::string_view text);
/// @param error replaces Redis' usual error.
result<double> parse_double(std::string_view text, std::string_view error = "value is not a valid float");
/// With 17 significant digits, which every double survives unchanged.
std::string double_text(double x);
inline reply double_reply(double x) { return {reply::kind::real, 0, double_text(x), {}}; }

/// The ranks [first, end).
struct rank_range {
  uint64_t first = 0, end = 0;
  uint64_t size() const { return end > first ? end - first : 0; }
};
/// Resolves the inclusive indexes of LRANGE and ZRANGE, which count from the end if they are negative.
rank_range ranks_between(int64_t first, int64_t last, uint64_t size);

/// Resolves a range whose bounds are inclusive and count from the end if negative. It is empty if first > second.
inline std::pair<int64_t, int64_t> clamp_range(int64_t first, int64_t last, int64_t size) {
  return {std::max<int64_t>(first < 0 ? first + size : first, 0),
          std::min(std::max<int64_t>(last < 0 ? last + size : last, 0), size - 1)};
}

} // namespace crema::commands
