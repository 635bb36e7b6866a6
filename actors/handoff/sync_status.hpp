// Reports incomplete vnodes to the root actor and in the log, and gathers the statistics of anti-entropy.
#pragma once

#include "actors/handoff/sync_sessions.hpp"

namespace crema {

class sync_status {
public:
  static constexpr std::chrono::seconds progress_interval{5}, missed_interval{30};

  sync_status(const sync_context& context, const sync_rounds& rounds, const sync_sessions& sessions)
      : ctx_(context), rounds_(rounds), sessions_(sessions) {}
  /// @param root is told how many vnodes are not complete.
  void start(caf::actor root) {
    root_ = std::move(root);
    missed_since_ = ctx_.now();
  }

  void tell_incomplete();
  /// True if all vnodes were complete at the last report to the root.
  bool all_complete() const { return incomplete_ == 0; }
  /// Logs the progress of refills, at intervals.
  void tell_progress();
  /// Logs which absent members the incomplete vnodes wait for.
  void tell_who_is_missed();
  /// The statistics, without the counters of the other parts of anti-entropy.
  stats statistics() const;

private:
  size_t incomplete() const;

  const sync_context& ctx_;
  const sync_rounds& rounds_;
  const sync_sessions& sessions_;
  caf::actor root_;
  size_t incomplete_ = SIZE_MAX, beginning_ = SIZE_MAX; // As last told to the root.
  sync_context::time_point progress_told_, missed_since_;
};

} // namespace crema
