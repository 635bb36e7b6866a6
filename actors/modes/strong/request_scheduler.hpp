// Decides when a client's request to a strong partition runs, so that no request stalls the other clients of the shard.
// It is the only caller of primary::try_run().
//
//            ┌───────────────── released, or first in its line ◀──────────────┐
//            ▼                                                                │
//   ──▶ tried inline ──▶ lease, record, lock, client, or too long ──▶ waiting_requests
//            │                                                                │ too long
//            ▼                                                                ▼
//          done ◀──────────────────────────────────────────────────── sliced_requests
//
// Invariants:
//   * A request runs only with a budget, and an attempt that is given up has no effect.
//   * A slice runs only while the request could also begin, so it is as if all of it happened in its last slice.
//   * Only short requests run beside a paused attempt. Its locks protect what it has read.
//   * A long request and those behind it outlast their deadlines only while their coordinators probe, work goes on,
//     and no copy of them has taken effect. So a reply is kept for as long as a copy can arrive.
#pragma once

#include "actors/modes/strong/held_partitions.hpp"
#include "actors/modes/strong/scheduler_answers.hpp"
#include "actors/modes/strong/sliced_requests.hpp"
#include "actors/modes/strong/transaction_service.hpp"
#include "commands/scripting/script_runner.hpp"
#include "protocol/modes/strong/primary/resent_requests.hpp"

#include <deque>

namespace crema {

/// The primary's answer, with the permission for the asking node to read by itself if it may.
replica_answer answer_of(protocol::strong::primary& primary, protocol::strong::answer x, lease_instant now);

class request_scheduler {
public:
  /// @param held outlives the scheduler.
  request_scheduler(shard_context context, held_partitions& held);

  void handle(size_t source, replica_op& op, const answer_fn& answer);
  /// Answers a read from committed data, if the primary can do so now.
  bool answer_at_once(size_t source, const replica_op& op, const answer_fn& answer);
  bool may_take_long(const replica_op& op) const;
  /// Carries out a script for the request that is running.
  /// @param scope as in script_runner::run().
  protocol::strong::reply run_script(const protocol::strong::arguments& args, protocol::strong::keyspace& keys,
                                     std::optional<uint64_t> scope);

  /// Handles a message from the primary of another partition, and runs the requests that have waited for it.
  void on_transaction(held_partition& x, const protocol::strong::log_message& m);
  transaction_service& transactions() { return transactions_; }
  const transaction_service& transactions() const { return transactions_; }

  /// True if go_on() has something to do.
  bool has_ready() const;
  /// Runs one slice of a long request, and some of those that wait. @pre the shard is off its lane.
  void go_on();
  /// As in own_partitions.
  bool has_loaded() const { return !loads_.empty() && loads_.front().records.have_ended(); }
  void resume_loaded();
  /// The time at which has_ready() or has_loaded() may become true without an event. The loading thread does not wake
  /// the shard.
  std::optional<lease_instant> poll_due() const;
  /// True while a request of the partition is between two slices.
  bool is_paused(vnode_id id) const { return sliced_.find(id) != nullptr; }
  /// The same, unless that request is an attempt, which has locks instead. Nothing else may change keys then.
  bool is_occupied(vnode_id id) const { return is_paused(id) && !held_.find(id)->primary()->home().is_running(); }
  bool has_sliced() const { return !sliced_.empty(); }
  /// Lets the requests go on that the primary has released. @pre x.primary() is not null.
  void release_attempts(held_partition& x);
  /// Gives up all requests of the partitions whose terms end. Their coordinators send them again.
  void cancel_if(const std::function<bool(vnode_id)>& term_ends);
  void on_time(const std::vector<held_partition*>& visited, lease_instant now);
  /// Sends the answers that no primary has given, and begins a new turn.
  void on_flush(const answer_fn& answer);
  bool owes_answers() const { return !waiting_.empty() || !sliced_.empty() || !answers_.empty(); }

  uint64_t requests() const { return ran_; }
  uint64_t follower_reads() const { return follower_reads_; }

private:
  using waiting_request = protocol::strong::waiting_request;
  using wait_reason = protocol::strong::wait_reason;
  using running = sliced_requests::running;
  struct load {
    protocol::strong::request_id by;
    vnode_id partition;
    storage::pending_loads records;
  };

  void admit(waiting_request request, held_partition& x, lease_instant now);
  void wait(waiting_request request, wait_reason reason);
  /// Runs the request, starts its slices, or lets it wait. @pre the partition is not occupied.
  void attempt(waiting_request request, held_partition& x, bool on_lane);
  sliced_requests::outcome try_inline(waiting_request& request, held_partition& x);
  sliced_requests::outcome try_run(const protocol::strong::client_command& command, held_partition& x,
                                   protocol::strong::request_budget& budget);
  /// Lets the long requests go on that have waited for a paused attempt, if that has ended its run.
  void release_deferred(vnode_id partition);
  void on_slice(std::unique_ptr<running> ended);
  void run_line(held_partition& x, bool on_lane);
  bool may_step(const held_partition& x, bool in_turn) const;
  /// Does the partition's work for attempts, as far as the time allows.
  void step_transactions(held_partition& x, bool in_turn);
  bool may_run_line(held_partition& x, bool on_lane, lease_instant now) const;
  /// False when the requests since the last flush have taken so long that the others have to wait for the next one.
  bool has_time(lease_instant now);
  std::optional<lease_instant>& turn_began() { return context_.is_between_slices() ? reads_began_ : turn_began_; }

  /// Ends the request if it is killed, over its limit or given up. @returns false if it has ended.
  bool review(running& x, lease_instant now);
  /// Refuses the requests that wait for a script that has become busy.
  void refuse_behind(const running& x, lease_instant now);
  bool may_resume(const running& x, lease_instant now) const;
  bool is_given_up(const running& x, lease_instant now) const;

  void follower_read(size_t source, const replica_op& op, held_partition& x, const answer_fn& answer);
  /// @returns whether the primary has answered, with what is committed already.
  /// @param loads receives the loads of the records for whose lack it has not.
  bool read_committed(const protocol::strong::client_command& command, held_partition& x, lease_instant now,
                      const answer_fn& answer, storage::pending_loads& loads);

  shard_context context_;
  held_partitions& held_;
  transaction_service transactions_{context_, held_};
  protocol::strong::resent_requests resent_;
  protocol::strong::waiting_requests waiting_;
  std::deque<load> loads_; // In the order in which the store begins to load their records.
  scheduler_answers answers_{context_, held_, waiting_, sliced_};
  script_runner scripts_;
  std::optional<lease_instant> turn_began_,
      reads_began_;                           // Reads between the slices of a long_turn have their own time.
  std::optional<lease_instant> inline_since_; // Set while a request runs inline.
  vnode_id last_line_{}, last_slice_{};       // Partitions take turns.
  uint64_t ran_ = 0, follower_reads_ = 0;
  sliced_requests sliced_; // Last, because paused requests refer to all the rest.
};

} // namespace crema
