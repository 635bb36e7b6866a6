// A cluster that `crema serve` has founded admits nodes without an operator (docs/internals/membership.md, "Growth").
#pragma once

#include "protocol/topology/topology_plan.hpp"

#include <functional>
#include <string>

namespace crema::protocol {

namespace setting {
constexpr const char* served = "serve"; ///< Set by the founder before it serves clients, and never removed.
constexpr const char* databases = "served-databases"; ///< The number of dbs, if it is above served_dbs. It only rises.
} // namespace setting

/// The dbs 0 to 15, which such a cluster begins with.
constexpr uint16_t served_dbs = 16;
/// Copies rise with the members until there are so many.
constexpr uint32_t served_copies = 3;

uint16_t count_of_dbs(const ring_settings& settings);
/// "default", "db1", "db2" and so on.
std::string name_of_db(uint16_t db);
/// True if FLUSHALL and the shared budget include the bucket. Above db 15, operators may have buckets of their own.
bool is_db_of_redis(const bucket& b, const ring_settings& settings);
inline bool is_served(const ring& x) { return x.settings.contains(setting::served); }

/// The ordinary plan that lets `node` join, and gives it a copy of each bucket that has one on every member.
/// Invariant: no member leaves, no bucket loses a copy, and none rises above served_copies unless it has n_per_zone.
or_refused<topology_plan> plan_admission(const ring& now, const new_node& node, const planning& given);
/// The reason why waiting would not get `node` admitted, or an empty text.
std::string objection_to_admission(const ring& now, const new_node& node);

/// One sentence about the failures that the cluster survives now.
/// @param directories that members run with. A member has lost its copies and its vote unless the ring names that one.
/// @param stall the cure for the members that stall a change, if there are any.
/// @param filling the members that own an incomplete copy in an eventual or causal bucket.
std::string safety_of(const ring& now, const std::function<bool(node_id)>& is_up,
                      const std::map<node_id, uint64_t>& directories, const std::string& stall = {},
                      const std::set<node_id>& filling = {});

/// True if the loss of one node can stop requests to the bucket at another, because a quorum needs all its owners.
bool needs_all_copies(const ring& now, const bucket& b);

} // namespace crema::protocol
