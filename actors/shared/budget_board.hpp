// The sizes of all strong partitions, as this node knows them, and each one's share of its budget. The shards report
// the partitions that are in sync here. Heartbeats bring the others, if they have a budget, and the peers' offers.
// Thread-safe.
#pragma once

#include "protocol/ring/ring.hpp"
#include "protocol/sizes/budget_pool.hpp"

#include <chrono>
#include <map>
#include <mutex>
#include <string>

namespace crema {

class budget_board {
public:
  using duration = std::chrono::nanoseconds;

  struct replica_size {
    uint64_t bytes = 0, keys = 0, expiring = 0;
    std::optional<protocol::victim_offer> offer{}; ///< Nothing: the last one stands.
  };

  /// Ignores a ring that is not newer than the last one.
  void on_ring(const protocol::ring& ring, node_id self);
  /// @param now the time since any fixed moment.
  void on_tick(duration now);
  /// Notes the size of a replica on this node, and returns its share. @param size nothing: it is not known yet.
  protocol::partition_budget report(vnode_id id, std::optional<replica_size> size);
  /// The partitions in ranked budgets that should evict now, before the next write or tick.
  std::vector<vnode_id> urgent_partitions() const;
  /// See budget_pool::holds_writes.
  bool holds_writes(bucket_id bucket) const;
  /// See budget_pool::is_full.
  bool is_full(bucket_id bucket) const;

  /// For heartbeats: the partitions that have a budget, this primary, and no replica in sync on some member.
  std::string sizes_for_peers() const;
  void hear(node_id from, std::string_view sizes);
  /// For heartbeats: the victims of this node's primaries, for each budget that several partitions share.
  std::string offers_for_peers() const;
  /// @param offers nothing: the peer's release makes none. @param until they are forgotten at this time.
  void hear_offers(node_id from, std::optional<std::string> offers, duration until);

  /// The bytes that count against the budget of this bucket. Without a budget, only replicas on this node count.
  uint64_t used_bytes(bucket_id bucket) const;

private:
  struct place {
    size_t pool = 0, index = 0;
    node_id primary{};
  };

  struct heard_offers {
    std::optional<std::string> encoded;
    duration until{};
  };

  void pass_on_offers();
  std::optional<size_t> pool_of(bucket_id bucket) const;

  mutable std::mutex mutex_;
  uint64_t epoch_ = 0;
  std::vector<protocol::budget_pool> pools_;
  std::map<node_id, heard_offers> heard_;
  std::map<vnode_id, place> places_;
  std::map<size_t, std::vector<vnode_id>> ids_by_pool_; // The inverse of `places_`.
  std::vector<vnode_id> told_;                          // See sizes_for_peers().
};

} // namespace crema
