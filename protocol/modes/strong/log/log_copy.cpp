#include "protocol/modes/strong/log/log_copy.hpp"

#include "base/pause_point.hpp"
#include "protocol/data/object.hpp"
#include "protocol/modes/strong/log/flush_entries.hpp"
#include "protocol/modes/strong/log/lost_records.hpp"
#include "protocol/modes/strong/page_round.hpp"

#include <algorithm>
#include <cassert>
#include <numeric>
#include <utility>

namespace crema::protocol::strong {

log_copy::log_copy(log_store& store, std::string_view saved, bool has_all, const std::vector<dot_range>& logged)
    : store_(store) {
  byte_reader in{saved};
  auto what = in.u8();
  if (auto runs = log_runs::decode(in); runs && what <= static_cast<uint8_t>(stage::empty)) {
    stage_ = static_cast<stage>(what);
    runs_ = std::move(*runs);
    trimmed_ = {in.varint(), in.varint()};
    until_ = {in.varint(), in.varint()};
    filled_to_ = in.bytes();
    is_kept_for_feed_ = in.ok() && in.left() > 0 && stage_ == stage::whole;
    if (is_kept_for_feed_) {
      bare_ = {in.varint(), in.varint()};
      bare_bytes_ = in.varint();
    } else if (in.ok() && in.left() > 0) {
      received_ = partition_counts{in.varint(), 0, in.varint()};
    }
  }
  if (!in.finished() || !runs_.contains(trimmed_)) { // Nothing was saved, or nothing that can be read.
    stage_ = has_all && saved.empty() ? stage::whole : stage::empty;
    runs_ = {};
    trimmed_ = bare_ = {};
    bare_bytes_ = 0;
    save();
    return;
  }
  for (const auto& x : logged)
    if (position at{x.replica, x.last}; valid(dot{at.term, at.index}) && last() < at) // Since it was saved.
      runs_.extend(at);
  if (auto bare_entries = entries_upto(bare_); bare_entries > 0) // Only the sum of their sizes is known.
    sizes_.assign(bare_entries, static_cast<uint32_t>(bare_bytes_ / bare_entries));
  bytes_ = bare_bytes_ = std::accumulate(sizes_.begin(), sizes_.end(), uint64_t{0});
  sizes_.resize(entries_upto(last()));
  removals_.reset(last());
  counts_ = counts_in_record(last_record());
  has_flush_mark_ = !store_.read(std::string{flush_mark_name}).empty();
  has_page_filter_ = !store_.read(full_page_name(page_filter_name)).empty();
  if (last() != position{} || !whole())
    transactions_.load(store_);
}

/// A gap before the end of the log only shortens it. If the end is lost, the records may be ahead of all entries that
/// are left. The log then goes on from a position that no other log has, in case this copy is ever taken as whole.
void log_copy::take_losses(const vnode_losses& losses, size_t records_max) {
  lost_ = losses.records;
  store_.set_lost(lost_);
  auto resumes = losses.log_resumes.value_or(dot{});
  if (losses.log_resumes && !valid(resumes)) {
    constexpr uint64_t unreached_entries = uint64_t{1} << 48;
    stage_ = stage::empty;
    trim(last());
    trimmed_ = {std::max<uint64_t>(last().term, 1), last().index + unreached_entries};
    runs_.extend(trimmed_);
    runs_.forget(trimmed_);
    removals_.reset(trimmed_);
    counts_.reset();
  } else if (stage_ == stage::filling && !lost_.empty()) {
    stage_ = stage::empty;
  } else {
    trim({resumes.replica, resumes.counter});
  }
  received_.reset();
  if (stage_ != stage::empty && !lost_.empty()) {
    received_.emplace();
    first_count_.emplace(store_);
    count_some(records_max);
  }
  save();
}

void log_copy::count_some(size_t records_max) {
  if (received_ && !whole()) {
    first_count_->step(records_max);
    if (!first_count_->is_done())
      return;
    *received_ += first_count_->counts();
  }
  first_count_.reset();
}

void log_copy::forget_lost(const key_ranges& points) {
  if (lost_.empty() || points.empty())
    return;
  lost_.remove(key_ranges{points}); // The argument may be `lost_` itself.
  store_.set_lost(lost_);
}

void log_copy::visit_in_doubt(const key_ranges& points, const std::function<void(const key_state&)>& visit) const {
  constexpr size_t page_bytes = 1 << 20;
  for (auto left = lost_.common_with(points); !left.empty();) {
    log_message page;
    read_lost_records(store_, left, page_bytes, page);
    for (const auto& x : page.states)
      visit(x);
    left.remove(page.lost);
  }
}

void log_copy::put_in_doubt(const key_state& x) {
  received_.reset();
  put(x);
  has_unwritten_page_ = true;
}

void log_copy::accept_records_in_doubt(const partition_counts& held) {
  forget_lost(lost_);
  if (counts_ && *counts_ == held)
    save();
  else
    take_as_whole(); // The next primary counts again.
}

void log_copy::restore(const key_ranges& points, const std::vector<key_state>& states) {
  partition_counts change;
  visit_in_doubt(points, [&](const key_state& x) {
    change -= partition_counts::of_checked_record(x.key, x.object);
    put({x.key, {}});
  });
  for (const auto& x : states)
    if (points.contains(point_of_record(x.key))) {
      change += partition_counts::of_checked_record(x.key, x.object);
      put(x);
    }
  if (received_)
    *received_ += change;
  forget_lost(points);
  has_unwritten_page_ = true;
  save();
}

std::string log_copy::record_at(position at) const {
  std::string found;
  if (trimmed_ < at)
    store_.scan_log({{at.term, at.index, at.index}}, [&found](position, std::string_view record) {
      found = record;
      return false;
    });
  return found;
}

void log_copy::save() {
  assert(runs_.contains(trimmed_) && sizes_.size() == entries_upto(last()));
  std::string state;
  byte_writer out{state};
  out.u8(static_cast<uint8_t>(stage_));
  runs_.encode(out);
  for (auto number : {trimmed_.term, trimmed_.index, until_.term, until_.index})
    out.varint(number);
  out.bytes(filled_to_);
  // An older release begins this copy again.
  if (received_ && !is_counting() && (stage_ == stage::behind || stage_ == stage::filling)) {
    out.varint(received_->keys);
    out.varint(received_->bytes);
  }
  if (is_kept_for_feed_ && stage_ == stage::whole)
    for (auto number : {bare_.term, bare_.index, bare_bytes_})
      out.varint(number);
  store_.save(state);
}

log_message log_copy::extent() const {
  log_message told;
  told.what = log_message::kind::told;
  if (stage_ != stage::empty)
    told.at = stage_ == stage::filling ? trimmed_ : last(); // A long log does not make up for missing keys.
  if (stage_ != stage::whole)
    told.range.emplace();
  return told;
}

std::optional<partition_counts> log_copy::stored_counts() const {
  auto stored = whole() && !has_flush_mark_ ? counts_ : std::nullopt;
  if (stored)
    stored->bytes += transactions_.by_name().size() + (has_page_filter_ ? 1 : 0);
  return stored;
}

/// The counts of an unfinished copy are those of its source, and are dropped. A damaged copy keeps its counts, so that
/// it cannot pass for a sound one.
void log_copy::take_as_whole() {
  if (stage_ != stage::empty) {
    if (auto x = decode_log_record(last_record()); x && counts_in(x->replies)) {
      x->replies.pop_back();
      store_.log(last(), encode_record(*x));
    }
    counts_.reset();
  }
  stage_ = stage::whole;
  save();
}

void log_copy::trust() {
  if (!std::exchange(doubted_, false))
    return;
  store_.trust();
  save();
}

void log_copy::give_up() {
  stage_ = stage::empty;
  save();
}

log_copy::summary log_copy::sum_up(key_range& range, uint64_t keys_max, uint64_t bytes_max) const {
  summary sum;
  auto open = keys_max != UINT64_MAX;
  auto last = true;
  size_t gaps = 0;
  store_.scan_all(range.after, [&](std::string_view key, std::string_view object) {
    if (open ? sum.keys >= keys_max || sum.bytes >= bytes_max || gaps >= page_gaps_max()
             : !range.last && name_precedes(range.to, key)) {
      last = false;
      return false;
    }
    if (open)
      range.to = key;
    if (object.empty()) { // Replicas have their gaps at different keys.
      ++gaps;
      return true;
    }
    sum.digest = digest_with(sum.digest, key, object);
    ++sum.keys;
    sum.bytes += key.size() + object.size();
    return true;
  });
  if (open)
    range.last = last;
  return sum;
}

void log_copy::put(const key_state& x) {
  pause_point(x.object.size());
  store_.put(x);
  if (x.key == flush_mark_name)
    has_flush_mark_ = !x.object.empty();
  if (is_page_filter(x.key))
    has_page_filter_ = !x.object.empty();
  if (is_transaction_record(x.key))
    transactions_.on_put(x);
  auto object = decode_lww(x.object);
  auto due_at = object ? deadlines_of(*object).due_at : 0;
  if (due_at == 0)
    return;
  store_.add_due(due_at, x.key);
  deadlines_.on_added(due_at);
}

void log_copy::purge(position at) {
  store_.purge();
  forget_lost(lost_);
  transactions_.clear();
  has_page_filter_ = false;
  last_purge_ = at;
}

void log_copy::append(const log_entry& x) {
  assert(whole() && runs_.are_adjacent(last(), x.at));
  if (is_purge(x))
    purge(x.at);
  counts_ = counts_in(x.replies);
  for (const auto& state : x.states) {
    put(state);
    if (state.object.empty() && !is_page_name(state.key))
      removals_.add(state.key, x.at);
  }
  log(x.at, encode_record(x));
}

void log_copy::log(position at, const std::string& record) {
  store_.log(at, record);
  runs_.extend(at);
  sizes_.resize(entries_upto(at));
  set_size(at, record.size());
}

void log_copy::set_size(position at, uint64_t size) {
  auto& known = sizes_.at(entries_upto(at) - 1);
  bytes_ += size - known;
  bare_bytes_ += at <= bare_ ? size - known : 0;
  known = static_cast<uint32_t>(size);
}

uint64_t log_copy::bytes_between(position after, position upto) const {
  auto index_of = [this](position at) { return sizes_.begin() + static_cast<ptrdiff_t>(entries_upto(at)); };
  return after < upto ? std::accumulate(index_of(after), index_of(upto), uint64_t{0}) : 0;
}

position log_copy::excess_over(uint64_t bytes_max) const {
  uint64_t entries = 0;
  for (auto left = bytes_; left > bytes_max; ++entries)
    left -= sizes_[entries];
  auto at = trimmed_;
  runs_.visit(trimmed_, last(), [&](uint64_t term, uint64_t first, uint64_t last) {
    auto taken = std::min(entries, last + 1 - first);
    at = taken > 0 ? position{term, first + taken - 1} : at;
    entries -= taken;
  });
  return at;
}

void log_copy::set_kept_for_feed(bool is_kept) {
  if (std::exchange(is_kept_for_feed_, is_kept) && !is_kept)
    save();
}

void log_copy::load_log(position after, const std::function<void(position, std::string_view)>& visit) {
  scan_log(after, [&](position at, std::string_view record) {
    set_size(at, record.size());
    visit(at, record);
    return true;
  });
}

void log_copy::drop_replies(position upto, size_t bytes_max) {
  constexpr size_t small_reply_bytes = 512;
  auto is_to_go = [this](const given_reply& x) {
    return !is_counts_note(x) && (!is_kept_for_feed_ || x.reply.size() > small_reply_bytes);
  };
  if (upto <= bare() || !runs_.contains(upto))
    return;
  std::vector<log_message::logged> changed;
  auto reached = upto;
  size_t bytes = 0;
  scan_log(bare(), [&](position at, std::string_view record) {
    auto x = decode_log_record(record);
    auto has_replies = x && any_of(x->replies, is_to_go);
    if (has_replies) {
      x->replies.erase(x->replies.begin(), std::find_if(x->replies.begin(), x->replies.end(), is_counts_note));
      changed.push_back({at, encode_record(*x)});
    }
    set_size(at, has_replies ? changed.back().record.size() : record.size());
    reached = at;
    return at < upto && (bytes += record.size()) <= bytes_max;
  });
  for (const auto& x : changed)
    store_.log(x.at, x.record);
  bare_bytes_ += bytes_between(bare(), reached);
  bare_ = reached;
  if (is_kept_for_feed_)
    save();
}

void log_copy::trim(position upto) {
  if (upto <= trimmed_ || !runs_.contains(upto))
    return;
  remove_log(trimmed_, upto);
  trimmed_ = upto;
  runs_.forget(upto);
  save();
}

void log_copy::remove_log(position after, position upto) {
  assert(trimmed_ <= after && after <= upto && upto <= last());
  runs_.visit(after, upto,
              [this](uint64_t term, uint64_t first, uint64_t last) { store_.remove_log(term, first, last); });
  bytes_ -= bytes_between(after, upto);
  bare_bytes_ -= bytes_between(after, std::min(upto, bare_));
  sizes_.erase(sizes_.begin() + static_cast<ptrdiff_t>(entries_upto(after)),
               sizes_.begin() + static_cast<ptrdiff_t>(entries_upto(upto)));
}

void log_copy::scan_log(position after, const std::function<bool(position, std::string_view)>& visit) const {
  std::vector<dot_range> ranges;
  runs_.visit(after, last(),
              [&ranges](uint64_t term, uint64_t first, uint64_t last) { ranges.push_back({term, first, last}); });
  store_.scan_log(ranges, visit);
}

uint64_t log_copy::entries_upto(position at) const {
  uint64_t count = 0;
  runs_.visit(trimmed_, at, [&count](uint64_t, uint64_t first, uint64_t last) { count += last + 1 - first; });
  return count;
}

bool log_copy::take_entries(const log_message& m) {
  if (!whole())
    return false;
  auto at = m.after;
  for (const auto& x : m.entries) {
    if (at == last()) {
      if (!runs_.are_adjacent(at, x.at))
        return false;
      append(x);
      may_cut_ = false;                 // States that it has overtaken must not take it back: the primary counts on it.
    } else if (!runs_.contains(x.at)) { // Else it came twice.
      return false;
    }
    at = x.at;
  }
  return true;
}

} // namespace crema::protocol::strong
