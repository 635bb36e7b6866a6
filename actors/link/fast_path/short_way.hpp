// The short way of batches between an actor and a socket on the same thread. The frames are CAF's own, so the other end
// may take either way. But CAF's broker is left out: it costs three messages for each batch, and looks types up by
// name.
//
// Whatever is unusual goes through the broker: other threads, the first batch of an actor, a link that is being made or
// lost. A batch never overtakes what the broker still has to send.
//
// Several lanes have no broker on their threads, but links of their own (lane_link.hpp).
#pragma once

#include "actors/link/fast_path/short_routes.hpp"
#include "actors/loop/loop_actor.hpp"
#include "messages/peer.hpp"
#include "messages/replica.hpp"

#include <string_view>

namespace crema {

/// As `from.send(to, batch)`.
void send_batch(loop_actor& from, const caf::actor& to, replica_batch batch);
void send_batch(loop_actor& from, const caf::actor& to, answer_batch batch);
void send_batch(loop_actor& from, const caf::actor& to, log_batch batch);

/// On the thread of `loop`: gives the message of a frame to its receiver.
/// @returns false if it is no batch, and nothing was done.
bool deliver_batch(links_loop& loop, short_routes::ends ends, std::string_view payload);

} // namespace crema
