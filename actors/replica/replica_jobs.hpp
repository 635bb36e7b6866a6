// The scheduler of a replica. It holds all work that cannot run yet, and decides when that work runs.
//
// Order: jobs that wait for the same thing run in the order of their arrival. A job that does not need that thing
// overtakes them, so reads go on while writes wait.
//
//   a job waits for       and runs
//   --------------------  ---------------------------------------------------------------------------------------------
//   another thread        behind the messages in the mailbox, with all other such jobs. If the replica has already left
//                         its lane, a new job runs at once, ahead of them. Log messages do not: they keep their order.
//   a writable store      when the write stall or the long_turn has ended. No later write overtakes it.
//   the end of long_turn  after the turn's last slice, before the waiting writes.
//   a background turn     off the lane and with a writable store. Each turn runs one job, behind the messages in the
//                         mailbox, so requests are served between two jobs.
//   a newer ring          when any ring is adopted: first the requests, then the log messages.
//   the end of a pause    when the paused_keys are released.
//
// A job that can run at once is called in place. It is not copied, and nothing is allocated for it.
#pragma once

#include "base/tunable.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

namespace crema {

/// The conditions that a job can wait for.
enum class needs : uint8_t {
  off_lane = 1,       ///< The job may take long, and would delay all other users of the lane.
  writable_store = 2, ///< The job may write.
  no_long_turn = 4,   ///< The job changes state that a paused long_turn relies on. Cannot be combined with the others.
};

constexpr needs operator|(needs a, needs b) {
  return static_cast<needs>(static_cast<uint8_t>(a) | static_cast<uint8_t>(b));
}

class replica_jobs {
public:
  using job = std::function<void()>;

  /// The actor and its shard, as the scheduler sees them.
  class host {
  public:
    virtual ~host() = default;
    virtual bool is_on_lane() const = 0;
    /// Makes another thread handle the following messages.
    virtual void leave_lane() = 0;
    /// These two ask for a call of on_off_lane_turn() or on_background_turn(), behind the messages in the mailbox.
    virtual void request_off_lane_turn() = 0;
    virtual void request_background_turn() = 0;
    virtual void request_flush() = 0;
    /// See shard for these four.
    virtual bool batch_has_room() = 0;
    virtual bool make_room() = 0;
    virtual bool is_between_slices() const = 0;
    virtual void next_slice() = 0;
  };

  /// Background work that proceeds in steps. At most one step of each chore waits.
  enum class chore : uint8_t { resume_paused = 1, remove_tombstones = 2, empty_expired = 4 };

  /// Beyond this, the oldest requests that wait for a ring are dropped. They fail at their deadlines.
  static constexpr protocol::tunable<size_t> early_request_bytes_max{size_t{32} << 20, 100, 1000,
                                                                     protocol::limit_kind::overload};
  /// Beyond this, all log messages that wait for a ring are dropped. Their senders notice the loss.
  static constexpr protocol::tunable<size_t> early_log_bytes_max{size_t{64} << 20, 100, 2000,
                                                                 protocol::limit_kind::overload};

  explicit replica_jobs(host& replica) : host_(replica) {}

  /// Runs `work` as soon as its needs are met.
  template <needs What, class Job>
  void run(Job&& work) {
    if constexpr (What == needs::off_lane) {
      host_.is_on_lane() ? queue_off_lane(std::forward<Job>(work)) : work();
    } else if constexpr (What == needs::writable_store) {
      has_waiting_writes() || !host_.make_room() ? queue_write(std::forward<Job>(work)) : work();
    } else if constexpr (What == needs::no_long_turn) {
      host_.is_between_slices() ? after_long_turn_.push_back(std::forward<Job>(work)) : work();
    } else {
      static_assert(What == (needs::off_lane | needs::writable_store));
      host_.is_on_lane() ? queue_off_lane_write(std::forward<Job>(work))
                         : run<needs::writable_store>(std::forward<Job>(work));
    }
  }

  /// Runs the handler of a batch of log messages, after all earlier ones. The shard's batch is not written first while
  /// it has room, so that the entries of all primaries share one write.
  template <class Job>
  void run_log_messages(bool is_large, Job&& handle) {
    if ((is_large && host_.is_on_lane()) || !off_lane_.empty())
      queue_off_lane_write(std::forward<Job>(handle));
    else if (!has_waiting_writes() && host_.batch_has_room())
      handle();
    else
      run<needs::writable_store>(std::forward<Job>(handle));
  }

  /// Queues writes that may need several attempts, because the store can stall between them. `attempt` returns true
  /// when all are done, and keeps its place until then.
  void wait_for_store(std::function<bool()> attempt) { writes_.push_back(std::move(attempt)); }
  bool has_waiting_writes() const { return !writes_.empty(); }
  /// Makes the next attempt on another thread, and requests a flush there.
  void retry_writes_off_lane() {
    queue_off_lane([this] { on_store_writable(); });
  }

  void run_in_background(job work);
  /// Runs `step` in the background, unless a step of this chore already waits.
  template <chore Which, class Job>
  void run_chore(Job step) {
    if (is_waiting(Which))
      return;
    chores_ |= static_cast<unsigned>(Which);
    run_in_background([this, step] {
      chores_ &= ~static_cast<unsigned>(Which);
      step();
    });
  }
  bool is_waiting(chore which) const { return (chores_ & static_cast<unsigned>(which)) != 0; }

  void hold_early_requests(size_t bytes, job handle);
  void hold_early_log_messages(size_t bytes, job handle);
  /// True if further log messages must be held too, whatever their ring, to keep their order.
  bool has_early_log_messages() const { return !early_log_.jobs.empty(); }
  void hold_paused_writes(job handle) { paused_.push_back(std::move(handle)); }

  /// Schedules the next slice of the shard's long_turn, off the lane, unless it is scheduled already.
  void request_slice();
  /// True while the replica must not return to its lane.
  bool keeps_off_lane() const { return !background_.empty() || !off_lane_.empty() || has_waiting_writes(); }

  void on_off_lane_turn();
  void on_background_turn();
  void on_store_writable();
  void on_ring_adopted();
  void on_pause_ended();
  /// Runs all background jobs now, because other actors wait for their replies. Drops the jobs that these add.
  void on_stop();

private:
  struct early_jobs {
    std::deque<std::pair<size_t, job>> jobs; // Each with its size in bytes.
    size_t bytes = 0;
  };

  void queue_off_lane(job work);
  template <class Job>
  void queue_off_lane_write(Job&& work) {
    queue_off_lane([this, later = std::forward<Job>(work)]() mutable { run<needs::writable_store>(std::move(later)); });
  }
  template <class Job>
  void queue_write(Job&& work) {
    wait_for_store([this, later = std::forward<Job>(work)]() mutable {
      auto has_room = host_.make_room();
      if (has_room)
        later();
      return has_room;
    });
    if (host_.is_between_slices()) // make_room() may have begun a long turn.
      request_slice();
  }
  void request_background_turn();

  host& host_;
  std::vector<job> off_lane_, paused_;
  std::deque<std::function<bool()>> writes_;
  std::deque<job> after_long_turn_, background_;
  early_jobs early_requests_, early_log_;
  unsigned chores_ = 0; // The bits of the chores that have a step in background_.
  bool is_background_turn_requested_ = false, is_slice_requested_ = false;
};

} // namespace crema
