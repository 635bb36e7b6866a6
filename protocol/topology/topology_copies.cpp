#include "protocol/topology/topology_copies.hpp"

#include "protocol/topology/topology_draft.hpp"

#include <algorithm>
#include <numeric>
#include <set>

namespace crema::protocol {

namespace {

bool is_among(const std::vector<node_id>& row, uint32_t first, node_id node) {
  auto end = row.begin() + static_cast<std::ptrdiff_t>(std::min<size_t>(first, row.size()));
  return std::find(row.begin(), end, node) != end;
}

std::optional<partition_id> only_partition(const ring& x, const bucket& b) {
  return b.in_one_partition ? std::optional{b.partition_of({}, x.partitions())} : std::nullopt;
}

} // namespace

std::vector<bucket_places> places_of(const ring& now, const std::vector<bucket>& drafted) {
  std::vector<bucket_places> places;
  for (const auto& b : drafted)
    if (const auto* before = now.find_bucket(b.id); before != nullptr)
      places.push_back({before->n, b.n, b.id, only_partition(now, b), b.shards});
  return places;
}

std::vector<bucket_places> places_of(const ring& joint) {
  std::vector<bucket_places> places;
  places.reserve(joint.buckets.size());
  for (const auto& b : joint.buckets)
    places.push_back({b.n, numbers_to_be(joint, b).n, b.id, only_partition(joint, b), b.shards});
  return places;
}

uint32_t widest(const std::vector<bucket_places>& places) {
  uint32_t width = 0;
  for (const auto& b : places)
    width = std::max(width, b.now);
  return width;
}

uint64_t partition_copy::bytes(const bytes_by_vnode& sizes) const {
  uint64_t sum = 0;
  for (auto id : buckets)
    if (auto found = sizes.find({id, static_cast<partition_id>(partition)}); found != sizes.end())
      sum += found->second;
  return sum;
}

std::vector<partition_copy> copies_to_make(const ring_table& from, const ring_table& to,
                                           const std::vector<bucket_places>& places) {
  std::vector<partition_copy> result;
  for (size_t p = 0; p < to.size(); ++p)
    for (auto node : to[p]) {
      partition_copy copy{p, node, {}};
      for (const auto& b : places)
        if (b.has(p) && is_among(to[p], b.then, node) && !is_among(from[p], b.now, node))
          copy.buckets.push_back(b.bucket);
      if (!copy.buckets.empty())
        result.push_back(std::move(copy));
    }
  return result;
}

ring_table in_use(ring_table table, uint32_t width) {
  for (auto& row : table)
    if (width > 0 && row.size() > width)
      row.resize(width);
  return table;
}

ring_table owners_in_use(const ring& x) { return in_use(x.owners, widest(places_of(x))); }

ring_table next_in_use(const ring& x) {
  uint32_t width = 0;
  for (const auto& b : places_of(x))
    width = std::max(width, b.then);
  return in_use(x.next, width);
}

std::vector<partition_id> partitions_in_use(const ring& x, const bucket& b) {
  if (auto only = only_partition(x, b))
    return {*only};
  std::vector<partition_id> all(b.partition_count(x.partitions()));
  std::iota(all.begin(), all.end(), 0);
  return all;
}

std::vector<partition_id> partitions_in_use(const ring& x) {
  std::set<partition_id> used;
  for (const auto& b : x.buckets) {
    auto own = partitions_in_use(x, b);
    if (own.size() == x.partitions())
      return own;
    used.insert(own.begin(), own.end());
  }
  return {used.begin(), used.end()};
}

ring_table rows_in_use(const ring& x, ring_table table) {
  auto used = partitions_in_use(x);
  for (size_t p = 0; p < table.size(); ++p)
    if (!std::binary_search(used.begin(), used.end(), p))
      table[p].clear();
  return table;
}

bool gains_partitions(const ring& x, node_id node) {
  for (size_t p = 0; p < x.next.size(); ++p)
    if (contains(x.next[p], node) && !contains(x.owners[p], node))
      return true;
  return false;
}

} // namespace crema::protocol
