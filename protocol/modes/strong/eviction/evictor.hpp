// Keeps a partition within its budget during one term of its primary. A request that adds data makes room for
// itself, in the same log entry. Chores do what takes longer or needs the disk.
//
// Invariants:
//   * An eviction is a logged removal between two requests. Statistics only choose the victim.
//   * No key is evicted while garbage waits to be freed, or while the expiry sweep is behind.
//   * No key is evicted while the partition's whole offer is above the cutoff of its budget.
//   * A write is refused only if nothing can be freed. It waits while the partition is a twentieth of its budget above
//     the lowest size since it last fitted. So writes go on while a lowered budget is being reached.
#pragma once

#include "protocol/modes/strong/eviction/victim_walk.hpp"
#include "protocol/modes/strong/primary/primary_keys.hpp"

namespace crema::protocol::strong {

enum class room_verdict : uint8_t {
  run,
  wait,   ///< Until evictor::holds_writes() is false.
  refuse, ///< The request runs, and its commands that add data get OOM.
  split,  ///< The budget has to be checked between the commands of this pipeline, so each must come alone.
};

class evictor {
public:
  explicit evictor(primary_keys& keys) : keys_(keys) {}

  room_verdict make_room_for(const request& x, wall_time wall);
  /// The same for about this many bytes. @param pipelined the number of commands, if they are a pipeline.
  room_verdict make_room_for(uint64_t incoming, wall_time wall, size_t pipelined = 0);
  /// A pipeline or a large write makes its room after it has run, because only then is its growth known.
  void after_write(const request& x, wall_time wall);
  /// Evicts the victims that were locked, before their locks pass to the next waiters. A contended key is unlocked at
  /// no other time.
  void before_grants(wall_time wall);
  /// The most that a pipeline may write, so that eviction can still restore the budget. Its arguments do not tell how
  /// much it writes, as with SETRANGE or COPY.
  uint64_t pipeline_bytes_max() const;
  bool holds_writes() const;
  /// True if the next step should not wait for a tick.
  bool has_chores(position committed) const;
  /// @pre the store has written every sealed entry.
  void do_chores(wall_time wall, position committed);
  /// The ranks of the victims, for the other partitions of the budget. Nothing: the last offer stands.
  std::optional<victim_offer> next_offer(bool is_tick);

private:
  const partition_budget& budget() const { return keys_.replica.settings.budget; }
  bool is_enforced() const { return budget().bytes != 0 && keys_.open.counts().is_known(); }
  uint64_t size() const;
  uint64_t eligible_keys() const;
  bool lacks_candidates() const;
  bool has_victims() const;
  /// Writes do not wait for locked victims, because the holders may wait for those writes.
  bool waits_for_locks() const { return has_locked_victims_ && !keys_.locks.empty(); }
  victim_rank cutoff() const { return budget().cutoff.value_or(highest_victim_rank); }
  bool is_cold() const { return lowest_offered_ <= cutoff(); }
  bool can_free() const {
    return (has_victims() && is_cold() && !waits_for_locks()) || expiry_lags_ || keys_.open.pages().has_garbage();
  }
  bool wants_walk() const;

  void follow_budget();
  void shrink_to(uint64_t target, wall_time wall, size_t work_max, bool may_wait);
  void remove_expired(wall_time wall, size_t keys_max);
  std::optional<victim_pool::candidate> take_unlocked(uint64_t spared);
  bool evict_one(uint64_t now_ms, bool may_wait);

  primary_keys& keys_;
  victim_walk walk_;
  uint64_t lowest_size_ = UINT64_MAX; // Never below the budget.
  position swept_in_, shrunk_in_;     // The entries with the last sweep and the last step of the chores.
  victim_rank lowest_offered_ = highest_victim_rank;
  size_t offer_ticks_left_ = 0; // 0: the offer is outdated.
  bool expiry_lags_ = false, has_locked_victims_ = false;
};

} // namespace crema::protocol::strong
