// A shard is the state of one replica actor: its vnodes, their clocks and their pending writes. handle() collects
// operations, and they take effect in four steps:
//
//   1. Write the data and the dot log of all collected operations as one atomic batch. Then read the last-write-wins
//      keys that may hold a newer value than the one applied.
//   2. Answer the writes that need no fsync, and return the newly assigned dots, so that other owners can start.
//   3. Run the reads.
//   4. Sync once if a bucket requires it, and send the answers that waited for the sync.
//
// Invariant: no read returns, and no context claims, a write that is not in the store. If the store stalls the batch of
// step 1, its answers wait with it, and reads continue on the state before that batch. They do so too during a
// long_turn.
#pragma once

#include "actors/replica/due_pruner.hpp"
#include "actors/replica/feed_reader.hpp"
#include "actors/replica/long_turn.hpp"
#include "actors/replica/partition_rules.hpp"
#include "actors/replica/refill.hpp"
#include "actors/replica/refill_source.hpp"
#include "actors/replica/scrub_reader.hpp"
#include "actors/replica/shard_parts.hpp"
#include "actors/replica/tombstone_gc.hpp"
#include "protocol/planted.hpp"

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace crema {

class shard {
public:
  /// @param index, count the partitions p with p % count == index belong to this shard.
  /// @param clocks of this node's vnodes, as storage::store::load_clocks returns them; others are ignored. Their
  /// records are read from the store.
  /// @param directory the id of this data directory; 0: not known.
  shard(env_ptr env, std::shared_ptr<storage::store> store, replica_id self, size_t index, size_t count,
        const std::vector<std::pair<vnode_id, protocol::dot_clock>>& clocks, uint64_t directory = 0);

  using answer_fn = crema::answer_fn;
  /// Requests, log messages and batches of this size are handled in a long_turn.
  static constexpr protocol::tunable<size_t> large_bytes{size_t{1} << 20, 200, 2000};

  /// Gives up the long requests that cannot go on under this ring, in a long_turn. Call it before on_ring().
  void cancel_for(const protocol::ring_ptr& next, const answer_fn& answer);
  /// Adopts the ring: creates the vnodes that this node gains, and makes those that it loses temporary. Requests from
  /// before a partition's last change are then refused.
  void on_ring(protocol::ring_ptr ring, const answer_fn& answer);
  void handle(size_t source, replica_op op, const answer_fn& answer);
  /// Records that all owners have these writes.
  void note_everywhere(vnode_id vnode, const protocol::dot_clock& writes);
  /// Steps 1 to 3. @returns an error if the store failed to write: the shard must not go on.
  [[nodiscard]] storage::status flush(const answer_fn& answer);
  /// Lets flush() return while the store stalls a batch. `wake` is called from any thread once the batch is written,
  /// and the caller must then call on_room(). Without `wake`, flush() blocks.
  void wait_with(std::function<void(storage::status)> wake) { commit_.wait_with(std::move(wake)); }
  /// True while a batch is stalled. Only reads may be handled meanwhile, and flush() answers them.
  bool waiting() const { return commit_.waiting(); }
  /// True during a long_turn. The shard is waiting(), and on_room(), on_synced() and on_link() have to wait as well.
  bool is_between_slices() const { return commit_.is_between_slices(); }
  void next_slice(const answer_fn& answer) { turn_.go_on(answer); }
  /// True if more may be collected without a write first.
  bool batch_has_room() { return !waiting() && commit_.batch().bytes() <= group_commit::batch_bytes_max(); }
  /// Writes the collected batch, so that the next operation need not wait for the store. @returns false if this batch
  /// or an earlier one is stalled.
  bool make_room(const answer_fn& answer);
  /// True if the operation reads its key, so that the collected batch must be written first.
  bool reads_first(const replica_op& op) const;
  /// Tries to answer an operation that would otherwise wait for the store. @returns true if it was a read and is
  /// answered.
  bool answer_at_once(size_t source, const replica_op& op, const answer_fn& answer);
  /// Prefetches the keys of the operations that are handled next. This affects only speed.
  void prefetch(const std::vector<replica_op>& ops);
  bool may_take_long(const replica_op& op) const;
  /// Loads the keys that these writes read, all at the same time. On a lane it does not wait for them.
  /// @returns false if the writes have to wait until the replica has left its lane.
  bool read_ahead(const std::vector<const replica_op*>& writes);
  /// Set before handle(), on_time() and flush().
  void set_on_lane(bool on) { parts_.on_lane = on; }
  /// True once after work has been put off. The replica must then leave its lane, and flush again.
  bool take_cold_work() { return std::exchange(parts_.has_cold_work, false); }
  /// True if tombstones(), pruner() or convergent() may read keys for their upkeep.
  bool upkeep_reads_keys();
  [[nodiscard]] storage::status on_room(storage::status written, const answer_fn& answer);
  /// True if step 4 is due. False during a sync, and while a batch is stalled, because a sync would not cover it.
  bool needs_sync() const;
  /// The lane of the caller, if it is on one.
  struct sync_lane {
    /// Is offered the sync of a lone write to a quick disk, which saves two switches of threads.
    std::function<bool(std::function<void()> call)> try_blocking_call;
    /// Starts any other sync, at a moment at which it also covers the writes of other lanes.
    std::function<void(std::function<void()> start)> call_with_output;
  };
  /// Starts step 4 in the background. `done` is called from any thread, and the caller must then call on_synced().
  void begin_sync(const std::function<void(storage::status)>& done, const std::optional<sync_lane>& lane = {});
  void on_synced(const answer_fn& answer);
  bool syncing() const { return commit_.syncing(); }
  // Strong partitions, whose replicas exchange log messages.
  /// True if even decoding this batch of messages needs a long_turn.
  static bool is_large_batch(std::string_view bytes) { return bytes.size() >= 2 * large_bytes(); }
  /// Handles an encoded batch of messages. @returns false if it has needed a long_turn.
  bool on_messages(node_id from, std::string bytes, const answer_fn& answer);
  void on_link(node_id node, bool linked);
  protocol::roles_by_vnode on_time(bool leaves, const answer_fn& answer);
  /// See own_partitions::take_sharding_step.
  std::optional<protocol::sharding_step> take_sharding_step();
  log_outbox& outgoing() { return parts_.outgoing; }
  bool owes_answers() const;
  /// See own_partitions and key_turns for these two.
  bool has_paused() const;
  void go_on(const answer_fn& answer);
  /// As in own_partitions.
  bool has_loaded() const;
  void resume_loaded() {
    tell_partitions([](own_partitions& x) { x.resume_loaded(); });
  }
  /// The earliest own_partitions::flush_due, on the clock of node_env::own_time.
  std::optional<lease_instant> flush_due() const;
  bool has_primaries() const { return !vnodes_.ring().roles.empty(); }

  /// The number of batches written since the start. The actor skips a periodic sync if it has not changed.
  uint64_t batches() const { return commit_.batches(); }

  // Anti-entropy. Each of these writes the collected batch first.
  catch_up_pages& pages() { return pages_; }
  refill& refills() { return refill_; }
  refill_source& refill_pages() { return refill_source_; }
  scrub_reader& scrubs() { return scrub_; }
  feed_reader& feed() { return feed_; }
  tombstone_gc& tombstones() { return tombstones_; }
  due_pruner& pruner() { return pruner_; }
  convergent_keys& convergent() { return convergent_; }
  bool is_convergent(bucket_id id) const;
  /// The encoded clock of a vnode that is not being filled.
  result<std::string> clock_of(vnode_id id);
  /// Marks copies that have caught up as complete, so that they serve reads.
  void open(const std::vector<protocol::opening_task>& tasks, const answer_fn& answer);
  /// Marks unsure vnodes as complete with the data that they have, because no owner can fill them.
  void bootstrap(const std::vector<vnode_id>& vnodes, const answer_fn& answer);
  void drop(const protocol::drop_task& task, const answer_fn& answer);
  /// Stores a number for load_handoff_memory().
  void put_number(std::string_view name, uint64_t number) { commit_.put_number(name, number); }

  /// Collects the changes since the last report. take_report() returns them once they are on disk. Only one report can
  /// be pending.
  void begin_report(const report_request& request, const answer_fn& answer);
  std::optional<shard_report> take_report();
  storage::status health() const { return commit_.store().health(); }
  bool report_waits() const { return report_.has_value(); }
  /// Counts the live keys of a vnode.
  result<uint64_t> count_keys(vnode_id id);
  void compare(const partition_check& what, const std::function<void(partition_compared)>& done,
               const answer_fn& answer);

  /// Saves all clocks and syncs. This is the last step of an orderly stop.
  [[nodiscard]] storage::status close();

  uint64_t epoch() const { return vnodes_.ring().epoch; }
  /// True if a request from `epoch` must be refused (docs/internals/membership.md, rule R1).
  bool stale(uint64_t epoch, partition_id partition) const {
    return epoch < vnodes_.ring().since_of(partition) && !protocol::planted(protocol::bug::stale_epoch_served);
  }
  /// Also true for a request to an earlier term of the primary. Another primary may have answered a later copy of it.
  bool stale(uint64_t epoch, const replica_op& op) const;
  bool has_sessions(bucket_id id) const;
  /// True if a node at `epoch` must not get the bucket's values: they omit dependencies that a vacated member lacks.
  bool predates_vacating(uint64_t epoch, bucket_id id) const {
    return epoch < vnodes_.ring().last_vacating && has_sessions(id);
  }
  std::map<std::string, uint64_t> counters() const;
  /// The sizes of the partitions that keep counts.
  protocol::size_report sizes() const;
  /// One for each partition of the request.
  std::vector<protocol::feed_mark> feed_marks(const feed_request& request);
  result<inspect_reply> inspect_keys(const inspect_request& request, const answer_fn& answer);

private:
  /// Null if there is no such bucket.
  partition_rules* rules_of(bucket_id id) const;
  /// Null unless the bucket's mode manages its own partitions, as the strong mode does.
  own_partitions* partitions_of(const protocol::bucket& bucket) const;
  void tell_partitions(const std::function<void(own_partitions&)>& tell) const;
  void collect();
  bool has_long_work() const;
  void run(size_t source, replica_op& op, const answer_fn& answer);
  void write_convergent(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer);
  bool handle_messages(node_id from, std::string_view bytes, uint64_t& count, size_t& left, const answer_fn& answer,
                       bool is_in_turn = false);
  storage::status write_and_answer(const answer_fn& answer);
  void keep_failure(const storage::status& what);
  void adopt_ring(protocol::ring_ptr ring);

  env_ptr env_;
  group_commit commit_;
  shard_clock clock_;
  vnode_table vnodes_;
  convergent_keys convergent_{env_, commit_, vnodes_};
  read_queue reads_{env_, commit_, vnodes_, convergent_};
  catch_up_pages pages_{env_, commit_, clock_, vnodes_, convergent_};
  refill refill_{env_, commit_, clock_, vnodes_, reads_, pages_, convergent_};
  refill_source refill_source_{env_, commit_, clock_, vnodes_, convergent_};
  scrub_reader scrub_{env_, commit_, clock_, vnodes_, convergent_};
  feed_reader feed_{env_, commit_, vnodes_, convergent_};
  tombstone_gc tombstones_{env_, commit_, clock_, vnodes_, convergent_};
  due_pruner pruner_{env_, commit_, vnodes_};
  shard_parts parts_{env_, commit_, clock_, vnodes_, reads_, convergent_};
  std::array<std::unique_ptr<partition_rules>, protocol::bucket_modes.size()> rules_;
  struct waiting_report {
    shard_report what;
    uint64_t written; // The report is released once the disk has reached this point.
  };
  std::optional<waiting_report> report_;
  size_t ops_since_sync_ = 0;
  bool probes_disk_ = false;                // A sync is due only to measure the disk.
  long_turn turn_{commit_, env_->own_time}; // Last, because a paused turn refers to all the rest.
};

} // namespace crema
