#include "protocol/modes/strong/expiry/due_pruning.hpp"

#include "base/pause_point.hpp"

#include <cassert>

namespace crema::protocol::strong {

namespace {

/// Reads some entries from `next` on, and moves it to the one that follows them. Nothing: they were the last.
std::vector<log_store::due_key> take_due_entries(log_store& store, std::optional<log_store::due_key>& next,
                                                 size_t count) {
  constexpr size_t bytes_per_key = 4096;
  std::vector<log_store::due_key> entries;
  size_t bytes = 0;
  if (auto first = std::exchange(next, std::nullopt))
    store.scan_due(*first, [&](uint64_t due_ms, const std::string& key) {
      pause_point();
      auto takes = entries.size() < count && bytes < count * bytes_per_key;
      (takes ? entries.emplace_back() : next.emplace()) = {due_ms, key};
      bytes += key.size();
      return takes;
    });
  return entries;
}

} // namespace

void count_due_entries(replica_parts& replica) {
  auto& queue = replica.copy.deadlines();
  queue.entries += take_due_entries(replica.store, queue.counts_from, replica.step_records()).size();
}

bool wants_pruning(const replica_parts& replica) {
  constexpr size_t steps_min = 10;
  const auto& queue = replica.copy.deadlines();
  // During a catch-up the keys are newer than the last entry of the log, whose counts say nothing about them.
  auto counts = replica.copy.stored_counts();
  if (!counts)
    return false;
  auto needed = std::min(counts->keys, counts->expiring + queue.of_fields) + queue.uncounted;
  return queue.prunes_from || queue.entries >= 3 * needed + steps_min * replica.step_records();
}

void prune_due_entries(replica_parts& replica, uint64_t now_ms, size_t entries_max) {
  assert(wants_pruning(replica));
  constexpr size_t bytes_per_record = 4096;
  auto& queue = replica.copy.deadlines();
  if (!queue.prunes_from) {
    queue.prunes_from = std::max(queue.first, {now_ms + 1, {}});
    queue.counts_from.reset();
    queue.entries = queue.of_fields = queue.uncounted = 0;
    queue.has_pruned = false;
  }
  size_t bytes = 0;
  for (const auto& [due_ms, key] : take_due_entries(replica.store, queue.prunes_from, entries_max)) {
    if (bytes >= entries_max * bytes_per_record) {
      queue.prunes_from = {due_ms, key};
      return;
    }
    auto object = replica.store.read(key);
    bytes += object.size();
    pause_point(object.size());
    if (auto stored = decode_lww(object); stored && deadlines_of(*stored).due_at == due_ms) {
      ++queue.entries;
      queue.of_fields += stored->expires_at == 0 ? 1 : 0;
    } else {
      replica.store.remove_due(due_ms, key);
      queue.has_pruned = true;
    }
  }
  if (queue.prunes_from || queue.has_pruned)
    return;
  queue.uncounted = wants_pruning(replica) ? queue.entries : 0;
  assert(!wants_pruning(replica));
}

std::vector<log_store::due_key> due_entries_from(log_store& store, const log_store::due_key& first, size_t count) {
  std::optional next{first};
  return take_due_entries(store, next, count);
}

} // namespace crema::protocol::strong
