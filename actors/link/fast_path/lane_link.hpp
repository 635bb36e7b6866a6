// A lane's own link to the same lane of a peer, beside CAF's link between the two nodes (docs/adr/0016-lanes.md). Each
// end is an actor on its lane. They agree over CAF's link (──▶), and end with it:
//
//   the end that dials                 the peer
//        ── wanted ──────────────────▶ its porter starts the other end
//        ◀─ granted, with a ticket ──
//        ══ the ticket ══════════════▶ a new connection to the peer port; sends over it from now on
//        ◀─ switched ────────────────
//   reads and sends over it
//        ── switched ────────────────▶ reads from it
//
// Invariant: the batches of one actor for another arrive in order. `switched` is behind the last one that went over
// CAF's link, and nothing is read before it. Only if the connection breaks, batches on it may be lost or come late;
// the next ones go over CAF's link until there is another.
#pragma once

#include "actors/link/lobby.hpp"
#include "actors/link/open_connection.hpp"
#include "actors/node_env.hpp"

#include <caf/actor.hpp>
#include <caf/actor_addr.hpp>
#include <caf/expected.hpp>

#include <functional>
#include <memory>
#include <vector>

namespace crema {

using lane_loops = std::vector<caf::execution_unit*>;

/// What both ends are told.
struct lane_link_end {
  env_ptr env;
  uint32_t lane = 0;
  caf::execution_unit* loop = nullptr; ///< Of that lane.
  uint16_t version = 0;                ///< Of messages.
  caf::actor_addr owner;               ///< The link ends with this actor.
};

/// Makes the link, and makes it again, for as long as `porter` is in reach.
/// @param connect to the peer's port. May block: it gets a thread of its own.
void dial_lane_link(const lane_link_end& here, node_id peer, const caf::actor& porter,
                    std::function<caf::expected<open_connection>()> connect);

/// @param there the end that wants it.
void grant_lane_link(const lane_link_end& here, const caf::actor& there, std::shared_ptr<lobby> strangers);

} // namespace crema
