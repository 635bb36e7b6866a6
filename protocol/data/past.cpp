#include "protocol/data/past.hpp"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace crema::protocol {

namespace {

uint32_t mark_of(std::string_view key) { return static_cast<uint32_t>(XXH3_64bits(key.data(), key.size())); }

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

void past::join(const past& other) {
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
  auto mark = mark_of(key);
  for (const auto& x : found->second.writes)
    if (x.mark == mark)
      result.add(x.id);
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
  writes.erase(std::remove_if(writes.begin(), writes.end(),
                              [&](const write& w) {
                                return w.time <= settled || (everywhere != nullptr && everywhere->contains(w.id));
                              }),
               writes.end());
  if (everywhere != nullptr)
    rest.subtract(*everywhere);
  if (newest <= settled)
    rest = {};
  if (rest.empty())
    newest = 0;
}

void past::shrink(size_t bytes_max) {
  constexpr size_t few = 16;
  for (auto kept_max : {few, size_t{0}}) { // First where it saves most.
    if (parts_.empty() || encode().size() <= bytes_max)
      return;
    for (auto& [where, x] : parts_)
      if (x.writes.size() > kept_max)
        x.drop_keys();
  }
  if (encode().size() <= bytes_max * 3 / 4) // Else it would have to shrink again at once.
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
  both.join(past::decode(b).value_or(past{}));
  constexpr size_t bytes_max = size_t{8} << 10;
  if (a.size() + b.size() > bytes_max)
    both.shrink(bytes_max);
  return both.encode();
}

} // namespace crema::protocol
