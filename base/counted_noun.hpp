// "1 node", "2 nodes".
#pragma once

#include <cstddef>
#include <string>

namespace crema::protocol {

inline std::string number(size_t n, const std::string& one) {
  return std::to_string(n) + " " + one + (n == 1 ? "" : "s");
}

} // namespace crema::protocol
