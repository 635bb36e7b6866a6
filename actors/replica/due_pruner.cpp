#include "actors/replica/due_pruner.hpp"

#include <algorithm>
#include <utility>

namespace crema {

bool due_pruner::step(const answer_fn& answer) {
  constexpr protocol::tunable<size_t> work_max{2048, 2, 16};
  std::vector<held_vnode*> waiting;
  for (auto& [id, at] : vnodes_.all())
    if (at.has_due_entries && !at.copying && (at.prunes_from || at.pruning.wants_pass()))
      waiting.push_back(&at);
  if (waiting.empty())
    return false;
  auto turn = [this](const held_vnode* x) { return std::pair{!(last_ < x->id), x->id}; };
  std::sort(waiting.begin(), waiting.end(), [&](const auto* a, const auto* b) { return turn(a) < turn(b); });
  commit_.write_now(answer); // The reads below must see every pending write.
  auto pruned_before = pruned_;
  size_t work = 0;
  for (auto x = waiting.begin(); x != waiting.end() && work < work_max(); ++x) {
    last_ = (*x)->id;
    work += prune(**x, work_max() - work);
  }
  commit_.write_now(answer);
  auto is_urgent = [](const held_vnode* x) { return x->pruning.is_urgent(); };
  return work >= work_max() && (4 * (pruned_ - pruned_before) >= work || any_of(waiting, is_urgent));
}

size_t due_pruner::prune(held_vnode& at, size_t work_max) {
  constexpr size_t bytes_per_entry = 4096;
  auto first = std::exchange(at.prunes_from, std::nullopt);
  if (!first) {
    at.pruning.begin_pass();
    first = {from_micros(env_->wall_micros()), {}};
  }
  size_t work = 0;
  auto visit = [&](timestamp due, std::string_view key) {
    if (work < work_max)
      work += 1 + examine(at, due, key) / bytes_per_entry;
    else
      at.prunes_from = {due, std::string{key}};
    return !at.prunes_from;
  };
  if (auto scanned = commit_.store().scan_due_entries_from(at.node.id(), *first, UINT64_MAX, visit); !scanned.ok())
    commit_.fail(scanned.error);
  if (!at.prunes_from)
    at.pruning.end_pass();
  return work;
}

size_t due_pruner::examine(held_vnode& at, timestamp due, std::string_view key) {
  auto id = at.node.id();
  auto stored = commit_.read_for_upkeep(at.node, key);
  if (!stored.what.ok()) {
    commit_.fail(stored.what.error);
    return 0;
  }
  auto needed = stored.object ? at.node.due_times(*stored.object) : std::set<timestamp>{};
  if (needed.contains(due)) {
    at.pruning.on_kept();
  } else {
    commit_.batch().remove_due(id, due, key);
    ++pruned_;
    if (needed.contains(0)) // An entry for no particular time may have been postponed to this one.
      commit_.batch().add_due(id, 0, key);
  }
  return key.size() + (stored.object ? stored.object->size() : 0);
}

} // namespace crema
