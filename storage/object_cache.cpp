#include "storage/object_cache.hpp"

#define XXH_INLINE_ALL // Short inputs: the call would cost more than the hash.
#include <xxhash.h>

#include <algorithm>
#include <new>

namespace crema::storage {

namespace {

constexpr size_t overhead_bytes = 56;  // Of an entry, in the table, in the allocator; roughly.
constexpr size_t share_of_one_max = 8; // No object takes more than this part of the cache.
constexpr int spared_max = 32;         // Used objects that the hand passes before it takes one nevertheless.

} // namespace

uint64_t object_cache::hash(std::string_view key) { return XXH3_64bits(key.data(), key.size()); }

size_t object_cache::cost(const entry& x) { return sizeof(entry) + overhead_bytes + x.key_bytes_ + x.room_; }

object_cache::entry* object_cache::find(std::string_view key, uint64_t hash) {
  auto* found = lookup(key, hash);
  if (found != nullptr)
    found->used_ = true;
  return found;
}

object_cache::entry* object_cache::lookup(std::string_view key, uint64_t hash) {
  auto& table = table_of(hash);
  auto found = table.find(hash);
  return found != table.end() && found->second->key() == key ? found->second : nullptr;
}

void object_cache::prefetch(const std::vector<uint64_t>& hashes) {
  constexpr size_t line_bytes = 64;
  for (auto hash : hashes) {
    auto& table = table_of(hash);
    if (auto found = table.find(hash); found != table.end()) {
      const auto* bytes = reinterpret_cast<const char*>(found->second);
      __builtin_prefetch(bytes);
      __builtin_prefetch(bytes + line_bytes);
      __builtin_prefetch(bytes + 2 * line_bytes);
    }
  }
}

void object_cache::set(std::string_view key, std::string_view object) {
  if (key.size() + object.size() > bytes_max_ / share_of_one_max)
    return forget(key);
  auto at = hash(key);
  auto* found = lookup(key, at);
  auto fits = found != nullptr && object.size() <= found->room_ && found->room_ <= 2 * object.size();
  auto used = found != nullptr && found->used_;
  auto& x = fits ? *found : insert(key, at, object.size());
  std::copy(object.begin(), object.end(), x.bytes() + x.key_bytes_);
  x.object_bytes_ = static_cast<uint32_t>(object.size());
  x.used_ = used;
  x.pending = false;
  evict();
}

void object_cache::forget(std::string_view key) {
  if (auto* found = lookup(key, hash(key)); found != nullptr)
    erase(*found);
}

void object_cache::clear() {
  for (auto& table : tables_)
    table.clear();
  slots_.clear();
  free_.clear();
  bytes_ = hand_ = 0;
}

object_cache::entry& object_cache::insert(std::string_view key, uint64_t hash, size_t room) {
  auto& table = table_of(hash);
  if (auto other = table.find(hash); other != table.end())
    erase(*other->second);
  if (free_.empty()) {
    free_.push_back(static_cast<uint32_t>(slots_.size()));
    slots_.emplace_back();
  }
  auto slot = free_.back();
  free_.pop_back();
  slots_[slot].reset(new (::operator new(sizeof(entry) + key.size() + room)) entry);
  auto& x = *slots_[slot];
  x.slot_ = slot;
  x.key_bytes_ = static_cast<uint32_t>(key.size());
  x.room_ = static_cast<uint32_t>(room);
  std::copy(key.begin(), key.end(), x.bytes());
  bytes_ += cost(x);
  table.emplace(hash, &x);
  return x;
}

void object_cache::erase(entry& x) {
  auto at = hash(x.key());
  table_of(at).erase(at);
  bytes_ -= cost(x);
  free_.push_back(x.slot_);
  slots_[x.slot_].reset();
}

void object_cache::evict() {
  for (int spared = 0; bytes_ > bytes_max_ && entries() > 0;) {
    if (hand_ >= slots_.size())
      hand_ = 0;
    auto* x = slots_[hand_++].get();
    __builtin_prefetch(slots_[hand_ < slots_.size() ? hand_ : 0].get());
    if (x != nullptr && x->used_ && spared++ < spared_max)
      x->used_ = false;
    else if (x != nullptr)
      erase(*x);
  }
}

} // namespace crema::storage
