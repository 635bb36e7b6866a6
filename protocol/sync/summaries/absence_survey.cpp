#include "protocol/sync/summaries/absence_survey.hpp"

#include "base/tunable.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

/// A vacated member that still owns causal vnodes can serve them, so sessions must remember what it lacks.
bool keeps_causal_rows(const ring& now) {
  return any_of(now.buckets, [&now](const bucket& b) { return b.has_sessions() && now.keeps_rows_of(b.id); });
}

} // namespace

void absence_survey::on_shard(size_t shard, timestamp latest, bool has_doubts) {
  newest_ = std::max(newest_, latest);
  if (has_doubts)
    shards_in_doubt_.insert(shard);
  else
    shards_in_doubt_.erase(shard);
}

bool absence_survey::on_peer(const sync_mirror& mirror, const peer_message& x, const absence_note& note) {
  const auto& now = *mirror.ring;
  auto& peer = peers_[x.from];
  peer.has_news = peer.has_news || x.has_news || x.epoch != peer.epoch;
  peer.epoch = x.epoch;
  peer.latest = x.latest;
  if (x.latest == 0)
    return false;
  newest_ = std::max(newest_, x.latest);
  peer.level = note.level;
  peer.level_epoch = note.epoch;
  if (!x.is_fresh || !now.stores(stored_formats[stored_format::summaries]) ||
      (!peer.has_news && peer.reported == x.latest && peer.has_doubts == note.has_doubts))
    return false;
  owner_report report{x.latest, note.has_doubts, {}};
  for (const auto& b : now.buckets)
    for (uint32_t p = 0; b.has_sessions() && p < now.partitions(); ++p)
      if (const auto* theirs = mirror.mirrored(x.from, {b.id, static_cast<partition_id>(p)});
          theirs != nullptr && theirs->complete())
        report.clocks.emplace_hint(report.clocks.end(), theirs->id, theirs->clock);
  reports_.keep_members(now);
  reports_.add(x.from, std::move(report));
  peer.has_news = false;
  peer.has_doubts = note.has_doubts;
  peer.reported = x.latest;
  return true;
}

node_set absence_survey::present(const ring& now) const {
  node_set nodes;
  for (const auto& m : now.members)
    if (auto peer = peers_.find(m.id);
        !m.is_vacated() && (m.id == self_ || (peer != peers_.end() && peer->second.is_up)))
      nodes.add(m.id);
  return nodes;
}

absence_note absence_survey::survey(const sync_mirror& mirror) {
  // Rounds until an unchanged clock is sent again. A receiver may have restarted, or have had no use for it.
  constexpr tunable<uint32_t> repeated_every{8, 1, 2};
  const auto& now = *mirror.ring;
  auto here = present(now);
  absence_note all;
  all.epoch = now.epoch;
  all.time = newest_ + 1; // An earlier report with the same time may lack a write.
  for (const auto& m : now.members) {
    if (!here.contains(m.id))
      all.lacking.add(m.id);
    if (m.is_vacated() && !now.joint() && now.former.empty() && !keeps_causal_rows(now))
      all.level = newest_;
  }
  if (all.epoch != news_.epoch || !(all.lacking == news_.lacking))
    told_.clear();
  news_ = all;
  if (all.lacking.empty())
    return all;
  ++rounds_;
  for (const auto& own : mirror.own) {
    auto vnode = own.first;
    if (!mirror.is_causal(vnode) || !mirror.holds(self_, vnode))
      continue;
    auto clock = own.second.clock;
    if (news_.level != 0)
      news_.level = std::min(news_.level, reports_.level({now, self_, vnode, clock}));
    auto holders = mirror.holders_of(vnode);
    auto meets = [&](node_id holder) {
      if (holder == self_ || !here.contains(holder))
        return true;
      const auto* theirs = mirror.mirrored(holder, vnode);
      const auto& peer = peers_.at(holder); // By a newer ring, the partition may have other owners.
      if (theirs == nullptr || theirs->role != vnode_role::owner || peer.epoch > now.epoch || peer.latest == 0)
        return false;
      clock.meet(theirs->clock);
      return true;
    };
    const auto& b = mirror.bucket_of(vnode);
    auto has_former_owners = !now.joint(vnode.partition, b) && !now.also_written(vnode.partition, b).empty();
    if (has_former_owners || !all_of(holders, meets) || clock.empty())
      continue;
    auto list = here.count_in(holders) == holders.size() ? &absence_note::everywhere : &absence_note::present;
    auto teller = std::find_if(holders.begin(), holders.end(), [&here](node_id x) { return here.contains(x); });
    if (auto hash = clock.hash();
        teller != holders.end() && *teller == self_ &&
        (std::exchange(told_[vnode], hash) != hash || (rounds_ + vnode.partition) % repeated_every() == 0))
      (news_.*list).emplace_back(vnode, clock);
    (all.*list).emplace_back(vnode, std::move(clock));
  }
  all.level = news_.level;
  return all;
}

absence_note absence_survey::note_for(const sync_mirror& mirror, node_id peer) const {
  auto note = news_;
  note.has_doubts = !shards_in_doubt_.empty();
  auto finds_it_too = [&](const auto& x) { return !mirror.is_causal(x.first) || mirror.holds(peer, x.first); };
  for (auto* list : {&note.everywhere, &note.present})
    std::erase_if(*list, finds_it_too);
  return note;
}

timestamp absence_survey::common_level(const ring& now) const {
  auto level = news_.epoch == now.epoch ? news_.level : 0;
  for (const auto& m : now.members)
    if (auto peer = peers_.find(m.id); m.id != self_ && !m.is_vacated())
      level = peer != peers_.end() && peer->second.level_epoch == now.epoch ? std::min(level, peer->second.level) : 0;
  return level;
}

} // namespace crema::protocol
