#include "protocol/topology/topology_roles.hpp"

#include "base/text.hpp"
#include "protocol/topology/topology_draft.hpp"
#include "protocol/topology/topology_epoch.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

template <class Visit>
void for_each_strong(const ring& x, Visit visit) {
  for (const auto* all : {&x.buckets, &x.hidden})
    for (const auto& b : *all)
      if (b.has_primaries())
        for (auto vnode : strong_vnodes(x, b))
          visit(vnode);
}

bool is_gone(const ring& x, node_id node) {
  const auto* m = x.find(node);
  return m == nullptr || m->state == member_state::gone;
}

strong::partition_roles first_roles(const ring& now, vnode_id vnode) {
  auto owners = now.owners_of(vnode.partition, *now.find_bucket(vnode.bucket));
  strong::partition_roles roles;
  roles.since = roles.term = now.epoch + 1;
  auto in_zone =
      std::find_if(owners.begin(), owners.end(), [&](node_id x) { return is_in_primary_zone(now, vnode.bucket, x); });
  roles.primary = in_zone != owners.end() ? *in_zone : owners.front();
  roles.in_sync = {owners.begin(), owners.end()};
  return roles;
}

/// The plan that gives these members up. A removal is refused if fewer nodes would be left than a bucket has copies.
std::string plan_without(const ring& now, const std::vector<std::string>& names) {
  auto is_left = [&](const member& m) { return m.stays() && std::count(names.begin(), names.end(), m.name) == 0; };
  auto left = static_cast<size_t>(count_if(now.members, is_left));
  auto too_few = any_of(now.buckets, [&](const bucket& b) { return left < b.least_copies(); });
  auto change_of = [&](const auto& name) { return too_few ? "replace " + name + " NEW_NODE gone" : "remove " + name; };
  return "the plan `" + joined(names, " + ", change_of) + "`";
}

} // namespace

std::string start_or_remove(const ring& now, const std::vector<std::string>& names) {
  return listed(names) + " to be started, or if that is not possible " + plan_without(now, names);
}

std::vector<vnode_id> strong_vnodes(const ring& ring, const bucket& bucket) {
  if (bucket.in_one_partition)
    return {vnode_id{bucket.id, bucket.partition_of({}, ring.partitions())}};
  std::vector<vnode_id> all;
  auto count = bucket.partition_count(ring.partitions());
  all.reserve(count);
  for (uint32_t p = 0; p < count; ++p)
    all.push_back({bucket.id, static_cast<partition_id>(p)});
  return all;
}

std::vector<node_id> owners_to_be(const ring& ring, vnode_id vnode) {
  const auto& bucket = *ring.find_bucket(vnode.bucket);
  return ring.joint() ? ring.owners_beside(vnode.partition, bucket) : ring.owners_of(vnode.partition, bucket);
}

bool is_in_primary_zone(const ring& ring, bucket_id bucket, node_id node) {
  const auto& zone = ring.find_bucket(bucket)->primary_zone;
  const auto* m = zone.empty() ? nullptr : ring.find(node);
  return m != nullptr && m->zone == zone;
}

std::set<node_id> preferred_masters(const ring& known) {
  const bucket* lowest = nullptr;
  for (const auto& b : known.buckets)
    if (!b.primary_zone.empty() && (lowest == nullptr || b.db < lowest->db))
      lowest = &b;
  if (lowest == nullptr)
    return {};
  std::set<node_id> nodes;
  for (const auto& m : known.members)
    if (m.zone == lowest->primary_zone)
      nodes.insert(m.id);
  for (auto x = known.roles.lower_bound({lowest->id, 0}); x != known.roles.end() && x->first.bucket == lowest->id; ++x)
    if (nodes.contains(x->second.primary))
      return nodes;
  return {};
}

size_t min_in_sync(const ring& ring, vnode_id vnode) {
  const auto& bucket = *ring.find_bucket(vnode.bucket);
  auto owners = std::min(ring.owners_of(vnode.partition, bucket).size(), owners_to_be(ring, vnode).size());
  return std::min<size_t>(bucket.min_in_sync_of(owners), owners);
}

std::optional<ring> deal_roles(const ring& now) {
  roles_by_vnode roles;
  auto dealt = false, gives_up = false;
  for_each_strong(now, [&](vnode_id vnode) {
    auto known = now.roles.find(vnode);
    if (known == now.roles.end()) {
      roles[vnode] = first_roles(now, vnode);
      dealt = true;
      return;
    }
    auto& x = roles[vnode] = known->second;
    if (!all_of(x.in_sync, [&](node_id node) { return is_gone(now, node); }))
      return;
    // An operator has said so, and was told what it means: of those that are left one goes on with what it has.
    auto kept = now.kept.find(vnode);
    auto owners = kept != now.kept.end() ? kept->second : now.owners[vnode.partition];
    auto others = owners_to_be(now, vnode);
    owners.insert(owners.end(), others.begin(), others.end());
    auto left = std::find_if(owners.begin(), owners.end(), [&](node_id node) { return !is_gone(now, node); });
    if (left == owners.end())
      return;
    auto unsure = x.deposed;
    unsure.insert(*left);
    x = strong::as_agreed(x, {0, 0, *left, {*left}, std::move(unsure)}, now.epoch + 1);
    dealt = gives_up = true;
  });
  if (!dealt && roles.size() == now.roles.size())
    return std::nullopt;
  auto next = now;
  next.roles = std::move(roles);
  if (gives_up && now.joint() && !contains(now.job->changes, gave_up_partitions))
    next.job->changes.emplace_back(gave_up_partitions);
  return as_next_epoch(now, std::move(next));
}

std::optional<ring> with_roles(const ring& now, const roles_by_vnode& proposed) {
  if (proposed.empty()) // Most of the time: a ring is too large to be copied for nothing.
    return std::nullopt;
  auto next = now;
  auto changed = false;
  for (const auto& [vnode, x] : proposed) {
    auto known = next.roles.find(vnode);
    if (known == next.roles.end() || known->second.since != x.since)
      continue;
    known->second = strong::as_agreed(known->second, x, now.epoch + 1);
    changed = true;
  }
  return changed ? std::optional{as_next_epoch(now, std::move(next))} : std::nullopt;
}

void drop_roles(ring& next, node_id node) {
  for (auto& [vnode, x] : next.roles) {
    auto before = x;
    if (!x.in_sync.contains(node))
      continue;
    if (x.unsure() && x.term == x.since) // It was named only to search, so it had no last copy, and searches again.
      x.term = 0;
    if (x.primary == node)
      x.deposed.insert(node);
    if (x.in_sync.size() > 1) {
      x.in_sync.erase(node);
      x.primary = x.primary == node ? *x.in_sync.begin() : x.primary;
    }
    x = strong::as_agreed(before, x, next.epoch);
  }
}

bool has_role(const ring& now, node_id node) {
  return any_of(now.roles, [node](const auto& x) { return x.second.in_sync.contains(node); });
}

void keep_roles_of_members(ring& next) {
  std::set<node_id> lost;
  for (const auto& [vnode, x] : next.roles)
    for (auto node : x.in_sync)
      if (next.find(node) == nullptr)
        lost.insert(node);
  for (auto node : lost)
    drop_roles(next, node);
  for (auto& [vnode, x] : next.roles)
    if (next.find(*x.in_sync.begin()) == nullptr) { // Whoever is left goes on with what it has.
      auto kept = next.kept.find(vnode);
      auto owners = kept != next.kept.end() ? kept->second : std::vector<node_id>{};
      auto left = std::find_if(owners.begin(), owners.end(), [&next](node_id n) { return next.find(n) != nullptr; });
      x.in_sync = {x.primary = left != owners.end() ? *left : next.owners[vnode.partition].front()};
    }
}

bool is_being_vacated(const ring& now, node_id node) {
  auto has_it = [node](const auto& row) { return contains(row, node); };
  return now.joint() && now.is_vacated(node) && any_of(now.owners, has_it);
}

owners_by_vnode next_owners_out_of_sync(const ring& now) {
  owners_by_vnode lagging;
  for_each_strong(now, [&](vnode_id vnode) {
    auto next = owners_to_be(now, vnode);
    auto x = now.roles.find(vnode);
    if (x == now.roles.end())
      return lagging[vnode].insert(next.begin(), next.end());
    if (now.also_written(vnode.partition, *now.find_bucket(vnode.bucket)).empty())
      return;
    const auto& in_sync = x->second.in_sync;
    auto stays = [&next](node_id node) { return contains(next, node); };
    auto only_gains = !x->second.unsure() && all_of(in_sync, stays);
    for (auto node : next)
      if (!in_sync.contains(node) && !(only_gains && now.owns(node, vnode.partition, *now.find_bucket(vnode.bucket))))
        lagging[vnode].insert(node);
  });
  return lagging;
}

bool same_topology(const ring& a, const ring& b) {
  auto like_a = b;
  like_a.roles = a.roles;
  like_a.users = a.users;
  like_a.settings = a.settings;
  like_a.epoch = a.epoch;
  return like_a == a;
}

strong_condition condition_of(const ring& now, const bucket& bucket, const std::function<bool(node_id)>& is_up) {
  strong_condition found;
  for (auto vnode : strong_vnodes(now, bucket)) {
    auto x = now.roles.find(vnode);
    if (x == now.roles.end() || x->second.unsure() || !all_of(x->second.in_sync, is_up))
      found.without_quorum.push_back(vnode.partition);
    if (x == now.roles.end())
      continue;
    const auto& in_sync = x->second.in_sync;
    auto read_only = in_sync.size() < min_in_sync(now, vnode);
    if (read_only)
      found.read_only.push_back(vnode.partition);
    auto all_down = none_of(in_sync, is_up);
    auto holders = now.holders_of(vnode.partition, bucket);
    auto lacks_holders = read_only && std::cmp_less(count_if(holders, is_up), min_in_sync(now, vnode));
    for (auto node : holders)
      if (!is_up(node) && !is_gone(now, node) &&
          (all_down ? in_sync.contains(node) : lacks_holders || x->second.unsure()))
        found.awaited.insert(node);
    for (auto node : owners_to_be(now, vnode))
      if (!in_sync.contains(node))
        ++found.lagging[node];
  }
  return found;
}

std::string cure_of(const ring& now, const bucket& bucket, const strong_condition& condition) {
  if (auto node = lost_last_copy(now, bucket.id))
    return cure_of_lost_copy(now, now.find(*node)->name);
  std::vector<std::string> names;
  names.reserve(condition.awaited.size());
  for (auto node : condition.awaited)
    names.push_back(now.find(node)->name);
  if (!names.empty())
    return start_or_remove(now, names);
  return condition.read_only.empty() ? "" : "owners to catch up";
}

std::string cure_of_minority(const ring& now, const std::function<bool(node_id)>& is_up) {
  size_t up = 0;
  std::vector<std::string> down;
  for (const auto& m : now.members)
    if (m.votes() && is_up(m.id))
      ++up;
    else if (m.votes())
      down.push_back(m.name);
  if (up > down.size())
    return {};
  std::string command = "crema ctl force-epoch remove";
  for (const auto& name : down)
    command += " " + name;
  return "a majority of the members: start " + listed(down) +
         ", or give this node their new addresses. Only if they are gone for good run `" + command +
         "`, which says what is lost";
}

bool has_lost_last_copy(const ring& now, const strong::partition_roles& x) {
  const auto* m = now.find(x.primary);
  return x.unsure() && x.in_sync.size() == 1 && m != nullptr && m->named > x.term;
}

std::optional<node_id> lost_last_copy(const ring& now, bucket_id bucket) {
  for (const auto& [vnode, x] : now.roles)
    if (vnode.bucket == bucket && has_lost_last_copy(now, x))
      return x.primary;
  return std::nullopt;
}

std::string cure_of_lost_copy(const ring& now, const std::string& name) {
  return "a backup of " + name + ", whose disk was lost when it alone was in sync, or " + plan_without(now, {name});
}

roles_by_vnode roles_without(const ring& now, node_id silent, const std::set<node_id>& agreed) {
  roles_by_vnode changes;
  for (const auto& [vnode, x] : now.roles)
    if (x.primary == silent)
      if (auto next = strong::roles_without_primary(x, agreed))
        changes.emplace(vnode, std::move(*next));
  return changes;
}

} // namespace crema::protocol
