// Redis' patterns: * ? [a-z] [^a] \x.
#pragma once

#include "base/work_meter.hpp"

#include <string_view>

namespace crema::protocol {

/// The time is linear, except for a part between two stars that has other special characters or ignores case. Such a
/// part may take the product of its length and the length of the text.
bool glob_matches(std::string_view pattern, std::string_view text, work_meter& meter, bool ignore_case = false);
/// True if the pattern's last character is a wildcard star. A text that matches it then also matches when continued.
bool glob_has_open_end(std::string_view pattern, work_meter& meter);

/// The error for a client whose pattern exceeds within_work_limit().
constexpr const char* costly_pattern =
    "TOOBIG the pattern takes too long to match: use a shorter one, or fewer wildcards";

} // namespace crema::protocol
