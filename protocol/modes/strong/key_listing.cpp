#include "protocol/modes/strong/key_listing.hpp"

#include "protocol/data/object.hpp"
#include "protocol/modes/strong/execution.hpp"

#include <algorithm>

namespace crema::protocol::strong {

/// The request may pause between two scans, but not within one: the open entry may be written to the store meanwhile.
listed_page list_keys(execution& run, const std::string& after, size_t count, std::string_view type) {
  constexpr tunable<size_t> page_bytes_max{size_t{1} << 20, 1, 40};
  constexpr size_t scanned_max = size_t{128} << 20, scanned_at_once = size_t{4} << 20;
  constexpr uint64_t units_per_key = 1000;
  const auto& changed = run.all().open.keys();
  auto wall = run.wall();
  listed_page page;
  size_t seen = 0, bytes = 0, scanned = 0;
  // A listing may meet millions of expired keys. Beyond some number it leaves those to the sweep that have expired by
  // every confirmed clock.
  auto is_live = [&](const std::string& key, expiry_ms at) {
    auto long_ago = wall.confirmed && at != 0 && at + wall_time::clocks_apart_ms < wall.ms;
    return !(long_ago && changed.size() >= stored_keys::names_max) && !run.has_expired(key, at);
  };
  auto is_wanted = [type](commands::value_type x) { return type.empty() || type == type_name(x); };
  auto bytes_max = count > listed_keys_max() ? stored_keys::name_bytes_max : page_bytes_max();
  auto is_full = [&] { return seen == count || bytes > bytes_max || scanned > scanned_max; };
  auto& ended = page.ended;
  for (auto from = after;; from = *ended) {
    auto seen_before = seen, scanned_before = scanned;
    auto more = false;
    run.budget().before_read();
    run.all().replica.store.scan(from, [&](std::string_view key, std::string_view object) {
      more = is_full() || seen - seen_before == listed_keys_max() || scanned - scanned_before > scanned_at_once;
      if (more)
        return false;
      ++seen;
      bytes += key.size();
      scanned += object.size();
      ended = key;
      auto x = decode_lww(object);
      if (x && changed.count(*ended) == 0 && is_live(*ended, x->expires_at) && is_wanted(type_of(*x)))
        page.keys.emplace_back(key);
      return true;
    });
    if (!more)
      ended.reset();
    auto stored = static_cast<ptrdiff_t>(page.keys.size());
    for (auto x = changed.upper_bound(from); x != changed.end() && (!ended || x->first <= *ended); ++x)
      if (x->second.holds && is_live(x->first, x->second.holds->expires_at) && is_wanted(x->second.holds->type))
        page.keys.push_back(x->first);
    std::inplace_merge(page.keys.begin(), page.keys.begin() + stored, page.keys.end());
    run.budget().charge((seen - seen_before) * units_per_key + scanned - scanned_before);
    if (!ended || is_full())
      return page;
  }
}

std::optional<key_names> list_all_keys(execution& run) {
  key_names all;
  size_t bytes = 0;
  for (listed_page page{{}, ""}; page.ended;) {
    page = list_keys(run, *page.ended, listed_keys_max());
    for (auto& key : page.keys)
      bytes += all.insert(all.end(), std::move(key))->size();
    if (all.size() > stored_keys::names_max || bytes > stored_keys::name_bytes_max)
      return std::nullopt;
  }
  return all;
}

} // namespace crema::protocol::strong
