#include "storage/cached_store.hpp"

#include "base/pacing.hpp"
#include "base/pause_point.hpp"
#include "protocol/convergent/large/rows.hpp"
#include "protocol/data/object.hpp"
#include "protocol/data/page.hpp"
#include "storage/keys.hpp"

#include <boost/unordered/unordered_flat_set.hpp>

#include <deque>
#include <map>

namespace crema::storage {

/// Passes effects on, and notes what they will do to the cache once they are written.
class cached_store::cached_batch final : public write_batch {
public:
  cached_batch(store& below, object_cache& cache, cache_keys& keys)
      : inner(below.make_batch()), below_(below), cache_(cache), keys_(keys) {}

  void merge(vnode_id vnode, std::string_view key, std::string_view operand) override {
    keys_.write(key_, vnode, key);
    auto hash = object_cache::hash(key_);
    auto* entry = cache_.find(key_, hash);
    if (entry == nullptr) {
      if (fresh_.contains(hash))
        note(operand, false);
      else if (!protocol::is_patch(operand) && counter_.add(hash, blind_max)) // A page bounds its patches itself.
        wanted_.push_back({vnode, std::string{key}});
      return inner->merge(vnode, key, operand);
    }
    if (entry->pending) { // The batch itself holds what is newest.
      note(operand, false);
      return inner->merge(vnode, key, operand);
    }
    entry->pending = true;
    if (protocol::supersedes(operand, entry->object())) {
      note(operand, true);
      return inner->merge_known(vnode, key, operand, operand);
    }
    auto joined = protocol::join_encoded(entry->object(), operand);
    note(joined ? *joined : operand, joined.has_value());
    // Many siblings: to write them all again each time would cost more than joining them when they are read.
    // Now and then it is done all the same, because the store would join ever more operands.
    constexpr uint8_t operands_max = 4 * blind_max;
    if (joined && (joined->size() <= 2 * operand.size() || counter_.add(hash, operands_max)))
      inner->merge_known(vnode, key, operand, *joined);
    else
      inner->merge(vnode, key, operand);
  }
  void merge_known(vnode_id vnode, std::string_view key, std::string_view operand, std::string_view object) override {
    keep(vnode, key, object);
    inner->merge_known(vnode, key, operand, object);
  }
  void update(vnode_id vnode, std::string_view key, const protocol::object_update& x) override {
    keys_.write(key_, vnode, key);
    auto& object = updated[key_];
    updated_bytes_ += object.empty() ? x.object.size() : 0;
    object = x.object;
    if (x.delta.empty())
      return x.object.empty() ? inner->erase(vnode, key) : inner->replace(vnode, key, x.object);
    if (x.is_whole && !x.object.empty())
      return inner->merge_known(vnode, key, x.delta, x.object);
    inner->merge(vnode, key, x.delta);
    if (x.object.empty())
      inner->erase(vnode, key);
  }
  /// After the next effect the key holds `object`, which enters the cache.
  void keep(vnode_id vnode, std::string_view key, std::string_view object) {
    keys_.write(key_, vnode, key);
    auto hash = object_cache::hash(key_);
    if (auto* entry = cache_.find(key_, hash))
      entry->pending = true;
    else
      fresh_.insert(hash);
    note(object, true);
  }
  void log(vnode_id vnode, const dot& d, std::string_view key) override {
    logged.emplace_back(vnode, d);
    inner->log(vnode, d, key);
  }
  void add_due(vnode_id vnode, timestamp due, std::string_view key) override { inner->add_due(vnode, due, key); }
  void trim_log(vnode_id vnode, const protocol::dot_range& dots) override { inner->trim_log(vnode, dots); }
  void replace(vnode_id vnode, std::string_view key, std::string_view object) override {
    know(vnode, key, object);
    inner->replace(vnode, key, object);
  }
  void erase(vnode_id vnode, std::string_view key) override {
    know(vnode, key, {});
    inner->erase(vnode, key);
  }
  void remove_due(vnode_id vnode, timestamp due, std::string_view key) override { inner->remove_due(vnode, due, key); }
  void drop_vnode(vnode_id vnode) override {
    keys_.drop(vnode);
    inner->drop_vnode(vnode);
    auto rows = place_of_pages(vnode);
    keys_.write(key_, rows, protocol::convergent::row_store::ids_row);
    auto ids = below_.get(rows, protocol::convergent::row_store::ids_row);
    if (ids.object || !ids.what.ok() || updated.contains(key_)) // Most vnodes have no rows, and need no range deleted.
      drop_objects(rows);
  }
  void drop_objects(vnode_id vnode) override {
    keys_.drop(vnode);
    inner->drop_objects(vnode);
  }
  void save_record(vnode_id vnode, std::string_view record) override { inner->save_record(vnode, record); }
  void save_clock(vnode_id vnode, const protocol::dot_clock& clock) override { inner->save_clock(vnode, clock); }
  void put_meta(std::string_view name, std::string_view value) override { inner->put_meta(name, value); }
  size_t operations() const override { return inner->operations(); }
  size_t bytes() const override { return inner->bytes() + updated_bytes_; }
  void clear() override {
    inner->clear();
    changes_.clear();
    noted_.clear();
    if (fresh_.bucket_count() > 16 * (fresh_.size() + 4)) // To clear it takes as long as after the largest batch.
      decltype(fresh_){}.swap(fresh_);
    fresh_.clear();
    wanted_.clear();
    updated.clear();
    updated_bytes_ = 0;
    logged.clear();
    if (noted_.capacity() > noted_bytes_kept)
      noted_.shrink_to_fit();
  }

  /// The batch has been written: the cache follows, in the order of the effects.
  void publish() {
    size_t at = 0;
    for (const auto& c : changes_) {
      pause_point(c.bytes);
      auto key = std::string_view{noted_}.substr(at, c.key_bytes);
      auto bytes = std::string_view{noted_}.substr(at + c.key_bytes, c.bytes);
      at += c.key_bytes + c.bytes;
      if (c.whole) {
        cache_.set(key, bytes);
        continue;
      }
      auto* entry = cache_.find(key);
      auto joined = entry != nullptr ? protocol::join_encoded(entry->object(), bytes) : std::nullopt;
      if (joined)
        cache_.set(key, *joined);
      else
        cache_.forget(key);
    }
    for (const auto& [key, object] : updated)
      cache_.set(key, object);
    for (const auto& [vnode, key] : wanted_) {
      auto stored = below_.get(vnode, key);
      if (!stored.what.ok()) // Whoever reads it will say so.
        continue;
      keys_.write(key_, vnode, key);
      cache_.set(key_, stored.object.value_or(""));
    }
  }

  std::shared_ptr<write_batch> inner; // Shared with the store while that writes it.
  std::vector<std::pair<vnode_id, dot>> logged;
  std::map<std::string, std::string> updated; // The objects of update(), by their keys in the cache.

private:
  static constexpr size_t noted_bytes_kept = size_t{8} << 20;
  struct change {
    uint32_t key_bytes, bytes;
    bool whole; // `bytes` are the object; else an operand.
  };

  /// After this effect the key holds `object`. Noted if the key is known: of one that is not, later merges of the batch
  /// are not noted either.
  void know(vnode_id vnode, std::string_view key, std::string_view object) {
    keys_.write(key_, vnode, key);
    if (auto found = updated.find(key_); found != updated.end())
      found->second = object;
    auto hash = object_cache::hash(key_);
    auto* entry = cache_.find(key_, hash);
    if (entry != nullptr)
      entry->pending = true;
    else if (!fresh_.contains(hash))
      return;
    note(object, true);
  }

  /// Of key_.
  void note(std::string_view bytes, bool whole) {
    noted_.append(key_).append(bytes);
    changes_.push_back({static_cast<uint32_t>(key_.size()), static_cast<uint32_t>(bytes.size()), whole});
  }

  store& below_;
  object_cache& cache_;
  cache_keys& keys_;
  std::string key_;   // Reused.
  std::string noted_; // Keys and bytes of all changes.
  std::vector<change> changes_;
  boost::unordered_flat_set<uint64_t> fresh_; // Keys (by hash) that the cache will first know when this is written.
  size_t updated_bytes_ = 0;
  merge_counter counter_;
  std::vector<std::pair<vnode_id, std::string>> wanted_; // To be known once the batch is written.
};

cached_store::cached_store(std::shared_ptr<store> below, size_t bytes_max)
    : below_(std::move(below)), cache_(bytes_max), batch_(std::make_unique<cached_batch>(*below_, cache_, keys_)) {}

cached_store::~cached_store() = default;

write_batch& cached_store::batch() { return *batch_; }

void cached_store::replace_and_keep(vnode_id vnode, std::string_view key, std::string_view object) {
  batch_->keep(vnode, key, object);
  batch_->inner->replace(vnode, key, object);
}

status cached_store::write() {
  pacing uninterrupted{nullptr};
  return finish(below_->write(*batch_->inner));
}

std::optional<status> cached_store::try_write() {
  auto written = below_->try_write(*batch_->inner);
  return written ? std::optional{finish(std::move(*written))} : std::nullopt;
}

void cached_store::write_later(std::function<void(status)> done) {
  writing_ = true;
  below_->write_later(batch_->inner, std::move(done));
}

const std::vector<std::pair<vnode_id, dot>>& cached_store::logged() const { return batch_->logged; }

status cached_store::finish(status written) {
  writing_ = false;
  if (written.ok())
    batch_->publish();
  else
    cache_.clear();
  batch_->clear();
  return written;
}

void cached_store::prefetch(const std::vector<store::key_ref>& keys) {
  std::vector<uint64_t> hashes;
  hashes.reserve(keys.size());
  for (const auto& x : keys) {
    keys_.write(key_, x.vnode, x.key);
    hashes.push_back(object_cache::hash(key_));
  }
  cache_.prefetch(hashes);
}

store::peek_result cached_store::peek(vnode_id vnode, std::string_view key) {
  keys_.write(key_, vnode, key);
  const auto* entry = cache_.find(key_);
  if (entry == nullptr)
    return below_->peek(vnode, key);
  return {std::string{entry->object().size() <= store::peeked_bytes_max ? entry->object() : ""}};
}

std::shared_future<void> cached_store::begin_load(vnode_id vnode, std::string_view key) {
  keys_.write(key_, vnode, key);
  return cache_.find(key_) != nullptr ? std::shared_future<void>{} : below_->peek(vnode, key).loading;
}

void cached_store::read_ahead(const std::vector<store::key_ref>& keys) {
  constexpr size_t loads_max = 64; // Other readers have to wait behind these.
  if (keys.size() < 2)
    return;
  std::deque<std::shared_future<void>> loads;
  for (const auto& x : keys) {
    if (auto loading = begin_load(x.vnode, x.key); loading.valid())
      loads.push_back(std::move(loading));
    for (; loads.size() > (&x == &keys.back() ? 0 : loads_max); loads.pop_front())
      loads.front().wait();
  }
}

void cached_store::read(const std::vector<store::key_ref>& keys, const visit_fn& visit,
                        const std::function<bool(size_t)>& spares, std::vector<size_t>* cold) {
  std::vector<std::pair<size_t, const object_cache::entry*>> visited;
  visited.reserve(keys.size());
  std::vector<store::key_ref> missing;
  std::vector<store::read_result> read;
  for (size_t i = 0; i < keys.size(); ++i) {
    keys_.write(key_, keys[i].vnode, keys[i].key);
    const auto* entry = cache_.find(key_);
    if (entry == nullptr && spares && spares(i))
      continue;
    if (entry == nullptr && cold != nullptr) {
      auto found = below_->try_get(keys[i].vnode, keys[i].key);
      if (!found) {
        cold->push_back(i);
        continue;
      }
      read.push_back(std::move(*found));
    }
    visited.emplace_back(i, entry);
    if (entry == nullptr)
      missing.push_back(keys[i]);
  }
  hits_ += visited.size() - missing.size();
  misses_ += missing.size();
  if (read.size() < missing.size())
    read = below_->get_many(missing);
  size_t next = 0;
  for (const auto& [i, entry] : visited) {
    if (entry != nullptr) {
      note_size(keys[i].key, entry->object());
      visit(i, entry->object(), {});
      continue;
    }
    const auto& result = read[next++];
    if (result.object)
      note_size(keys[i].key, *result.object);
    visit(i, result.object ? std::string_view{*result.object} : std::string_view{}, result.what);
  }
  // While effects wait, the store holds less than the next effect of the batch builds upon.
  if (writing_ || batch_->operations() > 0)
    return;
  for (size_t i = 0; i < missing.size(); ++i) {
    if (!read[i].what.ok() || (cache_.is_full() && ++passed_ % admitted_every != 0))
      continue;
    keys_.write(key_, missing[i].vnode, missing[i].key);
    cache_.set(key_, read[i].object ? std::string_view{*read[i].object} : std::string_view{});
  }
}

store::read_result cached_store::get(vnode_id vnode, std::string_view key) { return *find(vnode, key, true); }

store::read_result cached_store::latest(vnode_id vnode, std::string_view key) { return *find_latest(vnode, key, true); }

std::optional<store::read_result> cached_store::try_latest(vnode_id vnode, std::string_view key) {
  return find_latest(vnode, key, false);
}

std::optional<store::read_result> cached_store::find_latest(vnode_id vnode, std::string_view key, bool may_wait) {
  keys_.write(key_, vnode, key);
  if (auto found = batch_->updated.find(key_); found != batch_->updated.end())
    return store::read_result{found->second.empty() ? std::nullopt : std::optional{found->second}, {}};
  auto stored = find(vnode, key, may_wait);
  if (stored && stored->object)
    note_size(key, *stored->object);
  return stored;
}

void cached_store::note_size(std::string_view key, std::string_view object) {
  constexpr size_t large_bytes = 16 << 10, large_keys_max = 16'384;
  if (!protocol::convergent::is_object(object))
    return;
  if (large_.size() == large_keys_max)
    large_.clear();
  if (object.size() >= large_bytes)
    large_.insert(object_cache::hash(key));
  else if (!large_.empty())
    large_.erase(object_cache::hash(key));
}

std::optional<store::read_result> cached_store::try_get(vnode_id vnode, std::string_view key,
                                                        std::shared_future<void>* loading) {
  return find(vnode, key, false, loading);
}

std::optional<store::read_result> cached_store::find(vnode_id vnode, std::string_view key, bool may_wait,
                                                     std::shared_future<void>* loading) {
  keys_.write(key_, vnode, key);
  if (const auto* entry = cache_.find(key_)) {
    ++hits_;
    return store::read_result{entry->object().empty() ? std::nullopt : std::optional<std::string>{entry->object()}, {}};
  }
  auto found = may_wait             ? below_->get(vnode, key)
               : loading != nullptr ? below_->get_or_load(vnode, key, *loading)
                                    : below_->try_get(vnode, key);
  if (!found)
    return found;
  ++misses_;
  auto is_current = !writing_ && batch_->operations() == 0; // See read().
  if (found->what.ok() && is_current && (!cache_.is_full() || ++passed_ % admitted_every == 0))
    cache_.set(key_, found->object ? std::string_view{*found->object} : std::string_view{});
  return found;
}

} // namespace crema::storage
