#include "protocol/modes/strong/log/catch_up_reader.hpp"

#include "base/pause_point.hpp"
#include "base/tunable.hpp"
#include "protocol/modes/strong/log/flush_entries.hpp"
#include "protocol/modes/strong/log/lost_records.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

catch_up_reader::catch_up_reader(const log_copy& copy, log_store& store, const log_limits& limits,
                                 const settled_fn& is_settled, const log_message& place)
    : copy_(copy), store_(store), limits_(limits), is_settled_(is_settled), alternates_(place.takes_numbered_pages),
      starts_over_(!place.at), began_(copy.last()), sent_(place.at.value_or(copy.trimmed())) {
  if (starts_over_)
    filled_to_.emplace();
  else if (place.range)
    filled_to_ = place.range->after;
  else
    rolled_back_ = place.keys;
  if (!filled_to_)
    lost_ = place.lost;
}

/// The old part of the log goes first, while nearly all of its keys can be left out.
bool catch_up_reader::log_is_next() const {
  return !has_ranges_left() || (alternates_ && !starts_over_ && sent_ < std::max(log_due_, began_));
}

bool catch_up_reader::needs_little() const {
  return !has_ranges_left() && std::max(sifted_, sent_) == copy_.last() && withheld_bytes_ <= limits_.page_bytes;
}

catch_up_reader::page catch_up_reader::begin_page() {
  page x;
  auto& m = x.message;
  m.what = log_message::kind::states;
  m.after = sent_;
  m.until = copy_.last();
  if (std::exchange(starts_over_, false)) {
    m.at = sent_;
    m.runs = copy_.runs();
    m.runs.cut(sent_);
  }
  for (const auto& key : std::exchange(rolled_back_, {}))
    add_state(x, key);
  return x;
}

void catch_up_reader::add_state(page& x, const std::string& key) {
  auto object = store_.read(key);
  pause_point(object.size());
  x.bytes += key.size() + object.size();
  x.message.states.push_back({key, std::move(object)});
}

catch_up_reader::page catch_up_reader::read_range(size_t bytes_max) {
  auto gaps_left = page_gaps_max() / 8 + 1; // A shard sends many pages in one step if they are small.
  auto x = begin_page();
  log_due_ = copy_.last();
  if (!lost_.empty()) {
    x.bytes += read_lost_records(store_, lost_, bytes_max, x.message);
    lost_.remove(x.message.lost);
    return x;
  }
  auto after = filled_to_.value_or("");
  auto& range = x.message.range.emplace(key_range{after, after, true});
  store_.scan_all(after, [&](std::string_view key, std::string_view object) {
    range.last = x.bytes <= bytes_max && gaps_left > 0;
    if (!range.last)
      return false;
    pause_point(object.size());
    if (object.empty())
      --gaps_left;
    else
      x.message.states.push_back({std::string{key}, std::string{object}});
    x.bytes += key.size() + object.size();
    range.to = key;
    return true;
  });
  filled_to_ = range.last ? std::nullopt : std::optional{range.to};
  return x;
}

catch_up_reader::page catch_up_reader::read_log(size_t bytes_max) {
  constexpr tunable<size_t> fresh_bytes_max{size_t{1} << 20, 100, 1000};
  auto x = begin_page();
  x.message.at = copy_.trimmed();
  if (fresh_bytes_ > fresh_bytes_max())
    fresh_upto_ = {};
  size_t read_bytes = 0;
  copy_.scan_log(sent_, [&](position at, std::string_view record) {
    pause_point(record.size());
    if (fresh_upto_ < at || is_purge(record)) { // A purge also drops the keys that earlier pages have brought.
      fresh_keys_.clear();
      fresh_bytes_ = 0;
      fresh_upto_ = copy_.last();
    }
    auto decoded = decode_log_record(record);
    if (decoded)
      for (const auto& key : decoded->keys)
        if (is_to_be_sent(key))
          add_state(x, key);
    x.message.records.push_back({at, record_to_send(record, std::move(decoded))});
    x.bytes += x.message.records.back().record.size();
    read_bytes += record.size();
    sent_ = at;
    return x.bytes <= bytes_max && read_bytes <= std::max(bytes_max, limits_.page_bytes_max);
  });
  x.is_last = !has_ranges_left() && sent_ == copy_.last();
  return x;
}

bool catch_up_reader::is_to_be_sent(const std::string& key) {
  constexpr size_t bytes_per_key = 80;
  if ((filled_to_ && name_precedes(*filled_to_, key)) || !fresh_keys_.insert(key).second)
    return false;
  fresh_bytes_ += bytes_per_key + key.size();
  return true;
}

/// The ids of the requests stay, so that a late copy of one does not run again.
std::string catch_up_reader::record_to_send(std::string_view record, std::optional<log_record> decoded) const {
  if (!decoded || !is_settled_)
    return std::string{record};
  for (auto& x : decoded->replies)
    if (is_settled_(x.client, x.number))
      x.reply.clear();
  return encode_record(*decoded);
}

std::optional<catch_up_reader::page> catch_up_reader::read_removals(size_t bytes_max) {
  auto x = begin_page();
  if (filled_to_)
    x.message.range = key_range{*filled_to_, *filled_to_, false};
  if (filled_to_ && filled_to_->empty()) // The owner holds nothing.
    return x;
  std::set<std::string> known;
  size_t read_bytes = 0;
  auto misses_purge = false;
  copy_.scan_log(std::max(sifted_, sent_), [&](position at, std::string_view record) {
    misses_purge = is_purge(record);
    for (const auto& key : decode_log_record(record).value_or(log_record{}).keys) {
      if (!known.insert(key).second)
        continue;
      auto size = store_.read(key).size();
      pause_point(size);
      if (size == 0) {
        x.message.states.push_back({key, {}});
        x.bytes += key.size();
      }
      withheld_bytes_ += size;
      read_bytes += size;
    }
    sifted_ = at;
    read_bytes += record.size();
    return !misses_purge && read_bytes <= bytes_max;
  });
  return misses_purge ? std::nullopt : std::optional{std::move(x)};
}

} // namespace crema::protocol::strong
