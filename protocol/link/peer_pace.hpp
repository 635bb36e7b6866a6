// The verdict of one node on the speed of another (slow_peers.hpp), and the fields of a heartbeat that lead to it.
#pragma once

#include <cstdint>

namespace crema::protocol {

/// On the wire. Each value includes the effects of those before it.
enum class peer_pace : uint8_t {
  quick = 0,
  probation = 1, ///< The peer was slow lately. It rejoins only the strong partitions that need it, and gets no primary.
  slow = 2,      ///< Strong partitions go on without it, and other requests use it last.
  down = 3,      ///< Its answers would miss the deadlines of requests, so it counts as down.
};

/// All zero from a node of an older release.
struct pace_note {
  int64_t held = 0;          ///< Nanoseconds since the sender got the receiver's last heartbeat.
  uint32_t interval_ms = 0;  ///< The time between the sender's heartbeats.
  uint32_t limit_ms = 0;     ///< The longest delay that the sender's leases tolerate.
  uint8_t verdict = 0;       ///< The sender's peer_pace for the receiver.
  uint64_t backlog_rate = 0; ///< Bytes per second at which a backlog leaves for the receiver. 0: there is none.
  bool sees_lag = false;     ///< One of the sender's links lags. Since message version 32.
};

} // namespace crema::protocol
