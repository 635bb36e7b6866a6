// Checks strict serializability by dependency cycles (Adya's thesis, and Kingsbury and Alvaro's Elle).
//
// A request appends its own number to some keys, so the value of a key is the order of its writers. Request A must come
// before B if A precedes B in a key, if B has seen A's element, if A has missed B's element, or if A was answered
// before B was sent or is ahead of it in a pipeline. A serial order exists exactly if these dependencies form no cycle.
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation {

/// A request's observation of a key, from before its own change.
struct key_view {
  std::string key;
  size_t length_min = 0, length_max = 0;
  std::vector<size_t> writers{}; ///< Empty if only the length is known.

  static key_view of_value(std::string key, const std::vector<size_t>& writers) {
    return {std::move(key), writers.size(), writers.size(), writers};
  }
  static key_view of_presence(std::string key, bool exists) {
    return {std::move(key), exists ? 1U : 0U, exists ? SIZE_MAX : 0};
  }
};

struct serial_request {
  sim_time invoked{};
  std::optional<sim_time> answered{}; ///< Set if the request is known to have taken effect.
  std::vector<std::string> appends{}; ///< The keys.
  std::vector<key_view> views{};
  bool refused = false;          ///< The client was told that the request had no effect.
  std::string text{};            ///< For reports.
  std::vector<size_t> follows{}; ///< The earlier requests of its pipeline that it must not overtake.
};

struct serial_history {
  std::vector<serial_request> requests{}; ///< The index is the number of the request.
  /// The values after all requests. The order of a key that is missing here follows from what was seen.
  std::map<std::string, std::vector<size_t>> final_values{};

  /// The first violation of atomicity, of running once, or of strict serializability.
  std::optional<violation> check() const;
  /// As check(), if crashes may have lost acknowledged writes from that time on. Later answers prove nothing then, but
  /// each request must still be in all of its final values or in none.
  std::optional<violation> check_with_losses_from(sim_time from) const;
};

} // namespace crema::simulation
