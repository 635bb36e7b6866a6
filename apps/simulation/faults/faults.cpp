#include "apps/simulation/faults/faults.hpp"

#include "apps/simulation/faults/fault_kinds.hpp"
#include "apps/simulation/sites/site_faults.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "protocol/link/cluster_time.hpp"

#include <algorithm>
#include <iterator>

namespace crema::simulation {

using std::chrono::milliseconds;
using std::chrono::seconds;

sim_time fault_log::paused(size_t node, sim_time from, sim_time to) const {
  sim_time total{};
  for (const auto& p : pauses)
    if (p.node == node)
      total += std::max(sim_time{}, std::min(to, p.to) - std::max(from, p.from));
  return total;
}

bool fault_log::clock_changed(size_t node, sim_time from, sim_time to) const {
  return any_of(jumps, [&](const jump& j) { return j.node == node && j.at >= from && j.at <= to; });
}

uint64_t fault_log::highest_wall_ms(sim_time from, sim_time until) const {
  constexpr int64_t drift_share = 50;      // At most a fiftieth (node_faults.cpp).
  constexpr uint64_t compared_with = 1000; // A node may go by the clock of another, as far as messages tell it.
  // A node that started with a wrong clock and hears of no other keeps that time until it believes the correction.
  constexpr uint64_t kept_ms = protocol::cluster_time::believed_after / 1000;
  auto ms = [](sim_time t) { return static_cast<uint64_t>(std::chrono::duration_cast<milliseconds>(t).count()); };
  if (jumps.empty())
    return 0;
  // Before the first jump of all, every clock was right.
  auto highest = jumps.front().before_ms - ms(jumps.front().at) + ms(until);
  for (auto j = jumps.begin(); j != jumps.end() && j->at <= until; ++j) {
    auto next = std::find_if(j + 1, jumps.end(), [&](const jump& x) { return x.node == j->node; });
    if (j->at >= from)
      highest = std::max(highest, j->before_ms);
    if (next == jumps.end() || next->at > until)
      highest = std::max(highest, j->after_ms + ms(until - j->at + (until - j->at) / drift_share) + 1);
    else if (next->at >= from)
      highest = std::max({highest, j->after_ms, next->before_ms,
                          std::min(next->before_ms, next->used_ms) + std::min(ms(until - next->at), kept_ms)});
  }
  return highest + compared_with;
}

fault_planner::fault_planner(world& w, random_stream random, const std::set<fault_kind>& kinds, uint64_t events_max)
    : w_(w), random_(random), scene_(std::make_unique<fault_scene>(w, random_.split())), kinds_(kinds) {
  scene_->events_max = events_max;
  for (auto kind : kinds)
    faults_.push_back(make_fault(kind, *scene_));
}
fault_planner::~fault_planner() = default;

void fault_planner::start(sim_time run_time) {
  if (find_bucket(w_.cluster(), split_bucket) != nullptr) {
    sharding_ = make_sharding_operator(*scene_, kinds_, run_time);
    sharding_->begin();
  }
  if (faults_.empty())
    return;
  for (auto& f : faults_)
    f->begin();
  calm();
  scene_->watch();
}

void fault_planner::calm() {
  if (!scene_->over)
    scene_->after_unless_over(seconds{random_.between(4, 30)}, [this] { burst(); });
}

void fault_planner::burst() {
  auto end = w_.now() + seconds{random_.between(3, 40)};
  auto count = random_.between(1, std::min<uint64_t>(3, faults_.size()));
  std::set<size_t> chosen;
  while (chosen.size() < count)
    chosen.insert(random_.below(faults_.size()));
  for (auto i : chosen)
    strike_later(*faults_[i], end, random_.between(300, 12'000));
  w_.after(end - w_.now(), [this] {
    for (auto& f : faults_)
      f->soothe();
    calm();
  });
}

void fault_planner::strike_later(fault& f, sim_time end, uint64_t often) {
  scene_->after_unless_over(milliseconds{random_.between(0, 2 * often)}, [this, &f, end, often] {
    if (w_.now() >= end || !scene_->may_strike())
      return;
    f.strike();
    strike_later(f, end, often);
  });
}

sim_time fault_planner::end_all() {
  scene_->over = true;
  w_.trace("faults end");
  for (auto& f : faults_)
    f->end();
  scene_->set_clocks_right();
  sim_time hangs{};
  for (const auto& slow : scene_->log.slow_disks)
    hangs = std::max(hangs, slow.to - w_.now());
  bring_back(80 + static_cast<uint64_t>(hangs / milliseconds{500}));
  return hangs;
}

/// A node may still be about to die, or to stop, when the faults end.
void fault_planner::bring_back(uint64_t times) {
  for (size_t n = 0; n < w_.nodes(); ++n)
    if (w_.member(n) && n != scene_->dead)
      w_.start(n);
  if (times > 0)
    w_.after(milliseconds{500}, [this, times] { bring_back(times - 1); });
}

void fault_planner::add_site_faults() { faults_.push_back(make_site_fault(*scene_)); }
void fault_planner::begin_without(size_t node) { scene_->begin_without(node); }
void fault_planner::acknowledged(size_t node) {
  for (auto& f : faults_)
    f->acknowledged(node);
}
void fault_planner::found_expired() {
  for (auto& f : faults_)
    f->found_expired();
}
void fault_planner::destroy(size_t node) {
  scene_->lose_disk(node);
  scene_->dead = node;
}
std::string fault_planner::settle() {
  auto of_members = scene_->settle();
  auto of_sharding = sharding_ ? sharding_->settle() : "";
  return of_members.empty() ? of_sharding : of_members;
}
const fault_log& fault_planner::log() const { return scene_->log; }

// -- Kinds ----------------------------------------------------------------------------------------------------------

namespace {

struct kind_entry {
  fault_kind kind;
  std::string_view name;
  std::unique_ptr<fault> (*make)(fault_scene&);
};
constexpr kind_entry kinds[] = {
    {fault_kind::delay, "delay", make_delay_fault},
    {fault_kind::loss, "loss", make_loss_fault},
    {fault_kind::partition, "partition", make_partition_fault},
    {fault_kind::connection, "connection", make_connection_fault},
    {fault_kind::crash, "crash", make_crash_fault},
    {fault_kind::pause, "pause", make_pause_fault},
    {fault_kind::busy, "busy", make_busy_fault},
    {fault_kind::slow, "slow", make_slow_fault},
    {fault_kind::clock, "clock", make_clock_fault},
    {fault_kind::disk, "disk", make_disk_fault},
    {fault_kind::damage, "damage", make_scan_fault},
    {fault_kind::topology, "topology", make_topology_fault},
    {fault_kind::outage, "outage", make_outage_fault},
    {fault_kind::space, "space", make_space_fault},
    {fault_kind::holdup, "holdup", make_holdup_fault},
    {fault_kind::blocks, "blocks", make_block_fault},
};

const kind_entry& entry_of(fault_kind kind) {
  return *std::find_if(std::begin(kinds), std::end(kinds), [kind](const kind_entry& e) { return e.kind == kind; });
}

} // namespace

std::unique_ptr<fault> make_fault(fault_kind kind, fault_scene& scene) { return entry_of(kind).make(scene); }

const std::vector<fault_kind>& all_faults() {
  static const auto all = [] {
    std::vector<fault_kind> list;
    for (const auto& e : kinds)
      list.push_back(e.kind);
    return list;
  }();
  return all;
}

std::string_view to_string(fault_kind kind) { return entry_of(kind).name; }

std::optional<fault_kind> parse_fault(std::string_view name) {
  for (const auto& e : kinds)
    if (e.name == name)
      return e.kind;
  return std::nullopt;
}

} // namespace crema::simulation
