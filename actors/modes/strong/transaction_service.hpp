// Carries the messages of a shard's primaries to those of other partitions, and runs their work as participants within
// the limits that requests have: inline while it is short and its records are in memory, and otherwise off the lane.
#pragma once

#include "actors/modes/strong/held_partitions.hpp"

namespace crema {

class transaction_service {
public:
  transaction_service(shard_context context, held_partitions& held) : context_(context), held_(held) {}

  /// Hands the message to the primary. @pre x.primary() is not null, here and below.
  void receive(held_partition& x, const protocol::strong::log_message& m);
  /// Sends what the primary has to say.
  void send(held_partition& x);
  /// send() leaves large messages for a long_turn, which encodes them in slices.
  bool has_large_messages() const { return !large_.empty(); }
  void send_large_messages();

  /// True if step() would do something.
  bool can_step(const held_partition& x, bool in_turn) const;
  /// @param in_turn the shard is in a long_turn. @pre no paused request depends on the partition's keys.
  void step(held_partition& x, bool in_turn);
  /// True while a step waits for a record. Nothing wakes the shard when that is loaded.
  bool awaits_disk() const { return !delayed_.empty(); }
  /// Forgets the delays of steps that are no longer due.
  void on_time();
  /// The time at which a flush ends the next pause between two groups of requests.
  std::optional<lease_instant> next_group_due() const;

  void add(const protocol::strong::partition_tally& x);
  void count(std::map<std::string, uint64_t>& counters) const;

private:
  struct delay {
    storage::pending_loads loading;
    unsigned loads = 0;
    bool needs_turn = false;
  };

  shard_context context_;
  held_partitions& held_;
  std::map<vnode_id, delay> delayed_;
  std::vector<std::pair<vnode_id, protocol::strong::transaction_message>> large_;
  uint64_t transactions_ = 0, restarts_ = 0, grouped_ = 0, lock_waits_ = 0;
};

} // namespace crema
