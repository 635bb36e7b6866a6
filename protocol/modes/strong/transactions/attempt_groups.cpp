#include "protocol/modes/strong/transactions/attempt_groups.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::strong {

namespace {

using group_candidate = attempt_groups::candidate;

/// New and woken clients of blocking commands have lines of their own. Otherwise a new client could take an element
/// that another member has pushed, or that was offered to an older client.
uint64_t line_kind_of(const group_candidate& x) {
  return !x.ticket ? 0 : x.ticket->order == wait_ticket::newcomer ? 1 : 2;
}

bool has_older_ticket(const group_candidate& a, const group_candidate& b) {
  return a.ticket && a.ticket->order != wait_ticket::newcomer && a.ticket < b.ticket;
}

size_t grown_group_limit(size_t limit) {
  constexpr size_t step = 8;
  return std::min(2 * limit + step, attempt_groups::members_max());
}

} // namespace

/// The request joins the oldest of the lines that claim its keys, so lines that conflict merge over time.
void attempt_groups::add(candidate x) {
  auto kind = line_kind_of(x);
  std::optional<uint64_t> oldest;
  for (auto key : x.keys)
    if (auto found = claims_.find(key + kind); found != claims_.end())
      oldest = std::min(found->second, oldest.value_or(found->second));
  auto& own = oldest ? lines_.at(*oldest) : open_line(kind, members_max());
  if (!oldest)
    for (auto key : x.keys)
      claim(own, key);
  assert(!places_.contains(x.id));
  places_[x.id] = own.number;
  auto ahead =
      std::find_if(own.waiting.rbegin(), own.waiting.rend(), [&](const auto& y) { return !has_older_ticket(x, y); });
  own.waiting.insert(ahead.base(), std::move(x));
  if (auto paused = pauses_.find(own.number); paused != pauses_.end() && own.waiting.size() >= paused->second.expected)
    form(own);
}

void attempt_groups::remove(request_id id) {
  auto* own = line_of(id);
  if (own == nullptr)
    return;
  if (is_in_running_group(id))
    own->ungroup();
  own->waiting.erase(std::find_if(own->waiting.begin(), own->waiting.end(), [id](auto& x) { return x.id == id; }));
  places_.erase(id);
  if (own->group.empty())
    form(*own);
}

std::optional<request_id> attempt_groups::leader_of(request_id id) const {
  auto place = places_.find(id);
  if (place == places_.end())
    return id;
  if (pauses_.contains(place->second))
    return std::nullopt;
  const auto& own = lines_.at(place->second);
  return (own.group.empty() ? own.waiting : own.group).front().id;
}

bool attempt_groups::is_in_running_group(request_id id) const {
  auto place = places_.find(id);
  if (place == places_.end())
    return false;
  const auto& group = lines_.at(place->second).group;
  return any_of(group, [id](const auto& x) { return x.id == id; });
}

std::optional<std::vector<request_id>> attempt_groups::gather(request_id leader, bool is_alone, lease_instant now) {
  assert(leader_of(leader) == leader);
  std::vector<request_id> followers;
  auto* own = line_of(leader);
  if (own == nullptr)
    return followers;
  own->ungroup();
  if (!(own->waiting.front().id == leader)) {
    form(*own);
    return std::nullopt;
  }
  auto bytes = own->waiting.front().bytes;
  auto end = std::next(own->waiting.begin());
  for (; !is_alone && end != own->waiting.end() && followers.size() + 1 < own->size_max; ++end) {
    bytes += end->bytes;
    if (bytes > bytes_max)
      break;
    followers.push_back(end->id);
  }
  own->group.splice(own->group.end(), own->waiting, own->waiting.begin(), end);
  own->began = now;
  return followers;
}

void attempt_groups::limit(request_id leader, size_t members) {
  if (auto* own = line_of(leader)) {
    own->size_max = std::max<size_t>(members, 1);
    own->ungroup();
    form(*own);
  }
}

uint64_t attempt_groups::narrow(request_id leader, const key_hashes& changed, const key_hashes& yielded) {
  auto* own = line_of(leader);
  if (own == nullptr)
    return 0;
  auto is_changed = [&](uint64_t key) {
    return key == common_key || std::binary_search(changed.begin(), changed.end(), key);
  };
  std::map<uint64_t, size_t> writers;
  for (const auto& member : own->group)
    for (auto key : member.keys)
      if (is_changed(key))
        ++writers[key];
  drop_claims(*own);
  split_off(*own, [&](const candidate& x) { return any_of(x.keys, is_changed); });
  uint64_t hottest = 0;
  std::pair<bool, size_t> highest{false, 1};
  for (auto [key, count] : writers) {
    claim(*own, key);
    if (std::pair rank{std::count(yielded.begin(), yielded.end(), key) > 0, count};
        key != common_key && rank > highest) {
      highest = rank;
      hottest = key;
    }
  }
  return hottest;
}

void attempt_groups::split_off(line& x, const std::function<bool(const candidate&)>& stays) {
  std::list<candidate> others;
  for (auto next = x.waiting.begin(); next != x.waiting.end();)
    if (auto one = next++; !stays(*one))
      others.splice(others.end(), x.waiting, one);
  if (others.empty())
    return;
  auto& rest = open_line(x.kind, grown_group_limit(x.size_max));
  rest.waiting = std::move(others);
  for (const auto& one : rest.waiting)
    places_.at(one.id) = rest.number;
  for (auto key : rest.waiting.front().keys)
    claim(rest, key);
  form(rest);
}

void attempt_groups::finish(request_id leader, std::optional<position> entry) {
  auto* own = line_of(leader);
  if (own == nullptr)
    return;
  assert(!own->group.empty() && own->group.front().id == leader);
  own->size_max = grown_group_limit(own->size_max);
  auto expected = std::min(own->group.size() + own->waiting.size(), own->size_max);
  for (const auto& member : std::exchange(own->group, {}))
    places_.erase(member.id);
  if (entry && expected > std::max<size_t>(own->waiting.size(), 1))
    pauses_[own->number] = {*entry, expected};
  else
    form(*own);
}

bool attempt_groups::isolate(request_id leader, const std::function<bool(request_id)>& is_stalled) {
  auto* own = line_of(leader);
  if (own == nullptr)
    return true;
  auto members = own->group.size();
  auto stays = [&](const candidate& x) { return is_stalled(x.id); };
  auto stalled = static_cast<size_t>(count_if(own->group, stays));
  if (stalled == 0) {
    disband(leader);
    return members == 1;
  }
  if (stalled < members)
    own->ungroup();
  drop_claims(*own);
  split_off(*own, stays);
  if (stalled < members)
    form(*own);
  return stalled == members;
}

void attempt_groups::disband(request_id leader) {
  auto* own = line_of(leader);
  if (own == nullptr)
    return;
  own->ungroup();
  for (const auto& x : std::exchange(own->waiting, {})) {
    places_.erase(x.id);
    released_.push_back(x.id);
  }
  form(*own);
}

/// The pause takes at most a third of the time that the last group has taken.
void attempt_groups::on_committed(position committed, lease_instant now) {
  constexpr std::chrono::milliseconds pause_max{50};
  for (auto next = pauses_.begin(); next != pauses_.end();) {
    auto& own = lines_.at(next->first);
    auto& x = (next++)->second;
    if (!x.until && x.entry <= committed)
      x.until = now + std::min<std::chrono::nanoseconds>((now - own.began) / 3, pause_max);
    if (x.until && x.until <= now)
      form(own);
  }
}

std::optional<lease_instant> attempt_groups::next_due() const {
  std::optional<lease_instant> first;
  for (const auto& x : pauses_)
    if (const auto& until = x.second.until; until && (!first || until < first))
      first = until;
  return first;
}

void attempt_groups::line::ungroup() {
  group.merge(waiting, has_older_ticket);
  waiting.swap(group);
}

attempt_groups::line* attempt_groups::line_of(request_id id) {
  auto place = places_.find(id);
  return place != places_.end() ? &lines_.at(place->second) : nullptr;
}

attempt_groups::line& attempt_groups::open_line(uint64_t kind, size_t size_max) {
  auto number = ++line_numbers_;
  return lines_[number] = {number, kind, size_max};
}

void attempt_groups::claim(line& x, uint64_t key) { claims_[x.claimed.emplace_back(key + x.kind)] = x.number; }

void attempt_groups::drop_claims(line& x) {
  for (auto key : std::exchange(x.claimed, {}))
    if (auto found = claims_.find(key); found != claims_.end() && found->second == x.number)
      claims_.erase(found);
}

void attempt_groups::form(line& x) {
  assert(x.group.empty());
  auto number = x.number;
  pauses_.erase(number);
  if (!x.waiting.empty())
    return released_.push_back(x.waiting.front().id);
  drop_claims(x);
  lines_.erase(number);
}

} // namespace crema::protocol::strong
