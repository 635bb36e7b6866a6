// The threads that wait for the disk in place of a store's callers, so that cold reads overlap.
#pragma once

#include "config/worker_pool.hpp"
#include "storage/database_reader.hpp"

#include <future>
#include <string>
#include <vector>

namespace crema::storage {

/// Thread-safe. The functions are those of `store`.
class background_reads {
public:
  explicit background_reads(const database_reader& reader) : reader_(reader) {}

  std::shared_future<void> preload(vnode_id vnode, const std::string& key, size_t count);
  std::shared_future<void> preload_span(vnode_id vnode, const key_span& keys, size_t count);
  store::peek_result peek(vnode_id vnode, std::string_view key);
  size_t waiting_preloads() const { return loaders_.waiting(); }
  std::vector<store::read_result> get_many(const std::vector<store::key_ref>& keys);

private:
  /// A disk serves so many reads nearly as fast as one.
  static constexpr size_t reads_at_a_time = 32;

  std::shared_future<void> load(std::function<void()> read);

  const database_reader& reader_;
  config::worker_pool loaders_{"crema-load", reads_at_a_time};
  config::worker_pool readers_{"crema-read",
                               reads_at_a_time}; ///< For get_many(), whose caller must not wait for preloads.
};

} // namespace crema::storage
