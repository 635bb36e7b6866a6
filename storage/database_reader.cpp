#include "storage/database_reader.hpp"

#include "base/listed_range.hpp"
#include "storage/keys.hpp"
#include "storage/table_files.hpp"

namespace crema::storage {

namespace {

std::string in_words(vnode_id vnode) {
  return "bucket " + std::to_string(vnode.bucket) + ", partition " + std::to_string(vnode.partition);
}

} // namespace

const rocksdb::ReadOptions& without_caching() {
  static const auto options = [] {
    rocksdb::ReadOptions result;
    result.fill_cache = false;
    return result;
  }();
  return options;
}

rocksdb::Status database_reader::read(const rocksdb::ReadOptions& how, column_family which, std::string_view key,
                                      std::string& value) const {
  if (database_.health->is_damaged())
    return rocksdb::Status::Corruption();
  return watched([&] { return database_.db->Get(how, database_.families[which], key, &value); });
}

store::read_result database_reader::get(const rocksdb::ReadOptions& how, vnode_id vnode, std::string_view key) const {
  count_nothing();
  std::string value;
  auto s = read(how, cf_data, data_key(vnode, key), value);
  if (s.ok())
    return {std::move(value), {}};
  if (s.IsNotFound())
    return {};
  return {std::nullopt, outcome(vnode, s)};
}

std::optional<store::read_result> database_reader::try_get(vnode_id vnode, std::string_view key) const {
  read_scope at_once{false};
  auto found = get(without_caching(), vnode, key);
  return at_once.gave_up() ? std::nullopt : std::optional{std::move(found)};
}

template <class Visit>
rocksdb::Status database_reader::walk(const rocksdb::ReadOptions& options, column_family which,
                                      const std::string& begin, const std::optional<std::string>& end,
                                      const Visit& visit, scan_series* series) const {
  std::optional<checked_iterator> alone;
  if (series == nullptr)
    alone.emplace(database_, which, options, end);
  else if (!*series)
    *series = std::make_shared<checked_iterator>(database_, which, options, end);
  auto& it = series != nullptr ? *static_cast<checked_iterator*>(series->get()) : *alone;
  it.seek(begin);
  for (std::string stop;; it.seek(stop + '\0')) {
    for (; it.valid(); it.next())
      if (!visit(it.key(), it.value()))
        return {};
    if (auto ended = visit_stop(options, which, it, stop, visit))
      return *ended;
  }
}

/// After a gap it takes a new iterator, whose upper bound excludes all versions of the key at which the last one
/// stopped.
template <class Visit>
rocksdb::Status database_reader::walk_backwards(const rocksdb::ReadOptions& options, const std::string& begin,
                                                std::string end, const Visit& visit) const {
  while (begin < end) {
    checked_iterator it{database_, cf_data, options, end, begin};
    for (it.seek_last(); it.valid(); it.previous())
      if (!visit(it.key(), it.value()))
        return {};
    if (auto ended = visit_stop(options, cf_data, it, end, visit))
      return *ended;
  }
  return {};
}

/// The key can be alive, under versions that are newer than the snapshot.
template <class Visit>
std::optional<rocksdb::Status> database_reader::visit_stop(const rocksdb::ReadOptions& options, column_family which,
                                                           checked_iterator& it, std::string& stop,
                                                           const Visit& visit) const {
  if (options.max_skippable_internal_keys == 0 || !it.outcome().IsIncomplete())
    return it.outcome();
  std::string value;
  auto s = it.stopped_at(stop);
  if (s.ok())
    s = read(options, which, stop, value);
  if (!s.ok() && !s.IsNotFound())
    return s;
  auto goes_on = visit(std::string_view{stop}, s.ok() ? std::string_view{value} : std::string_view{});
  return goes_on ? std::nullopt : std::optional{rocksdb::Status{}};
}

status database_reader::scan_span(vnode_id vnode, const key_span& keys, const visitor& visit) const {
  if (keys.empty())
    return {};
  count_nothing();
  rocksdb::ReadOptions options;
  options.max_skippable_internal_keys = gap_entries;
  auto begin = data_key(vnode, keys.low), end = data_key(vnode, keys.high);
  auto visit_key = [&](auto key, auto object) { return visit(key.substr(vnode_prefix_bytes), object); };
  return outcome(vnode, keys.reverse ? walk_backwards(options, begin, end, visit_key)
                                     : walk(options, cf_data, begin, end, visit_key));
}

status database_reader::scan(const rocksdb::ReadOptions& how, vnode_id vnode, std::string_view after,
                             const visitor& visit, scan_series* series) const {
  auto begin = data_key(vnode, after);
  if (!after.empty())
    begin.push_back('\0'); // The smallest key above `after`.
  auto s = walk(
      how, cf_data, begin, prefix_end(vnode_prefix(vnode)),
      [&](auto key, auto object) { return visit(key.substr(vnode_prefix_bytes), object); }, series);
  if (!s.ok() && series != nullptr)
    series->reset();
  return outcome(vnode, s);
}

status database_reader::scan_range(column_family which, const std::string& begin, const std::optional<std::string>& end,
                                   vnode_id vnode, const visitor& visit, const rocksdb::Snapshot* as_of) const {
  auto options = without_caching();
  options.snapshot = as_of;
  options.max_skippable_internal_keys = as_of != nullptr ? gap_entries : 0;
  return outcome(vnode, walk(options, which, begin, end, visit));
}

status database_reader::outcome(vnode_id vnode, const rocksdb::Status& s) const {
  if (s.ok())
    return {};
  auto& health = *database_.health;
  health.note(s);
  return health.is_damaged() ? health.failure()
                             : status{database_.path + ": cannot read " + in_words(vnode) + ": " + s.ToString()};
}

status database_reader::damaged_entry(const char* what, vnode_id vnode) const {
  return {database_.path + ": malformed " + what + " entry of " + in_words(vnode)};
}

} // namespace crema::storage
