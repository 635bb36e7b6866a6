#include "apps/simulation/checkers/cache_history.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

void check_cached_key(const std::string& key, bool may_be_evicted, const std::vector<cache_step>& steps,
                      std::vector<violation>& out) {
  for (const auto& read : steps) {
    if (read.writes || !read.answered)
      continue;
    auto report = [&](const char* rule) {
      auto found = read.holds ? std::to_string(*read.holds) : "nothing";
      out.push_back({rule, fmt::format("a read of the cached key {} finds {}", key, found), *read.answered});
    };
    auto stored_by = sim_time::max(); // The value that was read, or else any value, was stored by this time.
    for (const auto& x : steps)
      if (x.answered && x.holds && (!read.holds || x.holds == read.holds))
        stored_by = std::min(stored_by, *x.answered);
    if (!read.holds && !may_be_evicted && stored_by < read.invoked)
      return report("only eligible keys are evicted");
    for (const auto& x : steps)
      if (read.holds && x.holds != read.holds && stored_by < x.invoked && x.answered && *x.answered < read.invoked)
        return report(x.holds ? "a cache returns the last value" : "an evicted key stays gone");
  }
}

} // namespace crema::simulation
