#include "actors/link/peer_admission.hpp"

#include "actors/errors.hpp"
#include "actors/link/handshake.hpp"
#include "actors/stateful.hpp"
#include "messages/local.hpp"
#include "messages/register.hpp"

namespace crema {

namespace {

constexpr std::chrono::milliseconds look_every{1000};

struct peer_admission_state {
  static inline constexpr const char* name = "peer_admission";
  caf::actor root;
  std::shared_ptr<pending_peers> pending;
};
using peer_admission_self = stateful<peer_admission_state>*;

caf::result<welcome> on_hello(peer_admission_self self, const hello& x, bool is_stranger) {
  auto from = self->current_sender() ? self->current_sender()->node() : caf::node_id{}; // The promise takes the sender.
  if (auto why = self->state.pending->objection(from, x.node); !why.empty())
    return make_errc(errc::not_owner, why);
  auto promise = self->make_response_promise<welcome>();
  self->request(self->state.root, caf::infinite, x)
      .then(
          [self, promise, from](const welcome& w) mutable {
            self->state.pending->recognise(from); // Before it can say anything more.
            promise.deliver(w);
          },
          [self, promise, from, is_stranger, name = x.node](caf::error& e) mutable {
            if (is_stranger && epoch_of(e) == 0) {
              self->state.pending->note_call({name, self->state.pending->source_of(from)});
              e = with_question_for_address(e);
            }
            promise.deliver(std::move(e));
          });
  return promise;
}

caf::behavior peer_admission(peer_admission_self self, caf::actor root, std::shared_ptr<pending_peers> pending,
                             const env_ptr& env, const lane_loops& lanes) {
  auto& st = self->state;
  st.root = std::move(root);
  st.pending = std::move(pending);
  self->monitor(st.root);
  self->set_down_handler([self](caf::down_msg& down) { self->quit(std::move(down.reason)); });
  self->set_default_handler(caf::drop);
  self->delayed_send(self, look_every, tick{});
  return {
      [self, env](const hello& x) { return on_hello(self, x, x.fingerprint != env->fingerprint); },
      [self](const join_request& x) -> caf::result<join_answer> {
        if (auto why = self->state.pending->objection(self->current_sender()->node(), x.node); !why.empty())
          return make_errc(errc::not_owner, why);
        if (is_introduction(x)) {
          self->state.pending->note_call({x.node, x.host, x.peer_port});
          return join_answer{x.version, {}, {}};
        }
        using members = caf::typed_actor<caf::replies_to<join_request>::with<join_answer>>;
        return self->delegate(caf::actor_cast<members>(self->state.root), x);
      },
      [self, env, lanes](const lane_note& x) {
        auto there = caf::actor_cast<caf::actor>(self->current_sender());
        if (!env->speaks.include(x.version) || x.lane >= lanes.size() || !there)
          return;
        if (auto* fast = fast_path_of(lanes[x.lane]))
          fast->grant_lane_link({env, x.lane, lanes[x.lane], x.version, self->address(), self->state.root}, there,
                                self->state.pending);
        else if (x.version >= first_with_transports) // An older node shares CAF's link when it gets no answer.
          self->send(there, lane_note{x.version, lane_note::kind::declined, x.lane, 0});
      },
      [self](tick) {
        self->state.pending->send_away_silent(std::chrono::steady_clock::now());
        self->delayed_send(self, look_every, tick{});
      },
  };
}

} // namespace

caf::actor spawn_peer_admission(caf::actor_system& system, caf::actor root, std::shared_ptr<pending_peers> pending,
                                env_ptr env, lane_loops lanes) {
  return system.spawn(peer_admission, std::move(root), std::move(pending), std::move(env), std::move(lanes));
}

} // namespace crema
