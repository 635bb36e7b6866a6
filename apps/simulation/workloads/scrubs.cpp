#include "apps/simulation/workloads/scrubs.hpp"

#include "apps/simulation/checkers/strong_watch.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <set>

namespace crema::simulation {

namespace {

struct scrub_tally {
  bool running = false;
  std::set<size_t> finished;
  uint64_t differences = 0, busy = 0, partial = 0;
  std::map<size_t, uint64_t> keys; // By member, also of scrubs that run.
};

/// Adds each member's scrub once it has finished, because a scrub that the node begins by itself replaces the figures.
void tally_scrubs(world& w, scrub_tally& sum) {
  sum.running = false;
  for (auto n : w.members()) {
    auto json = nlohmann::json::parse(w.repair(n, {}), nullptr, false);
    auto is_running = json.value("state", "running") == "running";
    sum.running |= is_running;
    sum.keys[n] = json.value("keys", uint64_t{0});
    if (is_running || !sum.finished.insert(n).second)
      continue;
    sum.differences += json.value("differences", uint64_t{0});
    sum.busy += json.value("busy", uint64_t{0});
    sum.partial += json.value("partial", uint64_t{0});
  }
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

/// With a drawn limit of one record per step, a scrub takes a round trip between sites for each key and page.
bool scrubs::repair(size_t damaged) {
  constexpr std::chrono::seconds standstill_max{120}, time_max{1200};
  begin_everywhere();
  auto began = world_.now(), advanced = began;
  auto epoch = world_.newest_ring().epoch;
  scrub_tally tally;
  do {
    if (!world_.run_until(world_.now() + std::chrono::milliseconds{50}))
      return false;
    auto keys = tally.keys;
    tally_scrubs(world_, tally);
    advanced = tally.keys != keys ? world_.now() : advanced;
  } while (tally.running && world_.now() < std::min<sim_time>(advanced + standstill_max, began + time_max));
  if (!world_.run_until(world_.now() + std::chrono::seconds{2})) // The last repairs arrive.
    return false;
  auto primaries_stayed = world_.newest_ring().epoch == epoch; // A node skips a partition that it has handed over.
  if (tally.running || tally.differences != damaged || tally.busy > 0 || (tally.partial > 0 && primaries_stayed))
    world_.report({"damage is repaired",
                   fmt::format("of {} damaged keys {} were found ({} busy, {} vnodes partial, {})", damaged,
                               tally.differences, tally.busy, tally.partial, tally.running ? "running" : "finished"),
                   world_.now()});
  return world_.violations().empty();
}

/// A scrub skips a partition whose primary moves meanwhile, so it may take several.
void scrubs::restore(const std::map<vnode_id, placed_records>& expected) {
  constexpr int scrubs_max = 6;
  auto fault = [&] {
    for (const auto& [vnode, records] : expected)
      for (auto id : world_.newest_ring().roles.at(vnode).in_sync)
        if (records_of_replica(*world_.store(world_.index_of(id)), vnode) != records)
          return fmt::format("{} lacks records of bucket {} partition {}", world_.newest_ring().find(id)->name,
                             vnode.bucket, vnode.partition);
    return unhealthy_partition(world_);
  };
  for (int i = 0; !expected.empty() && !fault().empty(); ++i) {
    if (i == scrubs_max)
      return world_.report({"damage is repaired", fault(), world_.now()});
    begin_everywhere();
    if (!world_.run_until([&] { return fault().empty(); }, std::chrono::seconds{30}))
      return;
  }
}

void scrubs::begin_everywhere() {
  for (size_t n = 0; n < world_.nodes(); ++n)
    world_.begin_scrub(n);
}

} // namespace crema::simulation
