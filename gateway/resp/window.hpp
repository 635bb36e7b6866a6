// How many commands one connection may have in flight. What the node cannot do yet waits with its client.
#pragma once

#include "gateway/connection/connection.hpp"

#include <algorithm>
#include <cstddef>

namespace crema::gateway::resp {

/// Of all connections of a thread: 25 to 150 ms of work. With fewer, refusals come sooner, and less is served.
constexpr size_t in_flight_enough = 2048;

/// @param in_flight of all connections of its thread.
/// @param refusing those of them whose commands are being refused (backlog.hpp). They get equal shares: else the first
/// two would take all there is, each time.
constexpr size_t window_of(size_t in_flight, size_t refusing) {
  constexpr size_t few = 16;
  if (in_flight >= in_flight_enough)
    return in_flight < 2 * in_flight_enough ? few : 1;
  return refusing == 0 ? commands_in_flight_max : std::clamp(in_flight_enough / refusing, few, commands_in_flight_max);
}

} // namespace crema::gateway::resp
