#include "actors/gossiper/lease_keeper.hpp"
#include "actors/gossiper/pace_keeper.hpp"
#include "actors/gossiper/relay.hpp"
#include "actors/gossiper/script_spread.hpp"
#include "actors/interfaces.hpp"
#include "actors/stateful.hpp"
#include "messages/sentinel_board.hpp"
#include "protocol/link/failure_detector.hpp"

namespace crema {

// Heartbeats out, heartbeats in, and the failure detector's verdicts to those who care. And what time it is by the
// clocks of all members (node_clock.hpp).
struct gossiper_state {
  static inline constexpr const char* name = "gossiper";
  env_ptr env;
  static constexpr std::chrono::nanoseconds time_told_every = std::chrono::seconds{1};
  struct peer {
    node_id node{};
    caf::actor gossiper;
    uint16_t version = message_version_newest;
    int64_t time_told = 0;
    int64_t round_trip = 0; // The shortest since then; 0: none yet.
    bool is_measured = false;
    int64_t time_heard = 0;  // Its newest heartbeat::time; 0: none yet.
    int64_t heard_at = 0;    // By the clock of this node.
    uint64_t epoch_told = 0; // To coordinators.
    bool drained = false;    // As told to listeners; the next three as well.
    bool is_slow = false;
    std::string release;
    std::string unfit;
  };
  std::vector<caf::actor> listeners;  // Of who is up.
  std::vector<caf::actor> time_users; // And of times.
  std::unique_ptr<protocol::failure_detector> detector;
  std::map<node_id, peer> peers; // Linked ones.
  // As each peer told last, also over an earlier link.
  std::map<node_id, uint64_t> expired_keys, evicted_keys, expired_fields;
  uint64_t epoch = 0;
  protocol::node_progress progress; // Of this node; so are these.
  protocol::node_usage usage;
  bool drained = false;
  protocol::disk_level disk = protocol::disk_level::ample; // As the log says.
  bool clock_is_wrong = false;                             // This host's clock, as last logged.
  caf::actor ring_manager;                                 // Null until the first ring arrives.
  std::unique_ptr<lease_keeper> leases;
  std::unique_ptr<pace_keeper> paces;
  std::unique_ptr<relay> relays;
  std::unique_ptr<script_spread> scripts;
};
using gossiper_self = stateful<gossiper_state>*;

namespace {

constexpr std::chrono::microseconds clock_difference_max{protocol::cluster_time::close};

protocol::monotonic now(gossiper_self self) { return self->clock().now().time_since_epoch(); }

/// This node does not offer to relay over a slow link. The peer of that link still learns that it is heard.
std::vector<node_id> reach_told_to(const gossiper_state& st, std::optional<node_id> receiver) {
  auto nodes = st.relays->reaches();
  auto is_left_out = [&](node_id node) { return node != receiver && st.paces->is_slow(node); };
  std::erase_if(nodes, is_left_out);
  return protocol::to_id_ranges(nodes);
}

/// The fields that are the same for all peers.
heartbeat own_heartbeat(gossiper_self self) {
  heartbeat h;
  h.from = self->state.env->self;
  const auto& st = self->state;
  h.epoch = st.epoch;
  h.epoch_taken = st.progress.epoch;
  h.to_get = st.progress.to_get;
  h.got = st.progress.got;
  h.former = st.progress.former;
  h.time = now(self).count();
  h.stored = st.usage.stored;
  auto disk = st.env->shared->disks.own_state(); // Peers admit large writes by its room.
  h.disk_free = disk.reserve != 0 ? std::max<uint64_t>(disk.room, 1) : st.usage.disk_free;
  h.disk_reserve = disk.reserve;
  h.disk_level = static_cast<uint8_t>(st.env->shared->disks.own());
  h.drained = st.drained;
  h.unfit = st.env->shared->condition.fault().why;
  h.release = st.env->release;
  h.incidents = st.env->shared->condition.incidents_of(st.env->self);
  h.reaches = reach_told_to(st, std::nullopt);
  h.older_links = st.relays->older_links();
  h.expired_keys = st.env->shared->removals.expired.own;
  h.evicted_keys = st.env->shared->removals.evicted.own;
  h.expired_fields = st.env->shared->removals.expired_fields.own;
  h.budget_sizes = st.env->shared->budgets.sizes_for_peers();
  h.victim_offers = st.env->shared->budgets.offers_for_peers();
  auto awaited = st.env->shared->awaited.locked()->note(st.drained, st.env->own_time());
  std::tie(h.awaiting_client, h.settled_below, h.stops, h.needs_peers) =
      std::tie(awaited.client, awaited.settled_below, awaited.stops, awaited.needs_peers);
  if (const auto& sentinel = st.env->shared->sentinel) {
    auto known = sentinel->get();
    h.master = known.choice.note();
    h.sentinel = std::move(known.usage);
  }
  if (auto& clock = st.env->shared.write().clock) {
    auto told = clock->look().told;
    h.wall = told.wall;
    h.agreed = told.agreed;
  }
  return h;
}

void send_heartbeat(gossiper_self self, const gossiper_state::peer& peer, heartbeat h) {
  h.version = peer.version;
  if (self->state.paces->is_slow(peer.node))
    h.reaches = reach_told_to(self->state, peer.node);
  if (peer.version < heartbeat::first_with_id_ranges)
    h.reaches = protocol::from_id_ranges(h.reaches);
  if (peer.time_heard != 0) {
    h.pace.held = h.time - peer.heard_at;
    h.heard = peer.time_heard + h.pace.held;
  }
  self->state.paces->fill(peer.node, h);
  self->send<caf::message_priority::high>(peer.gossiper, std::move(h));
}

void beat(gossiper_self self, const gossiper_state::peer& peer) { send_heartbeat(self, peer, own_heartbeat(self)); }

void beat_all(gossiper_self self, const heartbeat& h) {
  for (const auto& [node, peer] : self->state.peers)
    send_heartbeat(self, peer, h);
}

void beat_all(gossiper_self self) { beat_all(self, own_heartbeat(self)); }

void publish(gossiper_self self, const std::vector<protocol::failure_detector::change>& changes) {
  auto& st = self->state;
  for (const auto& c : changes) {
    st.env->record({protocol::event_kind::link,
                    fmt::format("{} is {}: {}", st.env->name_of(c.node), c.up ? "up" : "down", c.why)});
    if (auto& sentinel = st.env->shared.write().sentinel; sentinel && !c.up)
      sentinel->change([&c](sentinel_state& x) { x.choice.lose(c.node); });
    if (!c.up)
      st.env->shared.write().awaited.locked()->lose(c.node);
    for (const auto& listener : st.listeners)
      self->send(listener, peer_liveness{c.node, c.up, c.why, c.loss});
    st.relays->on_liveness(c.node, c.up);
  }
  if (any_of(changes, [](const auto& c) { return !c.up; }))
    beat_all(self); // Peers may use this node as their relay to it.
}

/// Compares the clock of the sender with that of this host. That takes a message there and one back.
void compare_clocks(gossiper_self self, gossiper_state::peer& p, const heartbeat& h) {
  auto at = now(self).count();
  auto& clock = self->state.env->shared.write().clock;
  if (clock && (h.wall == 0 || h.heard != 0)) {
    clock->heard(h.from, {h.wall, h.agreed}, static_cast<uint64_t>(std::max<int64_t>(at - h.heard, 0)) / 1000);
    auto difference = std::chrono::microseconds{static_cast<int64_t>(h.agreed - clock->now())};
    if (!clock->is_agreed() || std::chrono::abs(difference) > clock_difference_max)
      clock->look(); // Otherwise the next tick does, because it sorts the clocks of all members.
  }
  p.heard_at = at;
  if (std::exchange(p.time_heard, h.time) == 0)
    beat(self, p); // Its own link may be younger than this one: then it has not heard this node yet.
}

void warn_of_wrong_clock(gossiper_self self) {
  auto& st = self->state;
  auto& clock = st.env->shared.write().clock;
  if (!clock)
    return;
  auto ahead = std::chrono::microseconds{clock->look().host_ahead};
  auto wrong = std::chrono::abs(ahead) > (st.clock_is_wrong ? 1 : 2) * clock_difference_max;
  if (std::exchange(st.clock_is_wrong, wrong) == wrong)
    return;
  if (!wrong)
    return st.env->log->info("the clock of this host is right again");
  st.env->log->warn(
      "the clock of this host is {} s {} that of the other members, which this node goes by: set it (NTP)",
      std::chrono::duration_cast<std::chrono::seconds>(std::chrono::abs(ahead)).count(),
      ahead.count() > 0 ? "ahead of" : "behind");
}

/// Logs a new level of this node's disk. @returns whether there is one.
bool note_disk_level(gossiper_state& st) {
  auto disk = st.env->shared->disks.own_state();
  auto before = std::exchange(st.disk, disk.level);
  if (before == disk.level)
    return false;
  st.env->record({.kind = protocol::event_kind::node,
                  .text = fmt::format("the disk {} ({} MiB of room, and a reserve of {} MiB)", in_words(disk.level),
                                      disk.room >> 20, disk.reserve >> 20),
                  .is_warning = disk.level > before});
  return true;
}

void set_members(gossiper_self self, const protocol::ring& ring) {
  const auto& env = *self->state.env;
  auto& clock = env.shared.write().clock;
  if (!clock)
    return;
  std::vector<node_id> others, vacated;
  for (const auto& m : ring.members) {
    if (m.id != env.self)
      others.push_back(m.id);
    if (m.is_vacated())
      vacated.push_back(m.id);
  }
  clock->set_others(others, vacated);
}

void on_peers_changed(gossiper_self self) {
  const auto& st = self->state;
  if (auto& clock = st.env->shared.write().clock)
    clock->bound_drift(any_of(st.peers, [](const auto& p) { return p.second.version < first_with_any_times; }));
}

/// How far a peer is with the ring.
void tell_progress(gossiper_self self, gossiper_state::peer& p, const heartbeat& h, bool shows_life) {
  auto& st = self->state;
  auto keeps_pace =
      shows_life && !st.paces->is_slow(h.from) && protocol::peer_pace{h.pace.verdict} < protocol::peer_pace::slow;
  auto is_slow = st.paces->is_used_last(h.from);
  if (st.ring_manager)
    self->send(st.ring_manager,
               peer_progress{h.from,
                             h.epoch,
                             {h.epoch_taken, h.to_get, h.got, h.former},
                             {h.stored, h.disk_free, h.disk_reserve},
                             st.relays->reached_by(h.from),
                             h.version >= heartbeat::first_with_id_ranges ? h.reaches : std::vector<node_id>{},
                             protocol::fitness_of(!h.unfit.empty(), h.drained, !keeps_pace),
                             is_slow});
  st.env->shared.write().condition.set_incidents(h.from, h.incidents);
  if (std::tie(p.drained, p.release, p.unfit, p.is_slow) != std::tie(h.drained, h.release, h.unfit, is_slow)) {
    p.is_slow = is_slow;
    st.env->shared.write().leases.set_leaving(h.from, h.drained || !h.unfit.empty());
    p.unfit = h.unfit;
    p.drained = h.drained;
    p.release = h.release;
    for (const auto& listener : st.listeners)
      self->send(listener, peer_notice{h.from, h.drained, h.release, is_slow, h.unfit});
  }
  if (std::exchange(p.epoch_told, h.epoch_taken) == h.epoch_taken)
    return;
  for (const auto& listener : st.listeners)
    self->send(listener, peer_epoch{h.from, h.epoch_taken});
}

void hear_sentinel(gossiper_self self, const heartbeat& h) {
  auto hear = [&h](sentinel_state& x) {
    x.choice.hear(h.from, h.master);
    x.usage.learn(h.sentinel);
    x.replica_hosts_of_peers[h.from] = h.sentinel.replica_hosts;
  };
  if (auto& board = self->state.env->shared.write().sentinel; board && board->change(hear))
    beat_all(self); // Clients wait until the nodes agree.
}

void count_removals(removal_counts::count& all, uint64_t& known, uint64_t told) {
  auto before = std::exchange(known, told);
  all.of_peers += told - (before <= told ? before : 0); // Less: the peer has restarted.
}

/// Not each time: it is rarely looked at, and to be a second out does not matter. The first round trip is told at once.
void tell_time(gossiper_self self, gossiper_state::peer& p, const heartbeat& h) {
  constexpr int64_t round_trip_max = std::chrono::nanoseconds{std::chrono::minutes{1}}.count();
  if (h.heard > 0)
    p.round_trip = std::clamp<int64_t>(p.heard_at - h.heard, 1, p.round_trip != 0 ? p.round_trip : round_trip_max);
  auto is_first = p.round_trip != 0 && !std::exchange(p.is_measured, true);
  if (!is_first && (h.time <= p.time_told || h.time - p.time_told < gossiper_state::time_told_every.count()))
    return;
  p.time_told = std::max(p.time_told, h.time);
  peer_time told{p.node, p.time_told, std::chrono::nanoseconds{std::exchange(p.round_trip, 0)}};
  for (const auto& user : self->state.time_users)
    self->send(user, told);
}

caf::behavior gossiper(gossiper_self self, const env_ptr& env, std::vector<caf::actor> listeners,
                       std::vector<caf::actor> time_users) {
  auto& st = self->state;
  st.env = env;
  drop_unexpected(self, env);
  st.listeners = std::move(listeners);
  st.time_users = std::move(time_users);
  st.relays = std::make_unique<relay>(*self, env, st.listeners);
  st.paces = std::make_unique<pace_keeper>(env);
  st.scripts = std::make_unique<script_spread>(*self, env);
  st.epoch = env->first_ring->epoch;
  set_members(self, *env->first_ring);
  protocol::failure_detector::options options;
  options.heartbeat_interval = env->config.peers.heartbeat;
  options.silence_max = env->config.peers.suspect_after;
  options.silence_min = env->config.peers.suspect_after / 2;
  st.detector = std::make_unique<protocol::failure_detector>(options);
  self->delayed_send(self, env->config.peers.heartbeat, tick{});
  auto send_note = [self](node_id to, lease_note note) {
    const auto& peers = self->state.peers;
    auto found = peers.find(to);
    if (found == peers.end() || found->second.version < first_with_modes)
      return;
    note.version = found->second.version;
    note.from = self->state.env->self;
    self->send<caf::message_priority::high>(found->second.gossiper, note);
  };
  auto propose = [self](roles_wanted x) {
    if (self->state.ring_manager)
      self->send(self->state.ring_manager, std::move(x));
  };
  st.leases = std::make_unique<lease_keeper>(env, lease_keeper::port{send_note, propose});
  return behavior_of<gossiper_messages>(
      [self](tick) {
        auto& s = self->state;
        publish(self, s.detector->tick(now(self)));
        s.relays->on_tick();
        note_disk_level(s);
        s.env->shared.write().disks.on_heartbeat();
        auto h = own_heartbeat(self);
        s.paces->on_tick(protocol::monotonic{h.time});
        beat_all(self, h);
        for (auto& [node, why] : s.paces->down())
          publish(self, s.detector->give_up(node, std::move(why)));
        warn_of_wrong_clock(self);
        self->delayed_send(self, s.env->config.peers.heartbeat, tick{});
      },
      [self](const heartbeat& h) {
        auto& s = self->state;
        auto from = s.peers.find(h.from);
        if (!s.env->speaks.include(h.version) || from == s.peers.end())
          return;
        auto shows_life = s.paces->on_heartbeat(h, now(self));
        compare_clocks(self, from->second, h);
        tell_time(self, from->second, h);
        tell_progress(self, from->second, h, shows_life);
        if (shows_life)
          hear_sentinel(self, h);
        auto& removals = s.env->shared.write().removals;
        count_removals(removals.expired, s.expired_keys[h.from], h.expired_keys);
        count_removals(removals.evicted, s.evicted_keys[h.from], h.evicted_keys);
        count_removals(removals.expired_fields, s.expired_fields[h.from], h.expired_fields);
        s.env->shared.write().budgets.hear(h.from, h.budget_sizes);
        constexpr int offer_heartbeats = 20; // Longer than a failover takes.
        s.env->shared.write().budgets.hear_offers(
            h.from, h.version >= first_with_victim_offers ? std::optional{h.victim_offers} : std::nullopt,
            s.env->own_time().time_since_epoch() + offer_heartbeats * s.env->config.peers.heartbeat);
        protocol::strong::awaited_note awaited{h.awaiting_client, h.settled_below, h.stops, h.needs_peers};
        if (s.env->shared.write().awaited.locked()->hear(h.from, awaited, s.env->own_time()) || h.wants_padding)
          beat(self, from->second);
        s.env->shared.write().disks.set_peer(
            h.from, std::min(protocol::disk_level{h.disk_level}, protocol::disk_level::exhausted), h.disk_free);
        if (shows_life)
          publish(self, s.detector->heard(h.from, now(self)));
        s.relays->on_heartbeat(h);
      },
      [self](const lease_note& x) {
        if (!self->state.env->speaks.include(x.version))
          return;
        if (auto lapse = self->state.leases->on_note(x); lapse.count() > 0)
          self->state.paces->on_lapse(x.from, lapse, now(self));
      },
      [self](const publication& x) {
        const auto& s = self->state;
        if (x.from == s.env->self)
          s.relays->publish(x);
        else if (auto* gateway = s.env->shared->gateway.load(); gateway != nullptr && s.env->speaks.include(x.version))
          gateway->on_published(x.channel, x.text, x.sharded);
      },
      [self](client_note& x) { self->state.relays->pass_on(x); },
      [self](const script_query& x) { self->state.scripts->on_query(x); },
      [self](const script_note& x) { return self->state.scripts->on_note(x); },
      [self](relayed_batch& x) { self->state.relays->forward(x); },
      [self](answer_batch& x) { self->state.relays->send_back(x); },
      [self](relayed_publication& x) { self->state.relays->forward(x); },
      [self](relayed_listing& x) { return self->state.relays->forward(x); },
      [self](relayed_count& x) { return self->state.relays->forward(x); },
      [self](relayed_feed& x) { return self->state.relays->forward(x); },
      [self](relayed_inspection& x) { return self->state.relays->forward(x); },
      [self](primary_tick) {
        if (note_disk_level(self->state))
          beat_all(self); // Primaries send their entries until they know.
        if (!self->state.leases->on_time())
          return;
        self->state.paces->on_awake(now(self), self->state.leases->interval());
        self->delayed_send(self, self->state.leases->interval(), primary_tick{});
      },
      [self](const peer_linked& x) {
        auto& s = self->state;
        auto& peer = s.peers[x.node] = {};
        peer.node = x.node;
        peer.gossiper = x.handles.gossiper;
        peer.version = x.version;
        s.leases->on_linked(x.node, x.version);
        s.paces->on_linked(x.node, x.incarnation);
        s.relays->on_linked(x);
        s.scripts->on_linked(x);
        on_peers_changed(self);
        publish(self, s.detector->linked(x.node, now(self)));
        beat(self, peer); // At once: who comes back is up without waiting for the next tick.
      },
      [self](const peer_unlinked& x) {
        self->state.peers.erase(x.node);
        self->state.env->shared.write().disks.set_peer(x.node, protocol::disk_level::ample);
        on_peers_changed(self);
        publish(self, self->state.detector->unlinked(x.node, x.why, x.loss, now(self)));
        self->state.leases->on_unlinked(x.node);
        self->state.paces->on_unlinked(x.node);
        self->state.relays->on_unlinked(x.node);
        self->state.scripts->on_unlinked(x.node);
      },
      [self](const ring_published& x) {
        auto& s = self->state;
        s.ring_manager = caf::actor_cast<caf::actor>(self->current_sender());
        s.epoch = x.ring->epoch;
        if (s.leases->on_ring(x.ring))
          self->delayed_send(self, s.leases->interval(), primary_tick{});
        s.paces->on_ring(x.ring);
        set_members(self, *x.ring);
        beat_all(self); // Peers with an older epoch then request the new ring at once.
      },
      [self](const own_progress& x) { self->state.progress = x.what; },
      [self](const own_usage& x) { self->state.usage = x.what; },
      [self](const own_drain& x) {
        self->state.drained = x.drained;
        beat_all(self); // Peers learn of the drain at once, and prefer other nodes.
      },
      [self](stop_request) { self->quit(caf::exit_reason::user_shutdown); });
}

} // namespace

caf::actor spawn_gossiper(caf::actor_system& system, env_ptr env, std::vector<caf::actor> listeners,
                          std::vector<caf::actor> time_users) {
  return system.spawn(gossiper, std::move(env), std::move(listeners), std::move(time_users));
}

} // namespace crema
