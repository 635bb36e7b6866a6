// The interface of the ring manager (ring_manager.cpp), and its descriptions of rings and plans in text and JSON.
#pragma once

#include "actors/interfaces.hpp"
#include "protocol/agreement/agreement.hpp"
#include "protocol/sizes/cluster_sizes.hpp"
#include "protocol/topology/topology_costs.hpp"
#include "protocol/topology/topology_plan.hpp"
#include "protocol/topology/topology_progress.hpp"

#include <nlohmann/json.hpp>

namespace crema {

/// For the log and the status, while protocol::lacks_named_majority.
constexpr const char* cure_of_new_directories =
    "most members run with new or copied data directories, so nothing can be agreed on. Copies that were made after "
    "orderly stops are admitted as soon as all members are up. Otherwise run `crema ctl force-epoch new-disks`: what "
    "was written after the copies were made is lost";

using monotonic_time = std::chrono::nanoseconds;

/// A summary for the log, such as "4 members, 2 buckets, moving: join n4".
std::string describe(const protocol::ring& ring);
nlohmann::json error_json(const std::string& why);
/// @param joint true while the owners change.
nlohmann::json to_json(const protocol::bucket& bucket, bool joint);
/// The topology and the progress of its change (docs/reference/kv-commands.md).
/// @param usage,bytes,pace may be incomplete.
nlohmann::json to_json(const protocol::ring& ring, const protocol::topology_state& state,
                       const config::cluster_config& config, const std::map<node_id, protocol::node_usage>& usage,
                       const protocol::bytes_by_vnode& bytes, const protocol::move_pace& pace);
/// @param bytes_per_second the highest rate at which a node may copy.
nlohmann::json to_json(const protocol::topology_plan& plan, const protocol::ring& now,
                       const std::map<node_id, protocol::node_usage>& usage, uint64_t bytes_per_second);

/// Adds the field `sharding` to a topology. The sharding is also its `job`, unless a change of members is under way.
void add_sharding(nlohmann::json& topology, const protocol::ring& ring, const protocol::cluster_sizes& sizes);

} // namespace crema
