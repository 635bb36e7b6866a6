// The totals of runs that a coordinator has lately shown in replies to increments (docs/internals/convergent.md, V9).
//
// Concurrent increments read the same state, so their planned replies are equal. Once an increment has its dot, its
// read is therefore completed by the total that its run had before it, and by what earlier replies have counted.
//
// Invariant: a completed read has every increment of the read itself, and of the reads that were recently completed in
// the same scope, including their own increments. It differs from the read in nothing else.
#pragma once

#include "protocol/convergent/periods.hpp"
#include "protocol/convergent/write.hpp"

#include <unordered_map>

namespace crema::protocol::convergent {

class recent_totals {
public:
  /// An increment can be lost with its only disk, so a total counts only this long after a replica has reported it.
  static constexpr uint64_t lifetime_ms = 2000;
  /// At most twice this is kept. A forgotten counter still gets the total of its dot source.
  static constexpr size_t generation_bytes_max = size_t{1} << 20;

  struct write {
    std::string_view scope; ///< Names the key. Only writes of one scope count each other.
    std::string_view read;
    uint64_t now_ms = 0; ///< The time of the plan.
    const std::vector<planned_increment>& increments;
    dot id;
    std::string_view delta;
  };
  /// Call it in the order in which the deltas arrive. @returns nothing if the read lacks no increment.
  std::optional<std::string> complete_read(const write& x);

private:
  struct total {
    run state;
    uint64_t until_ms = 0;
  };
  using totals = std::vector<total>;

  totals& totals_of(std::string name, uint64_t now_ms);
  void remember(totals& known, const run& x, uint64_t now_ms);

  std::unordered_map<std::string, totals> young_, old_; // By scope and slot.
  size_t young_bytes_ = 0;
};

} // namespace crema::protocol::convergent
