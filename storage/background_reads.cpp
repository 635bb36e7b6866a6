#include "storage/background_reads.hpp"

#include "base/listed_range.hpp"
#include "storage/table_files.hpp"

namespace crema::storage {

namespace {

/// A visitor that ends a preload after `count` objects, or after some megabytes.
database_reader::visitor passing_over(size_t count) {
  return [count, bytes = size_t{0}](std::string_view /*key*/, std::string_view object) mutable {
    constexpr size_t bytes_max = size_t{4} << 20;
    return --count > 0 && (bytes += object.size()) < bytes_max;
  };
}

} // namespace

/// The blocks enter RocksDB's cache, because not every file system can read its own cache without waiting.
std::shared_future<void> background_reads::preload(vnode_id vnode, const std::string& key, size_t count) {
  return load([this, vnode, key, count]() mutable {
    reader_.get({}, vnode, key);
    rocksdb::ReadOptions bounded;
    bounded.max_skippable_internal_keys = gap_entries;
    if (--count > 0) // The read that follows reports any error.
      static_cast<void>(reader_.scan(bounded, vnode, key, passing_over(count)).ok());
  });
}

std::shared_future<void> background_reads::preload_span(vnode_id vnode, const key_span& keys, size_t count) {
  return load([this, vnode, keys, count] { // The read that follows reports any error.
    static_cast<void>(reader_.scan_span(vnode, keys, passing_over(count)).ok());
  });
}

store::peek_result background_reads::peek(vnode_id vnode, std::string_view key) {
  read_scope at_once{false, store::peeked_bytes_max};
  if (auto found = reader_.get(without_caching(), vnode, key); !at_once.gave_up())
    return {std::move(found.object).value_or("")};
  return {{}, load([this, vnode, name = std::string{key}] {
            read_scope unless_large{true, store::peeked_bytes_max};
            reader_.get({}, vnode, name);
          })};
}

/// RocksDB would read the cold keys one after the other.
std::vector<store::read_result> background_reads::get_many(const std::vector<store::key_ref>& keys) {
  auto get = [&](size_t i) { return reader_.get(without_caching(), keys[i].vnode, keys[i].key); };
  std::vector<store::read_result> result(keys.size());
  std::vector<size_t> cold;
  for (size_t i = 0; i < keys.size(); ++i)
    if (auto found = keys.size() > 1 ? reader_.try_get(keys[i].vnode, keys[i].key) : get(i))
      result[i] = std::move(*found);
    else
      cold.push_back(i);
  readers_.run_all(cold.size(), [&](size_t i) { result[cold[i]] = get(cold[i]); });
  return result;
}

std::shared_future<void> background_reads::load(std::function<void()> read) {
  auto task = std::make_shared<std::packaged_task<void()>>(std::move(read));
  std::shared_future<void> loaded = task->get_future();
  loaders_.add([task] { (*task)(); });
  return loaded;
}

} // namespace crema::storage
