// Batches travel between an actor and a socket on the same thread. The frames are CAF's own, so the other end may use
// either transport. CAF's broker is bypassed because it costs three messages per batch and looks types up by name.
//
// Anything unusual still goes through the broker: other threads, the first batch of an actor, a link that is being made
// or lost. A batch never overtakes what the broker still has to send. If a node has several lanes, the broker is on
// none of their threads, so they have connections of their own (lane_link.cpp).
#pragma once

#include "actors/link/fast_path.hpp"
#include "actors/link/fast_path/short_routes.hpp"

#include <map>

namespace crema {

class lane_socket;

class direct_transport final : public fast_path {
public:
  explicit direct_transport(links_loop& loop) : loop_(loop) {}
  /// @pre The loop has a fast path.
  static direct_transport& of(links_loop& loop) { return static_cast<direct_transport&>(*loop.fast()); }

  void send(loop_actor& from, const caf::actor& to, replica_batch& batch) override;
  void send(loop_actor& from, const caf::actor& to, answer_batch& batch) override;
  void send(loop_actor& from, const caf::actor& to, log_batch& batch) override;
  bool deliver(wide_scribe& link, protocol::basp_gate::actors between, std::string_view payload) override;
  void on_link_opened(wide_scribe& link) override { routes.enter(link); }
  void on_link_closed(const wide_scribe& link) override { routes.leave(link); }
  void on_broker_input() override { routes.forget(); }
  void on_resumed(const caf::resumable* actor) override { routes.has_run(actor); }
  void flush() override;
  void dial_lane_link(const lane_link_end& here, node_id peer, const caf::actor& peer_admission,
                      std::function<caf::expected<open_connection>()> connect) override;
  void grant_lane_link(const lane_link_end& here, const caf::actor& there,
                       std::shared_ptr<pending_peers> pending) override;

  short_routes routes;
  std::map<caf::node_id, lane_socket*> own_links; ///< The connections of this lane, by peer.

private:
  links_loop& loop_;
};

/// Passes the message of a frame to its receiver, on the thread of `loop`. @returns false if it is not a batch.
bool deliver_batch(links_loop& loop, short_routes::ends ends, std::string_view payload);

} // namespace crema
