// The work of the source's primary in a sharding job (docs/internals/sharding.md). It sends the backlogs of its feed,
// slows writers down if they outrun the copy, and at the end freezes the partition and asks for the switch.
//
//   copying ──▶ closing ──▶ frozen ──▶ switching
//      ▲        no read     no requests    │
//      │        permits        │ too long  │ too long, and another epoch has voided the proposal
//      └───────────────────────┴───────────┘
//
// Invariant: when the switch is asked for, the target has committed all that the source has, and until another epoch
// is known, no replica of the source answers a read or runs a write.
#pragma once

#include "protocol/modes/strong/sharding/copy_feed.hpp"
#include "protocol/topology/sharding_job.hpp"

#include <functional>

namespace crema::protocol::strong {

class copy_source {
public:
  /// Sets the batch's term, and sends it to the primary of this partition of the target.
  using send_fn = std::function<void(partition_id shard, copy_batch& batch)>;

  /// The state of the source's primary.
  struct facts {
    bool serves = false, has_garbage = false;
    bool is_committed = false; ///< All its changes are.
    std::optional<partition_counts> counts{};
  };

  copy_source(replica_parts& replica, const sharding_order& order, lease_instant now);

  bucket_id target() const { return order_.target; }
  void on_ring(const sharding_order& order, lease_instant now);
  /// See copy_feed::on_entry.
  void on_entry(const log_entry& entry, page_round& pages);
  void on_answer(const copy_answer& x);

  /// Moves between the phases. Call it after every other event, and at each tick.
  void advance(const facts& primary, lease_instant now);
  bool has_work(lease_instant now) const;
  /// Reads and sends some batches. @pre the store has written all entries.
  void step(bool has_garbage, lease_instant now, const send_fn& send);

  bool withholds_permits() const { return phase_ != phase::copying; }
  bool holds_requests() const { return phase_ >= phase::frozen || slows_writers_; }
  /// True while a request that renames a collection has to wait. Otherwise renames could undo the copy for ever.
  bool holds_moves() const;
  /// The epoch that the job waits for, if any.
  std::optional<sharding_step> wanted_step() const;

private:
  enum class phase : uint8_t { copying, closing, frozen, switching };

  struct shard_state {
    std::optional<copy_backlog::taken> in_flight;
    uint64_t batches = 0, answered = 0; // The numbers of the last batch that was built, and that was committed.
    uint64_t awaited = 0;               // The freeze waits for this batch, which is sent even if it is empty.
    lease_instant first_sent{}, resend_at{};
    partition_counts counts;
  };

  bool is_active() const { return !order_.paused && !given_up_; }
  bool may_scan() const { return (copy_credit_ > 0 || feed_.is_outrun()) && feed_.may_scan(); }
  bool has_next_batch(size_t shard) const;
  size_t send_batch(size_t shard, lease_instant now, const send_fn& send);
  void pace(lease_instant now);
  bool is_nearly_copied(const facts& primary) const;
  bool is_copied(const facts& primary) const;
  bool all_have_answered() const;
  void lift_freeze(lease_instant now);
  void give_up(sharding_step::kind how, std::string why);

  replica_parts& replica_;
  sharding_order order_;
  copy_feed feed_;
  std::vector<shard_state> shards_;
  size_t next_shard_ = 0, weight_in_flight_ = 0;
  phase phase_ = phase::copying;
  lease_instant phase_ends_{}; // The earliest end of copying and closing, and the latest of the freeze.
  std::chrono::milliseconds freeze_time_;
  std::optional<sharding_step> given_up_;
  int64_t copy_credit_ = 0;  // The bytes that the scan and whole trees may read now.
  int64_t write_credit_ = 0; // The weight that clients may add while the backlog is long.
  lease_instant credited_at_;
  bool slows_writers_ = false, slows_moves_ = false;
};

} // namespace crema::protocol::strong
