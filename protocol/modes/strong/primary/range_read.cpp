#include "protocol/modes/strong/primary/range_read.hpp"

#include "commands/collections/paged_string.hpp"
#include "protocol/modes/strong/primary/execution.hpp"
#include "protocol/range/range_page.hpp"

namespace crema::protocol::strong {

namespace {

/// A batch of pipelined reads can reach another partition just after its bucket was sharded. Its gateway then sends
/// them one by one.
range_query range_query_for(std::string_view encoded, const partition_settings& partition) {
  auto query = range_query::decode(encoded);
  if (!query || (!partition.is_whole_bucket() && !partition.has_key(query->keys.low)))
    throw commands::request_aborted{"ERR the range is malformed, or in another partition"};
  return std::move(*query);
}

/// Merges the changes of the open entry, from `next` on in the order of the span, into the scan of the store.
template <class Iterator>
void scan_with_changes(execution& run, range_read& page, Iterator next, Iterator end) {
  const auto& keys = page.query().keys;
  auto add_next_change = [&] {
    const auto& [key, change] = *next++;
    return page.add_changed(key, change.holds);
  };
  auto has_room = true;
  run.budget().before_read();
  run.all().replica.store.scan_span(keys, page.query().limit, [&](std::string_view key, std::string_view object) {
    while (has_room && next != end && keys.precedes(next->first, key))
      has_room = add_next_change();
    if (has_room)
      has_room = next != end && next->first == key ? add_next_change() : page.add_stored(key, decode_lww(object));
    return has_room;
  });
  while (has_room && next != end)
    has_room = add_next_change();
}

} // namespace

range_read::range_read(std::string_view encoded_query, const partition_settings& partition, uint64_t now_ms)
    : query_(range_query_for(encoded_query, partition)), now_ms_(now_ms) {
  found_.reserve(std::min(query_.limit, range_query::usual_limit));
}

bool range_read::admit(std::string_view key, size_t bytes, expiry_ms ends_at) {
  using found = page_limiter::found;
  return limiter_.admit(key, bytes, expired(ends_at, now_ms_) ? found::hidden_key : found::live_key);
}

bool range_read::add_stored(std::string_view key, const std::optional<lww_view>& stored) {
  if (!stored)
    return limiter_.admit(key, 0, page_limiter::found::gap);
  auto ends_at = deadlines_of(*stored).ends_at;
  if (!admit(key, stored->value.size(), ends_at))
    return false;
  found_.push_back({std::string{key}, entry_of(*stored), ends_at});
  return true;
}

bool range_read::add_changed(std::string_view key, const std::optional<entry>& holds) {
  if (!holds)
    return limiter_.admit(key, 0, page_limiter::found::hidden_key);
  auto ends_at = deadlines_of(*holds).ends_at;
  if (!admit(key, holds->value.size(), ends_at))
    return false;
  found_.push_back({std::string{key}, *holds, ends_at});
  return true;
}

/// The scan has seen only the heads of paged strings, so these can end the page earlier.
reply range_read::finish(keyspace& keys, const expiry_check& has_expired) {
  keys.meter().charge(limiter_.work());
  constexpr size_t item_overhead = 16;
  range_page_writer page{limiter_.bytes() + item_overhead * found_.size() + limiter_.ended_at().size()};
  page_limiter shown{query_.limit};
  range_item item;
  std::string assembled;
  for (const auto& [key, holds, ends_at] : found_) {
    if (ends_at != 0 && has_expired(key, ends_at))
      continue;
    auto is_string = holds.type == commands::value_type::string;
    if (!shown.admit(key, is_string ? commands::string_size(&holds) : 0, page_limiter::found::live_key))
      return reply::bulk(page.finish(shown.ended_at()));
    if (holds.paged)
      assembled = commands::read_string(keys, &holds, 0, SIZE_MAX);
    item.key = key;
    item.type = static_cast<uint8_t>(holds.type);
    item.values = {{!is_string ? std::string_view{} : holds.paged ? assembled : holds.value, holds.expires_at}};
    page.add(item);
  }
  return reply::bulk(page.finish(limiter_.ended_at()));
}

reply read_range(execution& run, std::string_view encoded_query, keyspace& keys) {
  range_read page{encoded_query, run.all().replica.settings, run.wall().ms};
  if (!planted(bug::range_ignores_prepared))
    run.all().locks.check_read_all();
  const auto& span = page.query().keys;
  const auto& changed = run.all().open.keys();
  auto first = changed.lower_bound(span.low), end = span.empty() ? first : changed.lower_bound(span.high);
  if (span.reverse)
    scan_with_changes(run, page, std::reverse_iterator{end}, std::reverse_iterator{first});
  else
    scan_with_changes(run, page, first, end);
  return page.finish(keys, [&run](const std::string& key, expiry_ms at) { return run.has_expired(key, at); });
}

} // namespace crema::protocol::strong
