#include "apps/simulation/settling.hpp"

#include "apps/simulation/checkers/stored_pages.hpp"
#include "apps/simulation/checkers/strong_watch.hpp"
#include "apps/simulation/checkers/time_watch.hpp"
#include "protocol/link/disk_pace.hpp"
#include "protocol/sync/planner/sync_planner.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace crema::simulation {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds converge_time{10}; ///< In which owners become identical, once nothing disturbs them.
constexpr seconds clean_time{10};    ///< In which what is of no more use then goes: logs and tombstones.
constexpr seconds change_time{120};  ///< In which changes of the members end that were begun before.
constexpr seconds rest_time{900};    ///< In which a cluster without faults stops making epochs.

/// The keys and pages of the bucket that is being sharded. SIZE_MAX if there is none.
size_t records_to_shard(const world& w) {
  const auto& ring = w.newest_ring();
  auto source = ring.sharding ? ring.roles.lower_bound({ring.sharding->source, 0}) : ring.roles.end();
  auto node = source != ring.roles.end() ? w.index_of(source->second.primary) : w.nodes();
  return node < w.nodes() && w.running(node) ? records_of_replica(*w.store(node), source->first).size() : SIZE_MAX;
}

} // namespace

void settling::begin() {
  calm_ = {world_.now(), 0};
  watch_calm();
}

void settling::watch_calm() {
  bool all_run = true;
  for (auto n : world_.members())
    all_run &= world_.running(n) && faults_.log().paused(n, world_.now(), world_.now() + milliseconds{1}) == sim_time{};
  calm_.look(world_.now(), disturbances(), all_run);
  world_.after(milliseconds{100}, [this] { watch_calm(); });
}

bool settling::changes_end() {
  auto begun = world_.now();
  auto late = until_times_have_passed(); // Until then, nodes refuse pages with timestamps from the future.
  for (auto fewest_records = SIZE_MAX;;) {
    auto waits_for = faults_.settle();
    if (waits_for.empty())
      return true;
    // A sharding waits for the pages of deleted collections, and a drawn limit may free only one per tick.
    if (auto records = records_to_shard(world_); records < fewest_records) {
      fewest_records = records;
      begun = world_.now();
    }
    if (world_.now() - begun > change_time + late) {
      world_.report(
          {"changes end",
           fmt::format("{} after the faults: {}; {}", show(world_.now() - begun), waits_for, what_nodes_wait_for()),
           world_.now()});
      return false;
    }
    if (!advance(seconds{1}))
      return false;
  }
}

bool settling::times_become_right() {
  auto begun = world_.now();
  for (;;) {
    auto wrong = wrong_times(world_, world_.wall_ms(0), 10); // Values expire for all at once then.
    if (wrong.empty())
      return true;
    if (world_.now() - begun > change_time) {
      world_.report({"nodes go by the right time", wrong + " although all clocks are right", world_.now()});
      return false;
    }
    if (!advance(seconds{1}))
      return false;
  }
}

bool settling::partitions_recover() {
  auto until = world_.now() + change_time + protocol::disk_pace::probation_max();
  for (auto waits_for = unhealthy_partition(world_); !waits_for.empty(); waits_for = unhealthy_partition(world_)) {
    if (world_.now() > until)
      world_.report({"serves again after faults", waits_for, world_.now()});
    if (!advance(seconds{1}))
      return false;
  }
  return true;
}

bool settling::comes_to_rest() {
  auto rests = [this] { return calm_.lasts(converge_time, world_.now()); };
  if (world_.run_until(rests, rest_time) && !rests())
    world_.report({"the cluster comes to rest", "epochs or restarts go on without a fault", world_.now()});
  return world_.violations().empty();
}

bool settling::converged() {
  return eventually(converge_time, [this](const evidence& e, const model& m, findings& out) {
    check_convergence(e, m, checks_.all_stores(), world_.wall_ms(0), out);
    for (auto n : world_.members())
      check_dropped(e, n, *world_.store(n), world_.newest_ring().buckets, out);
  });
}

bool settling::verdict_on_memory() {
  return eventually(converge_time + clean_time, [this](const evidence& e, const model&, findings& out) {
    for (auto n : world_.members()) {
      auto counted = world_.counters(n);
      check_settled(e, n, counted, out);
      check_held(e, n, counted, vnodes_of(n), out);
      check_scrubs(e, n, counted, out);
    }
  });
}

bool settling::nothing_left() {
  seconds kept{};
  for (const auto& b : world_.newest_ring().buckets)
    kept = std::max(kept, seconds{b.keep_changes_s * 3 / 2}); // Clocks drift, and logs are trimmed in parts.
  return eventually(converge_time + clean_time + kept, [this](const evidence& e, const model&, findings& out) {
    for (auto n : world_.members())
      check_remains(e, n, *world_.store(n), earliest_wall_ms(), out);
  });
}

bool settling::gaps_close() {
  auto begun = world_.now();
  auto time = protocol::sync_planner::lost_after_least + clean_time;
  for (findings gaps; world_.now() - begun < time; gaps.clear()) {
    checks_.clocks(checks_.evidence_now(), gaps);
    if (gaps.empty())
      return true;
    if (!advance(seconds{1}))
      return false;
  }
  return checks_.check([this](const evidence& e, const model&, findings& out) { checks_.clocks(e, out); });
}

sim_time settling::until_times_have_passed() const {
  timestamp newest = 0;
  for (const auto& [id, write] : world_.writes())
    newest = std::max(newest, protocol::newest_time(write.delta));
  // A convergent write takes its deadline from the coordinator, whose time may be ahead of the dot source's.
  auto e = checks_.evidence_now();
  for (const auto& op : e.operations.operations())
    if (!op.is_read() && op.result != outcome::not_done && e.bucket(op.request.bucket).is_convergent())
      newest = std::max(newest, from_micros(op.wall_invoked * 1000));
  auto now = world_.wall_ms(0) * 1000;
  return std::chrono::microseconds{std::max(now, to_micros(newest)) - now};
}

bool settling::eventually(sim_time time_max, const checkers_fn& checkers) {
  auto until = world_.now() + time_max;
  while (comes_to_rest()) {
    if (world_.now() >= until && calm_.lasts(time_max, world_.now()))
      return checks_.check(checkers);
    if (checks_.findings_of(checkers).empty())
      return true;
    advance(seconds{1});
  }
  return false;
}

size_t settling::disturbances() const {
  return world_.closed().size() + world_.newest_ring().epoch + world_.starts_and_deaths();
}

std::string settling::what_nodes_wait_for() {
  auto text = std::make_shared<std::string>();
  for (auto n : world_.members())
    world_.order(n, {topology_order::kind::show, {}, {}}, [text, n, this](const std::string& told) {
      auto json = nlohmann::json::parse(told, nullptr, false);
      *text += fmt::format(" {}: {} {}", world_.cluster().nodes[n].name, json.value("phase", ""),
                           json.contains("job") ? json["job"].dump() : "");
    });
  advance(milliseconds{100});
  return *text;
}

uint64_t settling::earliest_wall_ms() const {
  auto earliest = world_.wall_ms(0);
  for (size_t n = 1; n < world_.nodes(); ++n)
    earliest = std::min(earliest, world_.wall_ms(n));
  return earliest - std::min<uint64_t>(earliest, 5000);
}

uint64_t settling::vnodes_of(size_t node) const {
  const auto& ring = world_.newest_ring();
  auto self = ring.find(world_.cluster().nodes[node].name)->id;
  uint64_t count = 0;
  for (const auto& b : ring.buckets)
    for (uint32_t p = 0; p < ring.partitions() && !b.has_primaries(); ++p)
      count += ring.holds(self, static_cast<partition_id>(p), b) ? 1 : 0;
  return count;
}

} // namespace crema::simulation
