// Combines the size reports of the members into the sizes of buckets and partitions. Each key counts once.
#pragma once

#include "protocol/ring/ring.hpp"
#include "protocol/sizes/size_report.hpp"

namespace crema::protocol {

struct bucket_size {
  uint64_t keys = 0, bytes = 0;
  bool is_exact = false; ///< The bucket is strong, and every partition was reported.
};

struct cluster_sizes {
  std::map<bucket_id, bucket_size> buckets; ///< Lacks the buckets of which no partition was reported.
  bytes_by_vnode bytes;                     ///< Has every partition of these buckets.
  std::map<bucket_id, double> requests_per_second;
  std::map<node_id, std::map<bucket_id, double>> requests_by_node; ///< Per second, for each member that has reported.
};

/// A strong partition has the size that its primary reports, or else an in-sync replica. A leaderless one has the
/// largest size that an owner reports. A partition without a report counts as the mean of its bucket.
/// @param reports by the index of the node's id.
cluster_sizes combine_reports(const ring& now, const std::map<uint32_t, size_report>& reports);

/// The bytes of all copies that each member owns.
std::map<node_id, uint64_t> bytes_owned(const ring& now, const bytes_by_vnode& bytes);

/// True for a db that `crema serve` has created beside db 0, while it is empty and has less than a request per second.
bool is_unused_db(const bucket& b, const cluster_sizes& sizes);

} // namespace crema::protocol
