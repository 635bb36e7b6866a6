// The state that a shard shares with the rules of the modes, which reach it through shard_context.
#pragma once

#include "actors/replica/log_outbox.hpp"
#include "actors/replica/read_queue.hpp"
#include "actors/replica/shard_clock.hpp"
#include "actors/replica/vnode_table.hpp"

namespace crema {

struct shard_parts {
  env_ptr env;
  group_commit& commit;
  shard_clock& clock;
  vnode_table& vnodes;
  read_queue& reads;
  convergent_keys& convergent;
  log_outbox outgoing{};
  bool on_lane = false;       ///< Clients or peers wait for what the shard does now, so it must not wait for the disk.
  bool has_cold_work = false; ///< Work has been put off because it needs the disk. The replica has to leave the lane.
  uint64_t refused = 0;
};

} // namespace crema
