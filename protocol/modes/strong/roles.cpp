#include "protocol/modes/strong/roles.hpp"

#include "protocol/planted.hpp"

#include <algorithm>
#include <iterator>

namespace crema::protocol::strong {

partition_roles as_agreed(const partition_roles& now, partition_roles proposed, uint64_t epoch) {
  proposed.since = epoch;
  if (proposed.primary != now.primary || proposed.term == 0)
    proposed.term = epoch;
  return proposed;
}

std::optional<partition_roles> next_roles(const partition_roles& now, node_id self, const std::set<node_id>& owners,
                                          const owner_facts& facts) {
  auto has_lapsed = [&](node_id node) { return node != self && facts.lapsed(node); };
  if (now.in_sync == owners && none_of(owners, has_lapsed))
    return std::nullopt; // The usual case, for every partition at every tick, needs no copy.
  auto next = now;
  for (auto node : now.in_sync)
    if (has_lapsed(node))
      next.in_sync.erase(node);
  if (next.in_sync != now.in_sync)
    return next;
  if (!facts.ready)
    return std::nullopt;
  auto missing = false;
  auto staying = owners;
  for (auto node : owners) {
    if (now.in_sync.contains(node))
      continue;
    if (facts.whole(node)) {
      next.in_sync.insert(node);
      return next;
    }
    if (facts.dispensable && facts.dispensable(node))
      staying.erase(node);
    else
      missing = true;
  }
  if ((missing && !planted(bug::owners_replaced_early)) || now.in_sync == staying)
    return std::nullopt;
  // All new owners are in sync: the others go. A primary that goes as well is dropped by the one that it names.
  next.in_sync = staying;
  if (!owners.contains(self)) {
    next.primary = *staying.begin();
    next.in_sync.insert(self);
  }
  return next;
}

std::optional<partition_roles> roles_without_primary(const partition_roles& now, const std::set<node_id>& agreed) {
  auto able = std::find_if(agreed.begin(), agreed.end(), [&](node_id node) {
    return node != now.primary && (now.in_sync.contains(node) || planted(bug::outsider_promoted));
  });
  if (able == agreed.end())
    return std::nullopt;
  auto next = now;
  next.in_sync.erase(now.primary);
  next.in_sync.insert(*able);
  next.deposed.insert(now.primary);
  next.primary = *able;
  return next;
}

} // namespace crema::protocol::strong
