// The threads that wait for the disk in place of a store's callers, so that cold reads overlap.
#pragma once

#include "config/worker_pool.hpp"
#include "storage/database_reader.hpp"
#include "storage/table_files.hpp"

#include <array>
#include <atomic>
#include <future>
#include <mutex>
#include <string>
#include <vector>

namespace crema::storage {

/// Waits in turn for `count` reads that the system was advised to begin. A second long wait shows that it has ignored
/// the advice, and the helpers then wait for the rest at the same time.
void await_all(size_t count, const std::function<void(size_t)>& await, config::worker_pool& helpers);

/// Thread-safe. The functions are those of `store`.
class background_reads {
public:
  explicit background_reads(const database_reader& reader) : reader_(reader) {}

  std::shared_future<void> preload(vnode_id vnode, const std::string& key, size_t count);
  std::shared_future<void> preload_span(vnode_id vnode, const key_span& keys, size_t count);
  std::optional<store::read_result> get_or_load(vnode_id vnode, std::string_view key,
                                                std::shared_future<void>& loading);
  store::peek_result peek(vnode_id vnode, std::string_view key);
  size_t waiting_preloads() const { return loaders_.waiting(); }
  std::vector<store::read_result> get_many(const std::vector<store::key_ref>& keys);

private:
  /// A disk serves so many reads nearly as fast as one.
  static constexpr size_t reads_at_a_time = 32;

  /// Notes a miss of the key. @returns true, and forgets the key, if it has missed lately.
  bool misses_again(vnode_id vnode, std::string_view key);
  std::shared_future<void> await_block(missed_block block);

  const database_reader& reader_;
  std::array<std::atomic<size_t>, 1024> missed_keys_{}; ///< Hashes. A later key may replace an earlier one.
  std::mutex mutex_;                                    ///< For the next two.
  std::vector<missed_block> next_blocks_;               ///< The waiter's next round.
  std::shared_future<void> next_round_;
  config::worker_pool loaders_{"crema-load", reads_at_a_time};
  config::worker_pool waiter_{"crema-await"}; ///< Uses the loaders, so it ends before them.
  config::worker_pool readers_{"crema-read",
                               reads_at_a_time}; ///< For get_many(), whose caller must not wait for preloads.
};

} // namespace crema::storage
