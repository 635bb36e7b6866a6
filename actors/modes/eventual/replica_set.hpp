// The nodes that one leaderless request asks, in this order: the owners, nearest first; the next or former owners, if a
// write needs them; and the fallbacks that were taken. Their refusals give the error text for a missed quorum.
#pragma once

#include "actors/modes/eventual/operation_parts.hpp"
#include "protocol/ring/quorum_demand.hpp"

namespace crema {

class replica_set : operation_part {
public:
  using operation_part::operation_part;

  /// Takes the owners from the newest ring. rebase() does so after the request has begun.
  void place();
  void rebase();
  /// reset() keeps only the owners, as at the start of a phase, and awaits no more answers. clear() keeps no node.
  void reset();
  void clear();
  /// Moves an owner to the front, so that it is asked first.
  void prefer(node_id owner);
  void add_holders(const std::vector<node_id>& others);
  std::optional<node_id> next_fallback(bool stays_in_zone);
  /// Invalidates the answers to all earlier messages.
  void next_round() { ++round_; }
  void start_clock(protocol::monotonic now) { asked_at_ = now; }
  /// @param again true in the second round of a write.
  void send(node_id to, replica_op op, bool again = false);
  void note_answer(node_id from, replica_answer& answer);
  void set_refusal(std::string reason) { refusal_ = std::move(reason); }
  void reply_failed(errc why, const protocol::shortfall& missing);

  const std::vector<node_id>& nodes() const;
  uint32_t owners() const { return owners_; }
  /// The number of owners, with the next or former owners if they are written to.
  uint32_t holders() const { return holders_; }
  uint8_t round() const { return round_; }
  /// When the read began, or the deltas were sent.
  protocol::monotonic asked_at() const { return asked_at_; }
  /// The quorum that the present phase needs. @param is_beside `nodes` are the next or the former owners.
  protocol::quorum_demand demand_on(const std::vector<node_id>& nodes, bool is_beside) const;
  /// True if the node's disk cannot take the write, which then skips the node as if it were down.
  bool lacks_room(node_id node) const;
  /// Describes the nodes for an error text, such as "n2 down, n3 silent".
  std::string missing_nodes(std::vector<node_id> nodes, bool has_waited = true) const;

private:
  bool adds_data() const;
  bool said_incomplete(node_id node) const;
  std::vector<node_id> could_have_been_asked(const protocol::shortfall& missing) const;

  uint32_t owners_ = 0, holders_ = 0;
  uint32_t fallbacks_seen_ = 0; // How far next_fallback() is in the preference list.
  uint32_t incomplete_ = 0;     // Bit i: node i has reported that its vnode is incomplete.
  uint8_t round_ = 0;
  bool used_fallbacks_ = false;
  bool met_full_disk_ = false; // A node has refused the write for lack of space.
  protocol::monotonic asked_at_{};
  std::string refusal_; // The reason that a node gave for its refusal.
};

} // namespace crema
