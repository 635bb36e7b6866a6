// When a table that grew in a burst may shrink. With few entries in a large one, each use waits for memory.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>

namespace crema::gateway::resp {

class recent_peak {
public:
  /// To be asked at each insertion. @returns true if half of `room` was enough for the last `room` of them.
  bool fits_half(size_t needed, size_t room) {
    constexpr size_t small = 64;
    peak_ = std::max(peak_, needed);
    if (++insertions_ < room)
      return false;
    insertions_ = 0;
    return std::exchange(peak_, 0) <= room / 2 && room > small;
  }

private:
  size_t peak_ = 0, insertions_ = 0;
};

} // namespace crema::gateway::resp
