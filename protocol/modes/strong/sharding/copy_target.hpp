// The primary of one partition of a sharding job's target. It stores the source's records as they are: nothing expires,
// and no client or subscriber is told.
//
// Invariants: no batch is applied after a later one, or once the bucket serves. An answer with counts leaves only when
// its batch is committed.
#pragma once

#include "protocol/modes/strong/log/log_leader.hpp"
#include "protocol/modes/strong/primary/open_entry.hpp"
#include "protocol/modes/strong/sharding/copy_batch.hpp"

namespace crema::protocol::strong {

class copy_target {
public:
  copy_target(replica_parts& replica, const log_leader& leader, open_entry& open)
      : replica_(replica), leader_(leader), open_(open) {}

  void on_batch(copy_batch x);
  bool has_work() const;
  /// Adds the batch, or a part of its drops, to the open entry. @pre has_work(), and the store has written everything.
  void step();
  /// Its `from` is not set.
  std::optional<copy_answer> take_answer();

private:
  /// @returns false if pages are left for another step.
  bool drop_trees();
  bool has_room_for(const copy_batch& batch) const;
  void apply(const key_state& x);

  replica_parts& replica_;
  const log_leader& leader_;
  open_entry& open_;
  std::optional<copy_batch> batch_;
  std::string dropped_to_; // The last page that was erased of the last tree in `batch_`.
  std::optional<copy_answer> answer_;
  position answer_after_; // The answer waits until this entry is committed.
};

} // namespace crema::protocol::strong
