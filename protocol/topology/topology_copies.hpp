// What a change of owners copies. A partition has a vnode of each bucket, and a bucket with a smaller N than others is
// in the first places of a row only: a node that moves up in its row gets what the place before has not, and one in a
// place that no bucket reaches has nothing.
#pragma once

#include "protocol/ring/ring.hpp"
#include "protocol/sizes/size_report.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace crema::protocol {

/// A bucket's present and future number of copies.
struct bucket_places {
  uint32_t now = 0, then = 0;
  bucket_id bucket = 0;
  std::optional<partition_id> only{}; ///< Set if the bucket has one partition.
  uint32_t shards = 0;                ///< As bucket::shards.

  bool has(size_t partition) const { return only ? *only == partition : shards == 0 || partition < shards; }
};
/// The numbers of copies of the drafted buckets that exist already.
/// @param drafted the buckets with their future settings.
std::vector<bucket_places> places_of(const ring& now, const std::vector<bucket>& drafted);
/// Of a change that is under way.
std::vector<bucket_places> places_of(const ring& joint);
/// Of the bucket that is in the most places now.
uint32_t widest(const std::vector<bucket_places>& places);

/// One node gets one partition.
struct partition_copy {
  size_t partition = 0;
  node_id to{};
  std::vector<bucket_id> buckets;

  uint64_t bytes(const bytes_by_vnode& sizes) const;
};
/// By partition.
std::vector<partition_copy> copies_to_make(const ring_table& from, const ring_table& to,
                                           const std::vector<bucket_places>& places);

/// The rows without places that hold nothing.
/// @param width of the widest bucket; 0: there is none.
ring_table in_use(ring_table table, uint32_t width);
/// The nodes that hold some bucket of each partition, and those that are to. A group may have more nodes than that.
ring_table owners_in_use(const ring& x);
ring_table next_in_use(const ring& x);
/// The partitions that the bucket has, or that any bucket has, in ascending order. A db of `crema serve` has one.
std::vector<partition_id> partitions_in_use(const ring& x, const bucket& b);
std::vector<partition_id> partitions_in_use(const ring& x);
/// Empties the rows of all other partitions.
ring_table rows_in_use(const ring& x, ring_table table);
/// Does the change that is under way make the node an owner of further partitions?
bool gains_partitions(const ring& x, node_id node);

} // namespace crema::protocol
