#include "protocol/link/peer_distances.hpp"

#include <algorithm>

namespace crema::protocol {

peer_distances::peer& peer_distances::at(node_id node) {
  if (to_index(node) >= peers_.size())
    peers_.resize(to_index(node) + size_t{1});
  return peers_[to_index(node)];
}

void peer_distances::on_ring(const ring& now, node_id self) {
  const auto* own = now.find(self);
  remote_members_ = 0;
  for (const auto& m : now.members) {
    at(m.id).is_remote = own != nullptr && m.zone != own->zone;
    remote_members_ += is_remote(m.id) ? 1 : 0;
  }
}

/// A tier reaches from its shortest round trip to one and a half times that, plus the noise of scheduling.
void peer_distances::set_round_trip(node_id node, duration round_trip) {
  constexpr duration noise = std::chrono::milliseconds{5};
  auto& changed = at(node);
  changed.round_trip = round_trip;
  if (changed.tier == 0 && round_trip <= noise)
    return;
  std::vector<peer*> sorted;
  sorted.reserve(peers_.size());
  for (auto& x : peers_)
    sorted.push_back(&x);
  std::sort(sorted.begin(), sorted.end(), [](const peer* a, const peer* b) { return a->round_trip < b->round_trip; });
  uint32_t tier = 0;
  auto tier_end = noise;
  for (auto* x : sorted) {
    if (x->round_trip > tier_end) {
      ++tier;
      tier_end = x->round_trip * 3 / 2 + noise;
    }
    x->tier = tier;
  }
}

} // namespace crema::protocol
