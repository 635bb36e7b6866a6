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

size_t budget_pool::add(partition_use use, role here, bucket_id bucket) {
  replace(parts_.emplace_back(part{{}, here, bucket}), use);
  lowest_used_ = used_;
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
  lowest_used_ = std::min(lowest_used_, used_);
  if (changed_ > bytes_ / steps || (!wants_ranking_ && needs_ranking(parts_[index])))
    rebalance();
}

void budget_pool::set_offer(size_t index, victim_offer offer) {
  auto& x = parts_[index];
  if (x.here != role::primary || (offer.empty() && x.offer.empty()))
    return;
  if (cutoff_)
    cold_ = room_left(cold_ + bytes_up_to(offer, *cutoff_), bytes_up_to(x.offer, *cutoff_));
  x.offer = std::move(offer);
  ++changed_;
  if (cutoff_ && cold_ <= wanted_ / 2)
    rebalance();
}

void budget_pool::set_peers(peer_victims peers) {
  peers_ = std::move(peers);
  ++changed_;
}

/// The first step is large, because this node evicts more before its next heartbeat. With a small one, two nodes would
/// each wait for victims that the other no longer has.
victim_offer budget_pool::offer_for_peers() const {
  constexpr uint64_t parts = 8;
  std::vector<offer_step> steps;
  for (const auto& x : parts_)
    steps.insert(steps.end(), x.offer.begin(), x.offer.end());
  return condense_offer(std::move(steps), parts);
}

/// A level ignores the ranks in other buckets, and cannot hold a value or a hash tag that is larger than itself.
bool budget_pool::needs_ranking(const part& x) const {
  if (x.use.evictable_bytes == 0)
    return false;
  auto half_share = room_left(bytes_, unevictable_) / std::min(width_, parts_.size()) / 2;
  auto has_large_victim = !x.offer.empty() && x.offer[0].rank != victim_rank{} && x.offer[0].bytes > half_share;
  return x.bucket != first_evictable_ || (is_hashed_ && (x.use.evictable_bytes > 3 * half_share || has_large_victim));
}

uint64_t budget_pool::excess() const { return room_left(used_ + unreported_, bytes_); }

/// Offers are estimates, so a cutoff covers only half of the excess. A margin makes it last for some writes.
void budget_pool::choose_cutoff() {
  constexpr uint64_t margin_parts = 64;
  std::vector<std::pair<offer_step, size_t>> steps;
  uint64_t offered = 0;
  for (size_t i = 0; i <= parts_.size(); ++i)
    for (const auto& step : i < parts_.size() ? parts_[i].offer : peers_.steps) {
      steps.emplace_back(step, i);
      offered += step.bytes;
    }
  std::sort(steps.begin(), steps.end(), [](const auto& a, const auto& b) { return a.first.rank < b.first.rank; });
  wanted_ = std::min(offered, 1 + excess() / 2 + offered / margin_parts);
  cutoff_ = victim_rank{};
  marginal_ = SIZE_MAX;
  cold_ = 0;
  auto next = steps.begin();
  for (; next != steps.end() && (cold_ < wanted_ || next->first.rank == cutoff_); ++next) {
    cold_ += next->first.bytes;
    cutoff_ = next->first.rank;
    marginal_ = next->second;
  }
  next = std::find_if(next, steps.end(), [this](const auto& x) { return x.second != marginal_; });
  marginal_cutoff_ = next != steps.end() ? next->first.rank : highest_victim_rank;
}

std::optional<victim_rank> budget_pool::cutoff_of(size_t index) const {
  return cutoff_ && index == marginal_ ? marginal_cutoff_ : cutoff_;
}

uint64_t budget_pool::cold_bytes_of(size_t index) const {
  auto cutoff = cutoff_of(index);
  return cutoff ? bytes_up_to(parts_[index].offer, *cutoff) : 0;
}

/// A small cache can fill between two heartbeats. So a remote partition counts as no smaller than most local ones.
partition_use budget_pool::least_remote_use() const {
  constexpr size_t quantiles = 16;
  std::vector<partition_use> local;
  for (const auto& x : parts_)
    if (x.here != role::remote)
      local.push_back(x.use);
  auto has_whole_dbs = parts_.size() > width_ && parts_.size() % width_ != 0; // Their sizes say nothing of others.
  if (!is_hashed_ || has_whole_dbs || local.size() < quantiles || local.size() == parts_.size())
    return {};
  auto low = local.begin() + static_cast<std::ptrdiff_t>(local.size() / quantiles);
  std::nth_element(local.begin(), low, local.end(), [](auto a, auto b) { return a.bytes < b.bytes; });
  return *low;
}

void budget_pool::rebalance() {
  if (std::exchange(changed_, 0) == 0 || !has_budget() || parts_.size() == 1)
    return;
  auto least = least_remote_use();
  auto first = std::find_if(parts_.begin(), parts_.end(), [](const part& x) { return x.use.evictable_bytes > 0; });
  first_evictable_ = first != parts_.end() ? std::optional{first->bucket} : std::nullopt;
  wants_ranking_ = std::any_of(first, parts_.end(), [this](const part& x) { return needs_ranking(x); });
  auto room = bytes_;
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
  if (peers_.can_rank && (wants_ranking_ || peers_.wants_ranking))
    choose_cutoff();
}

partition_budget budget_pool::share_of(size_t index) const {
  if (bytes_ < used_memory_min)
    return {bytes_, 0, policy_};
  auto own = parts_[index].use;
  auto left = room_left(bytes_, used_ + unreported_ - own.bytes);
  auto refusal =
      policy_ == eviction_policy::noeviction ? left : room_left(bytes_, unevictable_ - bytes_if_unevictable(own));
  auto kept = cutoff_ ? room_left(own.bytes, cold_bytes_of(index)) : own.kept_bytes() + level_;
  auto share = std::min(std::max(left, kept), refusal);
  return {std::max<uint64_t>(share, 1), refusal, policy_, cutoff_of(index), is_urgent()};
}

} // namespace crema::protocol
