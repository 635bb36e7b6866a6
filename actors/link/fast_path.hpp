// The transport "direct": batches between nodes bypass CAF's broker, in frames that crema writes in CAF's wire format.
// It is implemented in fast_path/, which a build can leave out. With the default transport, "caf", no loop has a fast
// path, and every message between nodes is an ordinary remote actor message.
#pragma once

#include "actors/link/open_connection.hpp"
#include "actors/link/pending_peers.hpp"
#include "actors/loop/links_loop.hpp"
#include "actors/loop/loop_actor.hpp"
#include "actors/node_env.hpp"
#include "messages/peer.hpp"
#include "messages/replica.hpp"
#include "protocol/link/basp_gate.hpp"

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

namespace crema {

using lane_loops = std::vector<caf::execution_unit*>;

/// One end of the connection between two lanes (fast_path/lane_link.cpp).
struct lane_link_end {
  env_ptr env;
  uint32_t lane = 0;
  caf::execution_unit* loop = nullptr; ///< The loop of that lane.
  uint16_t version = 0;                ///< The version of messages.
  caf::actor_addr owner;               ///< The link ends with this actor.
  caf::actor root;                     ///< Receives lane_link_changed.
};

/// Belongs to one loop.
class fast_path {
public:
  virtual ~fast_path() = default;

  // Called by an actor of the loop.
  virtual void send(loop_actor& from, const caf::actor& to, replica_batch& batch) = 0;
  virtual void send(loop_actor& from, const caf::actor& to, answer_batch& batch) = 0;
  virtual void send(loop_actor& from, const caf::actor& to, log_batch& batch) = 0;

  // Called on the thread of the loop.
  /// Passes a frame that arrived on `link` to its receiver. @returns false if the broker has to deal with it.
  virtual bool deliver(wide_scribe& link, protocol::basp_gate::actors between, std::string_view payload) = 0;
  virtual void on_link_opened(wide_scribe& link) = 0;
  virtual void on_link_closed(const wide_scribe& link) = 0;
  virtual void on_broker_input() = 0;
  virtual void on_resumed(const caf::resumable* actor) = 0;
  /// Sends what the actors have written. The loop calls it before it waits for events.
  virtual void flush() = 0;

  // Called from any thread.
  /// Connects this lane to the same lane of a peer, and reconnects for as long as `peer_admission` is reachable.
  /// @param connect opens a connection to the peer's port. It may block, because it gets a thread of its own.
  virtual void dial_lane_link(const lane_link_end& here, node_id peer, const caf::actor& peer_admission,
                              std::function<caf::expected<open_connection>()> connect) = 0;
  /// @param there the end that asked for the link.
  virtual void grant_lane_link(const lane_link_end& here, const caf::actor& there,
                               std::shared_ptr<pending_peers> pending) = 0;
};

/// Defined in fast_path/.
std::unique_ptr<fast_path> make_fast_path(links_loop& loop);

/// Null with the transport "caf".
inline fast_path* fast_path_of(caf::execution_unit* lane) { return static_cast<links_loop*>(lane)->fast(); }

/// As `from.send(to, batch)`, by the transport of this node.
template <class Batch>
void send_batch(loop_actor& from, const caf::actor& to, Batch batch) {
  if (auto* fast = from.loop() != nullptr ? from.loop()->fast() : nullptr)
    return fast->send(from, to, batch);
  if constexpr (!std::is_same_v<Batch, log_batch>)
    if (from.loop() != nullptr && to && to->node() != from.node())
      pack(batch);
  from.send(to, std::move(batch));
}

/// Decodes a batch that has arrived. @returns false if it is malformed, and has to be dropped.
template <class Batch>
bool unpack_or_log(const node_env& env, Batch& batch) {
  auto decodes = unpack(batch);
  if (!decodes)
    env.log->error("{} sent a batch that does not decode", env.name_of(batch.from));
  return decodes;
}

} // namespace crema
