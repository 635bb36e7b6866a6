// Whether a shard runs on a lane. Clients and peers wait for whatever it does there, so it must not wait for the disk.
#pragma once

namespace crema {

struct lane_state {
  bool is_on_lane = false;
  bool has_cold_work = false; ///< Work has been put off because it needs the disk. The replica has to leave the lane.
};

} // namespace crema
