#include "protocol/sync/planner/gap_planner.hpp"

#include "base/tunable.hpp"

namespace crema::protocol {

namespace {

/// The most dots in one task, because each takes an entry in the log. The rest follow in the next plan.
constexpr tunable<uint64_t> lost_at_once{4096, 2, 8};
/// No crash loses so many dots. A longer gap comes from a faulty counter, and is left open.
constexpr uint64_t lost_in_a_row_max = 1 << 24;

/// The gaps of the clock that no member can fill. Empty also if that cannot be told now.
dot_clock gaps_of_all(const sync_mirror& m, const own_vnode& v) {
  if (!v.complete() || v.copying || !v.clock.has_gaps() || !m.common_to(m.holders_of(v.id), v))
    return {};
  dot_clock gaps;
  for (const auto& r : v.clock.gaps().ranges())
    if (r.last - r.first < lost_in_a_row_max)
      gaps.add(r);
  for (const auto& x : m.ring->members) {
    const auto* note = m.mirrored(x.id, v.id);
    if (x.id != m.self && (!m.is_linked(x.id) || !m.peers.at(x.id).heard || (note != nullptr && note->copying)))
      return {};
    if (note != nullptr)
      gaps.subtract(note->clock);
  }
  return gaps;
}

} // namespace

void gap_planner::plan(const sync_mirror& m, const own_vnode& v, std::chrono::nanoseconds now,
                       std::chrono::nanoseconds lost_after, sync_plan& out) {
  auto gaps = gaps_of_all(m, v);
  missing_.meet(gaps);
  if (missing_.empty()) {
    missing_ = std::move(gaps);
    since_ = now;
    return asked_.reset();
  }
  if (now - since_ < lost_after)
    return;
  asked_ = asked_.value_or(m.asked);
  for (const auto& x : m.ring->members)
    if (x.id != m.self && !m.has_told_since(x.id, asked_, m.ring->since_of(v.id.partition)))
      return;
  closing_task task{v.id, {}};
  for (auto r : missing_.ranges()) {
    r.last = std::min(r.last, r.first + (lost_at_once() - task.lost.size()) - 1);
    task.lost.add(r);
    if (task.lost.size() == lost_at_once())
      break;
  }
  out.closings.push_back(std::move(task));
}

} // namespace crema::protocol
