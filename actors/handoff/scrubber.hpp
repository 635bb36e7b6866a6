// A scrub checks that owners hold what their clocks say. This node takes the vnodes of which it is the first complete
// owner, or the primary, one after another. scrubber.cpp schedules the job, and scrubber_ranges.cpp sends the requests
// of each comparison (protocol/sync/scrub_comparison.hpp).
#pragma once

#include "actors/handoff/sync_context.hpp"
#include "protocol/sync/scrub_comparison.hpp"
#include "protocol/sync/upgrade_scrub.hpp"

#include <nlohmann/json_fwd.hpp>

#include <deque>

namespace crema {

class scrubber {
public:
  static constexpr uint32_t scrub_keys_max = 1024, scrub_bytes_max = 128 * 1024; ///< The size of one range.
  /// A scheduled scrub takes this fraction of the budget.
  static constexpr uint32_t scrub_by_itself_share = 8;
  static constexpr std::chrono::minutes scrub_remains{2};  ///< A value that expires this soon counts as expired.
  static constexpr std::chrono::minutes scrub_first{10};   ///< The earliest scrub after a start.
  static constexpr std::chrono::hours scrub_noted{1};      ///< A new directory counts as scrubbed at this age.
  static constexpr std::chrono::hours scrub_postponed{24}; ///< The longest wait for members that are down.
  /// No scheduled scrub replaces the result of a requested one for this long, because clients poll for it.
  static constexpr std::chrono::seconds scrub_result_kept{5};

  explicit scrubber(sync_context& context) : ctx_(context) {}
  void start(const handoff_memory& memory);

  /// Starts, pauses, resumes or cancels a scrub, and tells its progress.
  void answer_repair(const repair_query& query);
  void begin_scrub_if_due();
  void count(std::map<std::string, uint64_t>& counters) const;

private:
  /// The scrub of this node that runs, or the last one since its start.
  struct scrub_job {
    uint64_t id = 0; ///< Counts from 1; 0: there was none.
    bool running = false;
    bool paused = false;
    bool cancelled = false;
    bool by_itself = false; ///< Started by the schedule, not by an operator.
    std::optional<bucket_id> bucket;
    std::optional<partition_id> partition;
    std::deque<vnode_id> due; ///< The vnodes that follow `now`.
    vnode_id now;
    std::function<void()> rest; ///< The continuation of a paused scrub.
    uint64_t vnodes = 0, vnodes_done = 0;
    uint64_t partial = 0; ///< Not compared with all owners, or not to the end.
    uint64_t keys = 0, differences = 0, repaired = 0, busy = 0;
    bool only_primaries = false; ///< The scrub after an upgrade, which covers only strong partitions.
    bool whole() const { return !bucket && !partition && !only_primaries; }
  };
  struct vnode_scrub;
  using scrub_ptr = std::shared_ptr<vnode_scrub>;
  using step = protocol::scrub_comparison::step;

  void note_scrubbed();
  void end_scrub(bool cancelled);
  void begin_scrub(const repair_order& order, bool by_itself, bool only_primaries);
  nlohmann::json progress();
  std::string carry_out(const repair_order& order);
  bool is_upgraded_and_in_sync();
  void resume();
  std::string place(vnode_id id) const;

  void next_vnode();
  void finish_vnode(const scrub_ptr& x);
  bool is_current(const scrub_ptr& x) const;
  void go_on(const scrub_ptr& x, std::function<void()> next);
  void perform(const scrub_ptr& x, step next);
  template <class Reply, class Request>
  void ask(const scrub_ptr& x, std::vector<std::pair<size_t, Request>> requests,
           const std::function<std::string(size_t owner, const Reply&)>& check,
           const std::function<void(std::vector<Reply>)>& next);
  void leave_out(const scrub_ptr& x, const std::map<size_t, std::string>& failed);
  void ask_for_hashes(const scrub_ptr& x, step which);
  void ask_for_objects(const scrub_ptr& x);
  void send_repairs(const scrub_ptr& x);
  void compare_at_primary(const scrub_ptr& x, const std::string& after, size_t tries);
  void end_range(const scrub_ptr& x, const protocol::range_outcome& outcome);
  std::chrono::milliseconds between_readings(size_t tries) const;

  sync_context& ctx_;
  scrub_job job_;
  std::optional<uint64_t> scrubbed_ms_; // When the last scrub ended, by the wall clock. It is persisted.
  sync_context::time_point begun_, result_kept_until_;
  std::optional<sync_context::time_point> scrub_due_; // Nothing: scrubs run only on request.
  protocol::upgrade_scrub gap_scrub_;
  uint64_t scrub_keys_ = 0, scrub_ranges_ = 0, scrub_differences_ = 0, scrub_repaired_ = 0, scrub_busy_ = 0;
  uint64_t scrub_errors_ = 0, bytes_scrubbed_ = 0;
};

} // namespace crema
