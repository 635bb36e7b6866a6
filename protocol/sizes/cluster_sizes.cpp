#include "protocol/sizes/cluster_sizes.hpp"

#include "protocol/topology/topology_copies.hpp"

namespace crema::protocol {

namespace {

enum class report_rank : uint8_t { unusable, replica, primary };

report_rank rank_of_reporter(const ring& now, node_id node, vnode_id vnode) {
  if (auto found = now.roles.find(vnode); found != now.roles.end()) {
    if (found->second.primary == node)
      return report_rank::primary;
    return found->second.in_sync.contains(node) ? report_rank::replica : report_rank::unusable;
  }
  const auto* b = now.find_bucket(vnode.bucket);
  return b != nullptr && now.owns(node, vnode.partition, *b) ? report_rank::replica : report_rank::unusable;
}

} // namespace

cluster_sizes combine_reports(const ring& now, const std::map<uint32_t, size_report>& reports) {
  cluster_sizes all;
  std::map<vnode_id, std::tuple<report_rank, uint64_t, uint64_t>> best; // With bytes and keys.
  for (const auto& [node, report] : reports) {
    all.requests_by_node[static_cast<node_id>(node)] = report.requests_per_second;
    for (const auto& [id, rate] : report.requests_per_second)
      all.requests_per_second[id] += rate;
    for (const auto& x : report.vnodes)
      if (auto rank = rank_of_reporter(now, static_cast<node_id>(node), x.vnode); rank != report_rank::unusable)
        best[x.vnode] = std::max(best[x.vnode], std::tuple{rank, x.bytes, x.keys});
  }
  std::map<bucket_id, uint64_t> reported;
  for (const auto& [vnode, size] : best) {
    const auto& [rank, bytes, keys] = size;
    all.bytes[vnode] = bytes;
    all.buckets[vnode.bucket].bytes += bytes;
    all.buckets[vnode.bucket].keys += keys;
    ++reported[vnode.bucket];
  }
  for (const auto& b : now.buckets) {
    auto count = reported[b.id];
    if (count == 0)
      continue;
    auto partitions = partitions_in_use(now, b);
    auto& sum = all.buckets[b.id];
    for (auto p : partitions)
      all.bytes.try_emplace({b.id, p}, sum.bytes / count);
    sum = {sum.keys * partitions.size() / count, sum.bytes * partitions.size() / count,
           b.has_primaries() && count == partitions.size()};
  }
  return all;
}

std::map<node_id, uint64_t> bytes_owned(const ring& now, const bytes_by_vnode& bytes) {
  std::map<node_id, uint64_t> owned;
  for (const auto& [vnode, size] : bytes)
    if (const auto* b = now.find_bucket(vnode.bucket))
      for (auto owner : now.owners_of(vnode.partition, *b))
        owned[owner] += size;
  return owned;
}

bool is_unused_db(const bucket& b, const cluster_sizes& sizes) {
  auto size = sizes.buckets.find(b.id);
  auto rate = sizes.requests_per_second.find(b.id);
  return (b.in_one_partition || b.ordered_pipelines) && b.db != 0 && b.name == "db" + std::to_string(b.db) &&
         size != sizes.buckets.end() && size->second.keys == 0 &&
         (rate == sizes.requests_per_second.end() || rate->second < 1);
}

} // namespace crema::protocol
