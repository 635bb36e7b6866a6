// The writes of causal buckets that only absent members lack, which a summary can stand for (docs/internals/causal.md,
// "Absent owners"). Anti-entropy fills the gaps between single dots, so the size depends on the number of vnodes alone.
#pragma once

#include "protocol/data/past.hpp"
#include "protocol/ring/ring.hpp"

#include <map>
#include <set>

namespace crema::protocol {

/// The causal buckets that have an absent owner, and enough present ones in every partition: W, so that each new copy
/// gets their writes, and two if a sole one could be vacated.
std::set<bucket_id> buckets_to_summarize(const ring& now, const node_set& present, bool vacates);

class present_writes {
public:
  /// Without buckets the record stops growing, and stays in use while the members that have returned catch up.
  void set_present(const node_set& present, std::set<bucket_id> buckets);
  /// All owners but `lacking` had applied these writes before their clocks reached `time`.
  /// @returns false if no summary can stand for them.
  bool add(vnode_id vnode, const dot_clock& writes, const node_set& lacking, timestamp time);
  void forget(timestamp settled);
  void summarize(past& seen, std::optional<bucket_id> only = {}) const {
    seen.summarize(present_, time_, writes_, only);
  }
  /// No summary so far has a later time.
  timestamp time() const { return time_; }

private:
  node_set present_;
  std::set<bucket_id> buckets_;
  timestamp time_ = 0;
  std::map<vnode_id, dot_clock> writes_;
};

} // namespace crema::protocol
