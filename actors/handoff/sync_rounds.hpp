// Rounds: the shards of this node report what they have on disk, and the peers are told.
#pragma once

#include "actors/handoff/sync_context.hpp"
#include "base/tunable.hpp"

namespace crema {

class sync_rounds {
public:
  static constexpr protocol::tunable<size_t> notes_bytes_max{size_t{256} << 10, 200, 2000};
  static constexpr std::chrono::milliseconds hurry_interval{50};

  /// This node's background work, as a sync_state reports it.
  struct activity {
    bool moves = false; ///< It moves data.
    bool waits = false; ///< It has a stuck page or held writes, so old writes may still be applied.
  };

  explicit sync_rounds(sync_context& context) : ctx_(context) {}
  void start(protocol::known_directories directories);

  /// Begins a round. If one is in progress, the next follows it at once.
  /// @param soon the result is urgent, so the disk is synced now and not at the next interval.
  void ask_for_reports(bool soon = true);
  /// Passes a report to the planner.
  void on_report(shard_report& report);
  /// Counts a report. @returns true if it ends the round; the peers are then to be told, and next_if_wanted() called.
  bool end_if_last();
  void next_if_wanted();
  bool is_in_progress() const { return reports_due_ > 0; }
  /// Sends a peer what has changed, in messages of about notes_bytes_max. The last one has the times.
  void tell(node_id node, const sync_context::peer& to, activity own, std::string absences);
  /// Asks peers for an early round, if a vnode cannot become complete without their next report.
  void hurry_peers();
  void restart_numbers(node_id node) { sent_.erase(node); }

  /// Persists the data directory of a node if it is the first one that this node meets.
  void note_directory(node_id node, uint64_t directory);
  bool all_shards_reported() const;
  /// The epoch that the shards knew in the last round that ended.
  uint64_t epoch_told() const { return epoch_told_; }

private:
  void send_state(node_id node, const sync_context::peer& to, activity own, sync_state message);

  sync_context& ctx_;
  /// The sequence number of the last state sent to each peer. A new link does not reset it, because the other side may
  /// not have noticed the link.
  std::map<node_id, uint64_t> sent_;
  std::vector<timestamp> shard_latest_; // As last reported; 0: not yet.
  size_t reports_due_ = 0;              // 0: no round is in progress.
  bool round_wanted_ = false, soon_wanted_ = false, round_hurries_ = false;
  bool hurrying_ = false;
  uint64_t epoch_due_ = 0, epoch_told_ = 0;
  protocol::known_directories directories_;
  protocol::known_directories directories_due_; // The directories that will be on disk when this round ends.
};

} // namespace crema
