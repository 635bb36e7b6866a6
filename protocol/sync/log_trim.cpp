#include "protocol/sync/log_trim.hpp"

#include <algorithm>

namespace crema::protocol {

std::vector<dot_range> ranges_to_trim(const dot_clock& clock, const dot_clock& trimmed, const dot_clock& stable,
                                      const trim_limits& limits, uint64_t waiting_max) {
  auto result = stable.missing_from(trimmed);
  auto rests = stable == clock;
  auto grows = [&](const dot_range& r) { // An adjacent dot is not stable yet, or not written yet.
    return (r.first > 1 && !trimmed.contains({r.replica, r.first - 1})) || !trimmed.contains({r.replica, r.last + 1});
  };
  auto waiting = std::stable_partition(result.begin(), result.end(), [&](const dot_range& r) {
    return r.last - r.first + 1 >= limits.piece_min || !grows(r);
  });
  if (!rests && count({waiting, result.end()}) <= waiting_max)
    result.erase(waiting, result.end());
  if (!rests && count(result) < limits.at_once)
    result.clear();
  return result;
}

} // namespace crema::protocol
