#include "protocol/data/object.hpp"

#include "base/pacing.hpp"
#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/data/page.hpp"
#include "protocol/data/past.hpp"
#include "protocol/planted.hpp"

#define XXH_INLINE_ALL // Short inputs: the call would cost more than the hash.
#include <xxhash.h>

#include <algorithm>
#include <iterator>

namespace crema::protocol {

namespace {

/// Of two forms of one sibling, the later amendment wins. The delta behind a dot never changes. Should a broken peer
/// send another one under the same dot, all replicas still have to agree on which of the two they keep.
template <class Bytes>
bool later(const basic_sibling<Bytes>& a, const basic_sibling<Bytes>& b) {
  return std::tie(b.amended_by, b.time, b.expires_at, b.value) < std::tie(a.amended_by, a.time, a.expires_at, a.value);
}

/// The first sibling of a sorted list whose dot is not below `id`.
template <class Bytes>
auto sibling_from(std::vector<basic_sibling<Bytes>>& all, const dot& id) {
  return std::partition_point(all.begin(), all.end(), [&id](const auto& s) { return s.id < id; });
}

/// Applies an amendment to its sibling. Without that sibling the object keeps it, unless it has seen the sibling's dot.
template <class Bytes>
void join_amendment(basic_siblings<Bytes>& into, const basic_sibling<Bytes>& amendment) {
  for (auto* list : {&into.siblings, &into.amendments})
    if (auto at = sibling_from(*list, amendment.id); at != list->end() && at->id == amendment.id) {
      if (later(amendment, *at))
        *at = amendment;
      return;
    }
  if (!into.seen.contains(amendment.id))
    into.amendments.insert(sibling_from(into.amendments, amendment.id), amendment);
}

/// One walk over two lists sorted by dot.
template <class Bytes>
void join_siblings(basic_siblings<Bytes>& into, const basic_siblings<Bytes>& from) {
  std::vector<basic_sibling<Bytes>> joined;
  joined.reserve(into.siblings.size() + from.siblings.size());
  auto mine = into.siblings.begin();
  auto theirs = from.siblings.begin();
  while (mine != into.siblings.end() || theirs != from.siblings.end()) {
    if (theirs == from.siblings.end() || (mine != into.siblings.end() && mine->id < theirs->id)) {
      if (!from.seen.contains(mine->id))
        joined.push_back(std::move(*mine));
      ++mine;
    } else if (mine == into.siblings.end() || theirs->id < mine->id) {
      if (!into.seen.contains(theirs->id))
        joined.push_back(*theirs);
      ++theirs;
    } else {
      if (later(*theirs, *mine))
        joined.push_back(*theirs);
      else
        joined.push_back(std::move(*mine));
      ++mine;
      ++theirs;
    }
  }
  into.siblings = std::move(joined);
  into.seen.join(from.seen);
  for (const auto& x : std::exchange(into.amendments, {}))
    join_amendment(into, x);
  for (const auto& x : from.amendments)
    join_amendment(into, x);
  if (!from.past.empty())
    into.past = join_pasts(into.past, from.past);
}

template <class Bytes>
uint64_t digest(const basic_siblings<Bytes>& x) {
  if (x.siblings.empty())
    return 0;
  uint64_t hash = 0;
  for (const auto& s : x.siblings) {
    const uint64_t words[] = {s.id.replica, s.id.counter, s.amended_by.id.replica, s.amended_by.id.counter};
    hash = XXH3_64bits_withSeed(words, s.is_amended() ? sizeof(words) : sizeof(words) / 2, hash);
  }
  return not_zero(hash);
}

} // namespace

// -- Join --

bool wins(const lww_view& a, const lww_view& b) {
  if ((a.amends.time != 0 || b.amends.time != 0) && !planted(bug::amendment_new)) {
    auto x = a.place(), y = b.place();
    if (x < y || y < x)
      return y < x;
    if (a.tombstone != b.tombstone)
      return a.tombstone;
  }
  return std::tie(a.time, a.id) > std::tie(b.time, b.id);
}

void join(siblings_object& into, const siblings_object& from) { join_siblings(into, from); }
void join(siblings_view& into, const siblings_view& from) { join_siblings(into, from); }

namespace {

/// If time and dot are equal, the bytes decide, for the same reason as in later().
bool first_stays(const lww_view& x, std::string_view a, const lww_view& y, std::string_view b) {
  auto first = x.time == y.time && x.id == y.id ? a >= b : wins(x, y);
  return first != planted(bug::older_wins);
}

std::optional<std::string> join_encoded_siblings(std::string_view a, std::string_view b) {
  auto into = view_siblings(a);
  auto from = view_siblings(b);
  if (!into || !from)
    return std::nullopt;
  join(*into, *from);
  return encode_siblings(*into);
}

} // namespace

std::optional<std::string> join_encoded(std::string_view a, std::string_view b) {
  if (is_page_record(b))
    return join_page(a, b);
  if (convergent::is_object(a) || convergent::is_object(b)) {
    pacing uninterrupted{nullptr};
    return convergent::join(a, b, true); // Of these inputs, only the answers to a read use periods.
  }
  if (a.empty() || b.empty()) {
    auto only = a.empty() ? b : a;
    if (only.empty() || is_page_record(only) || decode_lww(only) || view_siblings(only))
      return std::string{only};
    return std::nullopt;
  }
  auto x = decode_lww(a);
  auto y = decode_lww(b);
  if (!x && !y)
    return join_encoded_siblings(a, b);
  if (!x || !y)
    return std::nullopt;
  return std::string{first_stays(*x, a, *y, b) ? a : b};
}

bool supersedes(std::string_view a, std::string_view b) {
  auto x = decode_lww(a);
  auto y = decode_lww(b);
  return x && y && first_stays(*x, a, *y, b);
}

void strip(siblings_object& object, const dot_clock& clock) { object.seen.subtract(clock); }

siblings_object expand(siblings_object object, const dot_clock& clock) {
  object.seen.join(clock);
  object.amendments.clear();
  return object;
}

siblings_object without_known(siblings_object expanded, const dot_clock& mine) {
  // The page must not mark its own siblings as replaced, or the join would drop those that are already stored here.
  if (!planted(bug::page_replaces_itself))
    for (const auto& s : expanded.siblings)
      expanded.seen.remove(s.id);
  auto known = [&](const sibling& s) {
    return mine.contains(planted(bug::amendment_revives_sibling) ? s.last_write().id : s.id);
  };
  std::copy_if(expanded.siblings.begin(), expanded.siblings.end(), std::back_inserter(expanded.amendments),
               [&](const sibling& s) { return known(s) && !mine.contains(s.last_write().id); });
  std::erase_if(expanded.siblings, known);
  return expanded;
}

// -- Reading --

void keep_live_siblings(siblings_view& object, uint64_t now_ms) {
  std::erase_if(object.siblings, [now_ms](const sibling_view& x) { return expired(x.expires_at, now_ms); });
  std::sort(object.siblings.begin(), object.siblings.end(),
            [](const auto& a, const auto& b) { return a.time > b.time; });
}

timestamp newest_time(std::string_view object) {
  if (auto x = decode_lww(object))
    return x->time;
  if (auto facts = convergent::is_object(object) ? convergent::examine(object) : std::nullopt)
    return std::max(facts->newest, convergent::causes_of(object).newest());
  timestamp newest = 0;
  if (auto x = view_siblings(object))
    for (const auto& s : x->siblings)
      newest = std::max(newest, s.last_write().time);
  return newest;
}

std::vector<std::pair<dot, timestamp>> writes_in(std::string_view object) {
  if (auto x = decode_lww(object))
    return {{x->id, x->time}};
  std::vector<std::pair<dot, timestamp>> result;
  if (convergent::is_object(object))
    for (const auto& x : convergent::causes_of(object).latest)
      result.emplace_back(x.id, x.time);
  if (auto x = view_siblings(object))
    for (const auto& s : x->siblings) {
      result.emplace_back(s.id, s.time);
      if (s.is_amended())
        result.emplace_back(s.amended_by.id, s.amended_by.time);
    }
  return result;
}

bool is_covered(std::string_view object, const dot_clock& clock) {
  if (auto x = decode_lww(object))
    return clock.contains(x->id);
  if (convergent::is_object(object))
    return clock.covers(convergent::causes_of(object).needed_before());
  auto x = view_siblings(object);
  auto is_known = [&clock](const sibling_view& s) { return clock.contains(s.id) && clock.contains(s.last_write().id); };
  return !x || all_of(x->siblings, is_known);
}

uint64_t digest_lww(const std::optional<lww_view>& x) {
  if (!x)
    return 0;
  const uint64_t words[] = {x->time, x->id.replica, x->id.counter};
  return not_zero(XXH3_64bits(words, sizeof(words)));
}

uint64_t digest_siblings(const siblings_object& x) { return digest(x); }
uint64_t digest_siblings(const siblings_view& x) { return digest(x); }

} // namespace crema::protocol
