#include "apps/simulation/checkers/flush_history.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

namespace {

bool ends_before(const flush_step& a, const flush_step& b) { return a.answered && *a.answered < b.invoked; }

/// Empty if the read is right about this write.
std::string fault_of_read(const std::vector<const flush_step*>& flushes, const flush_step& write,
                          const flush_step& read, bool sees) {
  auto is_between = [&](const flush_step* x) {
    return x != &write && (x == &read || (ends_before(write, *x) && ends_before(*x, read)));
  };
  auto may_be_between = [&](const flush_step* x) {
    return x != &write && !ends_before(*x, write) && !ends_before(read, *x);
  };
  if (sees)
    return any_of(flushes, is_between) ? "sees the flushed key" : "";
  auto is_lost = &write == &read || (ends_before(write, read) && none_of(flushes, may_be_between));
  return is_lost ? "misses the key" : "";
}

} // namespace

void check_flushes(const std::vector<flush_step>& steps, std::vector<violation>& out) {
  std::vector<const flush_step*> flushes;
  for (const auto& x : steps)
    if (x.flushes)
      flushes.push_back(&x);
  for (size_t r = 0; r < steps.size(); ++r) {
    const auto& read = steps[r];
    if (!read.answered)
      continue;
    auto keys = static_cast<int64_t>(read.seen.empty() ? 0 : read.seen.size() + 1);
    if (read.keys.value_or(keys) != keys)
      return out.push_back({"counts are exact", fmt::format("DBSIZE of step {} is not {}", r, keys), *read.answered});
    constexpr size_t recent = 100; // The loss of an older key would have shown in an earlier read.
    auto asked = read.seen;
    for (auto w = r - std::min(r, recent); w <= r; ++w)
      asked.insert(w);
    for (auto w : asked)
      if (auto fault = steps[w].writes ? fault_of_read(flushes, steps[w], read, read.seen.contains(w)) : "";
          !fault.empty())
        return out.push_back({"a flush is atomic", fmt::format("step {} {} {}", r, fault, w), *read.answered});
  }
}

} // namespace crema::simulation
