// Limits the copies of a new ring that a node receives. Its proposer sends it to everybody, so gossip only has to
// repair losses. If every node told or asked every other one, each epoch would cost N² rings.
#pragma once

#include "base/tunable.hpp"

#include <chrono>
#include <cstdint>

namespace crema::protocol {

class ring_gossip {
public:
  using monotonic = std::chrono::nanoseconds;
  /// The number of peers that are asked for a ring at a time.
  static constexpr tunable<unsigned> asked_max{2, 1, 1};
  /// A peer that is behind gets the ring unasked only after this time.
  static constexpr std::chrono::seconds told_after{2};

  void on_epoch(monotonic now) {
    learned_ = now;
    asked_ = 0;
  }
  void on_tick() { asked_ = 0; }
  /// True if a peer that reports this epoch is to be asked for its ring, or sent this node's.
  bool reacts_to(uint64_t peer_epoch, uint64_t own_epoch, monotonic now) {
    return peer_epoch > own_epoch ? asked_++ < asked_max() : peer_epoch < own_epoch && now >= learned_ + told_after;
  }

private:
  monotonic learned_{};
  unsigned asked_ = 0;
};

} // namespace crema::protocol
