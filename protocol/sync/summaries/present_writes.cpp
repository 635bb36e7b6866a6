#include "protocol/sync/summaries/present_writes.hpp"

#include <algorithm>

namespace crema::protocol {

std::set<bucket_id> buckets_to_summarize(const ring& now, const node_set& present, bool vacates) {
  std::set<bucket_id> found;
  for (const auto& b : now.buckets) {
    auto has_enough = b.has_sessions() && now.stores(stored_formats[stored_format::summaries]);
    auto has_absent = false;
    auto examine = [&](const std::vector<node_id>& owners, size_t w) {
      auto needed = std::max<size_t>(w, vacates && owners.size() < now.members.size() ? 2 : 1);
      auto witnesses = present.count_in(owners);
      has_enough = has_enough && witnesses >= std::min(needed, owners.size());
      has_absent = has_absent || witnesses < owners.size();
    };
    for (uint32_t p = 0; p < now.partitions() && has_enough; ++p) {
      examine(now.owners_of(static_cast<partition_id>(p), b), b.w);
      examine(now.also_written(static_cast<partition_id>(p), b), b.beside().w);
    }
    if (has_enough && has_absent)
      found.insert(b.id);
  }
  return found;
}

void present_writes::set_present(const node_set& present, std::set<bucket_id> buckets) {
  buckets_ = std::move(buckets);
  if (buckets_.empty() || present == present_)
    return;
  present_ = present;
  writes_.clear();
}

bool present_writes::add(vnode_id vnode, const dot_clock& writes, const node_set& lacking, timestamp time) {
  if (!buckets_.contains(vnode.bucket) || lacking.intersects(present_))
    return false;
  if (auto& known = writes_[vnode]; !known.covers(writes)) {
    known.join(writes);
    time_ = std::max(time_, time);
  }
  return true;
}

void present_writes::forget(timestamp settled) {
  if (buckets_.empty() && time_ <= settled)
    writes_.clear();
}

} // namespace crema::protocol
