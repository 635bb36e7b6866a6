#include "protocol/health/ring_events.hpp"

#include "base/counted_noun.hpp"
#include "base/text.hpp"
#include "protocol/topology/sharding_job.hpp"

namespace crema::protocol {

std::vector<event> events_between(const ring& before, const ring& after, node_id self) {
  std::vector<event> events;
  const auto* me = after.find(self);
  if (me == nullptr)
    return events;
  if (const auto* was = before.find(self); me->votes() && (was == nullptr || !was->votes()))
    events.push_back({event_kind::topology,
                      me->name + (was != nullptr && was->is_vacated() ? " votes again" : " has joined the cluster")});
  if (auto step = sharding_step_in_words(before, after); !step.empty())
    events.push_back({event_kind::topology, std::move(step)});

  struct takeover {
    size_t partitions = 0;
    std::vector<std::string> buckets;
  };
  std::map<std::pair<event_kind, std::string>, takeover> by_former_primary;
  for (const auto& [vnode, roles] : after.roles) {
    auto old = before.roles.find(vnode);
    if (roles.primary != self || old == before.roles.end() || old->second.primary == self)
      continue;
    const auto* former = before.find(old->second.primary);
    const auto* b = after.find_bucket(vnode.bucket);
    if (former == nullptr || b == nullptr || b->stage != bucket_stage::serving)
      continue;
    auto was_deposed = roles.deposed.contains(former->id) || after.find(former->id) == nullptr;
    auto& taken = by_former_primary[{was_deposed ? event_kind::failover : event_kind::handover, former->name}];
    ++taken.partitions;
    if (taken.buckets.empty() || taken.buckets.back() != b->name)
      taken.buckets.push_back(b->name);
  }
  for (const auto& [from, taken] : by_former_primary)
    events.push_back({from.first, me->name + " has replaced " + from.second + " as the primary of " +
                                      number(taken.partitions, "partition") + " in " + joined(taken.buckets)});
  return events;
}

} // namespace crema::protocol
