// The values of directives, as Redis spells them. A failure names the file and line, or the flag.
#pragma once

#include "apps/serve/redis/conf_file.hpp"

#include <cstdint>
#include <initializer_list>
#include <utility>

namespace crema::cli::serving {

result<std::string> text_value(const directive& x);
result<bool> yes_or_no(const directive& x);
result<int64_t> number_value(const directive& x, int64_t min, int64_t max = INT64_MAX);
/// "100", "1k" (1000), "1kb" (1024), and the same with m and g.
result<uint64_t> bytes_value(const directive& x);
/// @param choices each word of Redis, with its translation. @returns the translation.
result<std::string> choice_value(const directive& x,
                                 std::initializer_list<std::pair<const char*, const char*>> choices);

} // namespace crema::cli::serving
