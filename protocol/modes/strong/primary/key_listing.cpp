#include "protocol/modes/strong/primary/key_listing.hpp"

#include "base/key_sample.hpp"
#include "protocol/data/object.hpp"
#include "protocol/modes/strong/primary/execution.hpp"

#include <algorithm>

namespace crema::protocol::strong {

namespace {

constexpr uint64_t units_per_key = 1000, units_per_seek = 5000;

} // namespace

/// The request may pause between two scans, but not within one: the open entry may be written to the store meanwhile.
listed_page list_keys(execution& run, const listed_range& range, page_limits most, std::string_view type) {
  constexpr tunable<size_t> page_bytes_max{size_t{1} << 20, 1, 40};
  constexpr size_t scanned_at_once = size_t{4} << 20, small_db_keys = 100;
  run.all().locks.check_read_all();
  auto size = run.all().open.counts().total();
  if (size && size->keys == 0)
    return {};
  // Redis' clients expect one SCAN to return all keys of a small db.
  if (size && size->keys <= std::min(most.keys, small_db_keys) && run.all().replica.settings.is_whole_bucket())
    most.gaps = SIZE_MAX;
  auto count = most.keys, bytes_max = most.key_bytes;
  auto scanned_max = 8 * bytes_max; // The values are read too, but not kept.
  const auto& changed = run.all().open.keys();
  auto wall = run.wall();
  listed_page page;
  auto& seen = page.examined;
  size_t bytes = 0, scanned = 0, gaps = 0;
  // A listing may meet millions of expired keys. Beyond some number it leaves those to the sweep that have expired by
  // every confirmed clock.
  auto is_live = [&](const std::string& key, expiry_ms at) {
    auto long_ago = wall.confirmed && at != 0 && at + wall_time::clocks_apart_ms < wall.ms;
    return !(long_ago && changed.size() >= all_keys_max) && !run.has_expired(key, at);
  };
  auto is_wanted = [type](commands::value_type x) { return type.empty() || type == type_name(x); };
  if (count <= listed_keys_max())
    bytes_max = std::min(bytes_max, page_bytes_max());
  auto is_full = [&] { return seen >= count || bytes > bytes_max || scanned > scanned_max || gaps >= most.gaps; };
  auto work = [&] { return scanned + gaps * gap_units; };
  auto& ended = page.ended;
  for (auto from = range.after;; from = *ended) {
    auto seen_before = seen, work_before = work();
    auto more = false;
    run.budget().before_read();
    run.all().replica.store.scan(from, [&](std::string_view key, std::string_view object) {
      if (range.ends_before(key))
        return false;
      more = is_full() || seen - seen_before == listed_keys_max() || work() - work_before > scanned_at_once;
      if (more)
        return false;
      ended = key;
      if (object.empty()) {
        ++gaps;
        return true;
      }
      ++seen;
      bytes += key.size();
      scanned += object.size();
      auto x = decode_lww(object);
      if (x && !changed.contains(*ended) && is_live(*ended, deadlines_of(*x).ends_at) && is_wanted(type_of(*x)))
        page.keys.emplace_back(key);
      return true;
    });
    if (!more)
      ended.reset();
    auto stored = static_cast<ptrdiff_t>(page.keys.size());
    listed_range covered{from, ended.value_or(range.until)};
    size_t added = 0;
    for (auto x = changed.upper_bound(from); x != changed.end() && !covered.ends_before(x->first); ++x) {
      if (!x->second.holds)
        continue;
      if (added >= count || (added > 0 && bytes > bytes_max)) { // The open entry may have far more than a page.
        ended = std::prev(x)->first;
        break;
      }
      ++added;
      bytes += x->first.size();
      if (is_live(x->first, deadlines_of(*x->second.holds).ends_at) && is_wanted(x->second.holds->type))
        page.keys.push_back(x->first);
    }
    std::inplace_merge(page.keys.begin(), page.keys.begin() + stored, page.keys.end());
    if (ended)
      page.keys.erase(std::upper_bound(page.keys.begin(), page.keys.end(), *ended), page.keys.end());
    seen = std::max(seen, seen_before + added);
    run.budget().charge(units_per_seek + (seen - seen_before) * units_per_key + work() - work_before);
    if (!ended || is_full())
      break;
  }
  seen += gaps / gaps_per_key;
  return page;
}

listed_page list_random_key(execution& run, uint64_t seed) {
  run.all().locks.check_read_all();
  if (auto size = run.all().open.counts().total(); size && size->keys == 0)
    return {};
  scan_series series;
  auto scan = [&](const std::string& after, const sampled_key_visitor& visit) {
    auto units = units_per_seek;
    run.budget().before_read();
    run.all().replica.store.probe(after, series, [&](std::string_view key, std::string_view object) {
      units += object.empty() ? gap_units : (units_per_key + object.size()) / 4; // Nothing is copied.
      auto x = decode_lww(object);
      return visit(key, x && !expired(deadlines_of(*x).ends_at, run.wall().ms),
                   object.empty() ? gap_units : object.size());
    });
    run.budget().charge(units);
  };
  auto page = list_keys(run, {just_before(sample_keys(scan, seed).key)}, {1});
  return page.keys.empty() ? list_keys(run, {}, {listed_keys_max()}) : page;
}

} // namespace crema::protocol::strong
