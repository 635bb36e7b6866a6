// Decides when a client's request to a strong partition runs, so that no request stalls the other clients of the shard.
//
// A request is first tried inline. If it needs a record that is not in memory, it is put aside while a thread of the
// store loads the record, and is then tried again. If it takes long, or was put aside too often, it runs in slices
// (sliced_requests.hpp). An attempt that is given up has no effect.
#pragma once

#include "actors/modes/strong/held_partitions.hpp"
#include "actors/modes/strong/sliced_requests.hpp"
#include "commands/scripting/script_runner.hpp"
#include "protocol/modes/strong/resent_requests.hpp"

namespace crema {

/// The primary's answer, with the permission for the asking node to read by itself if it may.
replica_answer answer_of(protocol::strong::primary& primary, protocol::strong::answer x, protocol::monotonic now);

class request_scheduler {
public:
  /// @param held outlives the scheduler.
  request_scheduler(shard_context context, held_partitions& held);

  void handle(size_t source, replica_op& op, const answer_fn& answer);
  /// Answers a read from committed data, if the primary can do so now.
  bool answer_at_once(size_t source, const replica_op& op, const answer_fn& answer);
  bool may_take_long(const replica_op& op) const {
    return protocol::strong::may_take_long(op.data, [this](auto script) { return scripts_.is_slow(script); });
  }
  /// Carries out a script for the request that is running.
  protocol::strong::reply run_script(const protocol::strong::arguments& args, protocol::strong::keyspace& keys);

  /// True if go_on() has something to do.
  bool has_ready() const { return !sliced_.empty() || has_loaded(); }
  void go_on(const answer_fn& answer);
  /// The time at which to look for loaded records again. The loading thread does not wake the shard.
  std::optional<protocol::monotonic> poll_due() const;
  /// True while a request of the partition is between two slices. Nothing else may change its keys then.
  bool is_paused(vnode_id id) const { return sliced_.is_paused(id); }
  /// Gives up the sliced request of a partition and the requests behind it. Their coordinators send them again.
  void cancel(vnode_id id, const char* why);
  void refuse_cancelled(const answer_fn& answer);
  bool owes_answers() const { return !cold_.empty() || !sliced_.empty() || !cancelled_.empty(); }
  void on_time(protocol::monotonic now);

  uint64_t requests() const { return ran_; }
  uint64_t follower_reads() const { return follower_reads_; }

private:
  struct pending : sliced_requests::waiting {
    unsigned loads = 0;               // How often it was put aside.
    std::shared_future<void> loading; // The record that it waits for.
    bool is_loaded() const { return loading.wait_for(std::chrono::seconds{0}) == std::future_status::ready; }
  };

  /// @param on_lane others wait meanwhile.
  void serve(pending request, bool on_lane, const answer_fn& answer);
  /// @pre nothing of the partition is paused.
  void run(pending request, protocol::strong::request what, held_partition& x, bool on_lane, const answer_fn& answer);
  /// @returns false if the request takes too long, and has done nothing.
  bool run_inline(pending& request, const protocol::strong::request& what, held_partition& x);
  void carry_out(protocol::strong::asker from, uint64_t client, uint64_t number, const protocol::strong::request& what,
                 held_partition& x, protocol::monotonic now, protocol::strong::request_budget& budget);
  void run_loaded(protocol::monotonic now, const answer_fn& answer);
  bool has_loaded() const;
  void forget_copies_of(const replica_op& op);
  /// Answers as an owner that is not the primary, if it can.
  void follower_read(size_t source, const replica_op& op, held_partition& x, const answer_fn& answer);
  /// @returns whether the primary has answered, with what is committed already.
  bool read_committed(size_t source, const replica_op& op, const protocol::strong::request& what, held_partition& x,
                      const answer_fn& answer);

  shard_context context_;
  held_partitions& held_;
  protocol::strong::resent_requests resent_;
  script_runner scripts_;
  std::optional<protocol::monotonic> inline_since_; // Set while a request runs inline.
  uint64_t ran_ = 0, follower_reads_ = 0;
  std::vector<pending> cold_;                    // These wait for a record.
  std::vector<std::pair<sliced_requests::waiting, const char*>> cancelled_; // Refused with the next answers, and why.
  sliced_requests sliced_; // Last, because paused requests refer to all the rest.
};

} // namespace crema
