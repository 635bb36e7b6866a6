#include "protocol/modes/strong/eviction/victim_pool.hpp"

#include "base/split_mix.hpp"
#include "protocol/planted.hpp"

#include <xxhash.h>

#include <algorithm>
#include <cassert>

namespace crema::protocol::strong {

namespace {

constexpr size_t samples_per_victim = 16, victims_per_choice = 32;

size_t pooled_bytes(const victim_pool::candidate& x) {
  constexpr size_t link_bytes = 16;
  return sizeof(x) + link_bytes + x.key.size();
}

constexpr bool is_lru(eviction_policy x) {
  return x == eviction_policy::allkeys_lru || x == eviction_policy::volatile_lru;
}

constexpr bool is_random_policy(eviction_policy x) {
  return x == eviction_policy::allkeys_random || x == eviction_policy::volatile_random;
}

} // namespace

uint64_t hash_of_key(std::string_view key) { return XXH3_64bits(key.data(), key.size()); }

template <class Predicate>
uint32_t& victim_pool::link_to(use_tag tag, const Predicate& matches) {
  auto* link = &chains_[tag & (chains_.size() - 1)];
  while (*link != none && !(all_[*link].tag == tag && matches(all_[*link])))
    link = &all_[*link].next;
  return *link;
}

void victim_pool::offer(candidate x) {
  if (is_volatile(policy_) && x.expires_at == 0 && !planted(bug::persistent_key_evicted))
    return erase(x.key);
  ++changes_;
  x.tag = static_cast<use_tag>(hash_of_key(x.key));
  if (policy_ == eviction_policy::volatile_ttl && !chosen_.empty() && rank_of(x) < chosen_.front().first) {
    chosen_.front() = {rank_of(x), x.tag};
    std::sort(chosen_.rbegin(), chosen_.rend());
  }
  if (auto known = link_to(x.tag, [&x](const candidate& y) { return y.key == x.key; }); known != none) {
    value_bytes_ = value_bytes_ + x.bytes - all_[known].bytes;
    static_cast<candidate&>(all_[known]) = std::move(x);
    return;
  }
  if (is_full())
    if (auto other = next_split_mix(random_) % all_.size(); rank_of(x) < rank_of(all_[other]))
      remove_at(other);
  if (!is_full())
    append(std::move(x));
}

void victim_pool::erase(std::string_view key) {
  auto known = link_to(static_cast<use_tag>(hash_of_key(key)), [key](const candidate& x) { return x.key == key; });
  if (known != none)
    remove_at(known);
}

void victim_pool::append(candidate x) {
  bytes_ += pooled_bytes(x);
  value_bytes_ += x.bytes;
  auto unlinked = all_.size();
  all_.push_back({std::move(x)});
  if (all_.size() > chains_.size()) {
    chains_.assign(4 * chains_.size(), none);
    unlinked = 0;
  }
  for (auto i = unlinked; i < all_.size(); ++i)
    all_[i].next = std::exchange(chains_[all_[i].tag & (chains_.size() - 1)], static_cast<uint32_t>(i));
}

victim_pool::candidate victim_pool::remove_at(size_t index) {
  auto redirect = [this](const chained& from, size_t to) {
    link_to(from.tag, [&from](const chained& x) { return &x == &from; }) = static_cast<uint32_t>(to);
  };
  redirect(all_[index], all_[index].next);
  if (index + 1 < all_.size()) {
    redirect(all_.back(), index);
    std::swap(all_[index], all_.back());
  }
  candidate removed = std::move(all_.back());
  all_.pop_back();
  ++changes_;
  assert(bytes_ >= pooled_bytes(removed) && value_bytes_ >= removed.bytes);
  bytes_ -= pooled_bytes(removed);
  value_bytes_ -= removed.bytes;
  return removed;
}

key_usage victim_pool::usage_of(const candidate& x) const {
  return is_lru(policy_) || is_lfu(policy_) ? uses_.with_write(x.tag, x.written_ms)
                                            : key_usage{x.tag, 0, x.written_ms * key_usage::ticks_per_ms};
}

/// The rank by which partitions are compared. Random policies use the time of the write: partitions whose keys get
/// equally old lose them at the same rate.
victim_pool::rank victim_pool::common_rank_of(const key_usage& use, uint64_t expires_at) const {
  return {is_lfu(policy_) ? use.count : 0.0F, policy_ == eviction_policy::volatile_ttl ? expires_at : use.time};
}

/// Under a random policy, the cutoff only chooses the partition.
bool victim_pool::is_within(rank cutoff, const key_usage& use, uint64_t expires_at) const {
  return is_random_policy(policy_) || common_rank_of(use, expires_at) <= cutoff;
}

/// While an LFU cache thrashes, all counts are alike. A fixed bias then lets some keys stay.
victim_pool::rank victim_pool::rank_of(const key_usage& use, uint64_t expires_at) const {
  if (auto state = salt_ + use.tag; is_random_policy(policy_))
    return {0, next_split_mix(state)};
  auto order = common_rank_of(use, expires_at);
  order.first *= thrashes_ ? 1 + static_cast<float>(use.tag >> 24) / 128 : 1;
  return order;
}

/// An estimate of the rank that `count` entries of the table exceed. Nothing: ranks do not depend on the table.
std::optional<victim_pool::rank> victim_pool::rank_of_hottest(uint64_t count) {
  constexpr size_t sampled_rows = 32;
  if (count == 0 || (!is_lru(policy_) && !is_lfu(policy_)))
    return std::nullopt;
  std::vector<key_usage> sample;
  for (size_t i = 0; i < sampled_rows; ++i)
    uses_.read_row(next_split_mix(random_) % uses_.rows(), sample);
  std::sort(sample.begin(), sample.end(), [this](auto& a, auto& b) { return rank_of(b, 0) < rank_of(a, 0); });
  auto index = count * sampled_rows / uses_.rows();
  return index < sample.size() ? rank_of(sample[index], 0) : rank{};
}

/// Ranks an evenly spaced sample, and chooses its lowest part. The loops are apart so that their cache misses overlap.
void victim_pool::choose(uint64_t spared, rank cutoff) {
  struct sampled {
    const candidate* what = nullptr;
    key_usage use;
    rank order;
  };
  std::vector<sampled> sample(std::min(all_.size(), samples_per_victim * victims_per_choice));
  thrashes_ = uses_.thrashes();
  salt_ = next_split_mix(random_);
  auto stride = all_.size() / sample.size(), at = salt_ % all_.size();
  for (auto& x : sample) {
    x.what = &all_[at];
    __builtin_prefetch(&x.what->tag);
    at += at + stride < all_.size() ? stride : stride - all_.size();
  }
  for (const auto& x : sample)
    uses_.prefetch(x.what->tag);
  for (auto& x : sample)
    x.use = usage_of(*x.what);
  auto last = sample.begin() + static_cast<ptrdiff_t>((sample.size() - 1) / samples_per_victim);
  for (auto& x : sample)
    x.order = is_within(cutoff, x.use, x.what->expires_at) ? rank_of(x.use, x.what->expires_at) : highest_victim_rank;
  std::partial_sort(sample.begin(), last + 1, sample.end(), [](auto& a, auto& b) { return a.order < b.order; });
  auto hot = rank_of_hottest(spared);
  for (auto x = std::make_reverse_iterator(last + 1); x != sample.rend(); ++x)
    if (x->order != highest_victim_rank && (!hot || x->order <= *hot || x->use.count <= 0))
      chosen_.emplace_back(x->order, x->what->tag);
}

victim_offer victim_pool::preview(uint64_t keys, uint64_t paged_bytes) {
  constexpr size_t samples_max = 32;
  assert(!all_.empty());
  changes_ = 0;
  std::vector<offer_step> sample(std::min(all_.size(), samples_max));
  auto first = next_split_mix(random_) % all_.size();
  for (size_t i = 0; i < sample.size(); ++i) {
    const auto& x = all_[(first + i * all_.size() / sample.size()) % all_.size()];
    sample[i] = {common_rank_of(usage_of(x), x.expires_at),
                 (x.has_pages() ? paged_bytes : x.bytes) * keys / sample.size()};
  }
  return condense_offer(std::move(sample), UINT64_MAX);
}

std::optional<victim_pool::candidate> victim_pool::take(uint64_t spared, victim_rank cutoff) {
  while (!all_.empty()) {
    if (chosen_.empty())
      choose(spared, cutoff);
    if (chosen_.empty())
      break;
    auto next = chosen_.back();
    chosen_.pop_back();
    auto is_still_cold = [&](const candidate& x) {
      auto use = usage_of(x);
      return rank_of(use, x.expires_at) <= next.first && is_within(cutoff, use, x.expires_at);
    };
    if (auto place = link_to(next.second, is_still_cold); place != none)
      return remove_at(place); // Otherwise the key has been used or removed since it was chosen.
  }
  return std::nullopt;
}

} // namespace crema::protocol::strong
