// How full the disks of this node and of its linked peers are, for all its actors. The store reports the node's own
// disk, and the gossiper reports what heartbeats say. Thread-safe.
#pragma once

#include "protocol/link/disk_level.hpp"
#include "protocol/link/disk_room.hpp"

#include <atomic>
#include <map>
#include <mutex>
#include <set>

namespace crema {

class disk_levels final : public protocol::disk_view {
public:
  using disk_level = protocol::disk_level;

  /// @pre No actor runs yet.
  void set_self(node_id self) { self_ = self; }

  void set_own(const protocol::disk_state& state) {
    std::lock_guard lock{mutex_};
    own_state_ = state;
    own_ = state.level;
    own_room_.on_measured(state.reserve != 0 ? state.room : protocol::disk_room::unknown);
  }
  protocol::disk_state own_state() const {
    std::lock_guard lock{mutex_};
    return own_state_;
  }
  disk_level own() const { return own_; }

  /// @param room 0: not known.
  void set_peer(node_id peer, disk_level level, uint64_t room = 0) {
    std::lock_guard lock{mutex_};
    peers_[peer] = level;
    peer_rooms_[peer].on_measured(room != 0 ? room : protocol::disk_room::unknown);
    a_peer_is_full_ = any_of(peers_, [](const auto& x) { return x.second >= disk_level::full; });
  }

  std::set<node_id> exhausted_peers() const {
    std::lock_guard lock{mutex_};
    std::set<node_id> found;
    for (auto [peer, level] : peers_)
      if (level == disk_level::exhausted)
        found.insert(peer);
    return found;
  }
  std::set<node_id> exhausted_members() const {
    auto found = exhausted_peers();
    if (own() == disk_level::exhausted)
      found.insert(self_);
    return found;
  }

  disk_level level_of(node_id node) const override {
    if (node == self_)
      return own_;
    std::lock_guard lock{mutex_};
    return value_or(peers_, node, disk_level::ample);
  }
  bool any_is_full() const override { return own_ >= disk_level::full || a_peer_is_full_; }
  bool fits(node_id node, uint64_t bytes) const override {
    if (bytes <= protocol::small_write_bytes)
      return true;
    std::lock_guard lock{mutex_};
    return room_of(node).fits(bytes);
  }
  bool claim(const std::set<node_id>& nodes, uint64_t bytes) const override {
    std::lock_guard lock{mutex_};
    if (!all_of(nodes, [&](node_id x) { return room_of(x).fits_beside_claims(bytes); }))
      return false;
    for (auto node : nodes)
      room_of(node).claim(bytes);
    return true;
  }
  /// Claims room for a write on this node's disk, unless it is small. @returns false if there is none.
  bool claim_own(uint64_t bytes) const {
    if (bytes <= protocol::small_write_bytes)
      return true;
    // A full disk still takes the writes of other owners, but a large one must not exhaust it.
    auto disk = own_state();
    return (disk.reserve == 0 || 3 * bytes + disk.reserve / 2 <= disk.room) && claim({self_}, bytes);
  }
  /// The same for a value that this node copies from another owner.
  bool takes_copy(uint64_t bytes) const { return own() != disk_level::exhausted && claim_own(bytes); }
  void on_heartbeat() {
    std::lock_guard lock{mutex_};
    own_room_.on_heartbeat();
    for (auto& [peer, room] : peer_rooms_)
      room.on_heartbeat();
  }

private:
  protocol::disk_room& room_of(node_id node) const { return node == self_ ? own_room_ : peer_rooms_[node]; }

  node_id self_{};
  std::atomic<disk_level> own_{disk_level::ample};
  std::atomic<bool> a_peer_is_full_{false};
  mutable std::mutex mutex_;
  protocol::disk_state own_state_;
  std::map<node_id, disk_level> peers_;
  mutable protocol::disk_room own_room_;
  mutable std::map<node_id, protocol::disk_room> peer_rooms_;
};

} // namespace crema
