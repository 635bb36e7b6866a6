// Publishes a ring in two steps: first to the node's replicas, and to the other actors when every replica has taken it.
#pragma once

#include "actors/interfaces.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace crema {

class ring_publisher {
public:
  ring_publisher() = default;
  ring_publisher(std::vector<caf::actor> replicas, std::vector<caf::actor> listeners)
      : replicas_(std::move(replicas)), listeners_(std::move(listeners)) {}

  void tell_replicas(caf::event_based_actor& self, const protocol::ring_ptr& ring) const {
    for (const auto& replica : replicas_)
      self.send(replica, ring_published{ring});
  }
  void on_taken(const caf::actor_addr& receiver, uint64_t epoch) {
    auto& taken = taken_[receiver];
    taken = std::max(taken, epoch);
  }
  uint64_t taken_by(const caf::actor& receiver) const {
    auto found = taken_.find(receiver.address());
    return found != taken_.end() ? found->second : 0;
  }
  void publish_if_taken(caf::event_based_actor& self, const protocol::ring_ptr& ring) {
    auto has_taken = [&](const caf::actor& replica) { return taken_by(replica) >= ring->epoch; };
    if (has_published(ring) || !std::all_of(replicas_.begin(), replicas_.end(), has_taken))
      return;
    published_ = ring;
    for (const auto& listener : listeners_)
      self.send(listener, ring_published{ring});
  }
  bool has_published(const protocol::ring_ptr& ring) const { return published_ == ring; }

private:
  std::vector<caf::actor> replicas_, listeners_;
  std::map<caf::actor_addr, uint64_t> taken_; // The newest epoch of each replica, and of the root.
  protocol::ring_ptr published_;
};

} // namespace crema
