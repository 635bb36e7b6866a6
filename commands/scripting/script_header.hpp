// The first line of a script may say what it needs, since Redis 7.0: "#!lua flags=no-writes".
#pragma once

#include <cstddef>
#include <optional>
#include <string>

namespace crema {

struct script_header {
  size_t size = 0; ///< The line without its end; 0: there is none.
  bool writes = true;
  std::string fault; ///< As Redis words it; empty: there is none.
};

script_header read_script_header(const std::string& script);

} // namespace crema
