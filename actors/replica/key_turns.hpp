// Work on convergent keys that may take long: a pass over a large key, or a write with many members. Jobs run in
// slices. Those of one bucket run in order, and buckets take turns. Between two slices the shard serves all reads, and
// the writes of all other vnodes.
//
// Invariant: nothing else changes the vnode of a paused job. A job pauses only where the batch holds all or none of the
// effects of each write (base/pacing.hpp).
#pragma once

#include "actors/replica/group_commit.hpp"
#include "base/pacing.hpp"
#include "base/work_limit.hpp"
#include "commands/scripting/sliced_thread.hpp"

#include <deque>

namespace crema {

class key_turns {
public:
  /// A request that needs more work than this is given up, and becomes a job.
  static constexpr protocol::tunable<uint64_t> quick_units_max{2'000'000, 1, 40'000};
  /// Beyond this, such requests are refused, except in buckets that hold little of it.
  static constexpr protocol::tunable<size_t> bytes_max{size_t{64} << 20, 1000, 20'000, protocol::limit_kind::overload};

  struct job {
    vnode_id vnode{};
    std::function<void(const answer_fn&)> work{}; ///< Runs on another thread, so it must not send.
    std::function<void()> then{};                 ///< Runs afterwards on the actor's thread. May be empty.
    size_t bytes = 0;
    bool is_write = false; ///< Later writes to the vnode must not overtake it.
  };

  key_turns(group_commit& commit, std::function<lease_instant()> now) : commit_(commit), now_(std::move(now)) {}

  /// Runs `work` unless it takes long. @returns false if it was given up, before the effects of its last write.
  template <class Work>
  [[nodiscard]] static bool try_quickly(const Work& work) {
    auto paced = [&work](work_meter& limit) {
      pacing scope{&limit};
      work();
    };
    return within_work_limit(paced, quick_units_max());
  }
  /// Makes try_quickly() give up, because its work is about to wait for the disk. In a job this only ends the slice.
  static void end_quick_try() { pacing::charge(quick_units_max() + work_meter::step_units); }
  /// Runs the job at once if the shard's owner would not call go_on().
  void add(job x, const answer_fn& answer);
  /// Runs `work` on the actor's thread, after all earlier jobs and while none is paused. Later jobs may overtake it.
  void run_between(std::function<void()> work);
  /// Runs jobs for about one slice. @pre The store is writable.
  void go_on(const answer_fn& answer);
  /// Runs all jobs to their ends if any of them has such a vnode.
  void finish_if(const std::function<bool(vnode_id)>& is_affected, const answer_fn& answer);

  bool empty() const { return lines_.empty() && between_.empty(); }
  bool is_full(bucket_id bucket) const;
  /// True if a write to the vnode has to become a job.
  bool holds(vnode_id id) const;

private:
  static constexpr size_t job_bytes = 512;
  /// Each paused job has a thread. Further buckets wait until one of these jobs ends.
  static constexpr size_t paused_max = 8;

  struct line {
    std::deque<std::pair<uint64_t, job>> jobs; // With their numbers. Never empty.
    size_t bytes = 0;
    std::unique_ptr<sliced_thread>
        thread; // Set while the first job runs. Last, because its destructor unwinds the job.
  };

  bool take_turn(const answer_fn& answer);
  bool run_slice(line& at, const answer_fn& answer);
  void end_job(bucket_id bucket);

  group_commit& commit_;
  std::function<lease_instant()> now_;
  std::deque<std::pair<uint64_t, std::function<void()>>> between_; // With the number of the last earlier job.
  std::map<vnode_id, size_t> writes_;                              // The number of jobs that are writes.
  uint64_t added_ = 0, ended_ = 0;
  size_t bytes_ = 0;
  bucket_id last_served_{};
  std::vector<std::pair<size_t, replica_answer>> answers_;
  std::unique_ptr<sliced_thread> idle_thread_;
  std::map<bucket_id, line> lines_; // Last, because paused jobs use the other members.
};

} // namespace crema
