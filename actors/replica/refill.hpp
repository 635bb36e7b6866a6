// The part of a shard that takes a refill, from the pages of a refill_source. It builds the copy in the second place of
// its own vnode, and the copy replaces the vnode when it is complete.
#pragma once

#include "actors/replica/catch_up_pages.hpp"
#include "actors/replica/read_queue.hpp"
#include "protocol/sync/damaged_copy.hpp"
#include "protocol/sync/sync_plan.hpp"

namespace crema {

class refill {
public:
  refill(env_ptr env, group_commit& commit, shard_clock& clock, vnode_table& vnodes, read_queue& reads,
         catch_up_pages& pages, convergent_keys& convergent)
      : env_(std::move(env)), commit_(commit), clock_(clock), vnodes_(vnodes), reads_(reads), pages_(pages),
        convergent_(convergent) {}

  /// @returns the progress of the copy that was begun now or earlier; nothing if none is needed.
  std::optional<copy_progress> begin_fill(const protocol::refill_task& task, const answer_fn& answer);
  result<void> apply_fill_page(const fill_page& page, const answer_fn& answer);
  void abandon_fill(vnode_id vnode, const answer_fn& answer);
  void set_copying(held_vnode& at, std::optional<copy_progress> progress, const answer_fn& answer);
  void count(std::map<std::string, uint64_t>& counters) const {
    counters.insert({{"vnodes_refilled", filled_}, {"refills_resumed", resumed_}});
  }

private:
  struct repair_size {
    uint64_t copied_bytes = 0;
    uint64_t refused_bytes = 0; ///< The size at which an earlier copy has found no room.
  };

  bool has_room_for(const held_vnode& at, const fill_page& page);
  result<void> take_place(held_vnode& at, held_vnode copy, const answer_fn& answer);
  result<void> forget_lost_writes(held_vnode& at, held_vnode& copy, const protocol::refill_outcome& outcome,
                                  const answer_fn& answer);
  result<void> catch_up_copy(held_vnode& at, held_vnode& copy, const answer_fn& answer);
  result<void> join_into_copy(const held_vnode& at, held_vnode& copy, const protocol::refill_outcome& outcome,
                              const answer_fn& answer);
  result<void> join_keys(vnode_id place, const std::function<bool(const std::string&)>& wanted, const held_vnode& at,
                         held_vnode& copy, const protocol::refill_outcome& outcome, const answer_fn& answer);

  env_ptr env_;
  group_commit& commit_;
  shard_clock& clock_;
  vnode_table& vnodes_;
  read_queue& reads_;
  catch_up_pages& pages_;
  convergent_keys& convergent_;
  uint64_t filled_ = 0, resumed_ = 0;
  std::map<vnode_id, repair_size> repairs_; // The copies of damaged vnodes.
};

} // namespace crema
