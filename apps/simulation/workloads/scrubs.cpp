#include "apps/simulation/workloads/scrubs.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace crema::simulation {

namespace {

struct scrub_tally {
  bool running = false;
  uint64_t differences = 0, busy = 0, partial = 0;
};

/// The sum over the last scrub of each member.
scrub_tally tally_scrubs(world& w) {
  scrub_tally sum;
  for (auto n : w.members()) {
    auto json = nlohmann::json::parse(w.repair(n, {}), nullptr, false);
    sum.running |= json.value("state", "running") == "running";
    sum.differences += json.value("differences", uint64_t{0});
    sum.busy += json.value("busy", uint64_t{0});
    sum.partial += json.value("partial", uint64_t{0});
  }
  return sum;
}

} // namespace

void scrubs::start() {
  world_.after(std::chrono::seconds{7}, [this] {
    if (stopped_)
      return;
    begin_everywhere();
    start();
  });
}

void scrubs::cancel() {
  for (auto n : world_.members())
    world_.repair(n, {repair_order::kind::cancel, {}, {}});
}

bool scrubs::repair(size_t damaged) {
  begin_everywhere();
  auto until = world_.now() + std::chrono::seconds{120};
  auto epoch = world_.newest_ring().epoch;
  scrub_tally tally;
  do {
    if (!world_.run_until(world_.now() + std::chrono::seconds{2}))
      return false;
    tally = tally_scrubs(world_);
  } while (tally.running && world_.now() < until);
  auto primaries_stayed = world_.newest_ring().epoch == epoch; // A node skips a partition that it has handed over.
  if (tally.running || tally.differences != damaged || tally.busy > 0 || (tally.partial > 0 && primaries_stayed))
    world_.report({"damage is repaired",
                   fmt::format("of {} damaged keys {} were found ({} busy, {} vnodes partial, {})", damaged,
                               tally.differences, tally.busy, tally.partial, tally.running ? "running" : "finished"),
                   world_.now()});
  return world_.violations().empty();
}

void scrubs::begin_everywhere() {
  for (size_t n = 0; n < world_.nodes(); ++n)
    world_.begin_scrub(n);
}

} // namespace crema::simulation
