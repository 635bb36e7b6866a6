#include "actors/coordinator/change_reading.hpp"
#include "actors/coordinator/everywhere_notes.hpp"
#include "actors/coordinator/explain.hpp"
#include "actors/coordinator/key_counting.hpp"
#include "actors/coordinator/key_inspection.hpp"
#include "actors/coordinator/listing_service.hpp"
#include "actors/coordinator/request_table.hpp"
#include "actors/coordinator/ring_borrower.hpp"
#include "actors/errors.hpp"
#include "actors/interfaces.hpp"
#include "actors/link/batch_pieces.hpp"
#include "actors/link/fast_path.hpp"
#include "actors/loop/loop_actor.hpp"
#include "actors/stateful.hpp"
#include "base/large_buffer.hpp"
#include "base/tunable.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/planted.hpp"

#include <algorithm>

namespace crema {

// A thin shell around request_table: batches of client requests in; per flush one message per destination out.
struct coordinator_state : request_port {
  static inline constexpr const char* name = "coordinator";
  static constexpr protocol::tunable<size_t> ops_per_message_max{1024, 1, 5};
  static constexpr protocol::tunable<size_t> bytes_per_message_max{
      size_t{512} << 10, 100, 900}; // A slow link must carry one within its timeout.
  static constexpr std::chrono::milliseconds tick_interval{10};
  static constexpr std::chrono::milliseconds load_interval{500};
  static constexpr std::chrono::seconds explain_timeout{1};
  static constexpr std::chrono::milliseconds away_for{250};

  using peer = coordinator_peer;

  /// See batch_pieces.hpp.
  bool is_renewable(const replica_op& op) const {
    return op.takes_pieces && op.settled_below != 0 && op.data.size() > env->pages.piece_bytes;
  }
  void send(node_id to, replica_op op) override {
    auto& p = peers[to_index(to)];
    if (p.replicas.empty() && !p.route.via)
      return; // Lost between two events; the request table hears of it next.
    auto shard = p.route.via ? 0 : op.partition % p.replicas.size();
    auto& out = p.route.via ? p.relayed : p.out[shard];
    op.takes_pieces = (op.what == replica_op::kind::run || op.data.size() > env->pages.piece_bytes) &&
                      to != env->self && !p.route.via && p.version >= first_with_copy_windows;
    if (!op.takes_pieces && to != env->self && !protocol::fits_one_message(op.data.size()))
      return env->log->warn("a write of {} MiB needs a direct link to {}", op.data.size() >> 20, env->name_of(to));
    auto travels_alone = is_renewable(op);
    if (travels_alone)
      send_out(p, shard);
    out.bytes += op.key.size() + op.data.size() + op.context.size() + op.past.size() + 64;
    if (out.ops.empty())
      out.ops.reserve(out.expected);
    out.ops.push_back(std::move(op));
    if (travels_alone || out.ops.size() >= ops_per_message_max() || out.bytes >= bytes_per_message_max())
      p.route.via ? send_relayed(p) : send_out(p, shard);
  }
  void note_everywhere(vnode_id vnode, const dot& write) override { everywhere.add(vnode, write); }
  void note_present(vnode_id vnode, const dot& write, const protocol::node_set& lacking, timestamp time) override {
    present.add(vnode, write, lacking, time);
  }
  void reply(const std::shared_ptr<reply_sink>& sink, client_reply r) override {
    if (r.explained == nullptr || r.explained->for_trace)
      return deliver(sink, std::move(r));
    auto vnode = r.explained->vnode;
    auto done = [this, sink, r = std::move(r)](const vnode_standings& x) {
      auto told = r;
      auto all = std::make_shared<explanation>(*r.explained);
      explain_standings(*env, x, *all);
      told.explained = std::move(all);
      deliver(sink, std::move(told));
      want_flush();
    };
    self->request(handoff, explain_timeout, vnode_query{vnode}).then(done, [done](const caf::error&) {
      done(vnode_standings{});
    });
  }
  void deliver(const std::shared_ptr<reply_sink>& sink, client_reply r) {
    for (auto& x : replies) {
      if (x.first == sink) {
        x.second.push_back(std::move(r));
        return;
      }
    }
    replies.emplace_back(sink, std::vector<client_reply>{});
    replies.back().second.push_back(std::move(r));
  }
  void repair(repair_wanted wanted) override { self->send(handoff, std::move(wanted)); }
  void want_ring() override {
    if (ring_manager)
      self->send(ring_manager, ring_wanted{});
  }

  size_t replicas_here() const override { return peers[to_index(env->self)].replicas.size(); }
  size_t request_group(node_id at, partition_id partition) const override {
    return peers[to_index(at)].request_group(partition);
  }
  uint64_t coordinator_id() const override { return self->id(); }

  void send_out(peer& p, size_t shard) {
    auto& out = p.out[shard];
    if (out.ops.empty())
      return;
    replica_batch batch;
    batch.version = protocol::planted(protocol::bug::newest_spoken) ? message_version_newest : p.version;
    batch.epoch = ring->epoch;
    batch.from = env->self;
    batch.heard = &p == &peers[to_index(env->self)] ? now().count() : p.time;
    batch.ops = std::move(out.ops);
    auto bytes = batch.ops.back().takes_pieces ? out.bytes : 0; // A large operation ends its batch.
    auto renewable = is_renewable(batch.ops.back()) ? std::optional{batch.ops.back().request} : std::nullopt;
    out = {{}, 0, batch.ops.size()};
    pieces.send(*self, *env, p.replicas[shard], static_cast<node_id>(&p - peers.data()), std::move(batch), bytes,
                renewable);
  }
  void send_relayed(peer& p) {
    if (p.relayed.ops.empty())
      return;
    const auto& via = peers[to_index(*p.route.via)];
    replica_batch batch{via.version, ring->epoch, env->self, via.time, std::exchange(p.relayed, {}).ops};
    if (via.linked) // Else the route is about to be withdrawn.
      self->send(p.route.relay, relayed_batch{via.version, p.route.node, std::move(batch)});
  }
  void send_all() {
    for (auto& p : peers) {
      send_relayed(p);
      for (size_t shard = 0; shard < p.out.size(); ++shard)
        send_out(p, shard);
    }
  }
  /// Each sending of a large request copies it. So the actor stays off its lane while it has one, or gets a large
  /// answer.
  void leave_lane() { self->leave_lane_for(away_for); }
  void return_to_lane_if_due(protocol::monotonic at) {
    if (!self->is_away() || (!self->is_due_back(caf::actor_clock::time_point{at}) && !table->idle()))
      return;
    if (table->has_large_request())
      return leave_lane();
    self->stay_away(false);
  }
  void on_requests(client_batch batch) {
    auto is_large = [](const client_request& x) { return x.value.size() >= off_lane_bytes(); };
    if (self->is_on_lane() && any_of(batch.requests, is_large)) {
      leave_lane();
      postponed = std::move(batch);
    } else {
      start_postponed();
      start(batch);
    }
    want_flush();
  }
  void start_postponed() {
    if (postponed && !protocol::planted(protocol::bug::large_batch_forgotten))
      start(*postponed);
    postponed.reset();
  }
  void start(client_batch& batch) {
    auto at = now();
    for (auto& request : batch.requests)
      table->on_request(batch.sink, std::move(request), at);
  }
  void flush_all() {
    start_postponed();
    flush_pending = false;
    listings->end_lost_counts();
    table->next_turn();
    auto at = now();
    for (auto* notes : {&everywhere, &present})
      notes->tell(
          *ring, env->self, at, [this](node_id node) { return peers[to_index(node)].replicas.size(); },
          [this](node_id to, replica_op op) { send(to, std::move(op)); });
    send_all();
    pieces.flush(*self, *env, [this](node_id node, uint64_t request) {
      return table->on_sending(request) ? peers[to_index(node)].time : 0;
    });
    for (auto& [sink, batch] : replies)
      sink->deliver(std::move(batch));
    replies.clear();
    if (at >= load_due) {
      load_due = at + load_interval;
      if (auto load = table->take_load(); load.took.count() > 0)
        self->send(handoff, load);
    }
    if (!tick_pending && !(table->idle() && everywhere.empty() && present.empty())) {
      tick_pending = true;
      self->remind(tick_interval, caf::make_message(tick{}));
    }
    if (auto due = reminder_pending ? std::nullopt : table->next_reminder()) {
      reminder_pending = true;
      self->remind(std::max<protocol::monotonic>(*due - now(), std::chrono::milliseconds{1}),
                   caf::make_message(reminder{}));
    }
    return_to_lane_if_due(at);
    if (stopping && table->idle())
      self->quit(caf::exit_reason::user_shutdown);
  }
  void use(protocol::ring_ptr newer) {
    ring = std::move(newer);
    for (const auto& m : ring->members)
      peer_of(m.id);
    everywhere.clear();
    present.clear();
    env->shared.write().settled.note_vacating(ring->last_vacating);
  }
  /// It may be linked before this actor knows the ring that names it.
  peer& peer_of(node_id id) {
    if (to_index(id) >= peers.size())
      peers.resize(to_index(id) + size_t{1});
    return peers[to_index(id)];
  }
  void want_flush() {
    if (flush_pending)
      return;
    flush_pending = true;
    self->flush_soon();
  }
  protocol::monotonic now() const { return self->clock().now().time_since_epoch(); }

  stateful<coordinator_state, loop_actor>* self = nullptr;
  env_ptr env;
  protocol::ring_ptr ring;
  std::unique_ptr<request_table> table;
  caf::actor handoff;
  caf::actor ring_manager; // Null until the first ring arrives.
  std::vector<peer> peers; // By node index.
  std::vector<std::pair<std::shared_ptr<reply_sink>, std::vector<client_reply>>> replies;
  everywhere_notes everywhere, present;
  request_pieces pieces;
  std::optional<listing_service> listings;
  protocol::monotonic load_due{}; // When handoff is told next how long requests take.
  ring_borrower borrower;
  std::optional<client_batch> postponed; // Starts off the lane, before any later batch.
  bool flush_pending = false;
  bool tick_pending = false;
  bool reminder_pending = false;
  bool stopping = false;
};
using coordinator_self = stateful<coordinator_state, loop_actor>*;

namespace {

/// Decoding such an answer takes milliseconds, and a pipeline of reads brings many in a row.
bool has_many_members(const replica_answer& x) {
  constexpr size_t bytes_min = size_t{128} << 10;
  return x.data.size() >= bytes_min && protocol::convergent::is_object(x.data);
}

void set_link(coordinator_state& st, node_id node, bool linked, std::vector<caf::actor> replicas, uint16_t version,
              std::string why, link_loss loss) {
  auto& p = st.peer_of(node);
  p.linked = linked;
  p.version = version;
  p.replicas = std::move(replicas);
  p.out.clear(); // Drops the batches for the old link. The request table learns of the loss.
  st.pieces.on_unlinked(node);
  p.out.resize(p.replicas.size());
  p.why = std::move(why);
  p.loss = loss;
  if (linked)
    st.table->on_version(node, version);
  else
    p.up = false;
  st.table->on_node(node, p.usable(), p.why_not_direct(*st.env), p.loss);
}

void set_route(coordinator_state& st, const peer_route& route) {
  auto& p = st.peer_of(route.node);
  st.send_relayed(p);
  auto had_one = std::exchange(p.route, route).via.has_value();
  if (had_one && !p.up) // The former relay may have lost what it was sent.
    st.table->on_node(route.node, false, p.why, p.loss);
  if (route.via && !p.linked)
    st.table->on_version(route.node, route.version);
  st.table->on_route(route.node, route.via.has_value());
  st.table->on_node(route.node, p.usable(), p.why_not_direct(*st.env), p.loss);
}

/// A stored ring may be older than a borrowed one.
void route_by(coordinator_state& st, const protocol::ring_ptr& ring) {
  if (ring->epoch < st.ring->epoch)
    return;
  st.table->on_time(st.now());
  st.send_all(); // These batches belong to the previous ring.
  st.use(ring);
  st.table->on_ring(ring);
  st.want_flush();
}

caf::behavior coordinator(coordinator_self self, const env_ptr& env, std::vector<caf::actor> local_replicas,
                          caf::actor handoff) {
  auto& st = self->state;
  st.self = self;
  st.env = env;
  drop_unexpected(self, env);
  self->flush_by([self] { self->state.flush_all(); });
  st.handoff = std::move(handoff);
  st.table = std::make_unique<request_table>(env, st, st.now());
  st.listings.emplace(*self, env, st.peers, *st.table, [self] { self->state.want_flush(); });
  st.use(env->first_ring);
  st.peer_of(env->self).up = true;
  set_link(st, env->self, true, std::move(local_replicas), env->speaks.newest, {}, link_loss::other);
  return behavior_of<coordinator_messages>(
      [self](client_batch& batch) { self->state.on_requests(std::move(batch)); },
      [self](answer_batch& batch) {
        auto& s = self->state;
        if (!s.env->speaks.include(batch.version) || to_index(batch.from) >= s.peers.size() ||
            !unpack_or_log(*s.env, batch))
          return;
        if (request_pieces::is_piece_of_large(batch))
          s.leave_lane();
        if (!s.pieces.receive(*self, *s.env, batch))
          return s.want_flush();
        auto now = s.now();
        s.table->on_time(now); // After a standstill: what is over does not go on.
        s.table->begin_answers();
        for (auto& a : batch.answers) {
          if (a.fresh) {
            s.everywhere.hurry();
            s.present.hurry();
          }
          if (has_many_members(a))
            s.leave_lane();
          s.table->on_answer(batch.from, std::move(a), now);
        }
        s.want_flush();
      },
      [self](const repair_done& x) {
        self->state.table->on_time(self->state.now());
        self->state.table->on_repaired(x, self->state.now());
        self->state.want_flush();
      },
      [self](flush) { self->state.flush_all(); },
      [self](tick) {
        auto& s = self->state;
        s.tick_pending = false;
        s.borrower.on_tick(*s.env, s.table->nodes(), s.now(), [&s](node_id node, const ring_message& question) {
          if (const auto& p = s.peer_of(node); p.up && p.ring_manager)
            s.self->send(p.ring_manager, question);
        });
        s.table->on_time(s.now());
        s.want_flush();
      },
      [self](reminder) {
        auto& s = self->state;
        s.reminder_pending = false;
        s.table->on_time(s.now());
        s.want_flush();
      },
      [self](const peer_linked& x) {
        self->state.peer_of(x.node).ring_manager = x.handles.ring_manager;
        set_link(self->state, x.node, true, x.handles.replicas, x.version, "no heartbeat yet", link_loss::other);
        self->state.want_flush();
      },
      [self](const peer_unlinked& x) {
        self->state.peer_of(x.node).ring_manager = nullptr;
        set_link(self->state, x.node, false, {}, 0, x.why, x.loss);
        self->state.want_flush();
      },
      [self](const peer_liveness& x) {
        auto& p = self->state.peer_of(x.node);
        p.up = x.up && p.linked;
        p.why = x.why;
        p.loss = x.loss;
        self->state.table->on_node(x.node, p.usable(), x.why, x.loss);
        self->state.want_flush();
      },
      [self](const peer_route& x) {
        set_route(self->state, x);
        self->state.want_flush();
      },
      [self](const peer_epoch& x) { self->state.table->on_epoch(x.node, x.epoch); },
      [self](const peer_notice& x) {
        self->state.table->on_drain(x.node, x.drained);
        self->state.table->on_pace(x.node, x.is_slow, !x.unfit.empty());
      },
      [self](const peer_time& x) {
        self->state.peer_of(x.node).time = x.time;
        self->state.table->on_round_trip(x.node, x.round_trip);
      },
      [self](const ring_published& x) {
        auto& s = self->state;
        s.ring_manager = caf::actor_cast<caf::actor>(self->current_sender());
        s.table->on_epoch(s.env->self, x.ring->epoch);
        route_by(s, x.ring);
      },
      [self](const ring_message& x) {
        if (auto ring = ring_borrower::ring_in(*self->state.env, x, self->state.ring->epoch))
          route_by(self->state, ring);
      },
      [self](const count_query& x) { count_keys(*self->state.listings, x); },
      [self](list_query& x) { list_keys(*self->state.listings, std::move(x)); },
      [self](changes_query& x) { read_changes(*self->state.listings, std::move(x)); },
      [self](inspection_query& x) { inspect_keys(*self->state.listings, std::move(x)); },
      [self](const sizes_request& x) {
        return sizes_reply{x.version,
                           {{}, self->state.table->rates().per_second(self->clock().now().time_since_epoch())}};
      },
      [self](stats_request) {
        stats x{self->state.table->counters(), {}, {}};
        x.waiting = self->state.table->oldest_waiting();
        return x;
      },
      [self](stop_request) {
        self->state.stopping = true;
        self->state.want_flush();
      });
}

} // namespace

caf::actor spawn_coordinator(caf::actor_system& system, env_ptr env, std::vector<caf::actor> local_replicas,
                             caf::actor handoff, caf::execution_unit* lane) {
  return spawn_on_loop(system, lane, coordinator, std::move(env), std::move(local_replicas), std::move(handoff));
}

} // namespace crema
