#include "protocol/changes/feed_call.hpp"

#include "base/containers.hpp"
#include "base/text.hpp"
#include "protocol/changes/leaderless_page.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

namespace {

/// The cursor holds the last listed key of each of them.
constexpr tunable<size_t> listings_at_once{16, 1, 4};
constexpr size_t page_rounds_max = 32;

/// A predicate for the owners that lack a write which the consumer was given.
auto lack_of(const dot_clock& have) {
  return [&have](const partition_survey::answer& source) { return !source.mark.clock->covers(have); };
}

} // namespace

const char* word_of(feed_result::state x) {
  return x == feed_result::state::end ? "end" : x == feed_result::state::more ? "more" : "waiting";
}

failure too_old(feed_loss why) {
  return {errc::behind, std::string{"the cursor is too old, because "} + in_words(why) +
                            ": begin again with the cursor 0 and an empty copy"};
}

feed_call::feed_call(feed_query query, bool is_strong)
    : is_strong_(is_strong), begins_now_(query.begins_now), names_members_(query.names_members),
      keys_left_(query.count), parts_(query.cursor.partitions.size()) {
  result_.cursor = std::move(query.cursor);
  result_.now_ms = query.now_ms;
}

void feed_call::take_survey(size_t index, partition_survey survey) {
  auto& x = parts_[index];
  auto& at = result_.cursor.partitions[index];
  result_.unread.insert(survey.unread.begin(), survey.unread.end());
  for (auto& answer : survey.answers) {
    if (!is_strong_ && !answer.mark.clock)
      answer.mark.clock = at.dots.have;
    if (answer.mark.what == feed_mark::kind::source)
      x.sources.push_back(answer);
  }
  if (x.sources.empty()) {
    x.cause = is_strong_ ? "a partition has no primary that serves" : "no owner of a partition can be read";
    return;
  }
  x.has_place = true;
  is_strong_ ? survey_primary(index) : survey_owners(index, survey);
}

const feed_call::part* feed_call::unplaced_part() const {
  return result_.cursor.is_placed ? nullptr : first_where(parts_, [](const part& x) { return !x.has_place; });
}

void feed_call::survey_primary(size_t index) {
  constexpr uint64_t keys_per_entry = 8, entries_of_unknown = 1000;
  auto& x = parts_[index];
  auto& place = result_.cursor.partitions[index].log;
  x.primary = x.sources.front().mark;
  const auto& last = x.primary.last;
  if (!result_.cursor.is_placed)
    place.after = place.seen = x.primary.committed;
  if (last < place.seen && !planted(bug::feed_ignores_lost_write))
    result_.failed = too_old(feed_loss::lost_write);
  else if (place.after < last)
    x.backlog = keys_per_entry * (place.after.term == last.term ? last.index - place.after.index : entries_of_unknown);
}

void feed_call::survey_owners(size_t index, const partition_survey& survey) {
  auto& x = parts_[index];
  auto& place = result_.cursor.partitions[index].dots;
  auto size = [](const auto& source) { return source.mark.clock->size(); };
  std::stable_sort(x.sources.begin(), x.sources.end(), [&](const auto& a, const auto& b) { return size(a) > size(b); });
  auto loss = feed_loss::none;
  for (const auto& answer : survey.answers) {
    x.goal.join(*answer.mark.clock);
    loss = std::max(loss, take_closed(place, answer.mark.closed));
  }
  if (survey.unread.size() >= survey.write_quorum && !result_.cursor.is_reachable)
    x.cause = joined(survey.unread) + " cannot be asked, and may have acknowledged writes alone";
  if (!result_.cursor.is_placed) {
    place.have = *x.sources.front().mark.clock;
    x.has_place = !survey.is_cut_off || x.cause.empty(); // The others may have trimmed what this node has missed.
  }
  if (survey.unread.empty() && !x.goal.covers(place.seen()) && !planted(bug::feed_ignores_lost_write))
    loss = feed_loss::lost_write;
  if (loss != feed_loss::none && result_.cursor.is_placed)
    result_.failed = too_old(loss);
  if (result_.cursor.is_placed && keys_left_ == 0) { // The consumer may have read a large key at any of them.
    for (const auto& source : x.sources)
      place.doubtful.join(*source.mark.clock);
    place.doubtful.subtract(place.have);
  }
  // An owner that lacks a given write would take keys back in time, so it is asked only if no other one can be.
  auto lacks_some = lack_of(place.have);
  std::stable_partition(x.sources.begin(), x.sources.end(), [&](const auto& source) { return !lacks_some(source); });
  // A cut-off owner may be far behind. The others could then have trimmed what the consumer would need again.
  // A listing cannot end now anyway, and would bring back deleted keys that no earlier cursor gives as gone.
  auto would_list_stale_keys = result_.cursor.partitions[index].listed && !x.cause.empty();
  if ((survey.is_cut_off || would_list_stale_keys) && !result_.cursor.is_reachable)
    std::erase_if(x.sources, lacks_some);
  if (x.sources.empty()) {
    if (survey.is_cut_off)
      x.cause = "this node reaches no majority, and no owner that has what the consumer was given: use another node";
    return;
  }
  x.backlog = count(x.sources.front().mark.clock->missing_from(place.have));
}

std::vector<feed_call::page_order> feed_call::next_round() {
  std::vector<page_order> orders;
  if (result_.failed || unplaced_part() != nullptr || is_flushed_ || keys_left_ == 0 || bytes_left_ == 0 ||
      ++rounds_ > page_rounds_max)
    return orders;
  auto& cursor = result_.cursor;
  std::vector<bool> lists(parts_.size());
  size_t listings = 0;
  for (size_t i = 0; i < parts_.size() && listings < listings_at_once(); ++i) {
    lists[i] = cursor.partitions[i].listed && !parts_[i].sources.empty();
    listings += lists[i] ? 1 : 0;
  }
  std::vector<std::pair<size_t, uint64_t>> chosen; // With the keys of each.
  auto unassigned = keys_left_, per_listing = keys_left_ / std::max<size_t>(listings, 1) + 1;
  for (size_t n = 0, first = cursor.turn; n < parts_.size() && unassigned > 0; ++n) {
    auto i = (first + n) % parts_.size();
    const auto& x = parts_[i];
    if (x.sources.empty() || (x.backlog == 0 && !lists[i]))
      continue;
    auto expected = std::min(x.backlog + (lists[i] ? per_listing : 0), page_query::keys_limit());
    chosen.emplace_back(i, std::min(2 * expected + 8, unassigned)); // Further writes may have arrived since the survey.
    unassigned -= std::min(expected, unassigned);
    cursor.turn = static_cast<uint32_t>((i + 1) % parts_.size());
  }
  orders.reserve(chosen.size());
  for (auto [i, keys] : chosen)
    orders.push_back(
        {i, parts_[i].sources.front().node,
         page_query{cursor.partitions[i], keys, bytes_left_ / chosen.size(), lists[i], names_members_}.encode()});
  return orders;
}

void feed_call::take_page(size_t index, result<change_page> page) {
  auto& x = parts_[index];
  if (!page || page->loss != feed_loss::none) {
    auto lacks_some = lack_of(result_.cursor.partitions[index].dots.have);
    // The failed owner is up, so it is worth waiting for. One that lacks its writes may be far behind.
    auto waits_for_it = !page && !is_strong_ && !result_.cursor.is_reachable && !lacks_some(x.sources.front());
    x.sources.erase(x.sources.begin());
    if (waits_for_it)
      std::erase_if(x.sources, lacks_some);
    if (!page && x.sources.empty())
      x.cause = page.error().text;
    else if (page && (x.sources.empty() || page->loss != feed_loss::trimmed)) // Another owner may have a longer log.
      result_.failed = too_old(page->loss);
    return;
  }
  result_.cursor.partitions[index] = std::move(page->next);
  is_flushed_ = is_flushed_ || page->is_flushed;
  x.backlog = page->has_whole_log ? 0 : std::max<uint64_t>(x.backlog, 2 * page->changes.size() + 1);
  keys_left_ -= std::min<uint64_t>(keys_left_, page->changes.size());
  for (auto& one : page->changes) {
    bytes_left_ -= std::min<uint64_t>(bytes_left_, one.bytes());
    if (one.what == change::kind::large && !is_strong_)
      one.owner = x.sources.front().name;
    result_.changes.push_back(std::move(one));
  }
}

/// A consumer cannot tell the keys of one partition from the others. So it drops all, and they are listed again.
void feed_call::begin_after_flush() {
  result_.changes = {change{change::kind::flush}};
  for (size_t i = 0; i < parts_.size(); ++i) {
    auto& at = result_.cursor.partitions[i];
    if (auto committed = parts_[i].primary.committed; at.log.seen < committed)
      at.log = {committed, 0, committed};
    at.listed.emplace();
    at.complete_ms = 0;
  }
}

bool feed_call::has_reached_goal(size_t index) const {
  const auto& at = result_.cursor.partitions[index];
  const auto& x = parts_[index];
  return !at.listed && (is_strong_ ? x.primary.last <= at.log.after : at.dots.have.covers(x.goal));
}

feed_result feed_call::finish() {
  using state = feed_result::state;
  if (result_.failed)
    return {std::move(result_.failed)};
  if (const auto* silent = unplaced_part()) {
    if (begins_now_)
      return {failure{errc::no_quorum, silent->cause}};
    std::ranges::fill(result_.cursor.partitions, partition_cursor{""});
    result_.reached = state::waiting;
    result_.cause = silent->cause;
    return std::move(result_);
  }
  result_.cursor.is_placed = true;
  if (is_flushed_)
    begin_after_flush();
  auto has_more = false;
  result_.complete_ms = UINT64_MAX;
  for (size_t i = 0; i < parts_.size(); ++i) {
    auto& at = result_.cursor.partitions[i];
    auto& x = parts_[i];
    auto is_reached = has_reached_goal(i);
    auto can_go_on = !is_reached && (!x.sources.empty() || x.cause.empty()) && (x.backlog > 0 || at.listed);
    auto prepared_ms = planted(bug::feed_ignores_prepared) ? 0 : x.primary.prepared_ms;
    if (x.cause.empty() && is_reached) {
      if (prepared_ms < std::min(feed_mark::unknown_age, result_.now_ms))
        at.complete_ms = std::max(at.complete_ms, result_.now_ms - prepared_ms);
      x.cause = prepared_ms > 0 ? "a transaction across partitions has not ended" : "";
    } else if (x.cause.empty() && !can_go_on) {
      x.cause = "a member has writes that it has not passed to the other owners yet";
    }
    has_more = has_more || can_go_on;
    if (result_.cause.empty())
      result_.cause = std::move(x.cause);
    result_.complete_ms = std::min(result_.complete_ms, at.complete_ms);
  }
  result_.reached = has_more ? state::more : result_.cause.empty() ? state::end : state::waiting;
  return std::move(result_);
}

} // namespace crema::protocol
