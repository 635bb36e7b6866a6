// The short way of batches between an actor and a socket on the same thread. The frames are CAF's own, so the other end
// may take either way. But CAF's broker is left out: it costs three messages for each batch, and looks types up by
// name.
//
// Whatever is unusual goes through the broker: other threads, the first batch of an actor, a link that is being made or
// lost. A batch never overtakes what the broker still has to send.
#pragma once

#include "actors/link/loop_actor.hpp"
#include "messages/peer.hpp"
#include "messages/replica.hpp"

#include <caf/io/connection_handle.hpp>

#include <string_view>

namespace crema {

/// As `from.send(to, batch)`.
void send_batch(loop_actor& from, const caf::actor& to, replica_batch batch);
void send_batch(loop_actor& from, const caf::actor& to, answer_batch batch);
void send_batch(loop_actor& from, const caf::actor& to, log_batch batch);

/// On the thread of the links: gives the message of a frame to its actor.
/// @returns false if it is left to the broker, and nothing was done.
bool deliver_batch(caf::actor_system& system, caf::io::connection_handle link, caf::actor_id from, caf::actor_id to,
                   std::string_view payload);

} // namespace crema
