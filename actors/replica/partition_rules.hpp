// The interface between a shard and the modes of buckets (actors/modes). The shard finds the vnode of an operation and
// passes it to the rules of its mode. It writes everything that the rules have collected between two flushes in one
// atomic batch, and sends the answers when the batch is durable.
#pragma once

#include "actors/node_env.hpp"
#include "actors/replica/group_commit.hpp"
#include "actors/replica/held_vnode.hpp"
#include "messages/local.hpp"
#include "messages/replica.hpp"
#include "messages/sync.hpp"
#include "protocol/changes/feed_page.hpp"
#include "protocol/data/applied_times.hpp"
#include "protocol/data/hybrid_clock.hpp"
#include "protocol/data/vnode_record.hpp"
#include "protocol/modes/strong/log/log_message.hpp"
#include "protocol/ring/ring.hpp"
#include "protocol/topology/sharding_job.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "storage/cached_store.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace crema {

class convergent_keys;
struct shard_parts;

/// The services of a shard that the rules of a mode may use.
class shard_context {
public:
  explicit shard_context(shard_parts& parts) : parts_(parts) {}

  const node_env& env() const;
  const protocol::ring& ring() const;
  replica_id self() const; ///< Names this replica's own writes.
  protocol::hybrid_clock& clock() const;
  protocol::applied_times& times() const;
  /// False until this node knows the timestamps that it once announced. New ones must be later than those.
  bool keeps_time() const;
  /// Raises the durable upper bound of all timestamps that this replica has assigned or stored.
  void reserve_time(timestamp time) const;

  storage::write_batch& batch() const;
  /// Changes whenever batch() has been written.
  uint64_t batch_number() const;
  storage::cached_store& objects() const;
  /// The writes of the vnode that reads can see.
  protocol::dot_clock readable_clock(const held_vnode& at) const;
  convergent_keys& convergent() const;
  /// Writes what is collected, so that the store can be read.
  void write_now(const answer_fn& answer) const;
  /// The vnode has new dots.
  void note_dots(held_vnode& at, uint64_t count) const;

  /// The answers to the writes that were collected since the last batch was written.
  std::vector<write_answer>& writes() const;
  /// Has the key read and answered at the next flush.
  void read(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer) const;
  void refuse(size_t source, const replica_op& op, errc why, std::string text, const answer_fn& answer) const;
  /// True if a session has read a write that some owner may lack, since the last call.
  bool take_fresh_read() const;

  /// True while the shard runs on its lane, whose clients and links wait for it.
  bool on_lane() const;
  /// Work needs the disk, so the replica leaves its lane after this message, and flushes there.
  void leave_lane() const;
  /// Loads keys that are read soon, all at the same time. On a lane it calls leave_lane() and returns false instead of
  /// waiting.
  bool read_ahead(const std::vector<storage::store::key_ref>& keys) const;
  /// True between two slices of a long_turn. Only reads may be answered then.
  bool is_between_slices() const;

  // For modes that keep their partitions themselves.
  bool has_partition(partition_id partition) const; ///< True if the partition belongs to this shard.
  storage::store& store() const;
  /// Sends a message to the node's replica of the same partition.
  void send(node_id to, vnode_id vnode, const protocol::strong::log_message& m) const;
  /// Reports an error of the store, which stops the node.
  void fail(const std::string& error) const;

private:
  shard_parts& parts_;
};

/// The events for a mode that keeps its partitions itself. Its writes collect in the shard's batch.
class own_partitions {
public:
  virtual ~own_partitions() = default;
  /// Loads a stored partition at the start. @param logged the dots of its log.
  /// @param is_salvaged an operator has just given up records that damage has taken.
  virtual void load(vnode_id id, const protocol::vnode_record& record, const protocol::dot_clock& logged,
                    bool is_salvaged) = 0;
  /// Called before the last batch of an orderly stop is written.
  virtual void close() = 0;
  /// True if a request is between two slices. Giving it up may free much memory.
  virtual bool has_sliced() const = 0;
  /// Gives up the requests that cannot go on under this ring. on_ring() does that too, but cannot be paused.
  virtual void cancel_for(const protocol::ring& next) = 0;
  virtual void on_ring() = 0;
  /// Called just before the batch is written.
  virtual void collect() = 0;
  /// True if collect() or answer() has so much to do that it needs a long_turn.
  virtual bool has_long_work() const = 0;
  /// The time of the next flush, if something waits only for time to pass.
  virtual std::optional<lease_instant> flush_due() const = 0;
  virtual bool wants_disk() const = 0;
  /// Everything that is written now is on disk at the next on_disk().
  virtual void on_sync() = 0;
  virtual void on_disk() = 0;
  virtual void on_message(node_id from, const protocol::strong::log_message& m, const answer_fn& answer) = 0;
  virtual void on_link(node_id node, bool linked) = 0;
  /// Called on every tick. @param leaves this node is about to stop. @returns the roles to propose.
  virtual protocol::roles_by_vnode on_time(bool leaves) = 0;
  /// The epoch that a sharding job asks for under the shard's present ring.
  virtual std::optional<protocol::sharding_step> take_sharding_step() = 0;
  /// Sends the answers that are ready.
  virtual void answer(const answer_fn& answer) = 0;
  virtual bool owes_answers() const = 0;
  /// For the change feed.
  virtual protocol::feed_mark mark_of(vnode_id id) = 0;
  /// @pre the batch is written.
  virtual result<inspect_reply> inspect_keys(const inspect_request& request) = 0;
  virtual void add_sizes(protocol::size_report& report) const = 0;
  /// True if catch-ups or waiting requests can continue. go_on() runs some of them, off the lane, and may write.
  virtual bool has_paused() const = 0;
  virtual void go_on() = 0;
  /// True if the records have come from the disk that a request waits for. resume_loaded() runs such requests as if
  /// they had just arrived.
  virtual bool has_loaded() const = 0;
  virtual void resume_loaded() = 0;
  /// @pre the batch is written.
  virtual void compare(vnode_id id, const std::string& after, const std::function<void(partition_compared)>& done) = 0;
};

class partition_rules {
public:
  virtual ~partition_rules() = default;
  /// @param at null if this mode keeps its partitions itself.
  virtual void handle(size_t source, replica_op& op, held_vnode* at, const answer_fn& answer) = 0;
  /// True if the operation reads its key, so that the batch must be written first.
  virtual bool reads_first(const replica_op& op) const = 0;
  /// Answers an operation that might have written, if it turns out to need nothing that waits for the store.
  virtual bool answer_at_once(size_t /*source*/, const replica_op& /*op*/, const answer_fn& /*answer*/) {
    return false;
  }
  /// Prefetches the memory that the operation will need.
  virtual void expect(const replica_op& /*op*/) const {}
  /// True if the operation is to be handled off the lane.
  virtual bool may_take_long(const replica_op& /*op*/) const { return false; }
  /// True if so much waits outside the batch that it is to be written now.
  virtual bool is_full() const { return false; }
  /// The batch is in the store; the answers to its writes are sent next.
  virtual void on_written() = 0;
  virtual void count(std::map<std::string, uint64_t>& counters) const = 0;

  /// Null unless the mode keeps its partitions itself, and its replicas exchange messages.
  virtual own_partitions* partitions() { return nullptr; }
};

} // namespace crema
