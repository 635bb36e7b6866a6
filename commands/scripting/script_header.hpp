// The first line of a script may say what it needs, since Redis 7.0: "#!lua flags=no-writes".
// The first line of a library names it: "#!lua name=queue".
#pragma once

#include "base/result.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace crema {

struct script_header {
  size_t size = 0; ///< The line without its end; 0: there is none.
  bool writes = true;
  bool allows_oom = false;
  std::string fault; ///< As Redis words it; empty: there is none.
};

script_header read_script_header(const std::string& script);
result<std::string> read_library_name(const std::string& code);

/// Libraries and functions have the same rule for names, and Redis has one error for both.
bool is_function_name(std::string_view name);
constexpr auto bad_function_name =
    "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";

} // namespace crema
