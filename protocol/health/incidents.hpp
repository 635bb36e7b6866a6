// A node's damage, and its recent repairs and restarts. Peers learn them too, because a node with such trouble is often
// not there to be asked.
#pragma once

#include "base/containers.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace crema::protocol {

struct incidents {
  static constexpr std::chrono::hours repairs_window{24}, restarts_window{1};
  static constexpr uint32_t repeated_restarts = 3; ///< Fewer are no cause for a warning.
  static constexpr size_t damage_bytes_max = 2048; ///< A longer text is cut.

  std::string damage;    ///< The error, and what the node waits for. Empty: no damage is known.
  uint32_t repairs = 0;  ///< Automatic ones, within their window.
  uint32_t restarts = 0; ///< Starts that followed no orderly stop, within their window.

  static constexpr size_t differing_bytes_max = 256; ///< A longer list is cut.
  std::string differing_settings{}; ///< The names of those in which its configuration differs from the cluster.

  bool is_notable() const { return !damage.empty() || repairs > 0 || restarts >= repeated_restarts; }
};

/// Counts the times that are less than `window` away from now, on either side, because a clock may have been set back.
inline uint32_t count_recent(const std::vector<uint64_t>& times_ms, uint64_t now_ms, std::chrono::milliseconds window) {
  return static_cast<uint32_t>(count_if(times_ms, [&](uint64_t x) {
    return std::max(x, now_ms) - std::min(x, now_ms) < static_cast<uint64_t>(window.count());
  }));
}

} // namespace crema::protocol
