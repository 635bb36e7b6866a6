// Puts into words what a replica, a job or a failover is waiting for.
#pragma once

#include "actors/node/node_state.hpp"

namespace crema {

/// The reason why a running replica is not in sync, worded to follow "waits for". Empty if this node knows of none.
std::string obstacle_of(const node_state& st, node_id owner);
std::function<bool(node_id)> who_takes_requests(const node_state& st);
/// True if this node has only just learned of the peer, which may well be running.
bool is_being_dialled(const node_state::peer& p, protocol::monotonic now);
/// The remedy for a stalled job, worded to follow "waits for". Empty if no member stalls a job.
std::string cure_of_stall(const node_state& st, protocol::monotonic now);
/// Why a change or a failover cannot proceed; empty: that is not the case. @param stall from cure_of_stall().
std::string cause_of_block(const node_state& st, const std::string& stall);

} // namespace crema
