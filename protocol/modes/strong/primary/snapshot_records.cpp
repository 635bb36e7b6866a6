#include "protocol/modes/strong/primary/snapshot_records.hpp"

#include "protocol/modes/strong/log/flush_entries.hpp"
#include "protocol/modes/strong/log/logged_names.hpp"
#include "protocol/modes/strong/page_round.hpp"
#include "protocol/modes/strong/primary/record_version.hpp"
#include "protocol/modes/strong/primary/snapshots.hpp"
#include "protocol/sealed_text.hpp"

#include <utility>

namespace crema::protocol::strong {

namespace {

constexpr tunable<size_t> names_max{1000, 1, 5};
constexpr std::string_view place_prefix = "p1";

bool is_data(std::string_view name) {
  return !is_transaction_record(name) && !is_page_filter(name) && name != flush_mark_name;
}

/// Backups store this text.
std::string text_of(const log_place& place) {
  std::string bytes;
  byte_writer out{bytes};
  protocol::encode(out, place);
  return seal(place_prefix, std::move(bytes));
}

} // namespace

std::string record_in(const log_store::snapshot& scan, const std::string& name) {
  std::string record;
  scan(name, [&](std::string_view first, std::string_view object) {
    record = first == name ? object : "";
    return false;
  });
  return record;
}

std::string version_of_record(std::string_view name, std::string_view record) {
  if (auto page = is_page_name(name) ? decode_page(record) : std::nullopt)
    return version_text(page->stamp.replica, page->stamp.counter);
  auto x = is_page_name(name) ? std::nullopt : decode_lww(record);
  return x ? version_text(x->id.replica, x->time) : "";
}

/// The cursor has the next name, and the keys and bytes before it.
reply list_records(const log_store::snapshot& scan, const std::optional<partition_counts>& counts,
                   const std::string& cursor, bool& is_short) {
  constexpr size_t scanned_max = size_t{8} << 20; // Other requests wait meanwhile.
  byte_reader in{cursor};
  std::string next{cursor.empty() ? page_prefix : in.bytes()};
  auto sum = cursor.empty() ? partition_counts{} : partition_counts{in.varint(), 0, in.varint()};
  if (!in.finished())
    return commands::to_reply(commands::syntax_error());
  std::vector<reply> names, versions;
  size_t scanned = 0;
  auto has_more = false;
  auto visit = [&](std::string_view name, std::string_view record) {
    has_more = names.size() == names_max() || scanned > scanned_max;
    if (has_more) {
      next = name;
      return false;
    }
    scanned += record.empty() ? gap_units : name.size() + record.size();
    sum += partition_counts::of_checked_record(name, record);
    if (auto version = version_of_record(name, record); !version.empty() && is_data(name)) {
      names.push_back(reply::bulk(std::string{name}));
      versions.push_back(reply::bulk(std::move(version)));
    }
    return true;
  };
  auto begins_with_pages = is_page_name(next);
  scan(std::string{next}, visit);
  if (begins_with_pages && !has_more)
    scan({}, visit);
  if (!has_more && counts && sum.is_short_of(*counts)) {
    is_short = true;
    return reply::error("NOSNAPSHOT the primary's replica may be damaged: it holds less than its log counts");
  }
  std::string after;
  byte_writer out{after};
  out.bytes(next);
  out.varint(sum.keys);
  out.varint(sum.bytes);
  return reply::array_of(has_more ? reply::bulk(std::move(after)) : reply{}, reply::array(std::move(names)),
                         reply::array(std::move(versions)));
}

reply list_changed(const log_copy& copy, position at, uint64_t keys, const std::string& place) {
  constexpr size_t text_bytes_max = 256;
  if (place.empty())
    return reply::array_of(reply::bulk(text_of(place_after(copy, at))), reply::integer(0), reply::array({}),
                           reply::count(keys));
  std::string why;
  auto bytes = unseal(place_prefix, place, text_bytes_max, why).value_or("");
  byte_reader in{bytes};
  auto from = decode_log_place(in);
  if (!in.finished())
    return reply::error("ERR the place is not one that CHANGED has returned");
  auto loss = at < from.after ? feed_loss::lost_write : loss_at(copy, from);
  if (loss != feed_loss::none)
    return reply::error(std::string{"TOOOLD "} + in_words(loss));
  auto logged = read_logged_names(copy, from, at, names_max(), true);
  if (logged.has_repair)
    return reply::error(std::string{"TOOOLD "} + in_words(feed_loss::repaired));
  if (logged.has_flush)
    return reply::error("TOOOLD the bucket has been flushed");
  auto has_more = logged.end.after != at;
  if (has_more && logged.names.empty() && logged.end.after == from.after)
    return reply::error("TOOOLD the log is damaged");
  std::vector<reply> names;
  for (auto& x : logged.names)
    if (is_data(x.name))
      names.push_back(reply::bulk(std::move(x.name)));
  if (logged.end.seen < logged.end.after) // The seal has been checked, and its entry may be trimmed next.
    logged.end = {logged.end.after, logged.end.names, logged.end.after};
  return reply::array_of(reply::bulk(text_of(has_more ? logged.end : place_after(copy, at))),
                         reply::integer(has_more ? 1 : 0), reply::array(std::move(names)), reply::count(keys));
}

reply read_records(const log_store::snapshot& scan, const std::vector<std::string>& names) {
  auto all = reply::array({});
  size_t bytes = 0;
  // Names are asked for in their order, so one scan often finds the next one as well.
  for (auto wanted = names.begin(); wanted != names.end() && bytes <= snapshots::reply_bytes_max;) {
    auto first = wanted;
    scan(*first, [&](std::string_view name, std::string_view record) {
      if (name != *wanted || record.empty())
        return false;
      bytes += record.size();
      all.items.push_back(reply::bulk(std::string{record}));
      return ++wanted != names.end() && bytes <= snapshots::reply_bytes_max;
    });
    if (wanted == first) {
      all.items.emplace_back();
      ++wanted;
    }
  }
  return all;
}

} // namespace crema::protocol::strong
