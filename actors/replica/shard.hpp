// The replica's work without the actor: the vnodes of one storage shard, their clocks, and the order in which a flush
// does things. Operations are collected by handle() and take effect at flush():
//
//   1. one atomic batch: data, dot log (and with it the clocks) of everything collected; then, where a register may
//      hold something newer than what was applied, a look at it
//   2. answers to writes that need no fsync, and the dots just given: the other owners can work meanwhile
//   3. reads, after the writes: no read returns, and no context claims, what is not written
//   4. one fsync if a bucket asks for it, then the answers that waited for it
//
// If the store has no room for the batch of step 1, the batch waits, and what it was to answer; reads go on. They see
// what was written before, and their contexts claim no more than that.
#pragma once

#include "actors/replica/partition_rules.hpp"
#include "actors/replica/refill.hpp"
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

  /// From now on requests of older rings are refused. Vnodes that this node is to own begin to be here, and those that
  /// it owns no more become temporary.
  void on_ring(protocol::ring_ptr ring, const answer_fn& answer);
  void handle(size_t source, replica_op op, const answer_fn& answer);
  /// All owners have this write.
  void note_everywhere(vnode_id vnode, const protocol::dot_clock& writes);
  /// Steps 1 to 3. @returns an error if the store failed to write: the shard must not go on.
  [[nodiscard]] storage::status flush(const answer_fn& answer);
  /// Lets flush() leave a batch that the store has no room for waiting. `wake` is called from any thread when it has
  /// been written, and on_room() is to be called then. Empty, as at the beginning: flush() waits itself.
  void wait_with(std::function<void(storage::status)> wake) { commit_.wait_with(std::move(wake)); }
  /// Does a batch wait? Until it has been written only reads may be handled, and flush() answers them.
  bool waiting() const { return commit_.waiting(); }
  /// True if more may be collected without a write first.
  bool batch_has_room() { return !waiting() && commit_.batch().bytes() <= group_commit::batch_bytes_max(); }
  /// Writes what is collected, so that what follows need not wait for the store. @returns false if a batch waits, now
  /// or since before.
  bool make_room(const answer_fn& answer) { return commit_.make_room(answer); }
  /// Must what is collected be written before this operation is handled? It reads what its key holds.
  bool reads_first(const replica_op& op) const;
  /// For an operation that would have to wait for the store. @returns true: it only reads, and has been answered.
  bool answer_at_once(size_t source, const replica_op& op, const answer_fn& answer);
  /// For speed only: they are handled next.
  void prefetch(const std::vector<replica_op>& ops);
  bool may_take_long(const replica_op& op) const;
  /// While others wait for what handle() does, it puts off what takes long.
  void set_on_lane(bool on) { parts_.on_lane = on; }
  /// With their sources.
  std::vector<std::pair<size_t, replica_op>> take_deferred() { return std::exchange(parts_.deferred, {}); }
  [[nodiscard]] storage::status on_room(storage::status written, const answer_fn& answer) {
    return commit_.on_room(std::move(written), answer);
  }
  /// Is a step 4 due? Not while one is under way, nor while a batch waits: what it would confirm is not written.
  bool needs_sync() const;
  /// Step 4, while everything else goes on. `done` is called from any thread, and on_synced() is to be called then.
  void begin_sync(const std::function<void(storage::status)>& done);
  void on_synced(const answer_fn& answer);
  bool syncing() const { return commit_.syncing(); }
  // Partitions whose replicas speak to each other.
  void on_message(node_id from, const protocol::strong::log_message& m, const answer_fn& answer);
  void on_link(node_id node, bool linked);
  protocol::roles_by_vnode on_time(bool leaves, const answer_fn& answer);
  log_outbox& outgoing() { return parts_.outgoing; }
  bool owes_answers() const;
  /// As those of own_partitions.
  bool has_paused() const;
  void go_on(const answer_fn& answer);
  /// As own_partitions::flush_due, by node_env::own_time.
  std::optional<protocol::monotonic> flush_due() const;
  bool has_primaries() const { return !vnodes_.ring().roles.empty(); }

  /// Batches written since the start; the shell uses it to sync at intervals only if there is something to sync.
  uint64_t batches() const { return commit_.batches(); }

  // Anti-entropy. Each of these writes what is collected first.
  catch_up_pages& pages() { return pages_; }
  refill& refills() { return refill_; }
  scrub_reader& scrubs() { return scrub_; }
  tombstone_gc& tombstones() { return tombstones_; }
  /// The encoded clock of a vnode that is not being filled.
  result<std::string> clock_of(vnode_id id);
  /// Owner vnodes that begin empty.
  void open(const std::vector<protocol::opening_task>& tasks, const answer_fn& answer);
  void bootstrap(const std::vector<vnode_id>& vnodes, const answer_fn& answer);
  void drop(const protocol::drop_task& task, const answer_fn& answer);
  /// Keeps a number for load_handoff_memory().
  void put_number(std::string_view name, uint64_t number) { commit_.put_number(name, number); }

  /// Notes what has changed since the last report; take_report() returns it once it is on disk. One at a time.
  void begin_report(const report_request& request, const answer_fn& answer);
  std::optional<shard_report> take_report();
  storage::status health() const { return commit_.store().health(); }
  bool report_waits() const { return report_.has_value(); }
  /// Live keys of one partition of a bucket.
  result<uint64_t> count_keys(vnode_id id);
  void compare(const partition_check& what, const std::function<void(partition_compared)>& done,
               const answer_fn& answer);

  /// Saves all clocks and syncs: the last act of an orderly stop.
  [[nodiscard]] storage::status close();

  uint64_t epoch() const { return vnodes_.ring().epoch; }
  /// Is a request of a node that knows `epoch` to be refused (docs/internals/membership.md, rule R1)?
  bool stale(uint64_t epoch, partition_id partition) const {
    return epoch < vnodes_.ring().since_of(partition) && !protocol::planted(protocol::bug::stale_epoch_served);
  }
  std::map<std::string, uint64_t> counters() const;

private:
  /// Null if there is no such bucket.
  partition_rules* rules_of(bucket_id id) const;
  /// Null, unless the bucket's mode keeps its partitions itself.
  own_partitions* partitions_of(const protocol::bucket& bucket) const;
  void tell_partitions(const std::function<void(own_partitions&)>& tell) const;
  void collect();
  void adopt_ring(protocol::ring_ptr ring);

  env_ptr env_;
  group_commit commit_;
  shard_clock clock_;
  vnode_table vnodes_;
  read_queue reads_{env_, commit_};
  catch_up_pages pages_{env_, commit_, clock_, vnodes_};
  refill refill_{env_, commit_, clock_, vnodes_, reads_, pages_};
  scrub_reader scrub_{env_, commit_, clock_, vnodes_};
  tombstone_gc tombstones_{env_, commit_, vnodes_};
  shard_parts parts_{env_, commit_, clock_, vnodes_, reads_};
  std::array<std::unique_ptr<partition_rules>, protocol::bucket_modes.size()> rules_;
  struct waiting_report {
    shard_report what;
    uint64_t written; // It may go out when so much is on disk.
  };
  std::optional<waiting_report> report_;
  bool probes_disk_ = false; // A sync is due only to measure the disk.
};

} // namespace crema
