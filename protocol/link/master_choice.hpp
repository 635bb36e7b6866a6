// Which member is named as the master to Sentinel clients. Every node serves every key, so the choice protects no data.
// Nodes only need to agree, and to change their choice rarely, because each change makes clients reconnect.
//
// A node that becomes able to serve draws a ticket above all that it knows, as in Lamport's bakery algorithm, and the
// holder of the lowest valid ticket is the master. A master raises the floor to its own ticket, which invalidates the
// tickets of its predecessors: they draw new ones when they return. Notes travel with the heartbeats.
//
// Invariant: once the notes have arrived, nodes that hear the master, or hear a node that does, name the same master.
// It stays the master for as long as it serves and its successor hears it, directly or through one other node,
// unless it gives way.
#pragma once

#include "base/types.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>

namespace crema::protocol {

/// A ticket has a round in its upper half and its holder in the lower half. 0 is no ticket.
struct master_note {
  uint64_t ticket = 0;
  uint64_t lowest = 0; ///< The lowest valid ticket of the sender and of the peers that it hears itself.
  uint64_t floor = 0;  ///< Lower tickets are invalid.

  friend bool operator==(const master_note& a, const master_note& b) {
    return std::tie(a.ticket, a.lowest, a.floor) == std::tie(b.ticket, b.lowest, b.floor);
  }
};

enum class node_standing : uint8_t {
  absent,   ///< Starting, joining, drained, removed, or has stepped aside.
  cut_off,  ///< Reaches no majority, and cannot serve some bucket.
  minority, ///< Reaches no majority, but serves every bucket. It does not raise the floor.
  majority,
};

class master_choice {
public:
  explicit master_choice(node_id self) : self_(self) {}

  void set_standing(node_standing standing);
  void hear(node_id peer, const master_note& note);
  void lose(node_id peer);
  /// Invalidates the master's ticket. @returns false, and does nothing, if no other node could take over.
  bool depose();
  /// Unless this node is one of `preferred`, it draws a ticket behind theirs. The master does so last, so that clients
  /// move only once. To be called at intervals.
  void give_way_to(const std::set<node_id>& preferred);

  const master_note& note() const { return own_; }
  node_standing standing() const { return standing_; }
  std::optional<node_id> master() const;
  /// Grows with each change of the master.
  uint64_t round() const { return master_ >> 32; }
  bool serves(node_id node) const;

private:
  void update();
  void take_if_lower(uint64_t ticket, uint64_t& lowest) const;

  node_id self_;
  node_standing standing_ = node_standing::absent;
  master_note own_;
  std::map<node_id, master_note> peers_; // Only those that are up.
  uint64_t master_ = 0;                  // Its ticket.
};

} // namespace crema::protocol
