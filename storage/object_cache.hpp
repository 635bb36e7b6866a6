// Objects that were read or written lately, by vnode and key, within a bound of memory. A plain container: who fills it
// keeps it true (cached_store.hpp). Not for several threads.
//
// What is evicted is chosen by the clock algorithm (Corbató 1968): a hand goes round and takes what was not used since
// it came by last. No step takes longer because there are many objects: nobody waits while a large table is copied.
#pragma once

#include "base/types.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <string_view>
#include <vector>

namespace crema::storage {

class object_cache {
public:
  /// One block of memory: the key, with its vnode, and the object follow it.
  class entry {
  public:
    /// Empty: the key has none.
    std::string_view object() const { return {bytes() + key_bytes_, object_bytes_}; }

    bool pending = false; ///< A batch that has not been written changes it.

  private:
    friend class object_cache;
    std::string_view key() const { return {bytes(), key_bytes_}; }
    const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }
    char* bytes() { return reinterpret_cast<char*>(this + 1); }

    bool used_ = false; // Since the hand came by.
    uint32_t slot_ = 0;
    uint32_t key_bytes_ = 0, object_bytes_ = 0, room_ = 0; // The last: for an object.
  };

  /// @param bytes_max of memory, with what entries cost themselves; 0: nothing is kept.
  explicit object_cache(size_t bytes_max) : bytes_max_(bytes_max) {}

  /// Keys are given with their vnode (cache_keys.hpp).
  static uint64_t hash(std::string_view key);

  /// Null if the object of the key is not known. Valid until the next change.
  entry* find(std::string_view key) { return find(key, hash(key)); }
  entry* find(std::string_view key, uint64_t hash);
  /// Has the processor load these entries side by side. One after the other each find() waits for memory three times.
  void prefetch(const std::vector<uint64_t>& hashes);
  /// Makes the object of a key known. Forgets the key if that takes too large a part of the cache.
  void set(std::string_view key, std::string_view object);
  void forget(std::string_view key);
  void clear();

  size_t bytes() const { return bytes_; }
  bool is_full() const { return bytes_ >= bytes_max_ - bytes_max_ / 64; }
  size_t entries() const { return slots_.size() - free_.size(); }

private:
  static size_t cost(const entry& x);
  entry& insert(std::string_view key, uint64_t hash, size_t room);
  entry* lookup(std::string_view key, uint64_t hash);
  void erase(entry& x);
  void evict();

  /// By the hash of their keys. Of two keys with one hash the later stays.
  using table = boost::unordered_flat_map<uint64_t, entry*>;
  table& table_of(uint64_t hash) { return tables_[hash >> 56]; }

  size_t bytes_max_;
  size_t bytes_ = 0;
  struct release {
    void operator()(entry* x) const { ::operator delete(x); }
  };
  std::deque<std::unique_ptr<entry, release>> slots_; // The hand goes round them. Null: free.
  std::vector<uint32_t> free_;
  size_t hand_ = 0;
  std::array<table, 256> tables_; // Many small ones: each grows by being copied.
};

} // namespace crema::storage
