#include "protocol/sizes/budget_pool.hpp"

#include "protocol/sizes/bucket_budget.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace crema::protocol {

namespace {

/// Larger than any disk, and small enough for sums and percentages.
constexpr uint64_t pool_bytes_max = uint64_t{1} << 56;

uint64_t room_left(uint64_t limit, uint64_t used) { return limit - std::min(limit, used); }
uint64_t bytes_apart(uint64_t a, uint64_t b) { return std::max(a, b) - std::min(a, b); }
uint64_t bytes_if_unevictable(partition_use x) { return x.evictable_bytes == 0 ? x.bytes : 0; }

/// The highest limit on each size that makes their sum fit. If it fits already, that is the largest size and the rest.
uint64_t common_level(std::vector<uint64_t> sizes, uint64_t room) {
  std::sort(sizes.begin(), sizes.end());
  for (size_t i = 0; i + 1 < sizes.size(); ++i) {
    if (auto level = room / (sizes.size() - i); sizes[i] > level)
      return level;
    room -= sizes[i];
  }
  return room;
}

} // namespace

partition_use partition_use::of(uint64_t bytes, uint64_t keys, uint64_t expiring, eviction_policy policy) {
  if (policy == eviction_policy::noeviction)
    return {bytes, 0};
  if (!is_volatile(policy) || expiring >= keys)
    return {bytes, bytes};
  auto part = std::ceil(static_cast<double>(bytes) * static_cast<double>(expiring) / static_cast<double>(keys));
  return {bytes, std::min(bytes, static_cast<uint64_t>(part))};
}

budget_pool::budget_pool(uint64_t bytes, eviction_policy policy, bool is_hashed)
    : bytes_(std::min(bytes, pool_bytes_max)), policy_(policy), is_hashed_(is_hashed) {}

size_t budget_pool::add(partition_use use, bool is_local) {
  replace(parts_.emplace_back(part{{}, is_local}), use);
  return parts_.size() - 1;
}

void budget_pool::replace(part& x, partition_use use) {
  used_ += use.bytes - x.use.bytes;
  unevictable_ += bytes_if_unevictable(use) - bytes_if_unevictable(x.use);
  changed_ += std::max(bytes_apart(use.bytes, x.use.bytes), bytes_apart(use.evictable_bytes, x.use.evictable_bytes));
  x.use = use;
}

void budget_pool::update(size_t index, partition_use use) {
  constexpr uint64_t steps = 64;
  replace(parts_[index], use);
  if (changed_ > bytes_ / steps)
    rebalance();
}

/// A small cache can fill between two heartbeats. So a remote partition counts as no smaller than most local ones.
partition_use budget_pool::least_remote_use() const {
  constexpr size_t quantiles = 16;
  std::vector<partition_use> local;
  for (const auto& x : parts_)
    if (x.is_local)
      local.push_back(x.use);
  if (!is_hashed_ || local.size() < quantiles || local.size() == parts_.size())
    return {};
  auto low = local.begin() + static_cast<std::ptrdiff_t>(local.size() / quantiles);
  std::nth_element(local.begin(), low, local.end(), [](auto a, auto b) { return a.bytes < b.bytes; });
  return *low;
}

void budget_pool::rebalance() {
  if (std::exchange(changed_, 0) == 0 || !has_budget() || parts_.size() == 1)
    return;
  auto least = least_remote_use();
  auto room = bytes_;
  std::vector<uint64_t> evictable;
  evictable.reserve(parts_.size());
  unreported_ = 0;
  for (const auto& x : parts_) {
    auto use = !x.is_local && x.use.bytes < least.bytes ? least : x.use;
    unreported_ += use.bytes - x.use.bytes;
    room = room_left(room, use.kept_bytes());
    evictable.push_back(use.evictable_bytes);
  }
  level_ = common_level(std::move(evictable), room);
}

partition_budget budget_pool::share_of(size_t index) const {
  if (bytes_ < used_memory_min)
    return {bytes_, 0, policy_};
  auto own = parts_[index].use;
  auto left = room_left(bytes_, used_ + unreported_ - own.bytes);
  auto refusal =
      policy_ == eviction_policy::noeviction ? left : room_left(bytes_, unevictable_ - bytes_if_unevictable(own));
  auto share = std::min(std::max(left, own.kept_bytes() + level_), refusal);
  return {std::max<uint64_t>(share, 1), refusal, policy_};
}

} // namespace crema::protocol
