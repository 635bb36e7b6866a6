// An operation is the state machine of one client request in the coordinator. Each mode has its own subclass
// (actors/modes). The request table passes it events: answers, lost nodes, new rings and deadlines. The operation sends
// replica_ops to nodes and decides when to reply.
//
// Invariants:
// - An operation replies once. It can outlive its reply, for example to repair stale replicas.
// - An unanswered replica_op counts against its node's load (request_peers) until it is settled.
#pragma once

#include "actors/coordinator/exchange_brief.hpp"
#include "actors/coordinator/exchange_log.hpp"
#include "actors/coordinator/request_peers.hpp"
#include "actors/coordinator/write_chain.hpp"
#include "messages/client.hpp"
#include "messages/local.hpp"
#include "messages/replica.hpp"

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace crema {

/// The approximate memory of a request or replica_op beyond its key and value, in bytes.
constexpr size_t request_overhead = 64;

/// The effects of the request table. The coordinator collects them into batches.
class request_port {
public:
  virtual ~request_port() = default;
  /// Puts `op` into the next batch for the replica of its partition on `to`.
  virtual void send(node_id to, replica_op op) = 0;
  /// Records that all owners have the write. The members are told in batches.
  virtual void note_everywhere(vnode_id vnode, const dot& write) = 0;
  /// The same for a write that only absent members lack (present_writes::add).
  virtual void note_present(vnode_id /*vnode*/, const dot& /*write*/, const protocol::node_set& /*lacking*/,
                            timestamp /*time*/) {}
  virtual void reply(const std::shared_ptr<reply_sink>& sink, client_reply reply) = 0;
  virtual void repair(repair_wanted wanted) = 0;
  /// Asks for the newer ring that a peer knows, because requests wait for it.
  virtual void want_ring() = 0;
  virtual size_t replicas_here() const { return 1; }
  /// As in listing_port.
  virtual size_t request_group(node_id at, partition_id partition) const = 0;
  /// Differs between the coordinators of a node, whose requests have the same numbers.
  virtual uint64_t coordinator_id() const { return 1; }
};

/// The state of a request that all modes share.
struct request_state {
  uint64_t id = 0;
  std::shared_ptr<reply_sink> sink;
  client_request request;
  const protocol::bucket* bucket = nullptr; ///< Points into the newest ring.
  partition_id partition = 0;
  std::unique_ptr<exchange_log> log; ///< Set if the client asks for an explanation.
  chain_link link;
  protocol::monotonic began{};
  size_t weight = 0;      ///< The bytes that count against the limit for waiting or active requests.
  bool started = false;   ///< The request has left the admission queue.
  bool answered = false;  ///< The client has its reply.
  bool withdrawn = false; ///< The request has returned to its write chain, or moved to another bucket.
};

class operation;

/// The services of the request table that operations use.
struct operation_context {
  operation_context(env_ptr e, request_port& p, protocol::monotonic t)
      : env(e), port(p), peers(std::move(e), t), now(t) {}
  virtual ~operation_context() = default;

  /// Sends the client's only reply. The operation can continue until done() is true.
  virtual void reply(operation& from, client_reply r) = 0;
  virtual void reply_failure(operation& from, failure what) = 0;
  void refuse(operation& from, errc why, std::string text) { reply_failure(from, {why, std::move(text)}); }
  /// Ends a pipelined write that has written nothing, without a reply. Its chain starts the request again.
  virtual void withdraw(operation& pipelined_write) = 0;
  /// Ends an operation on a retired bucket without a reply, and starts its request again in the successor.
  virtual void move_to_successor(operation& from) = 0;
  /// Starts the write deadline. A request that reads first has the read deadline until then.
  virtual void begin_write(const operation& from) = 0;
  /// Schedules hedge(), counted from `since`: after the usual latency if `soon`, else after a quarter of the read
  /// timeout.
  virtual void hedge_later(const operation& from, protocol::monotonic since, bool soon) = 0;
  /// Schedules on_reminder() after request_table::reminder_delay.
  virtual void remind(const operation& from) = 0;
  /// Records the size of a read's result, from which the weight of later reads is estimated.
  virtual void note_read(bucket_id bucket, size_t bytes) = 0;

  /// Returns a number that is unique in this process.
  static uint64_t new_moment();

  env_ptr env;
  request_port& port;
  request_peers peers;
  protocol::monotonic now; ///< The time of the current event.
  uint64_t moment = 0;     ///< Identifies the current batch of answers (protocol::read_mark).
  uint64_t gets = 0;       ///< The number of clients' reads.
};

class operation : public request_state {
public:
  operation(operation_context& context, request_state t) : request_state(std::move(t)), context_(context) {}
  virtual ~operation() = default;

  virtual void start() = 0;
  virtual void on_answer(node_id from, replica_answer answer) = 0;
  /// Called when a new member gets its first link.
  virtual void on_arrived(node_id node) = 0;
  /// Called when the node becomes unusable. Its pending answers will not arrive.
  virtual void on_lost(node_id node) = 0;
  virtual void on_repaired(const repair_done& /*ended*/) {}
  /// Called when the owners of the partition have changed.
  virtual void on_ring() = 0;
  /// True if the request may run in the successor of its bucket, once the ring has dropped that retired bucket.
  virtual bool outlives_bucket() const { return false; }
  /// Called when an answer is late. @param soon true: slightly late; false: so late that the node may be down.
  virtual void hedge(bool /*soon*/) {}
  virtual void on_reminder() {}
  /// Called while a large replica_op waits for its link. True: it may count as sent just now.
  virtual bool on_sending() { return false; }
  /// Must reply, and the operation is then destroyed. With has_primary(), it can stay silent to get another deadline.
  virtual void on_deadline() = 0;
  /// Asked when the deadline of a read has passed. True gives the read another timeout in place of on_deadline().
  virtual bool take_more_time() { return false; }

  /// True if the request goes to its partition's primary, and waits for the successor in a failover.
  virtual bool has_primary() const { return false; }
  /// True if `ring` makes the operation restart or ask other nodes.
  virtual bool is_outdated(const protocol::ring& ring) const { return ring.since_of(partition) > epoch_; }

  virtual bool writing() const = 0;
  /// True if the write deadline applies, and false for the read deadline.
  virtual bool has_deadline_of_write() const { return writing(); }
  /// True if no work remains after the reply.
  virtual bool done() const = 0;
  /// The number of the current round of replica_ops, which tells their answers from older ones.
  virtual uint8_t round() const = 0;
  /// The newest timestamp that the operation has read or written, in a causal bucket.
  virtual timestamp latest() const { return 0; }
  /// The lock or partition that the request waits for, as last reported by its primary. Empty if there is none.
  virtual std::string_view waits_for() const { return {}; }
  /// Adds the mode's own fields to an explanation.
  virtual void explain(explanation::fields& summary) const = 0;

  bool has_begun_to_write() const { return started && writing(); }
  /// True for a removal in steps that has made its first one.
  virtual bool has_removed_part() const { return false; }
  bool may_ask(node_id node) const { return index_of(node) < nodes_.size(); }
  /// Releases the node's share of the load, because it has answered or will not answer.
  void settle_with(node_id node);
  void settle_with_all();
  /// The same at the deadline, where the nodes that still owe the answer to a delta are noted as overdue.
  void settle_overdue();
  /// A brief record of the replica_ops sent so far, for the trace of a slow or failed request.
  exchange_brief& exchanges() { return exchanges_; }
  const exchange_brief& exchanges() const { return exchanges_; }
  uint64_t epoch() const { return epoch_; }

protected:
  /// @param at an index into `nodes_`. @param again true if `op` repeats one of an earlier round.
  void ask(size_t at, replica_op op, bool again) { ask_about(partition, at, std::move(op), again); }
  void ask_about(partition_id subject, size_t at, replica_op&& op, bool again);
  bool owes(size_t at) const { return (outstanding_ >> at & 1) != 0; }
  /// @pre No node that is replaced or removed owes an answer.
  void set_nodes(std::vector<node_id> nodes);
  void keep_nodes(size_t count);
  void add_node(node_id node);
  size_t index_of(node_id node) const; ///< Returns nodes_.size() for an unknown node.

  operation_context& context_;
  uint64_t epoch_ = 0;         // The epoch of the ring that the operation uses.
  std::vector<node_id> nodes_; // The nodes that the operation may ask.

private:
  void settle(size_t at);

  exchange_brief exchanges_;
  uint32_t outstanding_ = 0;  // Bit i is set while nodes_[i] owes an answer.
  std::vector<size_t> costs_; // The bytes in flight to each of `nodes_`.
};

/// Creates the operations of one mode, and holds the state that they share within a request table.
class request_mode {
public:
  virtual ~request_mode() = default;
  virtual std::unique_ptr<operation> begin(request_state t) = 0;
  /// Lists the nodes of a partition with their roles, for KV.EXPLAIN.
  virtual std::vector<explanation::fields> explain_nodes(const protocol::bucket& bucket, partition_id partition) = 0;
  virtual void count(std::map<std::string, uint64_t>& counters) const = 0;
};

} // namespace crema
