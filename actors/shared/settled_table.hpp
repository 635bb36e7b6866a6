// Which owners are known to have which writes of causal buckets, for all actors of a node and its gateway. Sessions
// forget the writes that all owners have, and values store a summary of those that only absent owners lack.
#pragma once

#include "protocol/sync/settled_writes.hpp"
#include "protocol/sync/summaries/absence_note.hpp"
#include "protocol/sync/summaries/owner_reports.hpp"
#include "protocol/sync/summaries/present_writes.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <mutex>

namespace crema {

class settled_table {
public:
  /// A value names up to this many dependencies one by one, also if a summary could stand for them.
  static constexpr protocol::tunable<size_t> exact_writes_max{16, 0, 2};

  /// To be called every second or so. A new member says nothing at first: what was true stays so.
  void take(protocol::settled_writes now);
  protocol::settled_writes get() const;
  /// To be called before anything is noted by a ring with this ring::last_vacating.
  void note_vacating(uint64_t epoch);
  /// Long before time says so.
  void note_everywhere(vnode_id vnode, const dot& write);
  void note_everywhere(vnode_id vnode, const protocol::dot_clock& writes);
  /// As present_writes::add().
  bool note_present(vnode_id vnode, const protocol::dot_clock& writes, const protocol::node_set& lacking,
                    timestamp time);
  /// @param level absence_survey::common_level().
  void set_present(protocol::ring_ptr ring, const protocol::node_set& present, std::set<bucket_id> buckets,
                   timestamp level);
  void note_absence(const protocol::absence_note& note);
  /// As present_writes::time(). The replicas' clocks must reach it, also if no write follows a session's summary.
  timestamp summary_time() const;

  /// Removes the writes that all owners have from a session's past. A long past is also summarized, in the buckets with
  /// copies in each zone.
  void settle(protocol::past& seen) const;
  /// Makes a past that is to be stored as small as possible. @param by the ring under which it is stored.
  void condense(protocol::past& seen, const protocol::ring& by) const;

  void set_reports(protocol::owner_reports reports);
  std::shared_ptr<const protocol::owner_reports> reports() const;

private:
  static constexpr uint32_t turns = 16; // Then it forgets what it noted before the last ones: time says so by now.
  using clocks = boost::unordered_flat_map<vnode_id, protocol::dot_clock, std::hash<vnode_id>>;

  void forget(protocol::past& seen) const;

  mutable std::mutex mutex_;
  protocol::settled_writes known_;
  uint32_t taken_ = 0;
  clocks everywhere_, before_;
  clocks durable_;              // From absence notes, until the settled timestamp
  timestamp durable_until_ = 0; // has reached this.
  uint64_t vacating_ = 0;
  protocol::present_writes present_;
  protocol::ring_ptr ring_;
  timestamp level_ = 0;
  std::shared_ptr<const protocol::owner_reports> reports_ = std::make_shared<const protocol::owner_reports>();
};

} // namespace crema
