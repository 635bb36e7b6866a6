#include "protocol/data/past.hpp"

#include "base/tunable.hpp"
#include "protocol/data/object.hpp"
#include "protocol/planted.hpp"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace crema::protocol {

namespace {

uint64_t key_digest(std::string_view key) { return XXH3_64bits(key.data(), key.size()); }
uint32_t mark_of(std::string_view key) { return static_cast<uint32_t>(key_digest(key)); }

} // namespace

void past::part::add(const write& x) {
  auto at = std::lower_bound(writes.begin(), writes.end(), x);
  if (at == writes.end() || !(*at == x))
    writes.insert(at, x);
}

void past::part::add_rest(const dot_clock& dots, timestamp time) {
  newest = std::max(newest, time);
  rest.join(dots);
}

past::part::range past::part::of_mark(uint32_t mark) const {
  return std::equal_range(writes.begin(), writes.end(), write{mark, {}, 0},
                          [](const write& a, const write& b) { return a.mark < b.mark; });
}

void past::part::erase(const write& x) {
  auto [first, end] = std::equal_range(writes.begin(), writes.end(), x);
  writes.erase(first, end);
}

std::vector<std::pair<past::write, past::write>> past::part::checked() const {
  if (writes.size() < 2)
    return {};
  auto by_dot = writes;
  std::stable_sort(by_dot.begin(), by_dot.end(), [](const write& a, const write& b) { return a.id < b.id; });
  std::vector<std::pair<write, write>> result;
  for (size_t i = 1; i < by_dot.size(); ++i)
    if (by_dot[i - 1].id == by_dot[i].id) {
      result.emplace_back(by_dot[i - 1], by_dot[i]);
      ++i;
    }
  return result;
}

void past::part::drop_overwritten() {
  auto key_of = [](const auto& x) { return std::pair{x.first.mark, x.second.mark}; };
  auto order_of = [&](const auto& x) { return std::tuple{key_of(x), x.second.time, x.second.id}; };
  auto all = checked();
  std::sort(all.begin(), all.end(), [&](const auto& a, const auto& b) { return order_of(a) < order_of(b); });
  for (size_t i = 1; i < all.size(); ++i)
    if (key_of(all[i - 1]) == key_of(all[i])) {
      const auto& [check, entry] = all[planted(bug::winner_dropped) ? i : i - 1];
      erase(check);
      erase(entry);
    }
}

void past::part::drop_checks() {
  for (const auto& [check, entry] : checked())
    erase(check);
}

void past::part::drop_keys() {
  for (const auto& x : std::exchange(writes, {})) {
    dot_clock one;
    one.add(x.id);
    add_rest(one, x.time);
  }
}

void past::add(vnode_id where, std::string_view key, const dot& id, timestamp time) {
  if (valid(id))
    parts_[where].add({mark_of(key), id, time});
}

void past::add_with_check(vnode_id where, std::string_view key, const dot& id, timestamp time) {
  constexpr uint32_t three_bytes = 1U << 21; // A varint below this takes at most three bytes.
  add(where, key, id, time);
  // The check is less than the mark, which tells the two entries apart.
  if (auto bound = std::min(mark_of(key), three_bytes); bound > 0 && valid(id))
    parts_[where].add({static_cast<uint32_t>(key_digest(key) >> 32) % bound, id, time});
}

void past::add(write_summary summary) {
  auto at = std::partition_point(summaries_.begin(), summaries_.end(), [&summary](const write_summary& x) {
    return std::tie(x.bucket, x.present) < std::tie(summary.bucket, summary.present);
  });
  if (at != summaries_.end() && at->bucket == summary.bucket && at->present == summary.present)
    at->time = std::max(at->time, summary.time);
  else
    summaries_.insert(at, std::move(summary));
}

void past::summarize(const node_set& present, timestamp time, const std::map<vnode_id, dot_clock>& writes,
                     std::optional<bucket_id> only) {
  for (auto p = parts_.begin(); p != parts_.end();) {
    auto& x = p->second;
    if (auto known = writes.find(p->first); known != writes.end() && (!only || *only == p->first.bucket)) {
      std::pair before{x.writes.size(), x.rest.size()};
      x.forget(0, &known->second);
      if (std::pair{x.writes.size(), x.rest.size()} != before)
        add({p->first.bucket, present, time});
    }
    p = x.empty() ? parts_.erase(p) : std::next(p);
  }
}

void past::take_marks(const session_marks& other) {
  marks_.vacating = std::max(marks_.vacating, other.vacating);
  if (other.sole_source != 0)
    marks_.sole_source = other.sole_source;
}

past past::common_to(bucket_id bucket) const {
  past result{marks_};
  std::copy_if(summaries_.begin(), summaries_.end(), std::back_inserter(result.summaries_),
               [bucket](const write_summary& x) { return x.bucket == bucket; });
  return result;
}

void past::join(const past& other) {
  take_marks(other.marks_);
  for (const auto& x : other.summaries_)
    add(x);
  for (const auto& [where, theirs] : other.parts_) {
    auto& mine = parts_[where];
    if (!theirs.rest.empty())
      mine.add_rest(theirs.rest, theirs.newest);
    for (const auto& x : theirs.writes)
      mine.add(x);
  }
}

dot_clock past::of_key(vnode_id where, std::string_view key) const {
  auto result = exactly_of_key(where, key);
  if (auto found = parts_.find(where); found != parts_.end())
    result.join(found->second.rest);
  return result;
}

dot_clock past::exactly_of_key(vnode_id where, std::string_view key) const {
  auto found = parts_.find(where);
  if (found == parts_.end())
    return {};
  dot_clock result;
  for (auto [x, end] = found->second.of_mark(mark_of(key)); x != end; ++x)
    result.add(x->id);
  return result;
}

past past::excerpt(vnode_id where, std::string_view key) const {
  auto result = common_to(where.bucket);
  auto found = parts_.find(where);
  if (found == parts_.end())
    return result;
  const auto& all = found->second;
  if (auto [first, end] = all.of_mark(mark_of(key)); first != end || !all.rest.empty())
    result.parts_[where] = {{first, end}, all.rest, all.newest};
  return result;
}

past past::excerpt(vnode_id where) const {
  auto result = common_to(where.bucket);
  if (auto found = parts_.find(where); found != parts_.end())
    result.parts_.insert(*found);
  return result;
}

dot_clock past::not_replaced_by(std::string_view object) const {
  auto stored = decode_lww(object).value_or(lww_view{}).place();
  dot_clock result;
  for (const auto& [where, x] : parts_) {
    for (const auto& w : x.writes)
      if (stored < write_place{w.time, w.id})
        result.add(w.id);
    if (stored.time <= x.newest)
      result.join(x.rest);
  }
  if (auto siblings = view_siblings(object))
    result.subtract(siblings->seen);
  return result;
}

dot_clock past::of_partition(vnode_id where) const {
  auto found = parts_.find(where);
  if (found == parts_.end())
    return {};
  auto result = found->second.rest;
  for (const auto& x : found->second.writes)
    result.add(x.id);
  return result;
}

void past::part::forget(timestamp settled, const dot_clock* everywhere) {
  erase_if(writes,
           [&](const write& w) { return w.time <= settled || (everywhere != nullptr && everywhere->contains(w.id)); });
  if (everywhere != nullptr)
    rest.subtract(*everywhere);
  if (newest <= settled)
    rest = {};
  if (rest.empty())
    newest = 0;
}

void past::drop_overwritten() {
  for (auto& [where, x] : parts_)
    x.drop_overwritten();
}

void past::drop_checks() {
  for (auto& [where, x] : parts_)
    x.drop_checks();
}

void past::shrink(size_t bytes_max) {
  if (encode().size() <= bytes_max)
    return;
  drop_checks();
  constexpr tunable<size_t> few{16, 1, 3};
  for (auto kept_max : {few(), size_t{0}}) { // The partitions with many writes come first, as they save most.
    if (encode().size() <= bytes_max)
      return;
    for (auto& [where, x] : parts_)
      if (x.writes.size() > kept_max)
        x.drop_keys();
  }
  if (encode().size() <= bytes_max * 3 / 4) // Leave some room, or it would have to shrink again at once.
    return;
  auto time = newest();
  for (auto& [where, x] : parts_)
    x.add_rest(x.rest.gaps(), time);
}

size_t past::writes() const {
  size_t count = 0;
  for (const auto& [where, x] : parts_)
    count += x.writes.size() + x.rest.ranges().size();
  return count;
}

timestamp past::newest() const {
  timestamp result = 0;
  for (const auto& x : summaries_)
    result = std::max(result, x.time);
  for (const auto& [where, x] : parts_) {
    result = std::max(result, x.newest);
    for (const auto& w : x.writes)
      result = std::max(result, w.time);
  }
  return result;
}

std::string join_pasts(std::string_view a, std::string_view b) {
  if (a.empty() || b.empty() || a == b)
    return std::string{a.empty() ? b : a};
  auto both = past::decode(a).value_or(past{});
  both.absorb(b);
  if (a.size() + b.size() > past::joined_bytes_max())
    both.shrink(past::joined_bytes_max());
  return both.encode();
}

} // namespace crema::protocol
