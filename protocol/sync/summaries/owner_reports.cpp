#include "protocol/sync/summaries/owner_reports.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

/// Each witness may have replaced a vacated one, and have copied only an owner that had been absent.
bool witnesses_may_be_new(const ring& now, const write_summary& summary, size_t witnesses, size_t owners) {
  auto vacated = static_cast<size_t>(
      count_if(now.members, [&summary](const member& m) { return m.is_vacated() && summary.present.contains(m.id); }));
  return vacated > 0 && witnesses <= vacated && witnesses < owners;
}

} // namespace

void owner_reports::add(node_id peer, owner_report report) {
  constexpr size_t kept_max = 3; // The newest reports can have writes that are still on their way.
  auto& kept = reports_[peer];
  kept.push_back(std::make_shared<const owner_report>(std::move(report)));
  if (kept.size() > kept_max)
    kept.pop_front();
}

void owner_reports::keep_members(const ring& now) {
  for (auto* all : {&reports_, &pinned_})
    std::erase_if(*all, [&](const auto& x) { return now.find(x.first) == nullptr; });
}

timestamp owner_reports::met(const own_copy& copy, node_id owner, bool without_doubts) const {
  timestamp newest = 0;
  for (const auto* all : {&reports_, &pinned_})
    if (auto kept = all->find(owner); kept != all->end())
      for (const auto& report : kept->second)
        if (auto theirs = report->clocks.find(copy.vnode); theirs != report->clocks.end() &&
                                                           !(without_doubts && report->has_doubts) &&
                                                           copy.clock.covers(theirs->second))
          newest = std::max(newest, report->time);
  return newest;
}

timestamp owner_reports::level(const own_copy& copy) const {
  timestamp oldest = UINT64_MAX;
  for (auto owner : copy.placement.owners_of(copy.vnode.partition, *copy.placement.find_bucket(copy.vnode.bucket)))
    if (owner != copy.self)
      oldest = std::min(oldest, met(copy, owner, false));
  return oldest;
}

bool owner_reports::has_writes(const own_copy& copy, const write_summary& summary) const {
  auto owners = copy.placement.owners_of(copy.vnode.partition, *copy.placement.find_bucket(copy.vnode.bucket));
  auto witnesses = summary.present.count_in(owners);
  if (witnesses_may_be_new(copy.placement, summary, witnesses, owners.size()))
    return false;
  if (witnesses == 0) // They have handed the partition over.
    return level(copy) >= summary.time;
  auto is_witness = summary.present.contains(copy.self);
  if (is_witness && !copy.is_in_doubt)
    return true;
  timestamp needed = is_witness ? 1 : summary.time; // Every report is newer than the crash.
  auto has_met_all = true;
  for (auto owner : owners) {
    if (owner == copy.self || !summary.present.contains(owner))
      continue;
    if (met(copy, owner, true) >= needed)
      return true;
    has_met_all = has_met_all && met(copy, owner, false) >= needed;
  }
  return has_met_all;
}

bool may_be_stranded(const ring& now, const write_summary& summary) {
  const auto* its_bucket = now.find_bucket(summary.bucket);
  size_t owners = its_bucket != nullptr ? its_bucket->n : 0;
  auto absent = static_cast<size_t>(count_if(
      now.members, [&summary](const member& m) { return !m.is_vacated() && !summary.present.contains(m.id); }));
  return witnesses_may_be_new(now, summary, owners - std::min(owners, absent), owners);
}

} // namespace crema::protocol
