#include "protocol/modes/strong/eviction/use_table.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

namespace {

constexpr uint16_t epoch_mask = 0x7fff;

/// The share of a count that is left after each number of epochs.
constexpr auto decay_by_epochs = [] {
  std::array<float, 256> left{1};
  for (size_t i = 1; i < left.size(); ++i)
    left[i] = left[i - 1] * 0.83F;
  return left;
}();

} // namespace

void use_table::configure(uint64_t keys, size_t bytes_max, bool by_frequency) {
  constexpr uint64_t slots_per_key = 4, rows_min = 32, keys_min = 100;
  rows_max_ = std::min<uint64_t>(rows_min + keys * slots_per_key / ways, bytes_max / sizeof(row));
  keys_ = std::max(keys, keys_min);
  by_frequency_ = by_frequency;
}

size_t use_table::row_of(use_tag tag) const { return (tag & mask_) < rows_.size() ? tag & mask_ : tag & mask_ / 2; }

key_usage use_table::usage_of(const slot& x) const {
  auto epochs = std::min<size_t>(static_cast<uint16_t>(epoch_ - x.epoch) & epoch_mask, decay_by_epochs.size() - 1);
  return {x.tag, x.count * decay_by_epochs[epochs], x.time};
}

std::optional<key_usage> use_table::find(use_tag tag) const {
  for (const auto& x : rows_[row_of(tag)])
    if (x.tag == tag && x.time != 0)
      return usage_of(x);
  return std::nullopt;
}

key_usage use_table::with_write(use_tag tag, uint64_t written_ms) const {
  auto written = written_ms * key_usage::ticks_per_ms;
  auto use = find(tag).value_or(key_usage{tag, 0, written});
  if (written_ms < complete_since_ms) // Otherwise an older use is meant, as after RESTORE with IDLETIME.
    use.time = std::max(use.time, written);
  return use;
}

void use_table::prefetch(use_tag tag) const {
  const auto& slots = rows_[row_of(tag)];
  for (const auto* x : {&slots.front(), &slots[ways / 2], &slots.back()})
    __builtin_prefetch(x);
}

void use_table::note(use_tag tag, uint64_t now_ms) {
  auto now = now_ms * key_usage::ticks_per_ms;
  last_time_ = std::clamp(last_time_ + 1, now, now + key_usage::ticks_per_ms - 1);
  auto& x = slot_for(tag);
  auto repeats = x.tag == tag && x.time != 0;
  if (repeats)
    returns_share_ += (static_cast<float>(x.is_evicted) - returns_share_) / static_cast<float>(3 * keys_);
  x = {tag, repeats ? usage_of(x).count + 1 : 1, last_time_, epoch_, 0};
  if (repeats && ++repeats_ >= keys_ * 3 / 4 && evictions_ >= keys_ / 2)
    end_epoch();
}

void use_table::end_epoch() {
  repeats_ = evictions_ = epoch_seen_ms_ = 0;
  epoch_ = (epoch_ + 1) & epoch_mask;
  // Each slot is brought up to date before the epoch's number comes round again.
  for (size_t i = epoch_ % (epoch_mask / 2); i < rows_.size(); i += epoch_mask / 2)
    for (auto& x : rows_[i]) {
      x.count = usage_of(x).count;
      x.epoch = epoch_;
    }
}

void use_table::age(uint64_t now_ms) {
  constexpr uint64_t epoch_ms_max = 60'000;
  if (epoch_seen_ms_ == 0)
    epoch_seen_ms_ = now_ms;
  else if (now_ms >= epoch_seen_ms_ + epoch_ms_max)
    end_epoch();
}

void use_table::set(const key_usage& x) {
  slot_for(x.tag) = {x.tag, x.count, std::max<uint64_t>(x.time, 1), epoch_, 0};
}

void use_table::on_evicted(use_tag tag) {
  ++evictions_;
  for (auto& x : rows_[row_of(tag)])
    if (x.tag == tag) {
      x.count *= 0.75F;
      x.is_evicted = 1;
    }
}

void use_table::forget(use_tag tag) {
  for (auto& x : rows_[row_of(tag)])
    if (x.tag == tag)
      x = {};
}

use_table::slot& use_table::slot_for(use_tag tag) {
  if (rows_.size() < rows_max_) // Also for a known key, because a pipeline may have crowded a small table.
    split_row();
  for (auto& x : rows_[row_of(tag)])
    if (x.tag == tag && x.time != 0)
      return x;
  auto worth = [this](const slot& x) { return std::pair{by_frequency_ ? usage_of(x).count : 0, uint64_t{x.time}}; };
  auto& slots = rows_[row_of(tag)];
  return *std::min_element(slots.begin(), slots.end(), [&](auto& a, auto& b) { return worth(a) < worth(b); });
}

void use_table::split_row() {
  auto index = rows_.size();
  if (index > mask_)
    mask_ = 2 * mask_ + 1;
  auto &added = rows_.emplace_back(), &old = rows_[index & mask_ / 2];
  for (size_t i = 0; i < ways; ++i)
    if ((old[i].tag & mask_) == index)
      std::swap(old[i], added[i]);
}

void use_table::read_row(size_t index, std::vector<key_usage>& out) const {
  for (const auto& x : rows_[index])
    if (x.time != 0)
      out.push_back(usage_of(x));
}

} // namespace crema::protocol::strong
