// What enters the vnodes of one mode, and what is answered (actors/modes). The shard has found the vnode; it writes
// what was collected between two flushes in one atomic batch, and sends the answers when they are durable.
#pragma once

#include "actors/node_env.hpp"
#include "actors/replica/group_commit.hpp"
#include "actors/replica/held_vnode.hpp"
#include "messages/local.hpp"
#include "messages/replica.hpp"
#include "protocol/data/applied_times.hpp"
#include "protocol/data/hybrid_clock.hpp"
#include "protocol/data/vnode_record.hpp"
#include "protocol/modes/strong/log_message.hpp"
#include "protocol/ring/ring.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "storage/cached_store.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace crema {

struct shard_parts;

/// The shard as its rules see it.
class shard_context {
public:
  explicit shard_context(shard_parts& parts) : parts_(parts) {}

  const node_env& env() const;
  const protocol::ring& ring() const;
  replica_id self() const; ///< Names this replica's own writes.
  protocol::hybrid_clock& clock() const;
  protocol::applied_times& times() const;
  /// False until the times that this node once announced are known: what it gives must be later.
  bool keeps_time() const;
  /// No time that is given, or is in the store, is above a bound that is on disk.
  void reserve_time(timestamp time) const;

  storage::write_batch& batch() const;
  storage::cached_store& objects() const;
  /// Writes what is collected, so that the store can be read.
  void write_now(const answer_fn& answer) const;
  /// The vnode has new dots.
  void note_dots(held_vnode& at, uint64_t count) const;

  /// To writes that were collected since the last batch was written.
  std::vector<write_answer>& writes() const;
  /// Has the key read and answered at the next flush.
  void read(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer) const;
  void refuse(size_t source, const replica_op& op, errc why, std::string text, const answer_fn& answer) const;
  /// Has a session read a write that some owner may lack, since the last call?
  bool take_fresh_read() const;

  /// Do clients and other nodes wait for what is done now?
  bool on_lane() const;
  /// Has the operation handled again when nobody does.
  void defer(size_t source, replica_op op) const;

  // For modes that keep their partitions themselves.
  bool has_partition(partition_id partition) const; ///< This shard, of those of the node.
  storage::store& store() const;
  /// To the node's replica of the same partition.
  void send(node_id to, vnode_id vnode, const protocol::strong::log_message& m) const;
  /// The store cannot be trusted any more.
  void fail(const std::string& error) const;

private:
  shard_parts& parts_;
};

/// What the shard tells a mode of its partitions. Between two writes its effects collect in the batch.
class own_partitions {
public:
  virtual ~own_partitions() = default;
  /// At the start, what is known of one. @param logged the dots of its log.
  virtual void load(vnode_id id, const protocol::vnode_record& record, const protocol::dot_clock& logged) = 0;
  virtual void on_ring() = 0;
  /// The batch is written next.
  virtual void collect() = 0;
  /// When the shard is to flush at the latest, if something waits for nothing but time.
  virtual std::optional<protocol::monotonic> flush_due() const = 0;
  virtual bool wants_disk() const = 0;
  /// Everything that is written now is on disk at the next on_disk().
  virtual void on_sync() = 0;
  virtual void on_disk() = 0;
  virtual void on_message(node_id from, const protocol::strong::log_message& m, const answer_fn& answer) = 0;
  virtual void on_link(node_id node, bool linked) = 0;
  /// Every now and then. @param leaves this node is about to stop. @returns what the ring is to say.
  virtual protocol::roles_by_vnode on_time(bool leaves) = 0;
  /// Answers that have waited.
  virtual void answer(const answer_fn& answer) = 0;
  virtual bool owes_answers() const = 0;
  /// Is there work that was interrupted so that others are served? go_on() does some of it, and may write.
  virtual bool has_paused() const = 0;
  virtual void go_on(const answer_fn& answer) = 0;
  /// What was collected is written.
  virtual void compare(vnode_id id, const std::string& after, const std::function<void(partition_compared)>& done) = 0;
};

class partition_rules {
public:
  virtual ~partition_rules() = default;
  /// @param at null if this mode keeps its partitions itself.
  virtual void handle(size_t source, replica_op& op, held_vnode* at, const answer_fn& answer) = 0;
  /// Must what is collected be written before this operation is handled? It reads what its key holds.
  virtual bool reads_first(const replica_op& op) const = 0;
  /// Answers an operation that might have written, if it turns out to need nothing that waits for the store.
  virtual bool answer_at_once(size_t /*source*/, const replica_op& /*op*/, const answer_fn& /*answer*/) {
    return false;
  }
  /// For speed only: it is handled soon.
  virtual void expect(const replica_op& /*op*/) const {}
  /// Should others not wait for it?
  virtual bool may_take_long(const replica_op& /*op*/) const { return false; }
  /// True if so much waits outside the batch that it is to be written now.
  virtual bool is_full() const { return false; }
  /// The batch is in the store; the answers to its writes are sent next.
  virtual void on_written() = 0;
  virtual void count(std::map<std::string, uint64_t>& counters) const = 0;

  /// The part of a mode that keeps its partitions itself, and whose replicas speak to each other; null: it does not.
  virtual own_partitions* partitions() { return nullptr; }
};

} // namespace crema
