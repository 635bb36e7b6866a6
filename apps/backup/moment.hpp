// Times and durations as people type them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace crema::cli {

/// "90s", "10 minutes", "1h30m", "2 days".
std::optional<uint64_t> parse_duration_ms(std::string_view text);

constexpr const char* moments_allowed = "14:02, 14:02:30, 2:02pm, 'yesterday 14:02', '2027-01-05 14:02', "
                                        "2027-01-05T13:02:30Z, '10 minutes ago' or @1799154120";

/// A time without a zone is local. One without a day is the last such time up to `now_ms`.
/// @returns milliseconds since 1970.
std::optional<uint64_t> parse_moment_ms(std::string_view text, uint64_t now_ms);
/// "2027-01-05 14:02:00 CET (+0100)", in the local zone.
std::string moment_with_zone(uint64_t ms);

} // namespace crema::cli
