// Keeps this node's vnodes in step with those of its peers: tells the peers what it has, mirrors what they tell, and
// has the planner turn the difference into tasks (docs/internals/eventual.md, "Sync").
//
//   tick ──▶ report_request to the shards ──▶ shard_report, once on disk ──▶ sync_state to peers, plan, tasks
//   sync_state from a peer ──▶ mirror; plan and tasks at once only if a vnode waits, or the peer is just back
#include "actors/handoff/absence_rounds.hpp"
#include "actors/handoff/held_writes.hpp"
#include "actors/handoff/read_repairs.hpp"
#include "actors/handoff/scrubber.hpp"
#include "actors/handoff/stored_numbers.hpp"
#include "actors/handoff/sync_points.hpp"
#include "actors/handoff/sync_status.hpp"
#include "actors/stateful.hpp"
#include "protocol/planted.hpp"

namespace crema {

namespace {

struct handoff_state : sync_context {
  static inline constexpr const char* name = "handoff";
  sync_rounds rounds{*this};
  sync_sessions sessions{*this, rounds};
  read_repairs repairs{*this};
  sync_points points{*this, rounds};
  scrubber scrubs{*this};
  std::unique_ptr<absence_rounds> absences;
  protocol::sync_backlog backlog;
  sync_status status{*this, rounds, sessions};

  caf::actor ring_manager; // Null until it has published a ring.
  time_point ticked;
  foreground_load load;                           // Since the last round.
  std::set<std::pair<vnode_id, uint64_t>> opened; // The opening tasks that were sent, as vnode and epoch.
  std::set<vnode_id> begun_vnodes;                // Bootstrapped since the start.
  size_t begun_vnodes_logged = 0;
  protocol::restored_data all_restored;
  bool is_cut_off = false;     // As stored.
  int rounds_until_stored = 0; // The rounds that must still end before is_cut_off is on disk.
};

/// True if this node moves data in the background.
bool moves(const handoff_state& st) { return st.sessions.running() || st.repairs.running() || st.is_recent(st.moved); }

/// True if writes may still be applied that were sent long ago.
bool has_delayed_writes(const handoff_state& st) { return st.sessions.has_stuck_page() || !st.held->empty(); }

void tell(handoff_state& st, node_id node, const sync_context::peer& to) {
  st.rounds.tell(node, to, {moves(st), has_delayed_writes(st)}, st.absences->note_for(node));
}

/// The disk keeps a prefix of its writes, so one that has this mark has every write from before the cut. That is not
/// true of a vnode that still recovers from an earlier crash.
void note_cut(handoff_state& st) {
  auto is_cut_off = st.held->rules().is_cut_off().value_or(st.is_cut_off);
  if (is_cut_off == st.is_cut_off ||
      (is_cut_off && (!st.rounds.all_shards_reported() || recovers_from_crash(st.mirror()))))
    return;
  st.is_cut_off = is_cut_off;
  st.rounds_until_stored = st.rounds.is_in_progress() ? 2 : 1;
  st.env->shared.write().has_cut_off_mark = true; // Until then, a crash can leave either value.
  st.keep(stored_number::cut_off, is_cut_off ? 1 : 0);
  st.rounds.ask_for_reports(); // An urgent report syncs the disk.
}

/// The nodes of a zone end a hold together, so they do not wait for the next round to tell each other.
void on_hold_changed(handoff_state& st, const protocol::site_note& before) {
  note_cut(st);
  const auto* own = st.ring->find(st.env->self);
  for (const auto& m : st.ring->members) {
    if (st.held->rules().holds(m.id) && !before.held.contains(m.id))
      st.absences->pin_reports(m.id);
    if (auto peer = st.peers.find(m.id); peer != st.peers.end() && own != nullptr && m.zone == own->zone)
      tell(st, m.id, peer->second);
  }
}

void note_founding(handoff_state& st) {
  auto& known = st.env->shared.write().founding;
  if (known != 0)
    return;
  known = founding_id(st.mirror());
  if (known != 0)
    st.keep(stored_number::founding, known);
}

/// Records a start from a backup. @param newest the newest time that the data may hold. If an earlier restore is on
/// record, as after a crash of the restored node, its bound is kept.
void note_restored(handoff_state& st, protocol::restored_data before, timestamp newest) {
  if (st.env->restored) {
    // Lost writes may have times up to the clock's reserve ahead. New writes get later times (shard.cpp).
    before = {before.when != 0 ? before.newest : newest,
              std::max(newest, from_micros(st.env->wall_micros())) + from_micros(time_reserve_micros)};
    st.keep(stored_number::restored_newest, before.newest);
    st.keep(stored_number::restored_when, before.when);
  }
  st.planner->set_own_restored(before);
}

/// Stores the interval that all members have lost. Finding it needs every member, but it stays true when one is down.
protocol::restored_data note_all_restored(handoff_state& st, const protocol::restored_data& found) {
  auto& known = st.all_restored;
  if (found.when > known.when) {
    known = found;
    st.keep(stored_number::all_restored_newest, known.newest);
    st.keep(stored_number::all_restored_when, known.when);
  }
  return known;
}

/// How long a write can still be accepted: the coordinator's timeout, an unnoticed pause of that node, the age at which
/// replicas refuse a message, and a margin for the reports (docs/internals/eventual.md, "Lost writes").
std::chrono::nanoseconds lost_after(const config::cluster_config& config) {
  return std::max<std::chrono::nanoseconds>(protocol::sync_planner::lost_after_least,
                                            config.write_timeout + silence_max(config) + late_after(config) +
                                                std::chrono::seconds{10});
}

/// Once per tick, because the vnodes of a large cluster begin one by one as their owners report.
void tell_bootstraps(handoff_state& st) {
  if (auto count = st.begun_vnodes.size() - std::exchange(st.begun_vnodes_logged, st.begun_vnodes.size()); count > 0)
    st.env->log->info("{} vnodes begin with what their owners have: none that can be reached has them whole", count);
}

/// Sends each shard one message with its tasks.
template <class Task, class Message, class Add>
void send_by_shard(handoff_state& st, std::vector<Task>& tasks, const Message& empty, Add add) {
  std::map<size_t, Message> messages;
  for (auto& task : tasks)
    add(messages.try_emplace(task.vnode.partition % st.own_replicas().size(), empty).first->second, task);
  for (auto& [shard, message] : messages)
    st.self->send(st.own_replicas()[shard], std::move(message));
}

void act(handoff_state& st) {
  st.planner->set_exhausted(st.env->shared->disks.exhausted_peers());
  st.planner->set_disk_full(st.env->shared->disks.any_is_full());
  auto plan = st.planner->plan(st.now().time_since_epoch(), &st.held->rules());
  auto of_all = st.planner->settled();
  st.env->shared.write().settled.take({of_all.until, note_all_restored(st, of_all.restored)});
  send_by_shard(st, plan.bootstraps, bootstraps{}, [](auto& to, auto& task) { to.vnodes.push_back(task.vnode); });
  if (!plan.bootstraps.empty())
    st.rounds.ask_for_reports(); // Other owners wait for the result.
  for (const auto& bootstrap : plan.bootstraps)
    st.begun_vnodes.insert(bootstrap.vnode);
  auto some_new = false; // Only new tasks hurry a round: a shard with a newer ring refuses each repetition.
  for (const auto& task : plan.openings)
    some_new |= st.opened.emplace(task.vnode, task.epoch).second;
  auto add_task = [](auto& to, auto& task) { to.tasks.push_back(std::move(task)); };
  send_by_shard(st, plan.openings, openings{}, add_task);
  if (some_new)
    st.rounds.ask_for_reports();
  send_by_shard(st, plan.settles, settlement{{}, plan.expired_ms, st.env->shared->settled.get().until}, add_task);
  for (const auto& task : plan.closings)
    st.self->send(st.own_replica_of(task.vnode), closing{task});
  for (const auto& task : plan.drops)
    st.self->send(st.own_replica_of(task.vnode), drop_temporary{task});
  st.sessions.start(plan.refills, plan.catch_ups);
  st.rounds.hurry_peers();
  st.status.tell_incomplete();
  if (st.rounds.all_shards_reported())
    st.backlog.update(st.mirror());
}

/// Tells the ring manager the progress of a topology change, as far as it is on disk.
void tell_moves(handoff_state& st) {
  if (!st.ring_manager || st.rounds.epoch_told() != st.ring->epoch)
    return;
  auto moving = st.planner->moving();
  st.self->send(st.ring_manager, move_progress{{st.rounds.epoch_told(), moving.to_get, moving.got, moving.former},
                                               bound_by(st.mirror()),
                                               present_directories(st.mirror()),
                                               st.mirror().directories.first});
}

void on_report(handoff_state& st, shard_report& report) {
  st.absences->on_report(report);
  st.rounds.on_report(report);
  st.points.note_report(report.shard);
  if (!st.rounds.end_if_last())
    return;
  if (st.rounds_until_stored > 0 && --st.rounds_until_stored == 0)
    st.env->shared.write().has_cut_off_mark = st.is_cut_off;
  note_founding(st);
  if (st.rounds.epoch_told() == st.ring->epoch)
    st.absences->end_round();
  st.held->review();
  for (const auto& [node, p] : st.peers)
    tell(st, node, p);
  tell_moves(st);
  act(st);
  st.rounds.next_if_wanted();
  note_cut(st);
}

void on_state(handoff_state& st, const sync_state& x) {
  auto found = st.peers.find(x.from);
  if (!st.env->speaks.include(x.version) || found == st.peers.end())
    return;
  auto& p = found->second;
  auto next = x.incarnation == p.incarnation && x.sequence == p.received + 1;
  if (x.incarnation == p.incarnation && x.sequence <= p.received)
    return; // A repetition.
  if (!x.full && !next) {
    st.self->send(p.handoff, sync_resend{p.version, st.env->self});
    return;
  }
  p.incarnation = x.incarnation;
  p.received = x.sequence;
  p.asks = x.asks;
  p.bearable = x.bearable;
  if (x.moves)
    p.moved = st.now();
  if (x.waits)
    st.planner->gaps_may_fill();
  if (x.full)
    st.planner->begin_mirror(x.from, x.incarnation);
  for (const auto& n : x.notes) {
    vnode_id id{n.bucket, n.partition};
    if (n.role == static_cast<uint8_t>(protocol::vnode_role::none)) {
      st.planner->remove_peer(x.from, id);
      continue;
    }
    auto clock = protocol::dot_clock::decode(n.clock);
    if (!clock || n.role > static_cast<uint8_t>(protocol::vnode_role::none) ||
        n.state > static_cast<uint8_t>(protocol::vnode_state::damaged)) {
      st.env->log->error("{} sent the state of a vnode that does not decode: bucket {} partition {}",
                         st.env->name_of(x.from), n.bucket, n.partition);
      continue;
    }
    st.planner->set_peer(x.from,
                         {id, static_cast<protocol::vnode_role>(n.role), static_cast<protocol::vnode_state>(n.state),
                          std::move(*clock), n.bootstrapped_with_you, n.copying});
  }
  st.absences->on_state(x);
  note_cut(st);
  if (x.directory != 0) {
    st.planner->set_peer_directories(x.from, {x.directory, x.directories_met});
    st.rounds.note_directory(x.from, x.directory);
    note_founding(st);
    tell_moves(st); // Votes depend on it, and the next report may wait for the background sync.
  }
  if (x.latest != 0) {
    st.planner->set_peer_time(x.from, x.latest, x.wall_ms, x.answers, x.epoch);
    st.planner->set_peer_settled(x.from, {x.settled, {x.restored_newest, x.restored_when}});
    st.backlog.on_round(x.from, x.answers, x.epoch);
    st.heard[x.from] = st.now();
  }
  // Most writes that a peer reports first are still in flight to this node, so they are fetched only after the next own
  // report. The plan is made at once only if the peer is new or just back, or a vnode of this node is incomplete.
  if (x.full || st.now() < p.just_back_until || incomplete_vnodes(st.mirror()) > 0)
    act(st);
}

/// A peer that was down has missed writes, and this node may have missed the peer's. The two directions of a connection
/// recover at different times, so the peer's report may come a round later.
void on_liveness(handoff_state& st, const peer_liveness& x) {
  auto found = st.peers.find(x.node);
  st.absences->on_liveness(x.node, x.up && found != st.peers.end());
  if (!x.up || found == st.peers.end())
    return st.backlog.on_down(x.node);
  st.backlog.on_up(x.node, st.planner->ask());
  found->second.just_back_until = st.now() + 2 * st.env->config.sync.interval;
  st.rounds.ask_for_reports();
}

/// Adjusts the rate of background work to the latency of clients since the last round.
void weigh_load(handoff_state& st) {
  auto working = moves(st) || any_of(st.peers, [&](const auto& p) { return st.is_recent(p.second.moved); });
  st.budget.on_foreground(st.load.took.tail(), st.load.took.count(), working);
  st.load = {};
}

void on_linked(handoff_state& st, const peer_linked& x) {
  st.replicas[x.node] = x.handles.replicas;
  st.peers[x.node] = {};
  auto& p = st.peers[x.node];
  p.handoff = x.handles.handoff;
  p.version = x.version;
  if (protocol::planted(protocol::bug::numbers_anew))
    st.rounds.restart_numbers(x.node);
  st.planner->linked(x.node);
  st.absences->on_liveness(x.node, true);
  st.backlog.on_up(x.node, st.planner->ask());
  tell(st, x.node, p);
  st.rounds.ask_for_reports(); // The peer also needs the writes since the last round.
}

/// A paused process or a stuck page may still deliver a write that seems lost, so the wait for such writes restarts.
void look_for_delays(handoff_state& st) {
  auto now = st.now();
  auto limit = now - silence_max(st.env->config);
  auto stood_still = std::exchange(st.ticked, now) < limit;
  auto silent = any_of(st.peers, [&](const auto& p) {
    auto heard = st.heard.find(p.first);
    return heard == st.heard.end() || heard->second < limit;
  });
  if (stood_still || silent || has_delayed_writes(st))
    st.planner->gaps_may_fill();
}

caf::behavior handoff(stateful<handoff_state>* self, const env_ptr& env, std::vector<caf::actor> local_replicas,
                      caf::actor root, handoff_memory memory) {
  auto& st = self->state;
  st.env = env;
  drop_unexpected(self, env);
  st.ring = env->first_ring;
  st.self = self;
  st.asker = std::make_unique<replica_asker>(*self, env);
  st.replicas[env->self] = std::move(local_replicas);
  st.planner = std::make_unique<protocol::sync_planner>(env->self, st.ring, lost_after(env->config));
  st.budget = protocol::sync_budget{uint64_t{env->config.sync.mb_per_s_max} << 20};
  st.absences = std::make_unique<absence_rounds>(st);
  st.held = std::make_shared<held_writes>(st, [&st](const auto& before) { on_hold_changed(st, before); });
  st.is_cut_off = memory.was_cut_off;
  st.planner->set_was_cut_off(memory.was_cut_off);
  st.scrubs.start(memory);
  note_restored(st, memory.restored, memory.newest);
  st.all_restored = memory.all_restored;
  env->shared.write().settled.take({0, st.all_restored});
  env->shared.write().founding = memory.founding;
  st.ticked = st.now();
  st.status.start(std::move(root));
  st.rounds.start(std::move(memory.directories));
  st.held->review();
  self->send(self, tick{});
  return behavior_of<handoff_messages>(
      [&st](tick) {
        st.sessions.begin_round();
        st.points.forget_unused();
        look_for_delays(st);
        st.sessions.probe_stuck();
        st.status.tell_progress();
        st.sessions.tell_refills();
        tell_bootstraps(st);
        st.status.tell_who_is_missed();
        st.rounds.ask_for_reports(!st.status.all_complete() || st.ring->job.has_value());
        weigh_load(st);
        st.scrubs.begin_scrub_if_due();
        st.self->delayed_send(st.self, st.env->config.sync.interval, tick{});
      },
      [&st](shard_report& report) { on_report(st, report); }, [&st](const sync_state& x) { on_state(st, x); },
      [&st](const sync_resend& x) {
        auto found = st.peers.find(x.from);
        if (!st.env->speaks.include(x.version) || found == st.peers.end())
          return;
        st.planner->tell_all(x.from);
        // The state may take several messages, each of which can cause another request. Those wait for the next round.
        if (!std::exchange(found->second.resent, true))
          tell(st, x.from, found->second);
      },
      [&st](const sync_hurry& x) {
        if (st.env->speaks.include(x.version))
          st.rounds.ask_for_reports();
      },
      [&st](const foreground_load& x) { st.load.took.add(x.took); },
      [&st](replica_batch& x) { st.held->add_deltas(std::move(x)); },
      [](const answer_batch&) {}, // Catch-up fetches a held delta again if the replica has refused it.
      [](const resume_session& x) { x.next(); },
      [&st](repair_wanted& wanted) { st.repairs.want_repair(std::move(wanted)); },
      [&st](const peer_linked& x) { on_linked(st, x); },
      [&st](const peer_unlinked& x) {
        st.replicas.erase(x.node);
        st.peers.erase(x.node);
        st.planner->unlinked(x.node);
        st.absences->on_liveness(x.node, false);
        st.backlog.on_down(x.node);
        st.sessions.stop_waiting_for(x.node);
      },
      [&st](const peer_liveness& x) { on_liveness(st, x); },
      [&st](const peer_time& x) {
        st.times[x.node] = x.time;
        st.planner->set_round_trip(x.node, x.round_trip);
      },
      [&st](const ring_published& x) {
        st.ring_manager = caf::actor_cast<caf::actor>(st.self->current_sender());
        st.ring = x.ring;
        st.planner->on_ring(x.ring);
        st.absences->publish();
        st.held->on_ring();
        st.sessions.forget_due_refills();
        st.rounds.ask_for_reports();
      },
      [&st](stats_request) {
        auto all = st.status.statistics();
        all.backlog = st.backlog.report(st.mirror());
        st.repairs.count(all.counters);
        st.sessions.count(all.counters);
        st.scrubs.count(all.counters);
        return all;
      },
      [&st](const vnode_query& x) {
        vnode_standings result{standings(st.mirror(), x.vnode), {}};
        for (const auto& [node, heard] : st.heard)
          result.told[node] = std::chrono::duration_cast<std::chrono::milliseconds>(st.now() - heard);
        return result;
      },
      [&st](const repair_query& x) { st.scrubs.answer_repair(x); },
      [&st](const sync_point_query& x) { st.points.answer(x); },
      [&st](stop_request) { st.self->quit(caf::exit_reason::user_shutdown); });
}

} // namespace

caf::actor spawn_handoff(caf::actor_system& system, env_ptr env, std::vector<caf::actor> local_replicas,
                         caf::actor root, handoff_memory memory) {
  return system.spawn(handoff, std::move(env), std::move(local_replicas), std::move(root), std::move(memory));
}

} // namespace crema
