// Drops the due entries of leaderless vnodes whose keys were overwritten or deleted before their deadlines. It needs no
// other member, because it changes no object. Entries that are due already are left to tombstone_gc.
//
// Invariant: the queue keeps every entry that vnode::due_times() names for a stored object.
#pragma once

#include "actors/replica/vnode_table.hpp"

namespace crema {

class due_pruner {
public:
  due_pruner(env_ptr env, group_commit& commit, vnode_table& vnodes)
      : env_(std::move(env)), commit_(commit), vnodes_(vnodes) {}

  /// Does one bounded step. @returns true if the next step should not wait for the next report.
  bool step(const answer_fn& answer);
  void count(std::map<std::string, uint64_t>& counters) const { counters.emplace("due_entries_pruned", pruned_); }

private:
  /// @returns the work that it has done, in entries.
  size_t prune(held_vnode& at, size_t work_max);
  /// Drops the entry if it is stale. @returns the bytes that it has read.
  size_t examine(held_vnode& at, timestamp due, std::string_view key);

  env_ptr env_;
  group_commit& commit_;
  vnode_table& vnodes_;
  vnode_id last_{}; // The vnodes take turns, and this one had the last.
  uint64_t pruned_ = 0;
};

} // namespace crema
