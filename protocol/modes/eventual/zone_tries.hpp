// Decides when a local read of a causal session may turn to another zone. Such a read is tried again and again while
// the owners lack what the session has seen (docs/internals/causal.md).
#pragma once

#include "base/tunable.hpp"

#include <utility>

namespace crema::protocol {

class zone_tries {
public:
  void on_owner_behind() { met_behind_ = true; }
  void on_local_answer() { zone_has_it_ = true; }
  /// Call once before each try. @returns true if a remote owner may replace a local one that is behind. If another
  /// local owner has answered, the zone first gets a few tries to repair itself.
  bool gives_up_on_zone() {
    constexpr tunable<uint32_t> local_tries_max{4, 1, 3};
    tries_behind_ += std::exchange(met_behind_, false) ? 1 : 0;
    auto may_learn_nearby = std::exchange(zone_has_it_, false);
    return tries_behind_ > 0 && (!may_learn_nearby || tries_behind_ >= local_tries_max());
  }

private:
  bool met_behind_ = false, zone_has_it_ = false; // In this try.
  uint32_t tries_behind_ = 0;                     // The earlier tries in which an owner was behind.
};

} // namespace crema::protocol
