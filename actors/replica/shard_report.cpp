// What anti-entropy is told of the vnodes, once it is on disk.
#include "actors/replica/shard.hpp"

#include <algorithm>
#include <utility>

namespace crema {

using protocol::vnode_role;

void shard::begin_report(const report_request& request, const answer_fn& answer) {
  if (report_)
    return;
  if (request.newest_at_peers != 0 && !clock_.keeps_time())
    clock_.pass(request.newest_at_peers);
  vnodes_.note_report();
  tombstones_.note_absence(request.absent);
  pages_.forget_abandoned();
  feed_.age_logs();
  // An unconfirmed time may be hours ahead, and would then take the timestamps of all members with it.
  auto wall = env_->time_is_confirmed() ? env_->wall_micros() : 0;
  for (auto time : {request.newest_at_peers, request.newest_here, clock_.stored_time()})
    clock_.observe(time);
  // Time passes also when nobody writes, if a due entry waits for it.
  for (auto& [id, at] : vnodes_.all()) {
    if (at.next_due > clock_.latest() && to_micros(at.next_due) <= wall)
      clock_.hybrid().now(wall);
    if (!at.trim_later.empty() && vnodes_.reports() >= at.copied_until)
      tombstones_.trim(at, std::exchange(at.trim_later, {}));
  }
  auto has_doubts = vnodes_.resolve_doubts();
  clock_.reserve_latest();
  commit_.write_now(answer);
  waiting_report r;
  r.what.shard = vnodes_.index();
  r.what.latest = clock_.latest();
  r.what.has_doubts = has_doubts;
  r.what.gone = vnodes_.take_gone();
  auto now_ms = env_->wall_ms();
  auto overdue = [&](const held_vnode& at) {
    const auto& hints = env_->config.hints;
    std::chrono::milliseconds age{now_ms - std::min(now_ms, at.since_ms)};
    return at.role == vnode_role::temporary && !at.former &&
           (age > hints.age_max || at.bytes > uint64_t{hints.vnode_mb_max} << 20 ||
            env_->shared->disks.own() >= protocol::disk_level::low);
  };
  // The log is longer than an absent owner is waited for.
  auto log_is_full = [this](const held_vnode& at) {
    constexpr uint64_t usual_entry_bytes = 128;
    auto entries_max = env_->config.sync.log_entries_max;
    auto entries = at.log_entries();
    auto awaited = entries - std::min(entries, protocol::count(at.trim_later.missing_from(at.trimmed)));
    auto bytes = awaited == entries ? at.log_bytes : at.log_bytes / entries * awaited;
    return awaited > entries_max || bytes > entries_max * usual_entry_bytes;
  };
  std::vector<held_vnode*> changed;
  for (auto& [id, at] : vnodes_.all())
    if (at.changed || overdue(at))
      changed.push_back(&at);
  std::sort(changed.begin(), changed.end(), [](const held_vnode* a, const held_vnode* b) { return a->id < b->id; });
  for (auto* at : changed) {
    at->changed = false;
    r.what.changed.push_back(
        {{at->id, at->role, at->state, at->node.clock(), false, at->copying},
         {at->has_due_entries || at->pasts_due != 0, overdue(*at), log_is_full(*at), at->recovers(), at->bytes,
          at->keys != nullptr ? at->keys->count() : 0, at->since_ms, at->epoch}});
  }
  r.written = commit_.store().written();
  report_ = std::move(r);
}

std::optional<shard_report> shard::take_report() {
  if (!report_ || commit_.store().synced() < report_->written)
    return std::nullopt;
  auto what = std::move(report_->what);
  report_.reset();
  return what;
}

} // namespace crema
