#include "protocol/data/past.hpp"

#include "base/tunable.hpp"
#include "protocol/data/bit_string.hpp"
#include "protocol/data/object.hpp"
#include "protocol/planted.hpp"

#include <xxhash.h>

#include <algorithm>
#include <set>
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

past::key_filter past::key_filter::of_all_keys(bool has_rest) {
  return {key_prefixes::of_all_keys(), has_rest ? mark_set::of_all_marks() : mark_set{}};
}

void past::key_filter::join(const key_filter& other) {
  prefixes.join(other.prefixes);
  if (marks.empty() || !planted(bug::filter_not_joined))
    marks.join(other.marks);
}

void past::add(vnode_id where, std::string_view key, const dot& id, timestamp time) {
  if (!valid(id))
    return;
  parts_[where].add({mark_of(key), id, time});
  filters_[{where.bucket, id.replica}].prefixes.add(key);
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
  if (at != summaries_.end() && at->bucket == summary.bucket && at->present == summary.present) {
    at->time = std::max(at->time, summary.time);
    if (!planted(bug::summary_keys_not_joined))
      at->keys.join(summary.keys);
  } else {
    summaries_.insert(at, std::move(summary));
  }
}

void past::summarize(const node_set& present, timestamp time, const std::map<vnode_id, dot_clock>& writes,
                     std::optional<bucket_id> only) {
  std::set<origin> summarized;
  for (auto p = parts_.begin(); p != parts_.end();) {
    auto& [where, x] = *p;
    if (auto known = writes.find(where); known != writes.end() && (!only || *only == where.bucket)) {
      auto replaced = of_partition(where);
      replaced.meet(known->second);
      for (const auto& range : replaced.ranges())
        summarized.emplace(where.bucket, range.replica);
      x.forget(0, &replaced);
    }
    p = x.empty() ? parts_.erase(p) : std::next(p);
  }
  for (const auto& from : summarized)
    add({from.first, present, time, filters_.at(from).prefixes});
  if (!summarized.empty())
    drop_unused_filters();
}

void past::take_marks(const session_marks& other) {
  marks_.vacating = std::max(marks_.vacating, other.vacating);
  if (other.sole_source != 0)
    marks_.sole_source = other.sole_source;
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
  for (const auto& [from, theirs] : other.filters_)
    filters_[from].join(theirs);
}

template <class Predicate>
dot_clock past::filtered_rest(vnode_id where, Predicate passes) const {
  const auto* x = find_value(parts_, where);
  if (x == nullptr || x->rest.empty())
    return {};
  dot_clock result;
  for (const auto& range : x->rest.ranges())
    if (passes(filters_.at({where.bucket, range.replica})))
      result.add(range);
  return result;
}

dot_clock past::rest_of_key(vnode_id where, std::string_view key) const {
  return filtered_rest(
      where, [key](const key_filter& x) { return x.marks.may_have(mark_of(key)) && x.prefixes.may_have(key); });
}

dot_clock past::of_key(vnode_id where, std::string_view key) const {
  auto result = exactly_of_key(where, key);
  result.join(rest_of_key(where, key));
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

template <class Predicate>
past past::excerpt_with(vnode_id where, part entries, Predicate wanted) const {
  past result{marks_};
  for (const auto& x : summaries_)
    if (x.bucket == where.bucket && wanted(x.keys))
      result.summaries_.push_back({x.bucket, x.present, x.time});
  if (!entries.rest.empty())
    entries.newest = parts_.at(where).newest;
  if (!entries.empty())
    result.parts_.emplace(where, std::move(entries));
  for (const auto& [from, has_rest] : result.origins())
    result.filters_.emplace(from, key_filter::of_all_keys(has_rest));
  return result;
}

past past::excerpt(vnode_id where, std::string_view key) const {
  part entries{{}, rest_of_key(where, key)};
  if (const auto* all = find_value(parts_, where)) {
    auto [first, end] = all->of_mark(mark_of(key));
    entries.writes.assign(first, end);
  }
  return excerpt_with(where, std::move(entries), [key](const key_prefixes& x) { return x.may_have(key); });
}

past past::excerpt_of_prefix(vnode_id where, std::string_view prefix) const {
  auto wanted = [prefix](const key_prefixes& x) { return x.may_have_prefix(prefix); };
  part entries{{}, filtered_rest(where, [&wanted](const key_filter& x) { return wanted(x.prefixes); })};
  if (const auto* all = find_value(parts_, where))
    for (const auto& x : all->writes)
      if (wanted(filters_.at({where.bucket, x.id.replica}).prefixes))
        entries.writes.push_back(x);
  return excerpt_with(where, std::move(entries), wanted);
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

bool past::part::forget(timestamp settled, const dot_clock* everywhere) {
  std::pair before{writes.size(), rest.size()};
  std::erase_if(writes, [&](const write& w) {
    return w.time <= settled || (everywhere != nullptr && everywhere->contains(w.id));
  });
  if (everywhere != nullptr)
    rest.subtract(*everywhere);
  if (newest <= settled)
    rest = {};
  if (rest.empty())
    newest = 0;
  return std::pair{writes.size(), rest.size()} != before;
}

past::origin_map past::origins() const {
  origin_map result;
  for (const auto& [where, x] : parts_) {
    for (const auto& w : x.writes)
      result.try_emplace({where.bucket, w.id.replica}, false);
    for (const auto& range : x.rest.ranges())
      result[{where.bucket, range.replica}] = true;
  }
  return result;
}

/// A filter cannot forget single keys. It starts afresh once all its writes are forgotten.
void past::drop_unused_filters() {
  auto used = origins();
  std::erase_if(filters_, [&used](const auto& x) { return !used.contains(x.first); });
  for (auto& [from, x] : filters_)
    if (!used.at(from))
      x.marks = {};
}

void past::drop_overwritten() {
  for (auto& [where, x] : parts_)
    x.drop_overwritten();
  drop_unused_filters();
}

void past::drop_checks() {
  for (auto& [where, x] : parts_)
    x.drop_checks();
}

void past::drop_keys(bucket_id bucket, part& x) {
  for (const auto& w : std::exchange(x.writes, {})) {
    x.rest.add(w.id);
    x.newest = std::max(x.newest, w.time);
    filters_.at({bucket, w.id.replica}).marks.add(w.mark);
  }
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
        drop_keys(where.bucket, x);
  }
  if (encode().size() <= bytes_max * 3 / 4) // Leave some room, or it would have to shrink again at once.
    return;
  auto time = newest();
  for (auto& [where, x] : parts_)
    x.add_rest(x.rest.gaps(), time);
  shrink_filters(bytes_max);
}

/// The filters get most of the room that the dots leave. If the dots leave none, a few prefixes are still kept.
void past::shrink_filters(size_t bytes_max) {
  auto dots = encode_with({}).size();
  auto limit = std::max(bytes_max - bytes_max / 16, dots + bytes_max / 64);
  for (auto each = limit - dots + 1; each > 0 && encode().size() > limit;) {
    each = each * 7 / 8;
    for (auto& [from, x] : filters_) {
      x.prefixes.shrink(each);
      x.marks.shrink(each - std::min(each, x.prefixes.bytes()));
    }
    for (auto& x : summaries_)
      x.keys.shrink(each);
  }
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
