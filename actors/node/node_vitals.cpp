// The node actor takes the vital signs of the disk, the lanes and the ring. It waits for none of them.
#include "actors/node/node_state.hpp"
#include "actors/node/node_waits.hpp"
#include "base/text.hpp"
#include "messages/sentinel_board.hpp"
#include "protocol/sizes/bucket_budget.hpp"
#include "storage/running_read.hpp"

#include <algorithm>

namespace crema {

namespace {

/// The store does not sync while nothing is written, and nobody waits for its syncs in the background.
void probe_disk(node_state& st, lease_instant now) {
  if (!st.options.probe_disk || now < st.next_probe)
    return;
  st.next_probe = now + protocol::fault_watch::probe_interval;
  st.env->shared.write().condition.change([now](auto& x) { x.probe_began = now; });
  st.options.probe_disk([shared = st.env->shared](std::string error) {
    shared.write().condition.change([&error](auto& x) {
      x.probe_began.reset();
      x.probe_error = std::move(error);
    });
  });
}

void ask_lanes(node_self self, lease_instant now) {
  constexpr std::chrono::seconds pause{2};
  auto& st = self->state;
  if (!st.unanswered.empty() || now < st.lanes_asked + pause)
    return;
  st.lanes_asked = now;
  auto ask_each = [self](const std::vector<caf::actor>& actors, const std::string& kind) {
    for (size_t i = 0; i < actors.size(); ++i) {
      auto name = kind + std::to_string(i);
      self->state.unanswered.insert(name);
      self->request(actors[i], caf::infinite, stats_request{})
          .then(
              [self, name](const stats& x) {
                self->state.unanswered.erase(name);
                self->state.tombstone_loads[name] = x.tombstones;
              },
              [self, name](const caf::error&) { self->state.unanswered.erase(name); }); // on_child_down() reports it.
    }
  };
  ask_each(st.coordinators, "the lane of coordinator ");
  ask_each(st.replicas, "the replica of shard ");
}

protocol::vital_signs signs_of(const node_state& st, const condition_board::entries& board) {
  protocol::vital_signs signs;
  signs.sync_began = st.env->shared->leases.oldest_sync();
  if (board.probe_began && (!signs.sync_began || board.probe_began < signs.sync_began))
    signs.sync_began = board.probe_began;
  signs.longest_read = storage::running_read::longest();
  signs.waits_for_space = st.env->shared->disks.own_state().blocks_writes;
  signs.disk_error = board.probe_error;
  if (!st.unanswered.empty()) {
    signs.lane_asked = st.lanes_asked;
    signs.lane = *st.unanswered.begin();
  }
  signs.epoch = st.ring->epoch;
  for (const auto& [node, peer] : st.peers)
    if (peer.up)
      signs.newest_epoch = std::max(signs.newest_epoch, peer.epoch);
  signs.hears_peers = st.facts.up.size() > 1;
  signs.others_serve = st.condition.others_serve;
  return signs;
}

void log_fault(const node_env& env, const protocol::own_fault& before, const protocol::own_fault& now) {
  if (now.why != before.why)
    env.record({.kind = protocol::event_kind::node,
                .text = env.name + (now.why.empty() ? " is fit again" : " is unfit: " + now.why),
                .is_warning = !now.why.empty()});
  if (now.steps_aside && !before.steps_aside)
    env.log->warn("clients are disconnected, and other nodes take over until this one is fit again");
}

/// A budget at its limit can fill up many times a second, so the log repeats the warning only once a minute.
void check_budgets(node_state& st, lease_instant now) {
  std::set<std::string> full;
  for (const auto& b : st.ring->buckets)
    if (st.env->shared->budgets.is_full(b.id))
      full.insert(protocol::budget_of(b, st.ring->settings).is_shared ? "the dbs" : "bucket " + b.name);
  st.out_of_memory.clear();
  if (full.empty())
    return;
  st.out_of_memory =
      "writes to " + joined(std::vector<std::string>{full.begin(), full.end()}) +
      " get OOM: maxmemory is reached, and nothing can be evicted. Delete keys, or change maxmemory or its policy";
  if (now >= st.next_memory_warning) {
    st.next_memory_warning = now + std::chrono::minutes{1};
    st.env->log->warn("{}", st.out_of_memory);
  }
}

void steer_sentinel_master(node_self self) {
  auto& st = self->state;
  const auto& preferred = st.preferred_masters;
  auto& sentinel = st.env->shared.write().sentinel;
  if (!preferred.empty() && sentinel && sentinel->change([&](sentinel_state& x) { x.choice.give_way_to(preferred); }))
    self->send(st.gossiper, own_drain{st.drained}); // The gossiper then sends its heartbeats at once.
}

void check_tombstones(node_self self) {
  auto& st = self->state;
  protocol::tombstone_load load;
  for (const auto& [name, part] : st.tombstone_loads)
    load.add(part);
  std::set<node_id> absent;
  for (const auto& [node, peer] : st.peers)
    if (!peer.linked)
      absent.insert(node);
  auto limit = uint64_t{st.env->config.sync.tombstones_mb_max} << 20;
  auto before = std::exchange(
      st.tombstones, protocol::assess_tombstones(load, limit, st.env->shared->disks.own_state(), *st.ring, absent));
  if (st.tombstones.needs_space != before.needs_space)
    st.env->shared.write().condition.change([&st](auto& x) { x.needs_tombstone_space = st.tombstones.needs_space; });
  if (st.tombstones.warning != before.warning || load.refusing != before.load.refusing)
    update_condition(self);
  if (st.tombstones.level > before.level)
    st.env->log->warn("{}", st.tombstones.warning);
}

} // namespace

void check_vitals(node_self self) {
  auto& st = self->state;
  if (st.stop_requested)
    return;
  self->delayed_send(self, protocol::fault_watch::interval, reminder{});
  auto now = st.env->own_time();
  auto board = st.env->shared->condition.get();
  const auto& fault = st.watch.on_tick(signs_of(st, board), now);
  if (!board.probe_began)
    probe_disk(st, now);
  ask_lanes(self, now);
  steer_sentinel_master(self);
  note_since(self, st.limping_since, [&st](node_id x) { return st.env->shared->leases.sync_times_of(x).is_limping(); });
  if (auto stall = cure_of_stall(st, self->clock().now().time_since_epoch()); stall != board.stall)
    st.env->shared.write().condition.change([&stall](auto& x) { x.stall = std::move(stall); });
  if (fault.why.empty()) { // The log may be on a disk that hangs.
    check_budgets(st, now);
    check_tombstones(self);
  }
  if (fault == board.fault && board.directories == st.facts.directories &&
      st.env->shared->condition.damaged_members() == st.facts.damaged &&
      st.env->shared->disks.exhausted_members() == st.facts.exhausted && board.slow.avoided_by == st.facts.avoided_by &&
      board.slow.pausing == st.facts.pausing && board.slow.links.empty() != st.facts.has_slow_links)
    return;
  st.env->shared.write().condition.change([&fault](auto& x) { x.fault = fault; });
  update_condition(self);
  log_fault(*st.env, board.fault, fault); // Last, because the log may be on the disk that hangs.
}

} // namespace crema
