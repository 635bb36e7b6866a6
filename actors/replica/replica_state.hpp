// The state of a replica actor, shared by its source files. The actor is a thin shell around a shard: it turns messages
// into calls of the shard, and sends the answers as one batch per sender and flush. replica.cpp has the message
// handlers, and replica_jobs decides when their work runs.
#pragma once

#include "actors/interfaces.hpp"
#include "actors/link/batch_pieces.hpp"
#include "actors/link/kept_messages.hpp"
#include "actors/loop/loop_actor.hpp"
#include "actors/replica/paused_keys.hpp"
#include "actors/replica/replica_jobs.hpp"
#include "actors/replica/replica_links.hpp"
#include "actors/replica/shard.hpp"
#include "actors/stateful.hpp"
#include "base/tunable.hpp"

#include <functional>

namespace crema {

struct replica_state;
using replica_self = stateful<replica_state, loop_actor>*;

struct replica_state : private replica_jobs::host {
  using time_point = caf::actor_clock::time_point;

  static inline constexpr const char* name = "replica";
  /// A batch of answers is sent as soon as it reaches one of these limits. A slow link must carry it within a timeout.
  static constexpr protocol::tunable<size_t> answers_per_message_max{1024, 1, 4};
  static constexpr protocol::tunable<size_t> answer_bytes_per_message_max{size_t{512} << 10, 100, 1000};
  /// The interval of syncs while an urgent report waits for the disk.
  static constexpr std::chrono::milliseconds look_again{10};
  /// A flush that takes this long indicates a slow disk.
  static constexpr std::chrono::milliseconds flush_max{20};
  /// How long the replica stays off its lane after a slow flush, a cold read, a large message or a step of a catch-up.
  /// More such work is likely to follow, and the node's leases need the lane's connections.
  static constexpr std::chrono::seconds away_for{1};

  /// An actor that waits for answers.
  struct sender {
    caf::strong_actor_ptr to;
    answer_batch out;                          ///< The answers that have not been sent yet.
    uint16_t version = message_version_newest; ///< The message version of its last batch.
    node_id node{};
    bool takes_pieces = false; ///< The sender accepts large answers in pieces.
    size_t bytes = 0;          ///< The approximate size of `out`.
    size_t expected = 0;       ///< The approximate number of its unanswered operations.
  };

  explicit replica_state(replica_self self) : self_(self) {}

  env_ptr env;
  std::unique_ptr<shard> work;
  replica_jobs jobs{*this};
  paused_keys paused;
  settlement settled; ///< The newest settlement, which decides which tombstones can be removed.
  bool has_begun_settlement = false;
  uint64_t refused_late = 0; ///< The number of writes that were refused because of is_late().

  // Other actors.
  std::vector<sender> senders; ///< Indexed by the shard's `source`. Cleared by a flush that leaves nothing unanswered.
  answer_pieces pieces;
  kept_messages kept;
  replica_links links;
  caf::actor ring_manager;         ///< Null until the first ring arrives.
  caf::strong_actor_ptr report_to; ///< The actor that has requested the pending report.
  bool report_soon = false;        ///< The pending report is urgent.
  protocol::node_set held;         ///< As in held_sources.
  caf::actor_addr holder;          ///< The actor that takes their deltas.

  // Flushes and timers.
  bool flush_pending = false, reminder_pending = false;
  bool resumes_loaded = false;         ///< A job waits to resume the requests whose records have been loaded.
  bool ticks = false;                  ///< A primary_tick is scheduled.
  std::optional<time_point> next_tick; ///< When the next periodic sync is due.
  uint64_t synced_batches = 0;         ///< The value of shard::batches() at the last periodic sync.
  bool had_long_turn = false;          ///< Log messages have needed a long_turn, so the next flush leaves the lane.

  bool leaves = false; ///< The node is drained, so its primaries hand over their roles.
  bool stops = false;  ///< The replica accepts no more batches, and quits when its writes are on disk.

private:
  bool is_on_lane() const override;
  void leave_lane() override;
  void request_off_lane_turn() override;
  void request_background_turn() override;
  void request_flush() override;
  bool batch_has_room() override { return work->batch_has_room(); }
  bool make_room() override;
  bool is_between_slices() const override { return work->is_between_slices(); }
  void next_slice() override;

  replica_self self_;
};

// replica_batches.cpp: batches from coordinators and other replicas.
void on_batch(replica_self self, const caf::strong_actor_ptr& from, replica_batch& batch);
void on_log_batch(replica_self self, log_batch& x);
bool is_late(replica_self self, int64_t heard);

// replica_flush.cpp: writing, syncing and answering.
shard::answer_fn answers(replica_self self);
void want_flush(replica_self self);
void do_flush(replica_self self);
/// Work that the shard has put off because it needs the disk continues on another thread.
void leave_lane_if_cold(replica_self self);
void on_reminder(replica_self self);
void on_tick(replica_self self, storage::store& store);
void on_room(replica_self self, const std::string& error);
void on_synced(replica_self self, const std::string& error);
void stop(replica_self self);

/// Returns a callback for a thread of the store, which sends the outcome to this replica as a `Message`.
template <class Message>
std::function<void(storage::status)> told_by(replica_self self) {
  return [me = self->address()](const storage::status& outcome) {
    if (auto to = caf::actor_cast<caf::strong_actor_ptr>(me)) // The replica may have quit meanwhile.
      caf::anon_send(caf::actor_cast<caf::actor>(to), Message{outcome.error});
  };
}

} // namespace crema
