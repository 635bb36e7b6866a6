// The write batch of a shard and the answers that wait for it. Everything collected between two flushes is written
// atomically, and one fsync covers all writes that need it. If the store has no room, the batch and its answers wait.
#pragma once

#include "base/result.hpp"
#include "base/tunable.hpp"
#include "messages/replica.hpp"
#include "protocol/data/vnode.hpp"
#include "protocol/ring/bucket.hpp"
#include "storage/cached_store.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace crema {

/// Answers for `source`, an index that the shell gave to the sender of the operations.
using answer_fn = std::function<void(size_t source, replica_answer answer)>;

/// To a write; sent when the batch is in the store, or on disk.
struct write_answer {
  size_t source = 0;
  replica_answer answer;
  bool fsync = false; ///< The bucket asks for it.
};

class group_commit {
public:
  /// A larger batch is written before the flush, while its values are still in the processor's cache.
  static constexpr protocol::tunable<size_t> batch_bytes_max{size_t{512} << 10, 100, 2000};

  /// @param collect lets the modes add to the batch before it is written. @param written tells them that it was.
  group_commit(std::shared_ptr<storage::store> store, size_t cache_bytes, std::function<void()> collect,
               std::function<void()> written)
      : store_(std::move(store)), objects_(store_, cache_bytes), batch_(objects_.batch()), collect_(std::move(collect)),
        written_(std::move(written)) {}

  storage::store& store() const { return *store_; }
  const std::shared_ptr<storage::store>& shared_store() const { return store_; }
  /// All reads and writes of objects go through this cache.
  storage::cached_store& objects() { return objects_; }
  /// Reads an object for the cleaning of due entries, which should not fill the cache. Siblings go through the cache
  /// all the same, because the store would join those of a busy key anew for each of its many entries.
  storage::store::read_result read_for_upkeep(const protocol::vnode& at, std::string_view key);
  /// The clock without the dots that the batch has logged and not yet written.
  protocol::dot_clock readable_clock(const protocol::vnode& at) const;
  storage::write_batch& batch() const { return batch_; }
  /// The answers to the writes in the batch.
  std::vector<write_answer>& writes() { return writes_; }
  void put_number(std::string_view name, uint64_t number);

  // Writes outside a flush, which wait for the store. A failure is also kept, and the next flush reports it.
  void write_now(const answer_fn& answer);
  void write_if_large(const answer_fn& answer);
  result<void> write_first(const answer_fn& answer);
  /// Also syncs if the bucket asks for it, because readers may rely on what was repaired.
  result<void> write_through(const protocol::bucket& bucket, const answer_fn& answer);
  void fail(std::string error) { failed_early_ = std::move(error); }
  bool healthy() const { return failed_early_.empty(); }

  // Writes that leave the batch waiting if the store has no room.
  /// `wake` is called from any thread when a waiting batch has been written, and on_room() is to be called then.
  /// Without it every write waits for the store.
  void wait_with(std::function<void(storage::status)> wake) { wake_ = std::move(wake); }
  [[nodiscard]] storage::status write_or_wait(const answer_fn& answer);
  /// @returns false if a batch waits.
  bool make_room(const answer_fn& answer);
  [[nodiscard]] storage::status on_room(storage::status written, const answer_fn& answer);
  /// While a batch waits, only reads may be handled.
  bool waiting() const { return waiting_ || between_slices_; }
  bool may_wait() const { return wake_ != nullptr; }
  /// The batch also waits between two slices of a long_turn.
  void set_between_slices(bool between);
  bool is_between_slices() const { return between_slices_; }
  /// The dots that the waiting batch logs for this place of a vnode; null if there are none.
  const protocol::dot_clock* unwritten(vnode_id place) const;

  // The fsync.
  bool syncing() const { return syncing_.has_value(); }
  bool has_unsynced_answers() const { return !synced_.empty(); }
  void begin_sync() { syncing_ = std::exchange(synced_, {}); }
  void on_synced(const answer_fn& answer);

  uint64_t batches() const { return batches_; }
  void count(std::map<std::string, uint64_t>& counters) const;

private:
  storage::status write_batch(const answer_fn& answer);
  storage::status on_written(storage::status written, const answer_fn& answer);
  void answer_writes(const answer_fn& answer);
  void note_unwritten();
  void begin_to_wait(const answer_fn& answer);

  std::shared_ptr<storage::store> store_;
  storage::cached_store objects_;
  storage::write_batch& batch_;
  std::function<void()> collect_, written_;
  std::function<void(storage::status)> wake_;
  std::string failed_early_;
  bool waiting_ = false, between_slices_ = false;
  std::map<vnode_id, protocol::dot_clock> unwritten_;
  std::vector<write_answer> writes_;                 // Sent when the batch is written.
  std::vector<write_answer> synced_;                 // Sent after the next fsync.
  std::optional<std::vector<write_answer>> syncing_; // Sent after the fsync that is in progress.
  uint64_t batches_ = 0, syncs_ = 0;
};

} // namespace crema
