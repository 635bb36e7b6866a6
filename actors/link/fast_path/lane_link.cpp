// A lane's own link to the same lane of a peer, beside CAF's link between the two nodes
// (docs/internals/architecture.md). Each end is an actor on its lane. They agree over CAF's link (──▶), and end with
// it:
//
//   the end that dials                 the peer
//        ── wanted ──────────────────▶ its admission actor starts the other end
//        ◀─ granted, with a ticket ──
//        ══ the ticket ══════════════▶ a new connection to the peer port; sends over it from now on
//        ◀─ switched ────────────────
//   reads and sends over it
//        ── switched ────────────────▶ reads from it
//
// A peer with the transport "caf" declines, and the lane shares CAF's link.
//
// Invariant: the batches of one actor for another arrive in order. `switched` is behind the last one that went over
// CAF's link, and nothing is read before it. Only if the connection breaks, batches on it may be lost or come late;
// the next ones go over CAF's link until there is another.
#include "actors/errors.hpp"
#include "actors/link/fast_path/direct_transport.hpp"
#include "actors/link/fast_path/lane_socket.hpp"
#include "actors/loop/loop_actor.hpp"
#include "actors/stateful.hpp"
#include "messages/local.hpp"
#include "messages/register.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace crema {

namespace {

/// A link that does not stand by then is given up. One that stands gets a heartbeat as often: firewalls forget idle
/// connections, and TCP finds a cut only while something is under way.
constexpr std::chrono::seconds lane_check_interval{10};
/// Between the first attempts of two lanes: a peer port takes few unauthenticated peers at a time.
constexpr std::chrono::milliseconds lane_stagger{10};
constexpr std::chrono::milliseconds lane_backoff_first{250};
constexpr uint32_t lane_backoff_doublings = 5;

struct lane_link_state {
  static inline constexpr const char* name = "lane_link";
  lane_link_end here;
  caf::actor there;
  uint64_t ticket = 0;
  std::optional<lane_socket> socket;
  bool stands = false;
};
using lane_link_self = stateful<lane_link_state, loop_actor>*;

struct lane_attempt {
  node_id peer{};
  caf::actor peer_admission;
  std::function<caf::expected<open_connection>()> connect;
  uint32_t failures = 0; // In a row, before this one.
  std::string why{};     // Of the last of them.
};

std::chrono::milliseconds pause_before(const lane_attempt& attempt, uint32_t lane) {
  if (attempt.failures == 0)
    return lane * lane_stagger;
  return lane_backoff_first * (1U << std::min(attempt.failures - 1, lane_backoff_doublings));
}

/// To the end's handler of errors, from any thread.
void fail_lane_link(const caf::actor& end, const std::string& why) {
  caf::anon_send(end, caf::make_error(caf::sec::runtime_error, why));
}

/// CAF would keep each attempt in memory for as long as `other` lives.
void watch_while_alive(lane_link_self self, const caf::actor& other) {
  if (!other)
    return self->quit();
  self->monitor(other);
  self->attach_functor([self, address = other.address()] { self->demonitor(address); });
}

void begin_end(lane_link_self self, const lane_link_end& here) {
  self->state.here = here;
  self->let_peers_answer();
  watch_while_alive(self, caf::actor_cast<caf::actor>(here.owner));
}

void send_note(lane_link_self self, const caf::actor& to, lane_note::kind what) {
  const auto& st = self->state;
  self->send(to, lane_note{st.here.version, what, st.here.lane, st.ticket});
}

void send_frame(lane_socket& socket, const std::string& frame) {
  socket.output().insert(socket.output().end(), frame.begin(), frame.end());
  socket.send();
}

lane_socket& take_connection(lane_link_self self, const lane_connected& x) {
  return self->state.socket.emplace(*self->loop(), std::move(*x.connection),
                                    caf::actor_cast<caf::strong_actor_ptr>(self->state.there),
                                    [self](const std::string& why) { fail_lane_link(self, why); });
}

void switch_sending(lane_link_self self) {
  send_note(self, self->state.there, lane_note::kind::switched);
  self->state.socket->begin_sending();
}

void on_switched(lane_link_self self) {
  auto& st = self->state;
  st.socket->begin_reading();
  st.stands = true;
  caf::anon_send(st.here.root, lane_link_changed{true});
  self->attach_functor([root = st.here.root] { caf::anon_send(root, lane_link_changed{false}); });
}

void check_later(lane_link_self self) { self->remind(lane_check_interval, caf::make_message(tick{})); }

void on_check(lane_link_self self) {
  if (!self->state.stands)
    return fail_lane_link(self, "no answer");
  send_frame(*self->state.socket, protocol::basp_gate::heartbeat_frame());
  check_later(self);
}

void on_granted(lane_link_self self, const lane_attempt& attempt, uint64_t ticket) {
  auto& st = self->state;
  st.ticket = ticket;
  st.there = caf::actor_cast<caf::actor>(self->current_sender());
  self->monitor(st.there);
  self->system().spawn<caf::detached>([end = caf::actor{self}, connect = attempt.connect] {
    if (auto made = connect())
      caf::anon_send(end, lane_connected{std::make_shared<open_connection>(std::move(*made))});
    else
      fail_lane_link(end, text_of(made.error()));
  });
}

caf::behavior dialling_end(lane_link_self self, const lane_link_end& here, const lane_attempt& attempt);

/// By another actor, which nothing of this attempt reaches.
void try_again(lane_link_self self, lane_attempt next, const std::string& why) {
  const auto& st = self->state;
  next.failures = st.stands ? 1 : next.failures + 1;
  next.why = why;
  spawn_on_loop(self->system(), st.here.loop, dialling_end, st.here, next);
  self->quit();
}

caf::behavior dialling_end(lane_link_self self, const lane_link_end& here, const lane_attempt& attempt) {
  begin_end(self, here);
  watch_while_alive(self, attempt.peer_admission);
  self->set_down_handler([self, attempt](const caf::down_msg& down) {
    down.source == self->state.there ? try_again(self, attempt, "connection lost") : self->quit();
  });
  self->set_error_handler([self, attempt](const caf::error& why) { try_again(self, attempt, text_of(why)); });
  self->remind(pause_before(attempt, here.lane), caf::make_message(reminder{}));
  return {
      [=](reminder) {
        if (attempt.failures == 1) // Only now: had the peer itself gone, this actor would have ended.
          here.env->log->warn("lane {} shares the node's link to {} until it has its own again: {}", here.lane,
                              here.env->name_of(attempt.peer), attempt.why);
        send_note(self, attempt.peer_admission, lane_note::kind::wanted);
        check_later(self);
      },
      [self, attempt](const lane_note& x) {
        if (x.what == lane_note::kind::granted)
          return on_granted(self, attempt, x.ticket);
        if (x.what == lane_note::kind::declined)
          return self->quit();
        if (!self->state.socket)
          return fail_lane_link(self, "somebody else has used its ticket");
        switch_sending(self);
        on_switched(self);
      },
      [self](const lane_connected& x) {
        send_frame(take_connection(self, x), protocol::basp_gate::ticket_frame(self->state.ticket));
      },
      [self](tick) { on_check(self); },
  };
}

/// Ends at any failure: the other end tells of it, and tries again.
caf::behavior granting_end(lane_link_self self, const lane_link_end& here, const caf::actor& there,
                           const std::shared_ptr<pending_peers>& pending) {
  auto& st = self->state;
  begin_end(self, here);
  st.there = there;
  self->monitor(there);
  self->set_down_handler([self](const caf::down_msg&) { self->quit(); });
  st.ticket = pending->give_ticket(self);
  self->attach_functor([pending, ticket = st.ticket] { pending->take_ticket(ticket); });
  send_note(self, there, lane_note::kind::granted);
  check_later(self);
  return {
      [self](const lane_connected& x) {
        take_connection(self, x);
        switch_sending(self);
      },
      [self](const lane_note&) { self->state.socket ? on_switched(self) : self->quit(); },
      [self](tick) { on_check(self); },
  };
}

} // namespace

void direct_transport::dial_lane_link(const lane_link_end& here, node_id peer, const caf::actor& peer_admission,
                                      std::function<caf::expected<open_connection>()> connect) {
  spawn_on_loop(here.loop->system(), here.loop, dialling_end, here,
                lane_attempt{peer, peer_admission, std::move(connect)});
}

void direct_transport::grant_lane_link(const lane_link_end& here, const caf::actor& there,
                                       std::shared_ptr<pending_peers> pending) {
  spawn_on_loop(here.loop->system(), here.loop, granting_end, here, there, std::move(pending));
}

} // namespace crema
