// The periodic work of a shard's strong partitions: timeouts, expiry, and the wish for other roles.
#include "actors/modes/strong/strong_rules.hpp"

#include "actors/replica/replica_links.hpp"
#include "protocol/modes/strong/primary_choice.hpp"
#include "protocol/planted.hpp"

#include <algorithm>

namespace crema {

namespace {

uint64_t ticks_until_expiry(const held_partition& x, protocol::strong::wall_time wall) {
  auto due_ms = x.partition->copy().deadlines().look_at_ms;
  return (due_ms - std::min(due_ms, wall.ms)) / static_cast<uint64_t>(replica_links::interval.count());
}

} // namespace

void strong_rules::find_partners() {
  partners_.clear();
  for (const auto& [id, x] : held_.all) {
    const auto& roles = x->partition->roles();
    if (x->primary() != nullptr)
      partners_.insert(roles.in_sync.begin(), roles.in_sync.end());
    partners_.insert(roles.primary);
  }
}

/// These conditions change the roles of a partition without an event of its own.
bool strong_rules::are_partners_well(lease_instant now) const {
  const auto& shared = context_.env().shared;
  return !shared->disks.any_is_full() && all_of(partners_, [&](node_id node) {
    auto disk = shared->leases.sync_times_of(node);
    return shared->leases.may_count_on(node, now) && !shared->leases.leaves(node) &&
           shared->leases.pace_of(node).peer == protocol::peer_pace::quick && disk.held.count() == 0;
  });
}

/// Backups trim when their primaries do, so only the logs of primaries count.
void strong_rules::limit_changes(lease_instant now) {
  if (now < changes_limited_ + std::chrono::milliseconds{500})
    return;
  changes_limited_ = now;
  for (const auto& b : context_.ring().buckets) {
    if (!b.keeps_changes() || !b.has_primaries())
      continue;
    protocol::change_budget budget{b, context_.ring().partitions()};
    auto first = held_.all.lower_bound({b.id, 0}), end = held_.all.upper_bound({b.id, UINT16_MAX});
    for (auto x = first; x != end; ++x)
      if (x->second->primary() != nullptr)
        budget.add(x->second->partition->copy().bytes());
    for (auto x = first; x != end; ++x)
      x->second->partition->keep_changes(budget.limits_for(x->second->partition->copy().bytes()), now);
  }
}

protocol::roles_by_vnode strong_rules::on_time(bool leaves) {
  protocol::roles_by_vnode wanted;
  std::map<node_id, size_t> gained;
  const auto& env = context_.env();
  auto now = env.own_time();
  auto wall = wall_time_of(env);
  auto offset = std::chrono::milliseconds{static_cast<int64_t>(wall.ms)} - now.time_since_epoch();
  auto has_jumped = offset > std::exchange(wall_offset_, offset) + replica_links::interval; // Keys expire sooner.
  if (leaves || has_jumped || !are_partners_well(now))
    for (auto& [id, x] : held_.all)
      held_.note_event(*x);
  std::vector<held_partition*> visited;
  for (auto id : held_.ticks.next_tick(static_cast<uint64_t>(now.time_since_epoch() / replica_links::interval)))
    visited.push_back(held_.find(id));
  requests_.on_time(visited, now);
  if (held_.all.empty())
    return wanted;
  follow_settings();
  limit_changes(now);
  sharding_.on_time();
  env.shared.write().budgets.on_tick(now.time_since_epoch());
  for (const auto& b : context_.ring().buckets)
    if (b.has_primaries())
      held_.client_zones[b.id].on_time(held_.origins[b.id].totals(), context_.ring(), now);
  for (auto* x : visited) {
    auto id = x->id;
    x->report_size(env);
    if (x->partition->settings().budget.is_urgent)
      eviction_polls_.on_urgent(now);
    auto is_paused = requests_.is_paused(id);
    if (!requests_.is_occupied(id))
      x->partition->clean(wall);
    if (x->partition->is_busy()) // The next partition must not evict for the same excess.
      x->follow_budget(env);
    if (auto* primary = x->primary()) {
      primary->serve_waiters(wall, now, !requests_.is_occupied(id));
      requests_.release_attempts(*x);
    }
    x->partition->on_time(now, sender(*x));
    catch_ups_.look_at(*x);
    announcer_.look_at(*x);
    auto chosen = env.self; // A primary does not move for speed alone while it runs a long request.
    if (x->primary() != nullptr && (leaves || !is_paused)) {
      auto assigned =
          planted(protocol::bug::primaries_follow_clients) ? std::nullopt : held_.spread.assigned(id, env.self, now);
      auto zone_of_clients = assigned ? std::nullopt : held_.client_zones[id.bucket].name();
      const protocol::strong::primary_choice choice{context_.ring(), id, env.shared->leases, zone_of_clients};
      chosen = leaves     ? choice.successor(gained)
               : assigned ? choice.toward(*assigned)
                          : choice.best(held_.origins[id.bucket].most_by(now));
    }
    if (auto roles = x->partition->proposed_roles(leaves, chosen, now))
      wanted.emplace(id, std::move(*roles));
    auto has_work = is_paused || chosen != env.self || wanted.contains(id) || x->partition->needs_ticks();
    held_.ticks.on_visited(id, x->ticks, has_work ? 0 : ticks_until_expiry(*x, wall));
    if (x->partition->is_busy() || x->partition->has_chores() || x->has_waiters != x->has_blocked_clients())
      held_.wake(*x);
  }
  return wanted;
}

} // namespace crema
