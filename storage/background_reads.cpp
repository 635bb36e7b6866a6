#include "storage/background_reads.hpp"

#include "base/listed_range.hpp"

#include <chrono>

namespace crema::storage {

namespace {

/// A visitor that ends a preload after `count` objects, or after some megabytes.
database_reader::visitor passing_over(size_t count) {
  return [count, bytes = size_t{0}](std::string_view /*key*/, std::string_view object) mutable {
    constexpr size_t bytes_max = size_t{4} << 20;
    return --count > 0 && (bytes += object.size()) < bytes_max;
  };
}

std::shared_future<void> run_on(config::worker_pool& threads, std::function<void()> read) {
  auto task = std::make_shared<std::packaged_task<void()>>(std::move(read));
  std::shared_future<void> done = task->get_future();
  threads.add([task] { (*task)(); });
  return done;
}

} // namespace

void await_all(size_t count, const std::function<void(size_t)>& await, config::worker_pool& helpers) {
  constexpr std::chrono::milliseconds long_wait{2}; // Handing a read to another thread costs far less.
  size_t done = 0;
  for (auto long_waits = 0; done < count && long_waits < 2; ++done) {
    auto began = std::chrono::steady_clock::now();
    await(done);
    long_waits += std::chrono::steady_clock::now() - began > long_wait ? 1 : 0;
  }
  if (done < count)
    helpers.run_all(count - done, [&](size_t i) { await(done + i); });
}

/// The blocks enter RocksDB's cache, because not every file system can read its own cache without waiting.
std::shared_future<void> background_reads::preload(vnode_id vnode, const std::string& key, size_t count) {
  return run_on(loaders_, [this, vnode, key, count]() mutable {
    reader_.get({}, vnode, key);
    rocksdb::ReadOptions bounded;
    bounded.max_skippable_internal_keys = gap_entries;
    if (--count > 0) // The read that follows reports any error.
      static_cast<void>(reader_.scan(bounded, vnode, key, passing_over(count)).ok());
  });
}

std::shared_future<void> background_reads::preload_span(vnode_id vnode, const key_span& keys, size_t count) {
  return run_on(loaders_, [this, vnode, keys, count] { // The read that follows reports any error.
    static_cast<void>(reader_.scan_span(vnode, keys, passing_over(count)).ok());
  });
}

/// Most cold keys lack one block, so waiting for it spares the lookup of a preload. A key that misses again may have
/// operands in many files, and is preloaded.
std::optional<store::read_result> background_reads::get_or_load(vnode_id vnode, std::string_view key,
                                                                std::shared_future<void>& loading) {
  read_scope at_once{false};
  if (auto found = reader_.get(without_caching(), vnode, key); !at_once.gave_up())
    return found;
  auto& block = at_once.missed();
  loading = block && !misses_again(vnode, key) ? await_block(std::move(*block)) : preload(vnode, std::string{key}, 1);
  return std::nullopt;
}

bool background_reads::misses_again(vnode_id vnode, std::string_view key) {
  auto hash = std::hash<std::string_view>{}(key) + (size_t{vnode.bucket} << 16) + vnode.partition;
  auto& last = missed_keys_.at(hash % missed_keys_.size());
  auto is_known = last.load(std::memory_order_relaxed) == hash;
  last.store(is_known ? 0 : hash, std::memory_order_relaxed);
  return is_known;
}

/// One thread waits for all blocks that were missed during its previous round. The disk reads them at the same time,
/// and the thread sleeps only for those that have not arrived yet.
std::shared_future<void> background_reads::await_block(missed_block block) {
  constexpr size_t blocks_max = 4096; // A further key misses again after the round.
  std::lock_guard lock{mutex_};
  if (next_blocks_.empty())
    next_round_ = run_on(waiter_, [this] {
      std::unique_lock taking{mutex_};
      auto blocks = std::exchange(next_blocks_, {});
      taking.unlock();
      for (const auto& x : blocks)
        x.request();
      await_all(blocks.size(), [&](size_t i) { blocks[i].await(); }, loaders_);
    });
  if (next_blocks_.size() < blocks_max)
    next_blocks_.push_back(std::move(block));
  return next_round_;
}

store::peek_result background_reads::peek(vnode_id vnode, std::string_view key) {
  read_scope at_once{false, store::peeked_bytes_max};
  if (auto found = reader_.get(without_caching(), vnode, key); !at_once.gave_up())
    return {std::move(found.object).value_or("")};
  return {{}, run_on(loaders_, [this, vnode, name = std::string{key}] {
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

} // namespace crema::storage
