// Decides whether this node can rely on its copy of a peer's subscriptions (docs/internals/clients.md).
//
// A peer answers SUBSCRIBE without this node's acknowledgement only if it takes this node for down, or its note has
// been under way for note_streams::patience. Its heartbeats show both, because they travel on the same connection.
#pragma once

#include "protocol/clients/note_streams.hpp"

#include <algorithm>
#include <chrono>

namespace crema::protocol {

class steady_contact {
public:
  using monotonic = std::chrono::nanoseconds;

  /// @param silence_min the shortest silence after which a node counts as down.
  explicit steady_contact(monotonic silence_min)
      : age_max_(std::min<monotonic>(silence_min, monotonic{note_streams::patience} * 3 / 4)) {}

  /// @param sent the earliest time at which the peer can have sent the heartbeat, by this node's clock.
  /// @param is_reached the peer takes this node for up.
  void on_heartbeat(monotonic sent, bool is_reached, monotonic now) {
    if (now >= until_) // Notes that were held up, or a new snapshot, get time to arrive.
      from_ = now + note_streams::settle_time;
    until_ = is_reached ? std::min(sent, now) + age_max_ : now;
  }
  bool holds(monotonic now) const { return from_ <= now && now < until_; }

private:
  monotonic age_max_, from_{}, until_{};
};

} // namespace crema::protocol
