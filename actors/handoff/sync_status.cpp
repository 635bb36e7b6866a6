#include "actors/handoff/sync_status.hpp"

#include <algorithm>

namespace crema {

/// The number of owned vnodes that are not complete. Until every shard has reported, all of them count.
size_t sync_status::incomplete() const {
  if (rounds_.all_shards_reported())
    return incomplete_vnodes(ctx_.mirror());
  size_t owned = 0;
  for (const auto& b : ctx_.ring->buckets)
    for (size_t p = 0; p < ctx_.ring->owners.size() && !b.has_primaries(); ++p)
      owned += ctx_.ring->owns(ctx_.env->self, static_cast<partition_id>(p), b) ? 1 : 0;
  return owned;
}

void sync_status::tell_incomplete() {
  std::set<node_id> filling;
  for (const auto& [vnode, owners] : incomplete_owners(ctx_.mirror()))
    filling.insert(owners.begin(), owners.end());
  ctx_.env->shared.write().condition.change([&filling](auto& board) { board.filling = std::move(filling); });
  auto count = incomplete();
  auto reported = rounds_.all_shards_reported();
  auto beginning = reported ? about_to_bootstrap(ctx_.mirror()) : count;
  if (count == incomplete_ && beginning == beginning_)
    return;
  incomplete_ = count;
  beginning_ = beginning;
  ctx_.self->send(root_, vnodes_incomplete{count, beginning});
}

stats sync_status::statistics() const {
  auto now = ctx_.now().time_since_epoch();
  auto difference_ms =
      static_cast<uint64_t>(ctx_.planner->lags().oldest_difference(ctx_.mirror(), now) / std::chrono::milliseconds{1});
  uint64_t behind = 0;
  for (const auto& [node, p] : ctx_.peers)
    behind = std::max(behind, dots_behind(ctx_.mirror(), node));
  stats result{{{"sync_bytes_per_s_max", ctx_.pace()},
                {"hint_writes_nowhere_else", only_on_fallbacks(ctx_.mirror())},
                {"oldest_difference_ms", difference_ms},
                {"vnodes_incomplete", incomplete()},
                {"dots_behind", behind}},
               hint_views(ctx_.mirror()),
               {},
               ctx_.planner->lags().oldest_unsettled(ctx_.mirror(), now)};
  result.lags = ctx_.planner->lags().by_owner(ctx_.mirror(), now);
  result.incomplete = incomplete_owners(ctx_.mirror());
  for (const auto& m : ctx_.ring->members) {
    if (m.id == ctx_.env->self || (m.is_vacated() && !ctx_.mirror().is_linked(m.id)))
      continue;
    stats::peer p;
    p.id = m.id;
    if (auto heard = ctx_.heard.find(m.id); heard != ctx_.heard.end())
      p.heard = std::chrono::duration_cast<std::chrono::milliseconds>(ctx_.now() - heard->second);
    p.behind = ctx_.mirror().is_linked(m.id) ? dots_behind(ctx_.mirror(), m.id) : 0;
    p.ahead = dots_ahead(ctx_.mirror(), m.id);
    result.peers.push_back(p);
  }
  return result;
}

void sync_status::tell_who_is_missed() {
  auto now = ctx_.now();
  auto count = incomplete_vnodes(ctx_.mirror());
  if (count == 0 || sessions_.refilling())
    missed_since_ = now;
  if (now - missed_since_ < missed_interval)
    return;
  missed_since_ = now;
  std::string names;
  for (const auto& m : ctx_.ring->members)
    if (m.id != ctx_.env->self && !ctx_.mirror().is_linked(m.id))
      names += (names.empty() ? "" : ", ") + m.name;
  if (!names.empty())
    ctx_.env->log->warn("{} vnodes are not complete: members that cannot be reached may have what they lack: {}", count,
                        names);
}

void sync_status::tell_progress() {
  auto now = ctx_.now();
  if (!sessions_.refilling() || now - progress_told_ < progress_interval)
    return;
  progress_told_ = now;
  sessions_.log_progress();
}

} // namespace crema
