// How a backup finds its place in the primary's log, and takes the pages of a catch-up.
#include "base/pause_point.hpp"
#include "protocol/modes/strong/log/flush_entries.hpp"
#include "protocol/modes/strong/log/log_copy.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace crema::protocol::strong {

/// Nothing: the entries hold a whole flush, which cannot be undone. The primary has then lost committed entries.
std::optional<std::vector<std::string>> log_copy::keys_to_roll_back(position after) const {
  std::set<std::string> keys;
  auto has_flush = false;
  scan_log(after, [&](position, std::string_view record) {
    has_flush = is_purge(record) && keys.contains(std::string{flush_mark_name});
    for (auto& key : decode_log_record(record).value_or(log_record{}).keys) {
      pause_point();
      keys.insert(std::move(key));
    }
    return !has_flush;
  });
  return has_flush ? std::nullopt : std::optional{std::vector<std::string>{keys.begin(), keys.end()}};
}

log_message log_copy::place_in(const log_message& lead) {
  log_message place;
  place.what = log_message::kind::place;
  place.round = round_ = lead.round;
  place.takes_numbered_pages = true;
  page_ = 0;
  may_cut_ = true;
  primary_runs_ = lead.runs;
  if (is_short_ || (!lost_.empty() && !lead.takes_numbered_pages)) // An older primary has only the full copy.
    return place;
  place.lost = lost_;
  if (stage_ == stage::empty && last() == position{}) // A full copy replaces nothing here.
    place.range.emplace();
  auto theirs_from = lead.at.value_or(position{});
  if (stage_ == stage::whole) {
    auto common = runs_.common(lead.runs);
    if (!common || *common < theirs_from || *common < trimmed_)
      return place;
    if (auto keys = keys_to_roll_back(planted(bug::tail_kept) ? last() : *common)) {
      place.at = common;
      place.keys = std::move(*keys);
    }
  } else if (stage_ != stage::empty && lead.runs.contains(until_) && theirs_from <= last()) {
    place.at = last();
    if (stage_ == stage::filling)
      place.range = key_range{filled_to_, {}, false};
  }
  return place;
}

/// Older releases send the rest of their log even if they have trimmed entries that this copy lacks.
bool log_copy::has_gap(const log_message& states) const {
  auto before = states.after;
  for (const auto& x : states.records)
    if (!primary_runs_.are_adjacent(std::exchange(before, x.at), x.at) && !planted(bug::log_gap_accepted))
      return true;
  return false;
}

/// @param may_cut this is the first page of its round, which may roll entries back.
bool log_copy::follows_on(const log_message& states, bool may_cut) const {
  if (states.range)
    return stage_ == stage::filling && states.range->after == filled_to_;
  return stage_ != stage::empty && (stage_ != stage::filling || states.page != 0) && !has_gap(states) &&
         (states.after == last() || (may_cut && trimmed_ <= states.after && runs_.contains(states.after)));
}

/// The counts of the store after this page. Each record that it replaces is read.
std::optional<partition_counts> log_copy::received_with(const log_message& states, bool starts_over) const {
  auto drops_all = starts_over || any_of(states.records, [](const auto& x) { return is_purge(x.record); });
  auto sum = received_;
  if (drops_all || (whole() && last() == position{}))
    sum = partition_counts{};
  else if (whole())
    sum = attached_counts(states) ? stored_counts() : std::nullopt;
  if (!sum)
    return std::nullopt;
  std::set<std::string_view> seen;
  for (const auto& x : states.states) {
    pause_point(x.object.size());
    auto is_new = states.range && name_precedes(states.range->after, x.key);
    if (!is_new && !seen.insert(x.key).second)
      continue;
    *sum += partition_counts::of_checked_record(x.key, x.object);
    if (!is_new && !drops_all)
      *sum -= partition_counts::of_checked_record(x.key, store_.read(x.key));
  }
  if (!drops_all)
    visit_in_doubt(states.lost, [&](const key_state& x) {
      if (!seen.contains(x.key))
        *sum -= partition_counts::of_checked_record(x.key, x.object);
    });
  return sum;
}

/// True if this is the last page of a catch-up, and records are missing.
bool log_copy::ends_short(const log_message& states, bool starts_over, const partition_counts& received) const {
  auto still_lost = starts_over ? key_ranges{} : lost_;
  still_lost.remove(states.lost);
  auto has_all_ranges = (states.range ? states.range->last : stage_ != stage::filling) && still_lost.empty();
  auto reached = states.records.empty() ? states.after : states.records.back().at;
  if (states.range && !starts_over)
    reached = last();
  auto expected = attached_counts(states);
  return has_all_ranges && reached == states.until && expected && received.is_short_of(*expected) &&
         !planted(bug::short_copy_accepted);
}

bool log_copy::take_states(const log_message& m) {
  auto first = std::exchange(may_cut_, false);
  if (m.round != round_ || (m.page != 0 && m.page != page_ + 1))
    return false;
  auto starts_over = m.range && m.at && first;
  if (starts_over ? !m.runs.contains(m.runs.last()) : is_short_ || !follows_on(m, first))
    return false;
  auto received = received_with(m, starts_over);
  is_short_ = received && ends_short(m, starts_over, *received);
  if (is_short_)
    return false;
  received_ = received;
  if (starts_over) {
    store_.clear();
    forget_lost(lost_);
    transactions_.clear();
    has_flush_mark_ = has_page_filter_ = false;
    counts_.reset();
    runs_ = m.runs;
    trimmed_ = last();
    sizes_.clear();
    bare_ = {};
    bytes_ = bare_bytes_ = 0;
    stage_ = stage::filling;
    filled_to_.clear();
  }
  for (const auto& x : m.records) // This page or a later one has every record that has been written since.
    if (is_purge(x.record) && !planted(bug::catch_up_skips_purge))
      purge(x.at);
  visit_in_doubt(m.lost, [this](const key_state& x) { put({x.key, {}}); });
  for (const auto& x : m.states)
    put(x);
  forget_lost(m.lost);
  until_ = first ? m.until : std::max(until_, m.until); // A page of removals can arrive again after a later one.
  if (m.range) {
    filled_to_ = m.range->to;
    if (m.range->last)
      stage_ = last() == until_ ? stage::whole : stage::behind;
  } else {
    auto moves = m.after != last() || !m.records.empty(); // Otherwise the counts stay, even if their entry is trimmed.
    remove_log(m.after, last());
    runs_.cut(m.after);
    bare_ = std::min(bare_, m.after);
    for (const auto& x : m.records)
      log(x.at, x.record);
    if (moves)
      counts_ = counts_in_record(m.records.empty() ? last_record() : m.records.back().record);
    if (stage_ != stage::filling)
      stage_ = last() == until_ ? stage::whole : stage::behind;
    trim(m.at.value_or(position{}));
  }
  page_ = m.page;
  removals_.reset(last());
  has_unwritten_page_ = true;
  save();
  if (whole())
    trust();
  return true;
}

} // namespace crema::protocol::strong
