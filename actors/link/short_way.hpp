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
#include "protocol/link/basp_gate.hpp"

#include <string_view>

namespace crema {

class wide_scribe;

/// As `from.send(to, batch)`.
void send_batch(loop_actor& from, const caf::actor& to, replica_batch batch);
void send_batch(loop_actor& from, const caf::actor& to, answer_batch batch);
void send_batch(loop_actor& from, const caf::actor& to, log_batch batch);

/// On the thread of the links: gives the message of a frame to its actor. @pre the broker has the link.
/// @returns false if it is left to the broker, and nothing was done.
bool deliver_batch(links_loop& loop, wide_scribe& link, protocol::basp_gate::actors between, std::string_view payload);

} // namespace crema
