#include "actors/node/node_state.hpp"
#include "protocol/ring/ring_encoding.hpp"

#include <algorithm>
#include <random>

namespace crema {

void drop_unexpected(caf::scheduled_actor* self, const env_ptr& env) {
  self->set_default_handler([env](caf::scheduled_actor* me, caf::message_view& x) -> caf::result<caf::message> {
    env->log->warn("{} got a message that it does not know: {}", me->name(),
                   caf::to_string(x.move_content_to_message()));
    return caf::sec::unexpected_message;
  });
}

caf::error fatal_error(const std::string& why) { return caf::make_error(caf::sec::runtime_error, why); }

namespace {

void spawn_children(node_self self) {
  auto& st = self->state;
  auto& system = self->system();
  const auto& o = st.options;
  auto watched = [self](caf::actor child) {
    self->monitor(child);
    return child;
  };
  auto memory = load_handoff_memory(*o.store, *st.env->first_ring);
  st.env->shared.write().has_cut_off_mark = memory.was_cut_off;
  auto directory =
      own_directory(*o.store, st.env->copy_id != 0 ? st.env->copy_id : st.env->incarnation, st.env->restored);
  st.env->shared.write().leases.begin(st.env->self, directory.id, st.env->first_ring->epoch, st.env->own_time(),
                                      o.shards,
                                      protocol::strong::lease_times::for_failover(st.env->config.peers.failover));
  st.env->shared.write().awaited.locked()->begin(st.env->self, st.env->incarnation);
  // Until the lease keeper runs, the node counts as standing still, so its primaries blame no backup for the silence.
  st.env->shared.write().leases.with([now = st.env->own_time()](protocol::strong::node_leases& x) { x.on_tick(now); });
  auto lane = [&o](size_t i) { return i < o.lanes.size() ? o.lanes[i] : nullptr; };
  for (size_t i = 0; i < o.shards; ++i)
    st.replicas.push_back(
        watched(spawn_replica(system, st.env, {o.store, o.id, i, o.shards, o.clocks, directory.id, lane(i)})));
  peer_linked siblings{st.env->self, {}, st.env->speaks.newest}; // Primaries on one node talk to each other too.
  siblings.handles.replicas = st.replicas;
  for (const auto& shard : st.replicas)
    self->send(shard, siblings);
  auto record = load_ring_record(*o.store);
  for (const auto* error : {&memory.error, &directory.error, &record.error})
    if (!error->empty()) {
      st.env->log->critical("the store failed: {}", *error);
      st.options.fatal(*error);
    }
  memory.directories.own = directory.id;
  st.handoff =
      watched(spawn_handoff(system, st.env, st.replicas, caf::actor_cast<caf::actor>(self), std::move(memory)));
  for (size_t i = 0; i < o.coordinators; ++i)
    st.coordinators.push_back(watched(spawn_coordinator(system, st.env, st.replicas, st.handoff, lane(i))));
  auto hear_liveness = st.coordinators;
  hear_liveness.push_back(caf::actor_cast<caf::actor>(self));
  auto hear_times = st.coordinators;
  hear_times.push_back(st.handoff);
  st.gossiper = watched(spawn_gossiper(system, st.env, hear_liveness, hear_times));
  ring_manager_options ring;
  ring.env = st.env;
  ring.store = o.store;
  ring.directory = directory.id;
  ring.record = record.record.value_or(protocol::agreement_record::first(protocol::encode_ring(*st.env->first_ring)));
  ring.random = [random = std::mt19937_64{st.env->incarnation}]() mutable { return random(); };
  ring.root = caf::actor_cast<caf::actor>(self);
  ring.replicas = st.replicas;
  ring.coordinators = st.coordinators;
  ring.sample_sizes = o.sample_sizes;
  ring.gossiper = st.gossiper;
  ring.will_admit = o.will_admit;
  ring.listeners = st.listeners();
  ring.listeners.push_back(caf::actor_cast<caf::actor>(self));
  st.ring_manager = watched(spawn_ring_manager(system, std::move(ring)));
}

void stop_next_group(node_self self) {
  auto& st = self->state;
  while (st.stopping.empty() && !st.stop_groups.empty()) {
    for (const auto& a : st.stop_groups.front()) {
      st.stopping.insert(a.address());
      self->send(a, stop_request{});
    }
    st.stop_groups.erase(st.stop_groups.begin());
  }
  if (st.stopping.empty()) {
    st.env->log->info("stopped");
    self->quit(caf::exit_reason::user_shutdown);
  }
}

std::string role_of(const node_state& st, const caf::actor_addr& who) {
  auto is = [&](const caf::actor& a) { return a && a.address() == who; };
  if (is(st.ring_manager))
    return "ring_manager";
  if (is(st.gossiper))
    return "gossiper";
  if (is(st.handoff))
    return "anti-entropy";
  for (const auto& a : st.replicas)
    if (is(a))
      return "replica";
  return "coordinator";
}

void on_child_down(node_self self, const caf::down_msg& down) {
  auto& st = self->state;
  auto reason = text_of(down.reason);
  if (st.stopping.erase(down.source) > 0 && (!down.reason || down.reason == caf::exit_reason::user_shutdown))
    return stop_next_group(self);
  // No supervision tree: what a replica or coordinator held in memory cannot be trusted after it died.
  auto why = fmt::format("actor {} died: {}", role_of(st, down.source), reason);
  st.env->log->critical("{}", why);
  st.options.fatal(why);
}

protocol::monotonic now(node_self self) { return self->clock().now().time_since_epoch(); }

/// Down, if it is new.
node_state::peer& peer_of(node_self self, node_id id) {
  auto [found, is_new] = self->state.peers.try_emplace(id);
  if (is_new)
    found->second.down_since = now(self);
  return found->second;
}

void set_up(node_self self, node_state::peer& p, bool up) {
  if (p.up && !up)
    p.down_since = now(self);
  p.up = up;
}

template <class Message>
void tell(node_self self, const std::vector<caf::actor>& listeners, const Message& message) {
  for (const auto& a : listeners)
    self->send(a, message);
}

/// The gateway refuses commands that an older peer cannot handle. It has to learn of such a peer before any other actor
/// can use the link, and before this node becomes ready.
void tell_oldest_version(const node_state& st) {
  auto oldest = st.env->speaks.newest;
  for (const auto& [node, link] : st.links)
    oldest = std::min(oldest, link.version);
  if (st.options.oldest_version)
    st.options.oldest_version(oldest);
}

void unlink_peer(node_self self, const peer_unlinked& x) {
  auto& p = peer_of(self, x.node);
  self->state.begins = false;
  set_up(self, p, false);
  if (p.why.contains("too slow")) // Either node has left the other out until now, and both were running.
    p.down_since = now(self);
  p = {false, false, x.why, p.epoch, false, p.release, 0, p.down_since, p.via};
  tell(self, self->state.link_listeners(), x);
  self->state.links.erase(x.node);
  tell_oldest_version(self->state);
  update_condition(self);
}

bool is_parted_by_expulsion(const node_state& st, node_id peer) {
  return st.ring->is_expelled(peer) || st.ring->is_expelled(st.env->self);
}

void keep_ring(node_self self, protocol::ring_ptr ring) {
  auto& st = self->state;
  st.agreed = std::move(ring);
  st.ring = std::make_shared<const protocol::ring>(st.env->shared->addresses.in(*st.agreed));
  for (const auto& m : st.ring->members)
    if (m.id != st.env->self)
      peer_of(self, m.id);
  std::erase_if(st.peers, [&](const auto& p) { return st.ring->find(p.first) == nullptr && !p.second.linked; });
  st.zones.on_ring(*st.ring, now(self));
  st.preferred_masters = protocol::preferred_masters(*st.ring);
}

void on_ring(node_self self, protocol::ring_ptr ring) {
  auto& st = self->state;
  keep_ring(self, std::move(ring));
  for (const auto& [id, p] : st.peers)
    if (p.linked && is_parted_by_expulsion(st, id))
      unlink_peer(self, {id, "a removal is final"});
  if (st.options.ring_changed)
    st.options.ring_changed(st.ring);
  st.options.await_clients([root = caf::actor{self}, to = st.ring_manager, epoch = st.ring->epoch] {
    caf::send_as(root, to, ring_taken{epoch});
  });
  if (st.ring->find(st.env->self) == nullptr || st.ring->is_expelled(st.env->self))
    no_member_any_more(self);
  else if (std::exchange(st.left, false)) // By force, on the word of an operator who did not know.
    set_drained(self, false);
  update_condition(self);
}

caf::behavior node(node_self self, env_ptr env, node_options options) {
  auto& st = self->state;
  st.env = std::move(env);
  st.options = std::move(options);
  st.started = now(self);
  st.begins = st.options.clocks && st.options.clocks->empty();
  keep_ring(self, st.env->first_ring);
  tell_oldest_version(st);
  drop_unexpected(self, st.env);
  self->set_down_handler([self](caf::down_msg& down) { on_child_down(self, down); });
  spawn_children(self);
  if (st.options.spawned)
    st.options.spawned({st.coordinators, st.replicas, st.gossiper, st.handoff, st.ring_manager});
  self->delayed_send(self, st.options.ready_wait, tick{});
  if (st.options.dial)
    self->delayed_send(self, st.look_next, look_elsewhere{});
  update_condition(self);
  check_vitals(self);
  return behavior_of<node_messages>(
      [self](const hello& x) { return on_hello(self, x); },
      [self](const peer_linked& x) {
        if (is_parted_by_expulsion(self->state, x.node))
          return;
        auto& p = peer_of(self, x.node);
        p.linked = true;
        self->state.begins = false;
        p.why = "no heartbeat yet";
        p.version = x.version;
        p.release.clear(); // Another program may run there.
        self->state.links[x.node] = x;
        tell_oldest_version(self->state);
        tell(self, self->state.link_listeners(), x);
        self->state.look_next = node_state::look_first;
        tell_addresses(self, x, self->state.env->shared->addresses.all());
      },
      [self](const peer_unlinked& x) { unlink_peer(self, x); },
      [self](lane_link_changed x) { self->state.lane_links += x.is_open ? 1 : -1; },
      [self](const ring_published& x) { on_ring(self, x.ring); },
      [self](const peer_route& x) {
        if (auto found = self->state.peers.find(x.node); found != self->state.peers.end())
          found->second.via = x.via;
        self->state.env->shared.write().condition.change([&x](condition_board::entries& board) {
          if (x.via)
            board.relayed.insert(x.node);
          else
            board.relayed.erase(x.node);
        });
        tell(self, self->state.replicas, x);
        update_condition(self);
      },
      [self](const peer_epoch& x) { peer_of(self, x.node).epoch = x.epoch; },
      [self](const peer_notice& x) {
        peer_of(self, x.node).release = x.release;
        peer_of(self, x.node).drained = x.drained;
        if (auto& p = peer_of(self, x.node); p.linked) // A notice can arrive after its link has ended.
          p.unfit = x.unfit;
        update_condition(self);
      },
      [self](const peer_liveness& x) {
        auto& p = peer_of(self, x.node);
        set_up(self, p, x.up && p.linked);
        p.why = x.why;
        self->send(self->state.handoff, x);
        update_condition(self);
        become_ready(self, false);
      },
      [self](const address_notes& x) { on_addresses(self, x); }, [self](look_elsewhere) { on_look_elsewhere(self); },
      [self](const vnodes_incomplete& x) {
        self->state.incomplete = x;
        become_ready(self, false);
      },
      [self](tick) {
        auto at_last = std::exchange(self->state.waited, true);
        become_ready(self, at_last);
        if (self->state.options.ready)
          self->delayed_send(self, self->state.options.begin_wait, tick{});
      },
      [self](reminder) { check_vitals(self); }, [self](const status_query& x) { on_status(self, x); },
      [self](const sync_point_query& x) { self->send(self->state.handoff, x); },
      [self](const repair_query& x) { self->send(self->state.handoff, x); },
      [self](const topology_query& x) {
        using kind = topology_order::kind;
        if (x.order.what == kind::drain || x.order.what == kind::undrain)
          on_drain(self, x);
        else
          self->send(self->state.ring_manager, x);
      },
      [self](stop_soon) { set_drained(self, true); },
      [self](const join_request& x) -> caf::result<join_answer> {
        return self->delegate(caf::actor_cast<caf::typed_actor<caf::replies_to<join_request>::with<join_answer>>>(
                                  self->state.ring_manager),
                              x);
      },
      [self](publication& x) {
        x.from = self->state.env->self;
        self->send(self->state.gossiper, std::move(x));
      },
      [self](client_note& x) {
        x.from = self->state.env->self;
        self->send(self->state.gossiper, std::move(x));
      },
      [self](const script_query& x) { self->send(self->state.gossiper, x); },
      [self](const count_query& x) { self->send(self->state.coordinators.front(), x); },
      [self](stop_request) {
        auto& s = self->state;
        if (s.stop_requested)
          return;
        s.stop_requested = true;
        // Requests in flight first; then what they need; the stores last.
        s.stop_groups = {s.coordinators, {s.handoff, s.gossiper, s.ring_manager}, s.replicas};
        stop_next_group(self);
      });
}

} // namespace

caf::actor spawn_node(caf::actor_system& system, env_ptr env, node_options options) {
  return system.spawn(node, std::move(env), std::move(options));
}

} // namespace crema
