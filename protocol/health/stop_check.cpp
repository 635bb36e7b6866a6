#include "protocol/health/stop_check.hpp"

#include "base/text.hpp"
#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

std::string catching_up_in(const member& m, const bucket& b) { return m.name + " is not in sync in bucket " + b.name; }

/// A vacated member counts while it votes or shares a partition with others, because their quorums then count on it.
bool is_counted_on(const ring& ring, const member& m) {
  return !m.is_vacated() || m.votes() || any_of(ring.buckets, [&](const bucket& b) {
    auto used = partitions_in_use(ring, b);
    return b.n > 1 && any_of(used, [&](partition_id p) { return ring.owns(m.id, p, b); });
  });
}

std::string catching_up(const member& m, const node_facts& facts) {
  return m.name + " is catching up" + (facts.damaged.contains(m.id) ? ", and lacks keys that damage has taken" : "");
}

/// Two kinds of partitions are not this node's fault: those that it is only about to own, and those without a primary.
std::string own_obstacle_to_stop(const ring& ring, const node_facts& facts, const node_condition& condition,
                                 const backlog_report& backlog) {
  const auto* me = ring.find(facts.self);
  if (me == nullptr)
    return "this node is not a member";
  if (auto why = condition.why_not_ready(); !why.empty())
    return me->name + " is not ready: " + why;
  if (me->state == member_state::joining)
    return me->name + " is joining";
  for (const auto& [vnode, roles] : ring.roles)
    if (!roles.in_sync.contains(me->id) && facts.up.contains(roles.primary)) {
      const auto* b = ring.find_bucket(vnode.bucket);
      if (b == nullptr || !ring.owns(me->id, vnode.partition, *b))
        continue;
      if (auto next = owners_to_be(ring, vnode); std::count(next.begin(), next.end(), me->id) > 0)
        return catching_up_in(*me, *b);
    }
  return backlog.has_caught_up && facts.able(ring).contains(me->id) ? "" : catching_up(*me, facts);
}

/// The epochs are compared last: a fault or a change makes new ones, and is the reason that the operator needs to see.
std::string member_obstacle_to_stop(const ring& ring, const node_facts& facts,
                                    const std::map<node_id, uint64_t>& epochs) {
  auto able = facts.able(ring);
  for (const auto& m : ring.members) {
    if (m.id == facts.self || !is_counted_on(ring, m))
      continue;
    if (!epochs.contains(m.id))
      return m.name + (facts.up.contains(m.id) ? " is reached only through another node" : " is down");
    if (auto fault = facts.fault_of(m.id); !fault.empty())
      return m.name + " is unfit: " + fault;
    if (facts.drained.contains(m.id))
      return m.name + " is drained";
    if (facts.avoided_by.contains(m.id))
      return m.name + " finds this node too slow";
    if (facts.pausing.contains(m.id))
      return "the process of " + m.name + " keeps pausing";
    if (!able.contains(m.id))
      return m.name + " has a new data directory, which is not admitted yet";
  }
  for (const auto& m : ring.members)
    if (facts.damaged.contains(m.id) && is_counted_on(ring, m))
      return m.name + " has damaged data";
  if (facts.has_slow_links)
    return "the links are too slow for peers.failover_ms";
  if (ring.job || ring.joint() || !ring.former.empty())
    return "a change of the cluster is under way (`crema ctl jobs`)";
  return {};
}

/// @pre all members that are counted on have an epoch.
std::string ring_obstacle_to_stop(const ring& ring, const node_facts& facts,
                                  const std::map<node_id, uint64_t>& epochs) {
  for (const auto& m : ring.members)
    if (m.id != facts.self && is_counted_on(ring, m) && epochs.at(m.id) != ring.epoch)
      return m.name + " and this node do not have the same ring yet";
  return {};
}

std::string replica_obstacle_to_stop(const ring& ring, const node_facts& facts, const backlog_report& backlog) {
  for (const auto& b : ring.buckets) {
    if (!b.has_primaries())
      continue;
    auto found = condition_of(ring, b, [&facts](node_id x) { return facts.up.contains(x); });
    for (const auto& m : ring.members)
      if (found.lagging.contains(m.id))
        return catching_up_in(m, b);
    if (!found.without_quorum.empty())
      return "bucket " + b.name + " has a partition without a primary";
  }
  if (!backlog.is_measured)
    return "the members have not compared their writes yet";
  for (const auto& m : ring.members)
    if (backlog.behind.contains(m.id))
      return catching_up(m, facts);
  return {};
}

/// Coordinators leave out the owners whose disks are full. If all are, a stop takes no writes away.
std::string space_obstacle_to_stop(const ring& ring, const node_facts& facts, const node_condition& condition,
                                   const disk_view& disks) {
  auto some_have_room =
      any_of(ring.members, [&](const member& m) { return !disks.is_full(m.id) && is_counted_on(ring, m); });
  for (const auto& m : ring.members)
    if (some_have_room && disks.is_full(m.id) && is_counted_on(ring, m))
      return m.name + " takes no writes, because its disk is full";
  for (const auto& b : ring.buckets)
    if (condition.unwritable.contains(b.id))
      return ring.find(facts.self)->name + " is at its limit for tombstones in bucket " + b.name;
  return {};
}

std::string warning_of_stop(const ring& ring) {
  auto members = count_if(ring.members, [](const member& m) { return !m.is_vacated(); });
  std::vector<std::string> names;
  for (const auto& b : ring.buckets)
    if (needs_all_copies(ring, b) || (b.has_primaries() && members < 3))
      names.push_back(b.name);
  return names.empty() ? "" : "requests to these buckets can fail while any node is stopped: " + joined(names);
}

} // namespace

stop_check check_stop(const ring& ring, const node_facts& facts, const node_condition& condition,
                      const std::map<node_id, uint64_t>& epochs, const backlog_report& backlog,
                      const disk_view& disks) {
  stop_check found;
  found.node = own_obstacle_to_stop(ring, facts, condition, backlog);
  if (const auto* me = ring.find(facts.self); me == nullptr || is_counted_on(ring, *me))
    found.cluster = found.node;
  if (found.cluster.empty())
    found.cluster = member_obstacle_to_stop(ring, facts, epochs);
  if (found.cluster.empty())
    found.cluster = replica_obstacle_to_stop(ring, facts, backlog);
  if (found.cluster.empty()) // It lasts only a moment, and must not hide the reasons above.
    found.cluster = ring_obstacle_to_stop(ring, facts, epochs);
  if (found.cluster.empty())
    found.cluster = space_obstacle_to_stop(ring, facts, condition, disks);
  found.warning = warning_of_stop(ring);
  return found;
}

} // namespace crema::protocol
