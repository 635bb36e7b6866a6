#include "gateway/stats/statistics.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace crema::gateway::resp {

uint64_t command_totals::timed() const { return std::accumulate(took.begin(), took.end(), uint64_t{0}); }

uint64_t command_totals::percentile(double percent) const {
  auto rank = static_cast<uint64_t>(std::ceil(percent / 100 * static_cast<double>(timed())));
  return protocol::duration_class::at_rank(took, std::max<uint64_t>(rank, 1));
}

} // namespace crema::gateway::resp
