// The coordinator's requests in flight. The table admits each request, creates the operation of its bucket's mode
// (operation.hpp), and passes it answers, hedges and deadlines. Events enter through the on_... functions, and effects
// leave through request_port. The actor around the table (coordinator.cpp) supplies the time and batches the messages.
//
// Invariants:
// - Every request gets exactly one reply.
// - Memory is bounded. Beyond `active_bytes_max` requests wait in order of arrival, and beyond `waiting_bytes_max` or
//   `requests_max` they are refused as busy.
#pragma once

#include "actors/coordinator/explain_pace.hpp"
#include "actors/coordinator/operation.hpp"
#include "base/tunable.hpp"
#include "protocol/sizes/request_rates.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <array>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace crema {

class request_table final : operation_context {
public:
  static constexpr protocol::tunable<size_t> requests_max{
      100'000, 4, 12, protocol::limit_kind::overload}; ///< The requests in flight; more are refused as busy.
  /// The total size of running requests; further ones wait. A read counts with its expected result.
  static constexpr protocol::tunable<size_t> active_bytes_max{size_t{32} << 20, 200, 2000,
                                                              protocol::limit_kind::overload};
  static constexpr protocol::tunable<size_t> waiting_bytes_max{
      size_t{256} << 20, 200, 2000, protocol::limit_kind::overload}; ///< The total size of waiting requests.
  static constexpr std::chrono::milliseconds patience_min{4};        ///< The shortest wait before a hedge.
  static constexpr std::chrono::milliseconds reminder_delay{4};      ///< Batching adds up to 1 ms.

  request_table(const env_ptr& env, request_port& port, protocol::monotonic now = {});
  ~request_table() override;

  /// Continues the requests whose owners have changed under the new ring. Operations that the port already has belong
  /// to the old ring.
  void on_ring(protocol::ring_ptr ring);
  /// Records that `node` refuses requests of older epochs, even after a crash.
  void on_epoch(node_id node, uint64_t epoch) { peers.on_epoch(node, epoch); }
  void on_version(node_id node, uint16_t version) { peers.on_version(node, version); }
  void on_route(node_id node, bool relayed) { peers.on_route(node, relayed); }
  void on_round_trip(node_id node, protocol::monotonic took) { peers.on_round_trip(node, took); }
  /// A drained node is asked last.
  void on_pace(node_id node, bool is_slow, bool is_unfit) { peers.on_pace(node, is_slow, is_unfit); }
  void on_drain(node_id node, bool drained) { peers.on_drain(node, drained); }
  /// A node is `usable` while it is linked and up. When it becomes unusable, its pending answers count as lost.
  /// Requests that need a new member wait for its first link.
  void on_node(node_id node, bool usable, std::string why, link_loss loss = link_loss::other);
  void on_request(const std::shared_ptr<reply_sink>& sink, client_request request, protocol::monotonic now);
  /// The answers that follow come from one flush of one replica.
  void begin_answers() { moment = new_moment(); }
  void on_answer(node_id from, replica_answer answer, protocol::monotonic now);
  /// See operation::on_sending(). @param request as in the replica_op.
  bool on_sending(uint64_t request);
  void on_repaired(const repair_done& ended, protocol::monotonic now);
  /// Runs the deadlines, hedges and reminders that are due.
  void on_time(protocol::monotonic now);

  const request_peers& nodes() const { return peers; }
  /// Ends a batch of requests. The next batch prefers other nodes, which spreads the load.
  void next_turn() { peers.next_turn(); }
  /// Returns the clients' load and latency since the last call.
  foreground_load take_load() { return std::exchange(load_, {}); }
  /// Looks at every request.
  bool has_large_request() const;
  bool idle() const { return pending_.empty() && chains_.empty(); }
  /// The time of the next reminder. The caller must call on_time() then, in addition to its regular ticks.
  std::optional<protocol::monotonic> next_reminder();
  std::map<std::string, uint64_t> counters() const;
  std::vector<stats::waiting_request> oldest_waiting() const;
  const protocol::request_rates& rates() const { return rates_; }

private:
  struct due {
    protocol::monotonic at;
    uint64_t id;
  };

  void reply(operation& from, client_reply r) override;
  void reply_failure(operation& from, failure what) override;
  void withdraw(operation& pipelined_write) override;
  void move_to_successor(operation& from) override;
  void begin_write(const operation& from) override;
  void hedge_later(const operation& from, protocol::monotonic since, bool soon) override;
  void remind(const operation& from) override;
  void note_read(bucket_id bucket, size_t bytes) override;

  request_mode& mode_of(const protocol::bucket& bucket) { return *modes_[static_cast<size_t>(bucket.mode)]; }
  partition_id partition_of(const client_request& request, const protocol::bucket& bucket) const;
  void count(const client_request& request);
  void admit(const std::shared_ptr<reply_sink>& sink, client_request request, const chain_link& link);
  /// Replies with an error to a request that was not admitted.
  void turn_away(const std::shared_ptr<reply_sink>& sink, const client_request& request, const chain_link& link,
                 errc why, std::string text);
  /// Starts the next write of each chain that is due, and the pipelined writes behind it.
  void start_chains();
  void tell_chain(const chain_link& link, const client_reply& r);
  void start(operation& x);
  /// Starts waiting requests while `active_bytes_max` allows.
  void start_waiting();
  /// Releases the weight of a request that has been answered.
  void leave(operation& x);
  size_t weight_of(const operation& x) const;
  /// Calls `tell` for each operation that may ask the node.
  template <class Tell>
  void tell_operations_of(node_id node, Tell tell);
  void lose(node_id node);
  void end(uint64_t id, errc why, std::string text);
  void pass_hedges(std::deque<due>& queue, bool soon);
  void pass_reminders();
  void add_write_deadline(uint64_t id, protocol::monotonic start);
  void pass_deadlines();
  /// Destroys the operation if it has no work left.
  void settle(uint64_t id);
  /// Returns null unless the client asked for an explanation, or the request failed or was slow.
  std::shared_ptr<const explanation> explain(const operation& x, errc status);

  std::array<std::unique_ptr<request_mode>, protocol::bucket_modes.size()> modes_;
  boost::unordered_flat_map<uint64_t, std::unique_ptr<operation>> pending_;
  uint64_t next_id_ = 1;
  std::deque<uint64_t> waiting_;
  std::deque<std::shared_ptr<write_chain>> chains_; // Chains whose next write may be ready to start.
  size_t waiting_bytes_ = 0;
  size_t active_bytes_ = 0;
  /// The expected result size of each bucket's next read. It rises at once with a large result, and falls slowly.
  std::map<bucket_id, size_t> read_bytes_expected_;
  foreground_load load_;
  protocol::request_rates rates_;
  explain_pace explains_;
  // Ids in the order of their deadlines. Each kind has one timeout, so a timeout that starts now goes to the end.
  std::deque<due> read_deadlines_, write_deadlines_, primary_deadlines_, hedges_, late_hedges_, reminders_;
  protocol::monotonic patience_; // How long a read waits before it asks another owner as well.
  protocol::monotonic compared_at_{};
  // Counters since the start. Each request is one of the first four or of `gets`, and one of `requests_`.
  uint64_t puts_ = 0, removes_ = 0, strong_reads_ = 0, strong_writes_ = 0;
  uint64_t requests_ = 0, failures_ = 0, stray_answers_ = 0;
};

} // namespace crema
