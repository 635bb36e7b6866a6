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

budget_pool::budget_pool(uint64_t bytes, eviction_policy policy, bool is_hashed, size_t width)
    : bytes_(std::min(bytes, pool_bytes_max)), policy_(policy), is_hashed_(is_hashed), width_(width) {}

size_t budget_pool::add(partition_use use, role here) {
  replace(parts_.emplace_back(part{{}, here}), use);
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
  if (changed_ > bytes_ / steps || (!is_ranked_ && is_outsized(parts_[index])))
    rebalance();
}

void budget_pool::set_offer(size_t index, victim_offer offer) {
  changed_ += std::exchange(parts_[index].offer, offer).rank != offer.rank ? 1 : 0;
}

/// The effective number of partitions that hold the data. Empty and nearly empty dbs add next to nothing.
size_t budget_pool::count_filled() const {
  auto squared = [](uint64_t bytes) { return static_cast<double>(bytes) * static_cast<double>(bytes); };
  double squares = 1;
  for (const auto& x : parts_)
    squares += squared(x.use.bytes);
  return static_cast<size_t>(squared(used_) / squares);
}

/// One db may fill the whole budget without being skewed.
bool budget_pool::is_outsized(const part& x) const {
  auto half_share = [this](size_t among) { return bytes_ / std::min(among, parts_.size()) / 2; };
  return is_hashed_ &&
         (x.use.evictable_bytes > 3 * half_share(width_) || x.offer.bytes > half_share(std::max(width_, filled_)));
}

uint64_t budget_pool::excess() const { return room_left(used_ + unreported_, bytes_); }

/// A node ranks only the partitions that it leads. It evicts nothing while those are smaller than the others.
void budget_pool::choose_cutoff() {
  constexpr double tolerance = 0.95, margin = 1.0 / 32; // The margin lasts until the next rebalance().
  std::vector<victim_offer> offers;
  double all = 0, led = 0;
  for (const auto& x : parts_) {
    all += static_cast<double>(x.use.evictable_bytes);
    if (x.here == role::primary) {
      led += static_cast<double>(x.use.evictable_bytes);
      offers.push_back(x.offer);
    }
  }
  if (led * static_cast<double>(parts_.size()) <= tolerance * all * static_cast<double>(offers.size()))
    return;
  std::sort(offers.begin(), offers.end(), [](const auto& a, const auto& b) { return a.rank < b.rank; });
  auto wanted = led * (static_cast<double>(excess()) / all + margin);
  for (auto x = offers.begin(); x != offers.end() && wanted > 0; ++x) {
    cutoff_ = *x;
    wanted -= static_cast<double>(x->bytes);
  }
}

bool budget_pool::is_coldest(size_t index) const {
  const auto& offer = parts_[index].offer;
  return cutoff_ && excess() > 0 && offer.bytes > 0 && offer.rank <= cutoff_->rank;
}

/// A small cache can fill between two heartbeats. So a remote partition counts as no smaller than most local ones.
partition_use budget_pool::least_remote_use() const {
  constexpr size_t quantiles = 16;
  std::vector<partition_use> local;
  for (const auto& x : parts_)
    if (x.here != role::remote)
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
  filled_ = count_filled();
  is_ranked_ = std::any_of(parts_.begin(), parts_.end(), [this](const part& x) { return is_outsized(x); });
  auto room = limit();
  std::vector<uint64_t> evictable;
  evictable.reserve(parts_.size());
  unreported_ = 0;
  for (const auto& x : parts_) {
    auto use = x.here == role::remote && x.use.bytes < least.bytes ? least : x.use;
    unreported_ += use.bytes - x.use.bytes;
    room = room_left(room, use.kept_bytes());
    evictable.push_back(use.evictable_bytes);
  }
  level_ = common_level(std::move(evictable), room);
  cutoff_.reset();
  if (is_ranked_)
    choose_cutoff();
}

partition_budget budget_pool::share_of(size_t index) const {
  if (bytes_ < used_memory_min)
    return {bytes_, 0, policy_};
  auto own = parts_[index].use;
  auto left = room_left(limit(), used_ + unreported_ - own.bytes);
  auto refusal =
      policy_ == eviction_policy::noeviction ? left : room_left(bytes_, unevictable_ - bytes_if_unevictable(own));
  auto share = std::min(std::max(left, own.kept_bytes() + level_), refusal);
  if (is_coldest(index))
    share = std::min(share, room_left(own.bytes, std::min(excess(), parts_[index].offer.bytes)));
  return {std::max<uint64_t>(share, 1), refusal, policy_, is_ranked_};
}

} // namespace crema::protocol
