// Sizes in the notation of redis.conf: "100mb" is 100 * 1024 * 1024 bytes, and "100m" is 100 * 1000 * 1000.
#pragma once

#include "base/text.hpp"
#include "base/whole_number.hpp"

#include <utility>

namespace crema {

constexpr const char* byte_size_allowed = "a whole number, alone or with k, kb, m, mb, g or gb";

/// @returns nothing if the text is no size, or the size needs more than 64 bits.
inline std::optional<uint64_t> parse_byte_size(std::string_view text) {
  constexpr std::pair<std::string_view, uint64_t> units[] = {
      {"", 1},         {"b", 1},           {"k", 1000},         {"kb", 1024},
      {"m", 1000'000}, {"mb", 1024 << 10}, {"g", 1000'000'000}, {"gb", 1024 << 20}};
  auto digits = std::min(text.find_first_not_of("0123456789"), text.size());
  auto count = protocol::parse_whole<uint64_t>(text.substr(0, digits));
  for (auto [unit, bytes] : units)
    if (count && iequals(text.substr(digits), unit) && *count <= UINT64_MAX / bytes)
      return *count * bytes;
  return std::nullopt;
}

} // namespace crema
