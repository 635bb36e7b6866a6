// Runs the sources and targets of sharding jobs that one shard leads (protocol/modes/strong/sharding), and carries
// their messages. The copying happens off the lane, like a catch-up.
#pragma once

#include "actors/modes/strong/held_partitions.hpp"

#include <optional>
#include <vector>

namespace crema {

class sharding_service {
public:
  sharding_service(shard_context context, held_partitions& held) : context_(context), held_(held) {}

  /// The job in which this bucket is the source, if any.
  std::optional<protocol::strong::sharding_order> order_for(bucket_id bucket) const;
  /// Called when all partitions have the new ring.
  void on_ring();
  /// @pre x.primary() is not null.
  void on_message(held_partition& x, const protocol::strong::log_message& m);
  void on_time();
  /// Sends the answers to committed batches, and lets the source go on.
  void on_flush();

  bool has_work() const;
  void go_on();
  /// The epoch that the ring manager is to propose. It is returned at once, and again at each tick.
  std::optional<protocol::sharding_step> take_step() { return std::exchange(step_, std::nullopt); }

private:
  bool has_work(const held_partition& x, lease_instant now) const;
  void advance(held_partition& source, lease_instant now);

  shard_context context_;
  held_partitions& held_;
  std::vector<vnode_id> led_; // The sources, retired or not, and the targets whose primaries are here.
  std::optional<protocol::sharding_step> step_;
  bool has_asked_ = false; // The source's step has been returned since the last tick or ring.
};

} // namespace crema
