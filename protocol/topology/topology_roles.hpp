// Primaries in the ring: what it says of the partitions of strong buckets, beside their owners
// (protocol/modes/strong/roles.hpp). Their changes are epochs of their own, at any time.
#pragma once

#include "protocol/ring/ring.hpp"

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace crema::protocol {

using roles_by_vnode = std::map<vnode_id, strong::partition_roles>;

/// The partitions that a strong bucket has.
std::vector<vnode_id> strong_vnodes(const ring& ring, const bucket& bucket);
/// Who is to have the partition, by the newest plan; the first should be its primary.
std::vector<node_id> owners_to_be(const ring& ring, vnode_id vnode);
/// False if the bucket has no such setting.
bool is_in_primary_zone(const ring& ring, bucket_id bucket, node_id node);
/// The members among which Sentinel's master belongs: those in the primary_zone of the lowest db that has one. Empty
/// until a primary is there, so clients do not move to a site that has only just come back.
std::set<node_id> preferred_masters(const ring& known);
/// How many owners must be in sync for the partition to take writes. Owners that a change is still to add do not count.
size_t min_in_sync(const ring& ring, vnode_id vnode);

/// The next epoch if partitions lack roles: of new buckets; and where everybody in sync was said to be gone for good.
std::optional<ring> deal_roles(const ring& now);
/// The entry that deal_roles() adds to topology_job::changes when it goes on without any replica that was in sync. The
/// old replicas would have to follow the new primary, so the job cannot be cancelled any more.
constexpr std::string_view gave_up_partitions = "give up strong partitions without a replica in sync";
/// The next epoch with what primaries, or those that take over, propose; nothing: it is all outdated.
std::optional<ring> with_roles(const ring& now, const roles_by_vnode& proposed);
/// A node has lost its disk: whatever it was in sync with, it is not any more. If it was the only one, it stays, and
/// the roles are unsure. If a backup was restored, it looks for the longest log; with an empty disk it does not serve.
void drop_roles(ring& next, node_id node);
/// Has the node something of a strong bucket that perhaps nobody else has?
bool has_role(const ring& now, node_id node);
/// Only owners that are left keep a role, whatever it was.
void keep_roles_of_members(ring& next);

/// True for a vacated member whose places are still being copied.
bool is_being_vacated(const ring& now, node_id node);

using owners_by_vnode = std::map<vnode_id, std::set<node_id>>;
/// The next owners that a joint change waits for. It waits for no partition that stays where it is, and for present
/// owners only as long as the partition would lose a replica that is in sync.
owners_by_vnode next_owners_out_of_sync(const ring& now);
inline bool roles_complete(const ring& now) { return next_owners_out_of_sync(now).empty(); }
/// Do the two rings differ in nothing but roles, users and settings?
bool same_topology(const ring& a, const ring& b);

/// What is not as it should be in a strong bucket.
struct strong_condition {
  std::vector<uint32_t> without_quorum; ///< Whose primary cannot be reached, or not all in sync, or is unsure.
  std::map<node_id, uint32_t> lagging;  ///< Owners that are not in sync: of how many partitions.
  std::vector<uint32_t> read_only;      ///< Fewer owners are in sync than min_in_sync.
  std::set<node_id> awaited;            ///< Members that are down, and without which a partition cannot go on.
};
strong_condition condition_of(const ring& now, const bucket& bucket, const std::function<bool(node_id)>& is_up);
/// What the bucket waits for in order to serve all requests again, and what an operator can do. Empty: nothing.
std::string cure_of(const ring& now, const bucket& bucket, const strong_condition& condition);
/// Without a majority of the members no primary is replaced and no plan is accepted: what to do about it, in the form
/// of cure_of(). Empty: a majority is up.
std::string cure_of_minority(const ring& now, const std::function<bool(node_id)>& is_up);
/// Likewise for these members, which are down.
std::string start_or_remove(const ring& now, const std::vector<std::string>& names);
/// True if the primary lost its disk when it alone was in sync. Such a partition waits for an operator.
bool has_lost_last_copy(const ring& now, const strong::partition_roles& x);
/// The primary of the first such partition of this bucket.
std::optional<node_id> lost_last_copy(const ring& now, bucket_id bucket);
/// What that operator may do. @param name of the node.
std::string cure_of_lost_copy(const ring& now, const std::string& name);

/// Who takes the place of a silent primary, wherever it is one. @param agreed the nodes that voted against
/// it.
roles_by_vnode roles_without(const ring& now, node_id silent, const std::set<node_id>& agreed);

} // namespace crema::protocol
