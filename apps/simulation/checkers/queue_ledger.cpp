#include "apps/simulation/checkers/queue_ledger.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

/// Removes the pop with the fewest keys among those that may have taken an element of this key.
bool blame_crashed_pop(std::vector<std::set<std::string>>& pops, const std::string& key) {
  auto best = pops.end();
  for (auto x = pops.begin(); x != pops.end(); ++x)
    if (x->contains(key) && (best == pops.end() || x->size() < best->size()))
      best = x;
  if (best == pops.end())
    return false;
  pops.erase(best);
  return true;
}

} // namespace

void queue_ledger::check(std::vector<violation>& out) const {
  auto excuses = crashed_pops;
  for (const auto& entry : elements) {
    const auto& x = entry.second;
    auto report = [&](const char* rule, const char* what) {
      out.push_back({rule,
                     fmt::format("{} of {} {}: clients popped it {} times and moved it {} times, and at the end it is "
                                 "queued {} times and moved {} times",
                                 entry.first, x.key, what, x.popped, x.moved, x.queued_at_end, x.moved_at_end),
                     x.pushed});
    };
    auto places = x.popped + x.queued_at_end + std::max(x.moved, x.moved_at_end);
    if (x.key.empty())
      report("nothing invented", "was never pushed");
    else if (x.refused && places + x.reached_poller > 0)
      report("nothing invented", "was refused");
    else if (places > 1)
      report("no element is delivered twice", "has been duplicated");
    else if (x.moved > x.moved_at_end)
      report("no element is lost", "is not where it was moved to");
    else if (places == 0 && x.reached_poller > x.put_back && !x.poller_crashed)
      report("no element is lost", "has reached a poller and no client");
    else if (places == 0 && x.reached_poller <= x.put_back && (x.acknowledged || x.put_back > 0) &&
             !blame_crashed_pop(excuses, x.key))
      report("no element is lost", "is gone");
  }
}

} // namespace crema::simulation
