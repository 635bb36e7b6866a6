#include "actors/link/dialer.hpp"

#include "actors/errors.hpp"
#include "actors/link/connector.hpp"
#include "actors/link/handshake.hpp"
#include "actors/stateful.hpp"
#include "messages/local.hpp"
#include "messages/peer.hpp"

#include <fmt/format.h>

#include <set>

namespace crema {

namespace {

constexpr std::chrono::milliseconds backoff_first{50};
constexpr std::chrono::milliseconds backoff_max{300};
/// Of two nodes that dial each other at the same moment one may find its hello lost, with the connection that CAF
/// closes as redundant. So the first wait is short; each next one is twice as long.
constexpr std::chrono::milliseconds hello_timeout_first{250};
constexpr size_t quiet_failures = 3;
constexpr std::chrono::milliseconds leave_interval{500};

struct dialer_state {
  static inline constexpr const char* name = "dialer";
  env_ptr env;
  caf::actor root, connector;
  node_id peer{};
  std::string host;
  uint16_t port = 0;
  bool linked = false;
  bool dialing = false;
  bool leaving = false; // Says hello although it is linked.
  caf::actor_addr remote;
  std::chrono::milliseconds backoff = backoff_first;
  std::chrono::milliseconds hello_timeout = hello_timeout_first;
  uint64_t attempt = 0;   // Answers to older attempts are ignored.
  size_t failures = 0;    // Since the last link.
  std::string last_error; // Logged once, not at every attempt.
  std::string rejection;  // Why the peer, which is running, has refused the last attempt.
  std::string reported;   // The error that the status shows. Empty until the peer refuses an attempt.
  std::function<void(const std::string&)> removed;
  std::shared_ptr<const std::atomic<uint64_t>> epoch; // Of this node.
  lanes_to_link lanes;
};
using dialer_self = stateful<dialer_state>*;

void dial(dialer_self self);

/// @param why empty: the peer does not refuse.
void note_rejection(dialer_state& st, const std::string& why) {
  if (std::exchange(st.rejection, why) == why)
    return;
  st.env->shared.write().condition.change([&st](condition_board::entries& board) {
    if (st.rejection.empty())
      board.rejecting.erase(st.peer);
    else
      board.rejecting[st.peer] = st.rejection;
  });
}

void retry(dialer_self self, const std::string& why, bool is_rejected = false) {
  auto& st = self->state;
  note_rejection(st, is_rejected ? why : "");
  // The status shows how the link was lost, until a refusal replaces that. From then on it shows the latest error.
  if ((is_rejected || !st.reported.empty()) && std::exchange(st.reported, why) != why)
    self->send(st.root, peer_unlinked{st.peer, why});
  // The first attempts often only find a peer that is starting as well.
  if (++st.failures >= quiet_failures && why != st.last_error) {
    st.last_error = why;
    st.env->log->warn("no link to {} at {}:{}: {}", st.env->name_of(st.peer), st.host, st.port, why);
  }
  st.dialing = false;
  self->delayed_send(self, st.backoff, tick{});
  st.backoff = std::min(st.backoff * 2, backoff_max);
}

std::string words_for(const caf::error& e) {
  if (e == caf::sec::request_timeout)
    return "no answer to hello";
  if (e == caf::sec::connection_timeout)
    return "somebody listens there, and says nothing";
  return text_of(e);
}

/// Lanes that both nodes have, if there are several. One connection serves both directions, so only one node dials.
void link_lanes(dialer_self self, const caf::actor& peer_admission, size_t lanes_there, uint16_t version) {
  const auto& st = self->state;
  auto count = std::min(st.lanes.loops.size(), lanes_there);
  if (count < 2 || version < first_with_lane_links || st.env->self > st.peer)
    return;
  for (uint32_t lane = 0; lane < count; ++lane)
    if (auto* fast = fast_path_of(st.lanes.loops[lane]))
      fast->dial_lane_link(
          {st.env, lane, st.lanes.loops[lane], version, self->address(), st.root}, st.peer, peer_admission,
          [connect = st.lanes.connect, host = st.host, port = st.port] { return connect(host, port); });
}

void on_welcome(dialer_self self, const caf::actor& remote, const welcome& w) {
  auto& st = self->state;
  if (st.linked) // It knows of no leaving yet.
    return self->delayed_send(self, leave_interval, ask_to_leave{});
  if (w.self.node != st.env->name_of(st.peer))
    return retry(self, fmt::format("{} answers there, not {}", w.self.node, st.env->name_of(st.peer)));
  auto version = common_version(st.env->speaks, w.self.versions());
  if (!version)
    return retry(self, no_common_version(w.self, *st.env), true);
  note_rejection(st, "");
  st.dialing = false;
  st.linked = true;
  st.backoff = backoff_first;
  st.hello_timeout = hello_timeout_first;
  st.failures = 0;
  st.last_error.clear();
  st.reported.clear();
  st.remote = remote.address();
  self->monitor(remote);
  st.env->log->info("linked to {} at {}:{}, messages of version {}", w.self.node, st.host, st.port, *version);
  self->send(st.root, peer_linked{st.peer, w.handles, *version, w.self.incarnation});
  link_lanes(self, remote, w.handles.replicas.size(), *version);
  if (st.leaving)
    self->send(self, ask_to_leave{});
}

void say_hello(dialer_self self, const caf::actor& remote, uint64_t attempt) {
  auto& st = self->state;
  auto h = hello_from(*st.env);
  self->request(remote, st.hello_timeout, h)
      .then(
          [=](const welcome& w) {
            if (self->state.attempt == attempt)
              on_welcome(self, remote, w);
          },
          [=](const caf::error& e) {
            if (self->state.attempt != attempt)
              return;
            if (e == caf::sec::request_timeout)
              self->state.hello_timeout = std::min(self->state.hello_timeout * 2, hello_timeout_max);
            // Who is behind may not have heard of this node yet, or mean one that had its name before. (Older releases
            // tell of those that were removed only, and no epoch.)
            if (epoch_of(e) != 0 ? epoch_of(e) >= *self->state.epoch : errc_of(e) == errc::removed)
              self->state.removed(text_of(e));
            if (self->state.linked)
              return self->delayed_send(self, leave_interval, ask_to_leave{});
            if (asks_for_address(e)) // A lost introduction is repeated with the next attempt.
              self->request(remote, hello_timeout_max, introduction_of(*self->state.env))
                  .then([](const join_answer&) {}, [](const caf::error&) {});
            retry(self, words_for(e), errc_of(e) != errc::ok);
          });
}

void dial(dialer_self self) {
  auto& st = self->state;
  if (st.linked || st.dialing)
    return;
  st.dialing = true;
  auto attempt = ++st.attempt;
  self->request(st.connector, caf::infinite, caf::connect_atom_v, st.host, st.port)
      .then(
          [=](const caf::node_id&, const caf::strong_actor_ptr& remote, const std::set<std::string>&) {
            if (self->state.attempt != attempt)
              return;
            if (!remote)
              return retry(self, "nothing is published there");
            say_hello(self, caf::actor_cast<caf::actor>(remote), attempt);
          },
          [=](const caf::error& e) {
            if (self->state.attempt == attempt)
              retry(self, words_for(e), e == proof_refused);
          });
}

caf::behavior dialer(dialer_self self, env_ptr env, caf::actor root, caf::actor connector, const protocol::member& peer,
                     std::function<void(const std::string&)> removed,
                     std::shared_ptr<const std::atomic<uint64_t>> epoch, lanes_to_link lanes) {
  auto& st = self->state;
  st.env = std::move(env);
  st.root = std::move(root);
  st.connector = std::move(connector);
  st.peer = peer.id;
  st.host = peer.host;
  st.port = peer.peer_port;
  st.removed = std::move(removed);
  st.epoch = std::move(epoch);
  st.lanes = std::move(lanes);
  self->set_down_handler([self](const caf::down_msg& down) {
    auto& s = self->state;
    if (!s.linked || down.source != s.remote)
      return;
    s.linked = false;
    if (down.reason == caf::exit_reason::remote_link_unreachable)
      self->send(s.root, peer_unlinked{s.peer, "connection lost", link_loss::broken});
    else
      self->send(s.root, peer_unlinked{s.peer, "connection lost: " + text_of(down.reason), link_loss::other});
    self->delayed_send(self, backoff_first, tick{});
  });
  dial(self);
  return {
      [self](tick) { dial(self); },
      [self](dial_now) {
        self->state.backoff = backoff_first;
        dial(self);
      },
      [self](dial_at& x) {
        auto& s = self->state;
        if (s.host == x.host && s.port == x.port)
          return;
        s.host = std::move(x.host);
        s.port = x.port;
        s.last_error.clear(); // What is wrong there is news.
        s.backoff = backoff_first;
        dial(self);
      },
      [self](ask_to_leave) {
        auto& s = self->state;
        s.leaving = true;
        auto remote = s.linked ? caf::actor_cast<caf::actor>(s.remote) : nullptr;
        if (remote)
          say_hello(self, remote, ++s.attempt);
      },
  };
}

} // namespace

caf::actor spawn_dialer(caf::actor_system& system, env_ptr env, caf::actor root, caf::actor connector,
                        const protocol::member& peer, std::function<void(const std::string&)> removed,
                        std::shared_ptr<const std::atomic<uint64_t>> epoch, lanes_to_link lanes) {
  return system.spawn(dialer, std::move(env), std::move(root), std::move(connector), peer, std::move(removed),
                      std::move(epoch), std::move(lanes));
}

} // namespace crema
