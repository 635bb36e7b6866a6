#include "apps/simulation/checkers/time_watch.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>

namespace crema::simulation {

std::string wrong_times(const world& w, uint64_t right_ms, uint64_t tolerance_ms) {
  std::string text;
  for (size_t n = 0; n < w.nodes(); ++n) {
    if (!w.member(n) || !w.running(n) || !w.time_is_agreed(n))
      continue;
    auto time = w.time_ms(n);
    if (std::max(time, right_ms) - std::min(time, right_ms) > tolerance_ms)
      text += fmt::format("{}{} is {} ms {}", text.empty() ? "" : ", ", w.cluster().nodes[n].name,
                          time > right_ms ? time - right_ms : right_ms - time, time > right_ms ? "ahead" : "behind");
  }
  return text;
}

void time_watch::look(const fault_log& faults) {
  if (faults.jumps.empty())
    return;
  std::set<size_t> touched;
  for (const auto& j : faults.jumps)
    touched.insert(j.node);
  size_t members = 0, wrong = 0;
  for (size_t n = 0; n < w_.nodes(); ++n) {
    const auto* m = w_.newest_ring().find(w_.cluster().nodes[n].name);
    auto votes = m != nullptr && !m->is_vacated();
    members += votes ? 1 : 0;
    wrong += votes ? touched.count(n) : 0;
  }
  excused_ = excused_ || 2 * wrong >= members;
  if (excused_)
    return;
  // Before the first jump of all, every clock was right.
  const auto& first = faults.jumps.front();
  auto since = std::chrono::duration_cast<std::chrono::milliseconds>(w_.now() - first.at).count();
  auto wrong_ones = wrong_times(w_, first.before_ms + static_cast<uint64_t>(since), tolerance_ms);
  if (!wrong_ones.empty())
    w_.report({"nodes go by the right time", wrong_ones + " while most clocks are right", w_.now()});
}

} // namespace crema::simulation
