// Work on convergent keys that may take long: a pass over a large key, or a write with many members. One job at a time
// runs in slices. Between two slices the shard serves all reads, and the writes of all other vnodes.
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
  /// Beyond this, such requests are refused.
  static constexpr protocol::tunable<size_t> bytes_max{size_t{64} << 20, 1000, 20'000, protocol::limit_kind::overload};

  struct job {
    vnode_id vnode{};
    std::function<void(const answer_fn&)> work{}; ///< Runs on another thread, so it must not send. May be empty.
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
  /// Runs the job at once if the shard's owner would not call go_on().
  void add(job x, const answer_fn& answer);
  /// Runs jobs for about one slice. @pre The store is writable.
  void go_on(const answer_fn& answer);
  /// Runs all jobs to their ends if any of them has such a vnode.
  void finish_if(const std::function<bool(vnode_id)>& is_affected, const answer_fn& answer);

  bool empty() const { return jobs_.empty(); }
  bool is_full() const { return bytes_ > bytes_max(); }
  /// True if a write to the vnode has to become a job.
  bool holds(vnode_id id) const { return (is_paused_ && jobs_.front().vnode == id) || writes_.count(id) > 0; }

private:
  static constexpr size_t job_bytes = 512;
  bool run_slice(const answer_fn& answer);

  group_commit& commit_;
  std::function<lease_instant()> now_;
  std::deque<job> jobs_;
  std::map<vnode_id, size_t> writes_; // The number of jobs that are writes.
  size_t bytes_ = 0;
  bool is_paused_ = false;
  std::vector<std::pair<size_t, replica_answer>> answers_;
  std::optional<sliced_thread> thread_; // Last, because its destructor unwinds the paused job.
};

} // namespace crema
