// The time of this machine, in the unit in which keys expire.
#pragma once

#include <chrono>
#include <cstdint>

namespace crema::cli {

inline uint64_t ms_since_1970() {
  auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

} // namespace crema::cli
