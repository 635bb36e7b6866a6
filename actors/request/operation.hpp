// One client request from its turn to its reply, by the rules of its bucket's mode (actors/modes). The request table
// tells it what happens; it asks nodes, and replies once.
#pragma once

#include "actors/request/exchange_brief.hpp"
#include "actors/request/exchange_log.hpp"
#include "actors/request/request_peers.hpp"
#include "actors/request/write_chain.hpp"
#include "messages/client.hpp"
#include "messages/local.hpp"
#include "messages/replica.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace crema {

/// Bytes that a request, or an operation of it, costs beside its key and value, roughly.
constexpr size_t request_overhead = 64;

/// What leaves the request table; the coordinator makes batches of it.
class request_port {
public:
  virtual ~request_port() = default;
  /// Puts `op` into the next batch for the replica of its partition on `to`.
  virtual void send(node_id to, replica_op op) = 0;
  /// All owners have the write. All members are told soon, of many at once.
  virtual void note_everywhere(vnode_id vnode, const dot& write) = 0;
  virtual void reply(const std::shared_ptr<reply_sink>& sink, client_reply reply) = 0;
  virtual void repair(repair_wanted wanted) = 0;
  /// Somebody knows a newer ring than this node: requests wait for it.
  virtual void want_ring() = 0;
  virtual size_t replicas_here() const { return 1; }
};

/// What the request table keeps of a request, whatever its mode.
struct request_state {
  uint64_t id = 0;
  std::shared_ptr<reply_sink> sink;
  client_request request;
  const protocol::bucket* bucket = nullptr; ///< Of the newest ring.
  partition_id partition = 0;
  std::unique_ptr<exchange_log> log; ///< If the client wants to know.
  chain_link link;
  protocol::monotonic began{};
  size_t weight = 0;     ///< What it counts for while it waits, and then while it runs.
  bool started = false;  ///< It has its turn.
  bool answered = false; ///< The client has its reply.
  bool withdrawn = false; ///< Its request is back in the chain.
};

class operation;

/// What operations use of their request table.
struct operation_context {
  operation_context(env_ptr e, request_port& p, protocol::monotonic t)
      : env(e), port(p), peers(std::move(e), t), now(t) {}
  virtual ~operation_context() = default;

  /// The one reply; the operation may go on, with what is to come after it.
  virtual void reply(operation& from, client_reply r) = 0;
  virtual void reply_failure(operation& from, failure what) = 0;
  void refuse(operation& from, errc why, std::string text) { reply_failure(from, {why, std::move(text)}); }
  /// Ends a pipelined write that has written nothing, without a reply. Its chain starts the request again.
  virtual void withdraw(operation& pipelined_write) = 0;
  /// The deadline of a write begins; until then that of a read counts, if the request reads first.
  virtual void begin_write(const operation& from) = 0;
  /// Has hedge() called when what was asked at `since` takes long: as soon as that is unusual, or later.
  virtual void hedge_later(const operation& from, protocol::monotonic since, bool soon) = 0;
  /// Has on_reminder() called soon.
  virtual void remind(const operation& from) = 0;
  /// So much a read of this bucket has returned: what the next ones count for.
  virtual void note_read(bucket_id bucket, size_t bytes) = 0;

  /// Another one each time, in the whole process.
  static uint64_t new_moment();

  env_ptr env;
  request_port& port;
  request_peers peers;
  protocol::monotonic now; ///< Of the event that is being handled.
  uint64_t moment = 0;     ///< Of the answers that are being handled (protocol::read_mark).
  uint64_t gets = 0;       ///< Reads that clients have asked for.
};

class operation : public request_state {
public:
  operation(operation_context& context, request_state t) : request_state(std::move(t)), context_(context) {}
  virtual ~operation() = default;

  virtual void start() = 0;
  virtual void on_answer(node_id from, replica_answer answer) = 0;
  /// A new member has its first link.
  virtual void on_arrived(node_id node) = 0;
  /// What the node was asked is lost, and it will not be asked.
  virtual void on_lost(node_id node) = 0;
  virtual void on_repaired(const repair_done& /*ended*/) {}
  /// The owners of the partition have changed.
  virtual void on_ring() = 0;
  /// An answer takes long. @param soon a little longer than usual; else so long that the node may be gone.
  virtual void hedge(bool /*soon*/) {}
  virtual void on_reminder() {}
  /// It replies now, and is forgotten after that. One that has a primary gets another deadline if it does not reply.
  virtual void on_deadline() = 0;
  /// Asked when the deadline of a read has passed. True gives the read another timeout in place of on_deadline().
  virtual bool take_more_time() { return false; }

  /// It goes to the primary of its partition, and waits for the next one if need be.
  virtual bool has_primary() const { return false; }
  /// Has to begin anew, or to ask others, by this ring?
  virtual bool is_outdated(const protocol::ring& ring) const { return ring.since_of(partition) > epoch_; }

  virtual bool writing() const = 0;
  /// Which deadline counts: that of a write, or that of a read?
  virtual bool has_deadline_of_write() const { return writing(); }
  /// Is nothing to come after the reply?
  virtual bool done() const = 0;
  /// Tells answers to what it asks now from those to what it asked before.
  virtual uint8_t round() const = 0;
  /// The newest time that it has met or given, in a bucket with sessions.
  virtual timestamp latest() const { return 0; }
  /// Beside what is told of all requests.
  virtual void explain(explanation::fields& summary) const = 0;

  bool has_begun_to_write() const { return started && writing(); }
  bool may_ask(node_id node) const { return index_of(node) < nodes_.size(); }
  /// The node has answered, or will not.
  void settle_with(node_id node);
  void settle_with_all();
  /// What it has asked of other nodes so far, for an explanation that nobody has asked for.
  exchange_brief& exchanges() { return exchanges_; }
  const exchange_brief& exchanges() const { return exchanges_; }
  uint64_t epoch() const { return epoch_; }

protected:
  /// @param at of `nodes_`. @param again the same as before, in a further round.
  void ask(size_t at, replica_op op, bool again);
  bool owes(size_t at) const { return (outstanding_ >> at & 1) != 0; }
  /// None of the others may owe an answer.
  void set_nodes(std::vector<node_id> nodes);
  void keep_nodes(size_t count);
  void add_node(node_id node);
  size_t index_of(node_id node) const; ///< The number of nodes, if it is none of them.

  operation_context& context_;
  uint64_t epoch_ = 0;         // Of the ring that it goes by.
  std::vector<node_id> nodes_; // That it may ask.

private:
  void settle(size_t at);

  exchange_brief exchanges_;
  uint32_t outstanding_ = 0;  // Bit i: nodes_[i] owes an answer,
  std::vector<size_t> costs_; // to so many bytes.
};

/// How requests of one mode are served at one request table.
class request_mode {
public:
  virtual ~request_mode() = default;
  virtual std::unique_ptr<operation> begin(request_state t) = 0;
  /// The nodes of a partition and what each is for it, for EXPLAIN.
  virtual std::vector<explanation::fields> explain_nodes(const protocol::bucket& bucket, partition_id partition) = 0;
  virtual void count(std::map<std::string, uint64_t>& counters) const = 0;
};

} // namespace crema
