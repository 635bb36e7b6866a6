// Many keys at a time: what SCAN, KEYS, RANDOMKEY and FLUSHDB need of a partition.
#include "base/whole_number.hpp"
#include "protocol/data/object.hpp"
#include "protocol/modes/strong/partition.hpp"

#include <algorithm>

namespace crema::protocol::strong {

/// Live keys after `after`, in their order, at most `count`. @returns where it ended; nothing: at the end.
/// @param type if not empty, keys of other types are left out.
std::optional<std::string> partition::page(const std::string& after, size_t count, uint64_t now_ms,
                                           std::vector<std::string>& keys, std::string_view type) {
  std::optional<std::string> ended;
  constexpr size_t scanned_max = size_t{128} << 20;
  size_t seen = 0, bytes = 0, scanned = 0;
  auto more = false;
  // A listing may meet millions of expired keys. Beyond some number it leaves those to clean() that have expired by
  // every confirmed clock.
  auto is_live = [&](const std::string& key, expiry_ms at) {
    auto long_ago = wall_.confirmed && at != 0 && at + clocks_apart_ms < now_ms;
    return !(long_ago && collected_.size() >= names_max) && !has_expired(key, at);
  };
  auto is_wanted = [type](commands::value_type x) { return type.empty() || type == type_name(x); };
  auto bytes_max = count > page_keys_max() ? name_bytes_max : page_bytes_max();
  if (before_read_)
    before_read_(after, false);
  store_.scan(after, [&](std::string_view key, std::string_view object) {
    more = seen++ == count || bytes > bytes_max || scanned > scanned_max;
    if (more)
      return false;
    bytes += key.size();
    scanned += object.size();
    ended = key;
    auto x = decode_lww(object);
    if (x && collected_.count(*ended) == 0 && is_live(*ended, x->expires_at) && is_wanted(type_of(*x)))
      keys.emplace_back(key);
    return true;
  });
  if (!more)
    ended.reset();
  for (auto x = collected_.upper_bound(after); x != collected_.end() && (!ended || x->first <= *ended); ++x)
    if (x->second.holds && is_live(x->first, x->second.holds->expires_at) && is_wanted(x->second.holds->type))
      keys.push_back(x->first);
  std::sort(keys.begin(), keys.end());
  return ended;
}

std::optional<key_names> partition::names(uint64_t now_ms) {
  if (has_)
    return std::nullopt;
  key_names all;
  size_t bytes = 0;
  for (std::optional<std::string> after{""}; after;) {
    std::vector<std::string> keys;
    after = page(*after, page_keys_max(), now_ms, keys);
    for (auto& key : keys)
      bytes += all.insert(all.end(), std::move(key))->size();
    if (all.size() > names_max || bytes > name_bytes_max)
      return std::nullopt;
  }
  return all;
}

void partition::clean(wall_time wall) {
  auto now_ms = wall.ms;
  if (leader_ && !serves())
    return;
  if (leader_)
    pages_.on_tick();
  if (!wall.confirmed || now_ms < copy_.next_due_ms())
    return;
  std::vector<std::pair<uint64_t, std::string>> due;
  auto next = UINT64_MAX;
  store_.scan_due(UINT64_MAX, [&](uint64_t due_ms, const std::string& key) {
    next = due_ms;
    if (due_ms > now_ms || due.size() == (has_ ? cleaned_at_once() : cleaned_of_bucket_at_once()))
      return false;
    due.emplace_back(due_ms, key);
    next = UINT64_MAX;
    return true;
  });
  auto waits = false;
  for (const auto& [due_ms, key] : due) {
    auto object = store_.read(key);
    auto x = decode_lww(object);
    if (!x || x->expires_at != due_ms) {
      store_.remove_due(due_ms, key);
    } else if (leader_ && collected_.count(key) == 0) {
      remove_expired(key);
      waits = true;
    } else {
      waits = true;
    }
  }
  copy_.set_next_due(waits ? std::min(next, now_ms + clean_again_ms()) : next);
}

/// kv.page AFTER [all | COUNT [TYPE]] -> [where it ended or nil, key ...]
reply partition::run_page(const arguments& args, uint64_t now_ms) {
  std::vector<std::string> keys;
  auto count = args.size() > 2 && args[2] == "all" ? keys_at_once() : page_keys_max();
  if (auto wanted = args.size() > 2 ? to_integer(args[2]) : std::nullopt; wanted > 0)
    count = std::min(count, static_cast<size_t>(*wanted));
  auto ended = page(args.at(1), count, now_ms, keys, args.size() > 3 ? std::string_view{args[3]} : "");
  std::vector<reply> items{ended ? reply::bulk(*ended) : reply{}};
  for (auto& key : keys)
    items.push_back(reply::bulk(std::move(key)));
  return reply::array(std::move(items));
}

/// Removes as many keys. @returns whether there are more.
reply partition::run_clear(keyspace& keys) {
  std::vector<std::string> all;
  auto more = page({}, keys_at_once(), keys.now_ms(), all).has_value();
  constexpr uint64_t overhead = 64, copies = 3; // A removal is written to the log, to the data and to a compaction.
  uint64_t bytes = 0;
  for (const auto& key : all)
    bytes += copies * (key.size() + overhead);
  if (const auto* disks = disk_rule_.disks;
      disks != nullptr && all.size() > page_keys_max() && (disks->any_is_full() || !disks->fits(bytes))) {
    all.resize(page_keys_max());
    more = true;
  }
  for (const auto& key : all)
    keys.change(key, std::nullopt);
  return reply::integer(more ? 1 : 0);
}

} // namespace crema::protocol::strong
