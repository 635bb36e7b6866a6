// The objects of one shard: a store, and in front of it a cache of objects that is never wrong.
//
// The invariant: what the cache knows of a key is what the store would return. It holds because all writes to the
// keys of a shard go through its one batch, and the cache changes only when the batch has been written. A convergent
// object may be stripped in the cache before it is in the store, which changes no read and no join.
//
// Writes stay blind (docs/internals/formats.md): nothing is read to write. But where the object is known the result of
// the merge is written instead of the operand, so that later reads find it at once, and a key that was written
// blind_max times without anybody knowing it is read once: no read has to join more operands than that.
#pragma once

#include "storage/cache_keys.hpp"
#include "storage/merge_counter.hpp"
#include "storage/object_cache.hpp"
#include "storage/store.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace crema::storage {

class cached_store {
public:
  static constexpr uint8_t blind_max = 16;

  /// @param bytes_max of the cache; 0: there is none.
  cached_store(std::shared_ptr<store> below, size_t bytes_max);
  ~cached_store();

  /// The one batch: collects effects. Reads see them after write().
  write_batch& batch();
  /// Like batch().replace(), and the object enters the cache even if its key is not there yet.
  void replace_and_keep(vnode_id vnode, std::string_view key, std::string_view object);
  /// Writes the batch and empties it. After an error the store stays failed.
  status write();
  /// The same if there is room (store::try_write); else nothing, and the batch is as it was.
  std::optional<status> try_write();
  /// Has the batch written when there is room. Until finish() is called with what `done` was told nothing may be added
  /// to it; reads go on, and see what was there before, or some of the batch.
  void write_later(std::function<void(status)> done);
  status finish(status written);
  /// The dots that the batch logs, with the places of their vnodes.
  const std::vector<std::pair<vnode_id, dot>>& logged() const;

  /// What a key holds. `object` is empty if there is none; it is valid during the call.
  using visit_fn = std::function<void(size_t i, std::string_view object, const status& what)>;
  /// Visits the objects of `keys` in their order.
  /// @param spares asked for each key that is not in memory; true: it is neither read nor visited.
  /// @param cold if given, nothing waits for the disk. It receives the positions of the keys that would have to.
  void read(const std::vector<store::key_ref>& keys, const visit_fn& visit,
            const std::function<bool(size_t i)>& spares = {}, std::vector<size_t>* cold = nullptr);
  store::read_result get(vnode_id vnode, std::string_view key);
  /// Like get(), but returns nothing if the read would have to wait for the disk.
  /// @param loading if given, it is set as by store::get_or_load().
  std::optional<store::read_result> try_get(vnode_id vnode, std::string_view key,
                                            std::shared_future<void>* loading = nullptr);
  /// Like get() and try_get(), but they also see the batch's update() calls.
  store::read_result latest(vnode_id vnode, std::string_view key);
  std::optional<store::read_result> try_latest(vnode_id vnode, std::string_view key);
  /// True if a key of this name held a large convergent object when it was last read.
  bool is_large(std::string_view key) const { return !large_.empty() && large_.contains(object_cache::hash(key)); }

  uint64_t hits() const { return hits_; }
  uint64_t misses() const { return misses_; }
  size_t cached_bytes() const { return cache_.bytes(); }

  /// For speed only: these are read or written soon.
  void prefetch(const std::vector<store::key_ref>& keys);
  /// For speed only: these are read one by one soon, so they wait for the disk together now.
  void read_ahead(const std::vector<store::key_ref>& keys);
  /// Loads the key in the background. The future is not valid if a read need not wait for the disk.
  std::shared_future<void> begin_load(vnode_id vnode, std::string_view key);
  /// As store::peek.
  store::peek_result peek(vnode_id vnode, std::string_view key);

private:
  class cached_batch;
  /// Of objects that are read while the cache is full. What is asked for often is soon among them, and what is asked
  /// for once seldom drives anything out.
  static constexpr uint64_t admitted_every = 7;

  std::optional<store::read_result> find(vnode_id vnode, std::string_view key, bool may_wait,
                                         std::shared_future<void>* loading = nullptr);
  std::optional<store::read_result> find_latest(vnode_id vnode, std::string_view key, bool may_wait);
  void note_size(std::string_view key, std::string_view object);

  std::shared_ptr<store> below_;
  object_cache cache_;
  cache_keys keys_;
  std::unique_ptr<cached_batch> batch_;
  std::set<uint64_t> large_; // Hashes of keys.
  std::string key_;          // Reused.
  bool writing_ = false;     // The batch belongs to the store.
  uint64_t hits_ = 0, misses_ = 0, passed_ = 0;
};

} // namespace crema::storage
