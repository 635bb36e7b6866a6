// Redis' patterns: * ? [a-z] [^a] \x.
#pragma once

#include <string_view>

namespace crema::protocol {

bool glob_matches(std::string_view pattern, std::string_view text, bool ignore_case = true);

} // namespace crema::protocol
