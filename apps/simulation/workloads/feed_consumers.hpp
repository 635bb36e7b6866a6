// One consumer for each bucket with a change feed. It keeps a copy, moves between nodes, pauses for long, and sometimes
// goes back to the cursor that it stored several replies ago. The checks state the promises of
// docs/reference/changes.md:
// - At the end of the feed, the copy equals the bucket.
// - The consumer begins again only after a long absence, at a limit on bytes, after a loss of data, or a sharding.
#pragma once

#include "apps/simulation/faults/faults.hpp"
#include "apps/simulation/workloads/large_key_copies.hpp"
#include "apps/simulation/world/world.hpp"

#include <deque>

namespace crema::simulation {

class feed_consumers {
public:
  feed_consumers(world& w, const fault_log& faults, random_stream random) : w_(w), faults_(faults), random_(random) {}

  void start();
  /// Reads each feed to its end, and compares the copies. The consumers stop then. @pre The cluster is at rest.
  bool compare_copies();

private:
  struct consumer {
    std::string bucket;    // Its name, which outlives a sharding.
    bool is_plain = false; // It treats cursors as opaque, unlike `crema dump --follow`.
    bool has_gone_back = false;
    std::string cursor = "0";
    std::optional<protocol::feed_cursor> stored{}; // An earlier cursor to go back to.
    std::map<std::string, protocol::change> copy{};
    large_key_copies large_keys{};
    sim_time begun{};
    sim_time complete{}; // The changes before this time have been given, or lie before its beginning.
    std::deque<std::pair<uint64_t, sim_time>> calls{}; // The times of the later calls, by the cluster and in truth.
    uint64_t turn = 0;                                 // Counts the calls, so that a late answer is ignored.
    size_t node = 0;
    bool is_at_end = false;
    std::string cause{};
  };

  const protocol::bucket* bucket_of(const consumer& c) const;
  void call_later(consumer& c, sim_time pause);
  void call(consumer& c);
  void take(consumer& c, protocol::feed_result found);
  void move_cursor(consumer& c, const protocol::feed_result& found);
  void begin_again(consumer& c, const std::string& why);
  bool may_have_lost_writes() const { return !faults_.losses.empty() || faults_.has_damaged_blocks; }
  bool may_be_too_old(const consumer& c, const protocol::bucket& bucket, const std::string& why) const;
  /// Empty: the copy equals the bucket.
  std::string difference(const consumer& c) const;

  world& w_;
  const fault_log& faults_;
  random_stream random_;
  std::deque<consumer> all_;
  bool hurries_ = false, is_stopped_ = false;
};

} // namespace crema::simulation
