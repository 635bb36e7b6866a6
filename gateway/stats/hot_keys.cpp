#include "gateway/stats/hot_keys.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace crema::gateway::resp {

/// The distance between samples is random, because clients repeat patterns of commands.
uint64_t request_sampler::sample(uint64_t now_us) {
  constexpr uint64_t distance_min_us = 2000, distance_max_us = 8000, stride_max = uint64_t{1} << 16;
  auto distance = now_us - std::min(now_us, std::exchange(sampled_us_, now_us));
  if (distance >= idle_us) // The first request after a burst must not stand for many.
    stride_ = 1;
  auto weight = stride_;
  if (distance < distance_min_us)
    stride_ = std::min(stride_ + stride_ / 4 + 1, stride_max);
  else if (distance > distance_max_us)
    stride_ -= stride_ / 2;
  left_ = 1 + one_of(2 * stride_ - 1);
  return weight;
}

void hot_keys::add(bucket_id bucket, std::string_view key, uint64_t requests) {
  constexpr size_t keys_max = 4096;      // A popular key finds its place early in a period.
  constexpr uint64_t chance_samples = 2; // Among many keys, some are sampled so often without being popular.
  if (key.size() > key_bytes_max)
    return;
  std::pair name{bucket, std::string{key}};
  std::lock_guard lock{mutex_};
  if (keys_.size() >= keys_max && !keys_.contains(name))
    return;
  auto& counted = keys_[std::move(name)].requests;
  counted += counted < chance_samples ? 1 : requests;
}

std::vector<hot_key> hot_keys::end_period(double seconds) {
  constexpr size_t remembered_max = 512, shown_bytes_max = 4096;
  std::vector<hot_key> all, shown;
  std::lock_guard lock{mutex_};
  auto ended = std::exchange(keys_, {});
  for (auto& [name, x] : ended) {
    std::shift_right(x.per_second.begin(), x.per_second.end(), 1);
    x.per_second.front() = static_cast<double>(std::exchange(x.requests, 0)) / seconds;
    if (auto sum = std::ranges::fold_left(x.per_second, 0.0, std::plus{}); sum > 0)
      all.push_back({name.first, name.second, sum / periods});
  }
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.per_second > b.per_second; });
  std::map<bucket_id, size_t> rank;
  std::vector<std::vector<const hot_key*>> by_rank(shown_per_bucket); // A busy bucket must not hide the others.
  for (const auto& x : all) {
    auto place = rank[x.bucket]++;
    if (place < shown_per_bucket)
      by_rank[place].push_back(&x);
    if (keys_.size() < remembered_max || place == 0)
      keys_.insert(ended.extract({x.bucket, x.key}));
  }
  size_t bytes = 0;
  for (const auto& row : by_rank)
    for (const auto* x : row)
      if ((bytes += x->key.size() + sizeof(uint64_t)) <= shown_bytes_max)
        shown.push_back(*x);
  return shown;
}

} // namespace crema::gateway::resp
