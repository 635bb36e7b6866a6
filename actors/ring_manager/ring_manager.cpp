// Stores the newest ring, publishes it, and takes part in agreeing on the next one (docs/internals/membership.md).
//
//   decided ──▶ on disk ──▶ replicas ──▶ (all refuse older requests) ──▶ all others, peers by heartbeat
//
// Progress reports come from the handoff actor for this node, and from the gossiper for peers. The live member with the
// lowest id proposes the next step of a topology change.
#include "actors/ring_manager/ring_manager_state.hpp"

#include "config/json_text.hpp"
#include "protocol/health/ring_events.hpp"
#include "protocol/planted.hpp"
#include "protocol/topology/expulsion.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace crema {

using protocol::agreement;
using protocol::agreement_message;

namespace {

ring_message to_wire(node_id from, uint16_t version, const agreement_message& m) {
  ring_message x;
  x.version = version;
  x.from = from;
  x.what = static_cast<uint8_t>(m.what);
  x.number = m.number;
  x.attempt_round = m.attempt.round;
  x.attempt_source = m.attempt.source;
  x.value = m.value;
  x.answer = static_cast<uint8_t>(m.answer.what);
  x.promised_round = m.answer.promised.round;
  x.promised_source = m.answer.promised.source;
  x.accepted_round = m.answer.accepted.round;
  x.accepted_source = m.answer.accepted.source;
  x.accepted_value = m.answer.value;
  x.directory = m.directory;
  return x;
}

/// @returns nothing if the kind of the message or of its answer is unknown to this release.
std::optional<agreement_message> from_wire(const ring_message& x) {
  if (x.what > static_cast<uint8_t>(agreement_message::kind::want) ||
      x.answer > static_cast<uint8_t>(protocol::vote_reply::invalid))
    return std::nullopt;
  agreement_message m;
  m.what = static_cast<agreement_message::kind>(x.what);
  m.number = x.number;
  m.attempt = {x.attempt_round, x.attempt_source};
  m.value = x.value;
  m.answer = {static_cast<protocol::vote_reply>(x.answer),
              {x.promised_round, x.promised_source},
              {x.accepted_round, x.accepted_source},
              x.accepted_value};
  m.directory = x.directory;
  return m;
}

} // namespace

protocol::ring_ptr ring_values::decoded(const std::string& value) const {
  for (const auto& [bytes, known] : recent_)
    if (bytes == value)
      return known;
  auto ring = protocol::decode_ring(value);
  if (!ring)
    return nullptr;
  if (recent_.size() == 2)
    recent_.pop_front();
  return recent_.emplace_back(value, std::make_shared<const protocol::ring>(std::move(*ring))).second;
}

void ring_manager_state::send(node_id to, agreement_message m) {
  if (auto found = peers.find(to); found != peers.end())
    self->send(found->second.ring_manager, to_wire(env->self, found->second.version, m));
}

void ring_manager_state::decided(uint64_t /*number*/, const std::string& value) {
  auto before = std::exchange(newest, values.decoded(value));
  env->log->info("epoch {}: {}", newest->epoch, describe_change(*before, *newest));
  for (auto& x : protocol::events_between(*before, *newest, env->self))
    env->record(std::move(x));
  plans.on_epoch(*before, ring());
  vacating.watch->on_epoch(*before, ring());
  roles.on_ring(newest, now());
  discovery.gossip.on_epoch(now());
  news = true;
}

void ring_manager_state::attempt_ended(uint64_t request, const protocol::agreement_outcome& outcome) {
  orders.end(request, outcome);
}

namespace {

/// Publishes a new ring, answers the orders that have ended, and starts queued proposals. Call it after each event.
void settle(ring_manager_self self) {
  auto& st = self->state;
  if (std::exchange(st.news, false)) {
    st.env->shared.write().later_names.learn(*st.newest);
    if (auto format = protocol::stored_format::transactions; st.ring().stores(protocol::stored_formats[format]))
      st.env->shared.write().formats.at(format).set({}); // Listings need locks now, before the next tick.
    st.orders.on_epoch();
    st.candidates.answer(*st.env, st.ring(), st.now());
    st.publisher.tell_replicas(*self, st.newest);
    if (st.orders.any_has_ended()) // The proposer also tells the peers that have no vote.
      for (const auto& [node, peer] : st.peers)
        st.agreed->heard_number(node, st.discovery.peer_epochs[node], st.now(), st);
  }
  for (const auto& [order, outcome] : st.orders.take_ended()) {
    if (outcome.what == protocol::agreement_outcome::result::no_majority)
      st.orders.on_no_majority(st.now());
    if (outcome.what == protocol::agreement_outcome::result::disk_failed)
      st.orders.on_disk_failure(st.now());
    if (order.again && order.again(outcome))
      continue;
    auto told = outcome_json(st, outcome);
    if (order.answer)
      order.answer(json_text(told));
    else if (outcome.what != protocol::agreement_outcome::result::chosen)
      st.env->log->debug("{}: {}", order.what, json_text(told));
  }
  st.publisher.publish_if_taken(*self, st.newest);
  advance_roll_calls(st);
  propose_users(self);
  propose_first_roles(self);
  if (st.news) // A single voter decides at once.
    settle(self);
}

void note_hindered_members(ring_manager_state& st) {
  st.state.may_be_vacated.clear();
  st.state.full.clear();
  st.state.limping.clear();
  if (!st.ring().joint())
    return;
  auto vacates = protocol::vacate_after(st.ring(), st.env->config.vacate_after).count() > 0;
  for (const auto& m : st.ring().members) {
    if (vacates && m.id != st.env->self && (!st.peers.contains(m.id) || st.vacating.watch->is_absent(m.id)))
      st.state.may_be_vacated.insert(m.id);
    if (st.env->shared->disks.is_full(m.id))
      st.state.full.insert(m.id);
    if (st.env->shared->leases.sync_times_of(m.id).is_limping())
      st.state.limping.insert(m.id);
  }
}

void step_if_due(ring_manager_self self) {
  auto& st = self->state;
  if (!st.is_idle() || st.ring().epoch == 1)
    return;
  note_hindered_members(st);
  auto step = protocol::next_step(st.ring(), st.state);
  if (!step && st.ring().joint() && st.env->shared->condition.get().needs_tombstone_space &&
      too_old_for_settings(st, first_with_sites, "expulsion needs").empty())
    step = protocol::plan_expulsion(st.ring(), [&st](node_id x) { return x == st.env->self || st.peers.contains(x); });
  if (!step)
    return st.next_step.reset();
  if (st.next_step.waited(st.now()) < turn(st) || st.has_failed_just_now())
    return;
  st.next_step.reset();
  st.env->log->log(st.orders.last_failure() ? spdlog::level::debug : spdlog::level::info, "proposing epoch {}: {}",
                   step->next.epoch, step->why);
  propose(self, step->next, {nullptr, step->why});
}

/// Shares the progress of a change with the node actor, which finds the members that stall it.
void share_progress(ring_manager_state& st) {
  auto progress =
      st.ring().joint() || protocol::is_settling(st.ring()) ? st.state.progress : decltype(st.state.progress){};
  st.env->shared.write().condition.change([&progress](auto& board) { board.progress = std::move(progress); });
}

/// Measures the disk usage and the pace of the topology change.
void look_around(ring_manager_self self) {
  auto& st = self->state;
  st.measured.at = st.now();
  if (auto used = st.store->used()) {
    st.measured.usage[st.env->self] = {used->stored, used->disk_free};
    self->send(st.gossiper, own_usage{st.measured.usage[st.env->self]});
  }
  st.measured.pace.note(st.now(), st.ring().epoch, protocol::progress_of(st.ring(), st.state, {}));
}

std::map<std::string, uint64_t> counters_of(const ring_manager_state& st) {
  const auto& ring = st.ring();
  auto all = protocol::progress_of(ring, st.state, {});
  std::map<std::string, uint64_t> result{
      {"epoch", ring.epoch},
      {"agreement_blocked", st.directories.majority_unnamed ? 1 : 0},
      {"agreement_without_vote", st.agreed->may_vote() ? 0 : 1},
      {"members_vacated",
       std::count_if(ring.members.begin(), ring.members.end(), [](const auto& m) { return m.is_vacated(); })},
      {"vacating_blocked", st.vacating.is_blocked ? 1 : 0},
      {"change_moving", ring.joint() ? 1 : 0},
      {"change_settling", !ring.joint() && !ring.former.empty() ? 1 : 0},
      {"change_paused", ring.job && ring.job->paused ? 1 : 0},
      {"change_vnodes_left", ring.job ? all.to_get - std::min(all.got, all.to_get) : 0}};
  if (auto used = st.measured.usage.find(st.env->self); used != st.measured.usage.end() && used->second.disk_free > 0) {
    result["disk_free_bytes"] = used->second.disk_free;
    result["disk_used_bytes"] = used->second.stored;
  }
  return result;
}

agreement_message want_newer(const ring_manager_state& st) {
  return {agreement_message::kind::want, st.agreed->number(), {}, {}, {}, 0};
}

/// Asks the next few peers, in turn, for a newer ring.
void ask_for_ring(ring_manager_state& st) {
  for (size_t i = 0; i < std::min<size_t>(st.peers.size(), protocol::ring_gossip::asked_max()); ++i) {
    auto next = st.peers.upper_bound(st.discovery.asked_last);
    st.discovery.asked_last = (next != st.peers.end() ? next : st.peers.begin())->first;
    st.send(st.discovery.asked_last, want_newer(st));
  }
}

/// Sends the ring to a removed member whose name was reused. Its link has the new id, so it gets no other news.
void tell_former(ring_manager_self self, const ring_message& x) {
  auto& st = self->state;
  auto sender = caf::actor_cast<caf::actor>(self->current_sender());
  if (sender && x.number < st.agreed->number() && st.ring().find(x.from) == nullptr &&
      to_index(x.from) < st.ring().next_id)
    self->send(sender, to_wire(st.env->self, x.version,
                               {agreement_message::kind::decided, st.agreed->number(), {}, st.agreed->value(), {}, 0}));
}

void lend_ring(ring_manager_self self, const ring_message& x) {
  const auto& st = self->state;
  auto coordinator = caf::actor_cast<caf::actor>(self->current_sender());
  if (!coordinator || x.number >= st.agreed->number() || st.ring().find(x.from) == nullptr)
    return;
  auto answer = x;
  answer.from = st.env->self;
  answer.number = st.agreed->number();
  answer.value = st.agreed->value();
  self->send(coordinator, std::move(answer));
}

/// Counts the open pops of a leaving member's clients as data to hand over. That delays its removal, after which it
/// could not learn their outcomes.
protocol::node_progress with_pops(ring_manager_self self, protocol::node_progress own) {
  const auto& st = self->state;
  const auto& ring = st.ring();
  const auto* me = ring.find(st.env->self);
  if (me == nullptr)
    return own;
  auto leaves = me->state == protocol::member_state::leaving && !ring.joint() && own.epoch == ring.epoch &&
                own.former == 0 && !ring.roles.empty();
  auto may_go = st.env->shared.write().awaited.locked()->prepare_removal(leaves, st.env->own_time());
  if (leaves)
    self->send(st.root, stop_soon{});
  own.former += leaves && !may_go ? 1 : 0;
  return own;
}

/// True for a plan, and for the progress of a change unless its sizes are known.
bool needs_survey(ring_manager_state& st, const topology_order& x) {
  using kind = topology_order::kind;
  return x.what == kind::plan || (x.what == kind::force && !x.confirmed) ||
         (x.what == kind::show && (st.ring().joint() || st.ring().sharding) && !st.sizes->ensure_recent());
}

caf::behavior ring_manager(ring_manager_self self, const ring_manager_options& options) {
  auto& st = self->state;
  st.self = self;
  st.env = options.env;
  st.store = options.store;
  st.publisher = {options.replicas, options.listeners};
  st.gossiper = options.gossiper;
  st.root = options.root;
  st.sizes.emplace(st, options);
  st.vacating.watch.emplace(st.env->self, st.env->config.peers.suspect_after);
  st.candidates.will_admit = options.will_admit;
  drop_unexpected(self, st.env);
  st.newest = st.env->first_ring;
  st.agreed = std::make_unique<agreement>(st.env->self, options.directory, st.values, options.record, options.random,
                                          agreement::options{});
  prepare_role_requests(st);
  st.directories.own = options.directory;
  st.directories.sealed = load_sealed(*st.store, st.directories.own);
  if (st.ring().epoch == 1 && !st.directories.sealed && st.env->config.slots_by_owner)
    st.first_copysets.emplace();
  st.upgraded = load_upgraded(*st.store);
  st.agreed->set_sealed(st.directories.sealed);
  st.news = true;
  st.env->log->info("epoch {}: {}", st.newest->epoch, describe(*st.newest));
  settle(self);
  self->delayed_send(self, ring_manager_state::tick_interval, tick{});
  return behavior_of<ring_manager_messages>(
      [self](tick) {
        auto& s = self->state;
        if (std::exchange(s.discovery.times_wanted, 0) > 1)
          ask_for_ring(s);
        if (auto waiting = s.backlog.take_next()) {
          s.agreed->on_message(waiting->first, waiting->second, s.now(), s);
          settle(self);
        }
        s.discovery.gossip.on_tick();
        s.agreed->on_tick(s.now(), s);
        s.sizes->advance();
        offer_formats(s);
        retry_commits(self);
        propose_requested_roles(self);
        settle(self);
        admit_candidates(self); // Before the next step, so that nodes that join together are filled together.
        settle(self);
        propose_first_copysets(self);
        step_if_due(self);
        settle(self);
        share_progress(s);
        s.candidates.answer(*s.env, s.ring(), s.now());
        s.candidates.forget_silent(s.now());
        if (s.now() - s.measured.at >= ring_manager_state::measurements::interval) {
          look_around(self);
          recover_from_copies(self);
          watch_absences(self);
          settle(self);
        }
        self->delayed_send(self, ring_manager_state::tick_interval, tick{});
      },
      [self](const ring_message& x) {
        auto& s = self->state;
        if (!s.env->speaks.include(x.version))
          return;
        if (x.is(ring_note::borrowed_ring))
          return lend_ring(self, x);
        if (x.is(ring_note::clean_copy))
          s.directories.clean_copies[x.from] = x.directory;
        if (x.is(ring_note::roles) || x.is(ring_note::final_roles)) {
          on_roles_note(self, x);
          return settle(self);
        }
        if (x.is(ring_note::roll_call) || x.is(ring_note::roll_report)) {
          on_roll_call_note(s, x);
          return settle(self);
        }
        auto m = from_wire(x);
        if (!m)
          return;
        if (!s.peers.contains(x.from))
          return tell_former(self, x);
        if (m->what <= agreement_message::kind::propose && m->number == s.agreed->number() + 1 &&
            s.env->shared->leases.pace_of(x.from).peer < protocol::peer_pace::slow)
          s.roles.proposers->on_attempt(x.from, m->what == agreement_message::kind::propose, s.now());
        if (protocol::agreement_backlog::takes(*m) && s.env->shared->leases.sync_times_of(s.env->self).is_slow_now())
          return s.backlog.add(x.from, std::move(*m));
        s.agreed->on_message(x.from, *m, s.now(), s);
        settle(self);
      },
      [self](const ring_taken& x) {
        self->state.publisher.on_taken(caf::actor_cast<caf::actor_addr>(self->current_sender()), x.epoch);
        settle(self);
      },
      [self](const roles_wanted& x) {
        request_roles(self, x);
        settle(self);
      },
      [self](const sharding_wanted& x) {
        propose_sharding_step(self, x);
        settle(self);
      },
      [self](ring_wanted) {
        if (self->state.discovery.times_wanted++ == 0) // Further requests wait for the next tick.
          ask_for_ring(self->state);
      },
      [self](const move_progress& x) {
        auto& s = self->state;
        auto own = s.state.progress[s.env->self] = with_pops(self, x.what);
        s.state.directories = x.directories;
        s.env->shared.write().condition.change([&x](auto& board) { board.directories = x.directories; });
        s.directories.first_met = x.first_met;
        if (x.bound_by >= protocol::seals_needed(s.agreed->voters().size()))
          seal(s);
        self->send(s.gossiper, own_progress{own});
      },
      [self](const peer_progress& x) {
        auto& s = self->state;
        s.state.progress[x.node] = x.what;
        s.measured.usage[x.node] = x.usage;
        s.vacating.watch->on_heartbeat(x.node, x.reaches, x.state, s.now());
        s.discovery.peer_epochs[x.node] = x.epoch;
        if (auto peer = s.peers.find(x.node); peer != s.peers.end()) {
          auto collects = peer->second.version >= first_with_one_proposer && !s.env->shared->leases.leaves(x.node);
          s.roles.proposers->on_heartbeat(x.node, {collects, x.reached, s.now(), x.is_late});
          if (peer->second.version < first_with_roll_calls)
            note_epoch_of_older_peer(s, x.node, x.epoch);
        }
        if (s.discovery.gossip.reacts_to(x.epoch, s.agreed->number(), s.now()))
          s.agreed->heard_number(x.node, x.epoch, s.now(), s);
        settle(self);
      },
      [self](const peer_linked& x) {
        auto& s = self->state;
        s.peers[x.node] = {x.handles.ring_manager, x.version};
        s.vacating.watch->on_linked(x.node, s.now());
        note_version(s, x.node, x.version);
        s.send(x.node, want_newer(s)); // The peer may not count this node as a member, and then sends no ring.
      },
      [self](const peer_unlinked& x) {
        self->state.peers.erase(x.node);
        self->state.roles.proposers->on_unlinked(x.node);
        self->state.discovery.peer_epochs.erase(x.node);
        self->state.measured.usage.erase(x.node);
        self->state.roll_call.calls.on_unlinked(x.node);
        self->state.roll_call.callers.erase(x.node);
        self->state.sizes->on_unlinked(x.node);
        self->state.vacating.watch->on_unlinked(x.node);
      },
      [self](const join_request& x) { return on_join(self, x); },
      [self](const address_notes& x) { self->send(self->state.root, x); },
      [self](topology_query& x) {
        auto waits = needs_survey(self->state, x.order);
        auto carry_out = [self, query = std::move(x)]() mutable {
          on_order(self, query);
          settle(self);
        };
        return waits ? self->state.sizes->survey(std::move(carry_out)) : carry_out();
      },
      [self](stats_request) -> caf::result<stats> {
        auto promise = self->make_response_promise<stats>();
        self->state.sizes->survey([self, promise]() mutable {
          promise.deliver(
              stats{counters_of(self->state), {}, {}, {}, self->state.sizes->known(), self->state.vacating.notes});
        });
        return promise;
      },
      [self](const sizes_request& x) -> caf::result<sizes_reply> {
        auto promise = self->make_response_promise<sizes_reply>();
        self->state.sizes->measure(
            [promise, x](const protocol::size_report& own) mutable { promise.deliver(sizes_reply{x.version, own}); });
        return promise;
      },
      [self](sizes_reply& x) { self->state.sizes->on_sample(std::move(x.report)); },
      [self](stop_request) { self->quit(caf::exit_reason::user_shutdown); });
}

} // namespace

void propose(ring_manager_self self, protocol::ring next, pending_orders::order order) {
  auto& st = self->state;
  next = st.env->shared->addresses.in_next(st.ring(), std::move(next));
  protocol::note_named(st.ring(), next);
  auto id = st.orders.add(std::move(order));
  st.agreed->propose(id, protocol::encode_ring(next), st.now(), st);
}

caf::actor spawn_ring_manager(caf::actor_system& system, ring_manager_options options) {
  return system.spawn(ring_manager, std::move(options));
}

} // namespace crema
