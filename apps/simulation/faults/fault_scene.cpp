#include "apps/simulation/faults/fault_kinds.hpp"

#include <algorithm>

namespace crema::simulation {

using std::chrono::milliseconds;

fault_scene::fault_scene(world& world, random_stream r)
    : w(world), random(r), fragile(random.below(w.newest_ring().members.size())),
      machines_crash_everywhere_(random.one_in(2)),
      right_clock_start_ms_(static_cast<int64_t>(w.wall_ms(0)) - w.now() / milliseconds{1}), restart_due_(w.nodes()),
      vacant_(w.nodes()), leaves_(w.nodes()), seen_running_(w.nodes()) {
  for (size_t n = 0; n < w.nodes(); ++n)
    vacant_[n] = !w.member(n);
}

void fault_scene::after_unless_over(sim_time delay, std::function<void()> what) {
  after(delay, [this, what = std::move(what)] {
    if (!over)
      what();
  });
}

size_t fault_scene::any() {
  auto nodes = w.present_nodes();
  return nodes[random.below(nodes.size())];
}

size_t fault_scene::other(size_t than) {
  auto nodes = w.present_nodes();
  nodes.erase(std::remove(nodes.begin(), nodes.end(), than), nodes.end());
  return nodes.empty() ? than : nodes[random.below(nodes.size())];
}

size_t fault_scene::down() const {
  return w.nodes_where([this](size_t n) { return w.member(n) && !w.running(n); }).size();
}

bool fault_scene::may_strike() {
  if (events_max != 0 && log.events >= events_max)
    return false;
  ++log.events;
  return true;
}

bool fault_scene::disk_may_be_lost() const {
  const auto& ring = w.newest_ring();
  auto others_are_in_sync = all_of(ring.roles, [&](const auto& x) {
    const auto& nodes = x.second.in_sync;
    // Nobody can tell whether a member whose data directory was never recorded has lost its disk too.
    return any_of(nodes, [&](node_id id) { return w.index_of(id) != fragile && ring.find(id)->directory != 0; });
  });
  auto members = ring.members.size();
  return w.member(fragile) && !dead && others_are_in_sync && (members == 1 || w.met_by(fragile) * 2 > members - 1);
}

void fault_scene::begin_without(size_t node) {
  w.crash_process(node);
  newcomer = node;
  began_without = true;
  newcomer_due_ = w.now() + milliseconds{random.between(0, 40'000)};
}

void fault_scene::crash_process(size_t n) {
  end_pause(n);
  w.crash_process(n);
}

void fault_scene::crash_machine(size_t n) {
  if (!w.stopped_cleanly(n))
    log.losses.push_back({n, w.now(), false, w.running(n) ? w.now() : seen_running_[n]});
  end_pause(n);
  auto kept = random.one_in(2) ? 0 : random.below(w.unsynced_batches(n) + 1);
  random.one_in(3) ? w.remount(n, kept) : w.crash_machine(n, kept);
}

void fault_scene::lose_disk(size_t n) {
  log.losses.push_back({n, w.now(), true, w.now()});
  end_pause(n);
  w.lose_disk(n);
}

void fault_scene::pause(size_t n, sim_time duration) {
  if (!w.running(n) || log.paused(n, w.now(), w.now() + milliseconds{1}) > sim_time{})
    return;
  log.pauses.push_back({n, w.now(), w.now() + duration});
  w.pause(n, duration);
}

void fault_scene::cut_all_but(size_t hub) {
  for (size_t a = 0; a < w.nodes(); ++a)
    for (size_t b = 0; b < w.nodes(); ++b)
      if (a != b && a != hub && b != hub)
        w.cut(a, b);
}

void fault_scene::end_pause(size_t n) {
  for (auto& p : log.pauses)
    if (p.node == n)
      p.to = std::min(p.to, std::max(p.from, w.now()));
}

void fault_scene::restart(size_t n) {
  if (restart_due_[n])
    return;
  restart_due_[n] = true;
  auto dice = random.below(12);
  auto wait = dice < 4    ? random.between(1, 300)
              : dice < 11 ? random.between(300, 20'000)
                          : random.between(20'000, 180'000); // Longer than anybody waits for it.
  after(milliseconds{wait}, [this, n] {
    restart_due_[n] = false;
    if (over || n == dead)
      return;
    w.start(n);
    if (random.one_in(6)) // It dies while it starts.
      after(std::chrono::microseconds{random.between(0, 60'000)}, [this, n] {
        if (over || !w.running(n))
          return;
        random.one_in(2) && machine_may_crash(n) ? crash_machine(n) : crash_process(n);
        restart(n);
      });
  });
}

void fault_scene::jump_clock(size_t n, milliseconds by) {
  auto before = w.wall_ms(n);
  w.jump_clock(n, by);
  note_jump(n, before);
}

void fault_scene::note_jump(size_t n, uint64_t before_ms) {
  uint64_t used = 0;
  for (size_t other = 0; other < w.nodes(); ++other)
    if (w.running(other))
      used = std::max(used, w.time_ms(other));
  log.jumps.push_back({n, w.now(), before_ms, w.wall_ms(n), used});
}

void fault_scene::set_clocks_right() {
  if (log.jumps.empty())
    return;
  for (size_t n = 0; n < w.nodes(); ++n) {
    w.drift_clock(n, 0);
    jump_clock(n, milliseconds{right_clock_start_ms_ + w.now() / milliseconds{1} - static_cast<int64_t>(w.wall_ms(n))});
  }
}

void fault_scene::stay_away(size_t n, sim_time duration, bool in_good_order) {
  if (restart_due_[n] || !w.running(n))
    return;
  restart_due_[n] = true;
  in_good_order ? w.stop(n) : crash_process(n);
  after(duration, [this, n] {
    restart_due_[n] = false;
    if (!over && n != dead)
      w.start(n);
  });
}

void fault_scene::watch() {
  if (over)
    return;
  if (newcomer && w.running(*newcomer))
    newcomer.reset();
  watch_members();
  for (size_t n = 0; n < w.nodes(); ++n)
    if (w.running(n)) {
      seen_running_[n] = w.now();
    } else if (vacant_[n] || n == dead) {
      continue;
    } else if (n != newcomer || w.now() >= newcomer_due_) {
      end_pause(n);
      restart(n);
    }
  after(milliseconds{500}, [this] { watch(); });
}

} // namespace crema::simulation
