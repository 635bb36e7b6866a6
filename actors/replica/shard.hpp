// The replica's work without the actor: the vnodes of one storage shard, their clocks, and the order in which a flush
// does things. Operations are collected by handle() and take effect at flush():
//
//   1. one atomic batch: data, dot log (and with it the clocks) of everything collected; then, where a register may
//   hold
//      something newer than what was applied, a look at it
//   2. answers to writes that need no fsync, and the dots just given: the other owners can work meanwhile
//   3. reads, after the writes: no read returns, and no context claims, what is not written
//   4. one fsync if a bucket asks for it, then the answers that waited for it
//
// If the store has no room for the batch of step 1, the batch waits, and what it was to answer; reads go on. They see
// what was written before, and their contexts claim no more than that.
#pragma once

#include "actors/replica/log_outbox.hpp"
#include "actors/replica/partition_rules.hpp"
#include "base/distinct_counter.hpp"
#include "base/tunable.hpp"
#include "messages/local.hpp"
#include "messages/replica.hpp"
#include "messages/sync.hpp"
#include "protocol/data/applied_times.hpp"
#include "protocol/data/hybrid_clock.hpp"
#include "protocol/data/vnode.hpp"
#include "protocol/planted.hpp"
#include "protocol/sync/missing_keys.hpp"
#include "protocol/sync/sync_planner.hpp"
#include "storage/cached_store.hpp"
#include "storage/store.hpp"

#include <array>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

namespace crema {

class shard {
public:
  static constexpr protocol::tunable<size_t> batch_bytes_max{size_t{8} << 20, 100,
                                                             2000};   ///< A larger batch is written before the flush.
  static constexpr protocol::tunable<size_t> reads_at_once{64, 1, 3}; ///< Values in memory together.
  static constexpr protocol::tunable<uint64_t> clock_save_every{4096, 1,
                                                                16}; ///< Dots per vnode between two saved clocks.
  static constexpr size_t shards_max = 64;
  static constexpr protocol::tunable<uint64_t> page_dots_max{
      4096, 2, 8}; ///< Dots looked up for one page of the end of a refill.
  static constexpr protocol::tunable<size_t> page_keys_max{4096, 2,
                                                           9}; ///< Keys looked at together, or in one page of a scrub.
  static constexpr protocol::tunable<size_t> ahead_max{32, 1, 2}; ///< Catch-ups that are remembered between two pages.
  static constexpr protocol::tunable<size_t> scrub_bytes_max{size_t{1} << 20, 100,
                                                             1000}; ///< Looked at for one question of a scrub.
  static constexpr protocol::tunable<uint64_t> repair_dots_max{
      1000, 1, 8, protocol::limit_kind::overload}; ///< Who is further behind gets no repair of single keys.
  static constexpr uint64_t waiting_part = 16;     ///< So much of a full log at most are stable pieces that may grow.
  static constexpr uint64_t copied_reports = 10;   ///< A copy of which no part was asked for in so many is given up.
  static constexpr protocol::tunable<size_t> clean_at_once{
      512, 1, 4, protocol::limit_kind::overload}; ///< Graves looked at by one settle().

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
  void wait_with(std::function<void(storage::status)> wake) { wake_ = std::move(wake); }
  /// Does a batch wait? Until it has been written only reads may be handled, and flush() answers them.
  bool waiting() const { return waiting_; }
  /// Writes what is collected, so that what follows need not wait for the store. @returns false if a batch waits, now
  /// or since before.
  bool make_room(const answer_fn& answer);
  /// Must what is collected be written before this operation is handled? It reads what its key holds.
  bool reads_first(const replica_op& op) const;
  /// For an operation that would have to wait for the store. @returns true: it only reads, and has been answered.
  bool answer_at_once(size_t source, const replica_op& op, const answer_fn& answer);
  /// For speed only: they are handled next.
  void prefetch(const std::vector<replica_op>& ops);
  bool may_take_long(const replica_op& op) const;
  /// While others wait for what handle() does, it puts off what takes long.
  void hurry(bool on) { hurried_ = on; }
  /// With their sources.
  std::vector<std::pair<size_t, replica_op>> take_put_off() { return std::exchange(put_off_, {}); }
  [[nodiscard]] storage::status on_room(storage::status written, const answer_fn& answer);
  /// Is a step 4 due? Not while one is under way, nor while a batch waits: what it would confirm is not written.
  bool needs_sync() const;
  /// Step 4, while everything else goes on. `done` is called from any thread, and on_synced() is to be called then.
  void begin_sync(const std::function<void(storage::status)>& done);
  void on_synced(const answer_fn& answer);
  bool syncing() const { return syncing_.has_value(); }
  // Partitions whose replicas speak to each other.
  void on_message(node_id from, const protocol::strong::log_message& m, const answer_fn& answer);
  void on_link(node_id node, bool linked);
  protocol::roles_by_vnode on_time(bool leaves, const answer_fn& answer);
  log_outbox& outgoing() { return outgoing_; }
  bool owes_answers() const;
  /// As those of own_partitions.
  bool has_paused() const;
  void go_on(const answer_fn& answer);
  /// As own_partitions::flush_due, by node_env::own_time.
  std::optional<protocol::monotonic> flush_due() const;
  bool has_primaries() const { return !ring_->roles.empty(); }

  /// Batches written since the start; the shell uses it to sync at intervals only if there is something to sync.
  uint64_t batches() const { return batches_; }

  // Control traffic; each writes what is collected first.
  struct failure {
    errc why = errc::ok;
    std::string text;
  };
  std::optional<failure> clock_of(vnode_id id, std::string& clock);
  /// @param asker any number that tells it from others.
  std::optional<failure> make_page(const page_request& request, page_message& page, const answer_fn& answer,
                                   uintptr_t asker = 0);
  std::optional<failure> apply_page(const page_message& page, page_applied& applied, const answer_fn& answer);

  // Refill (docs/protocol.md, "Sync"): the source's side, and ours.
  std::optional<failure> make_fill_page(const fill_request& request, fill_page& page, const answer_fn& answer);
  /// @returns how far the copy is that was begun, now or before; nothing: none is needed.
  std::optional<copy_progress> begin_fill(const protocol::refill_task& task, const answer_fn& answer);
  void abandon_fill(vnode_id vnode, const answer_fn& answer);
  std::optional<failure> apply_fill_page(const fill_page& page, const answer_fn& answer);
  /// Owner vnodes that begin empty.
  void open(const std::vector<protocol::opening_task>& tasks, const answer_fn& answer);
  void be_born(const std::vector<vnode_id>& vnodes, const answer_fn& answer);

  // Scrub (docs/protocol.md, "Scrub"): what is stored is looked at, not what is kept in memory.
  std::optional<failure> look(const scrub_request& request, scrub_found& found, const answer_fn& answer);
  std::optional<failure> read_keys(const scrub_read& request, scrub_states& states, const answer_fn& answer);
  std::optional<failure> repair_keys(const key_repairs& repairs, keys_repaired& done, const answer_fn& answer);

  /// Keeps a number of the node's, for load_handoff_memory().
  void put_number(std::string_view name, uint64_t number);

  // What becomes of things that everybody has.
  /// @returns whether much more may go now: then it is to be called again.
  bool settle(const settlement& what, const answer_fn& answer);
  void drop(const protocol::drop_task& task, const answer_fn& answer);
  void close_gaps(const protocol::closing_task& task, const answer_fn& answer);

  /// Notes what has changed since the last report; take_report() returns it once it is on disk. One at a time.
  void begin_report(const report_request& request, const answer_fn& answer);
  std::optional<shard_report> take_report();
  storage::status health() const { return store_->health(); }
  bool report_waits() const { return report_.has_value(); }
  /// Live keys of one partition of a bucket.
  std::optional<failure> count_keys(vnode_id id, uint64_t& keys);
  void compare(const partition_check& what, const std::function<void(partition_compared)>& done,
               const answer_fn& answer);

  /// Saves all clocks and syncs: the last act of an orderly stop.
  [[nodiscard]] storage::status close();

  uint64_t epoch() const { return ring_->epoch; }
  /// Is a request of a node that knows `epoch` to be refused (docs/topology.md, rule R1)?
  bool stale(uint64_t epoch, partition_id partition) const {
    return epoch < ring_->since_of(partition) && !protocol::planted(protocol::bug::stale_epoch_served);
  }
  std::map<std::string, uint64_t> counters() const;

private:
  friend class shard_room;
  using held = held_vnode;
  struct read {
    size_t source;
    uint64_t request;
    held* at;
    std::string key;
    replica_op::kind what;                   // get, digest or outline.
    std::optional<protocol::dot_clock> seen; // By the session that asks.
    std::string excerpt;                     // replica_op::past
    bool by_clock;
  };
  partition_rules* rules_of(bucket_id id) const;
  /// Null, unless the bucket's mode keeps its partitions itself.
  own_partitions* partitions_of(const protocol::bucket& bucket) const;
  void tell_partitions(const std::function<void(own_partitions&)>& tell) const;
  void collect();
  void load(const std::vector<std::pair<vnode_id, protocol::dot_clock>>& clocks);
  held& hold(vnode_id id, const protocol::vnode_record& record, protocol::dot_clock clock);
  protocol::vnode_record new_record(vnode_id id) const;
  void take_roles();
  bool may_lack_what_all_have(vnode_id id) const;
  void take_up_copy(held& at, const protocol::vnode_record& record);
  void drop_for_good(vnode_id id, uint64_t counter);
  void become_owner(held& at);
  void become_former(held& at);
  void save_record(const held& at);
  void set_copying(held& at, std::optional<copy_progress> progress, const answer_fn& answer);
  std::optional<failure> take_place(held& at, held copy, const answer_fn& answer);
  std::optional<failure> catch_up_copy(const held& at, held& copy, const answer_fn& answer);
  std::optional<failure> join_into_copy(const held& at, held& copy, const answer_fn& answer);
  std::optional<failure> join_keys(vnode_id place, const std::function<bool(const std::string&)>& wanted,
                                   const held& at, held& copy, const answer_fn& answer);
  void trim(held& at, const protocol::dot_clock& stable);
  bool log_full(const held& at) const; ///< Longer than an absent owner is waited for.
  /// Looks at up to `graves_max` graves. @returns how many it looked at.
  size_t clean(held& at, timestamp horizon, const settlement& all, size_t graves_max, const answer_fn& answer);
  /// No time that was given, or is in the store, is above the bound that is on disk.
  void reserve_time(timestamp time);
  void note_stored_time(timestamp time);
  /// Persists a time of this shard.
  void put_time(std::string_view name, timestamp time);
  void pass(timestamp time);
  void write_now(const answer_fn& answer);
  /// The same, and on disk if the bucket asks for that: readers may rely on what was repaired.
  std::optional<failure> write_through(bucket_id bucket, const answer_fn& answer);
  std::optional<failure> failed_to_write() const;
  /// The state of a key as others get it. Of no key (the empty one): nothing.
  std::optional<failure> expanded_state(const held& at, const std::string& key, std::string& object) const;
  /// Has `keys` told what is in the log of what a peer with this clock lacks.
  std::optional<failure> look_up(const held& at, const protocol::dot_clock& theirs, const std::string& only_key,
                                 protocol::missing_keys& keys) const;
  protocol::missing_keys take_ahead(vnode_id vnode, uintptr_t asker, const protocol::dot_clock& theirs);
  void forget_ahead(vnode_id vnode);

  std::optional<failure> check_complete(vnode_id id, held*& at);
  std::optional<failure> write_first(const answer_fn& answer);
  std::optional<failure> repair_key(held& at, const key_repair& x, bool& repaired);
  std::optional<failure> keys_since(const held& at, const protocol::dot_clock& then,
                                    std::optional<std::set<std::string>>& keys) const;

  /// The vnode if it is here. Else null, and why.
  held* find(vnode_id id, std::string& why);
  /// The same for an operation of a request; as a fallback we begin to hold it if need be. May be null without a
  /// reason: there is nothing to read.
  held* find(const replica_op& op, std::string& why);
  held& stand_in(vnode_id id);
  void count_held(held& at);
  void refuse(size_t source, const replica_op& op, errc why, std::string text, const answer_fn& answer);
  /// To a read of a temporary vnode that does not exist.
  void answer_nothing(size_t source, const replica_op& op, const answer_fn& answer);
  void note_dots(held& at, uint64_t count);
  storage::status write_batch(const answer_fn& answer);
  storage::status write_or_wait(const answer_fn& answer);
  storage::status on_written(storage::status written, const answer_fn& answer);
  void answer_writes(const answer_fn& answer);
  void begin_to_wait(const answer_fn& answer);
  void answer_reads(const answer_fn& answer);
  void answer_reads(size_t from, size_t to, bool late, const answer_fn& answer);
  bool tells_clock(const read& r) const;
  std::optional<replica_answer> answer_without_disk(const read& r, bool late);
  replica_answer answer_to(const read& r, std::string_view stored, const storage::status& what);
  std::optional<replica_answer> refuse_as_behind(const read& r, std::string_view stored) const;
  bool hurried_ = false;
  std::vector<std::pair<size_t, replica_op>> put_off_;
  std::string failed_early_; // A write outside flush() failed; flush() reports it.

  env_ptr env_;
  std::shared_ptr<storage::store> store_;
  replica_id self_;
  size_t index_, count_;
  uint64_t directory_;
  protocol::ring_ptr ring_;
  protocol::hybrid_clock clock_;
  timestamp time_bound_ = 0;  // Persisted: after a restart times go on above it.
  timestamp stored_time_ = 0; // Persisted: the newest that was stored although it is too far ahead; 0: none.
  bool keeps_time_ = false;   // What it gives is later than any time that this node ever announced.
  protocol::applied_times times_{0};
  std::unordered_map<vnode_id, held> vnodes_;
  storage::cached_store objects_; // Of this shard's keys; all reads and writes of objects go through it.
  storage::write_batch& batch_;   // Its batch.
  std::array<std::unique_ptr<partition_rules>, protocol::bucket_modes.size()> rules_;
  std::unordered_map<vnode_id, uint64_t> dropped_counters_; // Of temporary vnodes that are gone.
  std::vector<vnode_id> gone_;                              // Since the last report.
  struct waiting_report {
    shard_report what;
    uint64_t written; // It may go out when so much is on disk.
  };
  std::optional<waiting_report> report_;
  struct looked_ahead {
    vnode_id vnode;
    uintptr_t asker;
    protocol::missing_keys keys;
    uint64_t used; // In which report.
  };
  std::list<looked_ahead> ahead_; // For pages to come; the one used last is the last.
  size_t settlements_ = 0;
  uint64_t reports_ = 0;
  std::function<void(storage::status)> wake_;
  bool waiting_ = false;                              // The batch does, for the store.
  std::map<vnode_id, protocol::dot_clock> unwritten_; // What it logs; by the place of the vnode.
  std::vector<write_answer> writes_;                  // Applied in batch_; answered when it is written.
  std::vector<write_answer> synced_;                  // Written; answered after the next fsync,
  std::optional<std::vector<write_answer>> syncing_;  // or after the one that is under way.
  bool probes_disk_ = false;                          // A sync is due only to measure the disk.
  std::vector<read> reads_;
  bool fresh_read_ = false; // shard_room::take_fresh_read()
  log_outbox outgoing_;
  uint64_t dots_caught_up_ = 0, filled_ = 0, resumed_ = 0, trimmed_ = 0, cleaned_ = 0, graves_closed_ = 0, closed_ = 0,
           dropped_ = 0, dropped_early_ = 0;
  uint64_t reads_done_ = 0, vouched_ = 0, refused_ = 0, batches_ = 0, syncs_ = 0, pages_ = 0, keys_restored_ = 0;
};

} // namespace crema
