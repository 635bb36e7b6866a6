#include "storage/losses.hpp"

#include "protocol/data/vnode_record.hpp"
#include "protocol/modes/strong/log/log_message.hpp"
#include "storage/record_places.hpp"

#include <map>

namespace crema::storage {

namespace {

using protocol::vnode_record;

key_ranges within(const key_ranges& lost, vnode_id place) {
  return lost.common_with({vnode_prefix(place), vnode_end(place)});
}

/// @param clock covers the place's log.
result<dot> first_entry_from(const store& in, vnode_id place, const protocol::dot_clock& clock,
                             const std::string& stored_key) {
  dot first;
  CREMA_CHECK(to_result(in.scan_log(place, clock.ranges(), [&](const dot& d, std::string_view) {
    first = log_key(place, d) < stored_key ? dot{} : d;
    return first == dot{};
  })));
  return first;
}

result<std::map<vnode_id, vnode_record>> records_of(const store& in) {
  auto stored = in.load_records();
  CREMA_CHECK(to_result(stored.what));
  std::map<vnode_id, vnode_record> records;
  for (const auto& [id, bytes] : stored.records)
    if (auto record = protocol::decode_vnode_record(bytes))
      records.emplace(id, std::move(*record));
    else
      return fail("the record of a vnode does not decode");
  return records;
}

} // namespace

key_ranges lost_points(const key_ranges& lost, vnode_id place, char tag) {
  key_ranges points;
  for (const auto& [first, end] : within(lost, place))
    points.add(protocol::point_of(tag, first.substr(vnode_prefix_bytes)),
               end == vnode_end(place) ? protocol::all_points(tag).begin()->second
                                       : protocol::point_of(tag, end.substr(vnode_prefix_bytes)));
  return points;
}

/// An entry is a key, or in a strong partition a list of records. The wrong reading only names a needless key.
std::vector<std::string> keys_named_in(vnode_id place, std::string_view entry) {
  namespace strong = protocol::strong;
  std::vector<std::string> keys;
  if (entry.size() <= key_bytes_max)
    keys.push_back(data_key(place, entry));
  for (const auto& name : strong::decode_log_record(entry).value_or(strong::log_record{}).keys) {
    auto [where, stored_name] = locate_record(place, name);
    keys.push_back(data_key(where, stored_name));
  }
  return keys;
}

result<size_t> note_losses(store& in, const database_losses& lost) {
  CREMA_TRY(auto records, records_of(in));
  auto loaded = in.load_clocks();
  CREMA_CHECK(to_result(loaded.what));
  std::map<vnode_id, protocol::dot_clock> clocks{loaded.clocks.begin(), loaded.clocks.end()};
  for (const auto& [place, clock] : clocks) // A vnode takes deltas before it has a record.
    records.try_emplace(vnode_at(place));
  auto batch = in.make_batch();
  size_t touched = 0;
  for (auto& [id, record] : records) {
    if (record.role == protocol::vnode_role::none)
      continue;
    auto place = record.place_of(id);
    auto points = lost_points(lost.data, place, protocol::key_tag);
    points.add(lost_points(lost.data, place_of_pages(place), protocol::page_tag));
    auto log = within(lost.log, place);
    auto lacks_due_entries = !within(lost.due_entries, place).empty();
    if (!log.empty()) {
      CREMA_TRY(record.losses.log_resumes, first_entry_from(in, place, clocks[place], std::prev(log.end())->second));
    }
    record.losses.records.add(points);
    record.losses.due_entries = record.losses.due_entries || lacks_due_entries;
    if (record.copying) // The unfinished copy in the other place may be damaged as well.
      record.copied.clear();
    if (!points.empty() || !log.empty() || lacks_due_entries) {
      ++record.remade;
      ++touched;
    }
    batch->save_record(id, protocol::encode(record));
  }
  CREMA_CHECK(to_result(in.write(*batch)));
  CREMA_CHECK(to_result(in.sync()));
  return touched;
}

status restore_due_entries(store& in, vnode_id place,
                           const std::function<std::set<timestamp>(std::string_view object)>& due_times) {
  constexpr size_t keys_per_batch = 4096;
  std::string after;
  for (auto keys = keys_per_batch; keys == keys_per_batch;) {
    auto batch = in.make_batch();
    keys = 0;
    auto what = in.scan(place, std::string{after}, [&](std::string_view key, std::string_view object) {
      for (auto due : due_times(object))
        batch->add_due(place, due, key);
      after = key;
      return ++keys < keys_per_batch;
    });
    if (what.ok())
      what = in.write(*batch);
    if (!what.ok())
      return what;
  }
  return {};
}

result<std::vector<vnode_id>> damaged_vnodes(const store& in) {
  CREMA_TRY(auto records, records_of(in));
  std::vector<vnode_id> damaged;
  for (const auto& [id, record] : records)
    if (record.role == protocol::vnode_role::owner && !record.losses.records.empty())
      damaged.push_back(id);
  return damaged;
}

} // namespace crema::storage
