#include "actors/handoff/sync_rounds.hpp"

#include "actors/handoff/stored_numbers.hpp"

#include <algorithm>

namespace crema {

namespace {

vnode_state_note to_wire(const protocol::vnode_note& x, uint16_t version) {
  auto known = x.damaged() && version < first_with_damaged_vnodes ? protocol::vnode_state::filling : x.state;
  auto role = static_cast<uint8_t>(x.role), state = static_cast<uint8_t>(known);
  return {x.id.bucket, x.id.partition, role, state, x.clock.encode(), x.bootstrapped_with_you, x.copying};
}

} // namespace

void sync_rounds::start(protocol::known_directories directories) {
  shard_latest_.assign(ctx_.own_replicas().size(), 0);
  directories_ = std::move(directories);
  note_directory(ctx_.env->self, directories_.own);
}

bool sync_rounds::all_shards_reported() const {
  return std::count(shard_latest_.begin(), shard_latest_.end(), timestamp{0}) == 0;
}

void sync_rounds::on_report(shard_report& report) {
  for (auto id : report.gone) // Removals come first, because a vnode may have been created again.
    ctx_.planner->remove_own(id);
  for (auto& [note, facts] : report.changed)
    ctx_.planner->set_own(std::move(note), facts);
  shard_latest_[report.shard] = std::max<timestamp>(report.latest, 1);
  auto earliest = *std::min_element(shard_latest_.begin(), shard_latest_.end());
  if (earliest != 0)
    ctx_.planner->set_own_time(earliest, ctx_.env->wall_ms());
}

bool sync_rounds::end_if_last() {
  if (--reports_due_ > 0)
    return false;
  ctx_.planner->set_directories(directories_due_);
  for (auto& [node, p] : ctx_.peers) {
    p.answers = p.asked_before;
    p.resent = false;
  }
  epoch_told_ = epoch_due_;
  return true;
}

void sync_rounds::next_if_wanted() {
  if (round_wanted_)
    ask_for_reports(false); // The round is still urgent if any earlier request was.
}

void sync_rounds::send_state(node_id node, const sync_context::peer& to, activity own, sync_state message) {
  message.version = to.version;
  message.epoch = epoch_told_;
  message.from = ctx_.env->self;
  message.incarnation = ctx_.env->incarnation;
  message.sequence = ++sent_[node];
  message.asks = ctx_.planner->ask();
  message.answers = to.answers;
  message.bearable = ctx_.budget.share();
  message.moves = own.moves;
  message.waits = own.waits;
  ctx_.self->send(to.handoff, std::move(message));
}

void sync_rounds::tell(node_id node, const sync_context::peer& to, activity own, std::string absences) {
  auto news = ctx_.planner->take_news(node);
  sync_state message;
  message.full = news.full;
  size_t bytes = 0;
  auto add = [&](vnode_state_note note) {
    bytes += note.clock.size() + 16;
    message.notes.push_back(std::move(note));
    if (bytes < notes_bytes_max())
      return;
    send_state(node, to, own, std::move(message));
    message = {};
    bytes = 0;
  };
  for (const auto& note : news.changed)
    add(to_wire(note, to.version));
  for (auto id : news.gone)
    add({id.bucket, id.partition, static_cast<uint8_t>(protocol::vnode_role::none), 0, {}, false, false});
  if (news.directories) {
    message.directory = news.directories->own;
    message.directories_met = std::move(news.directories->first);
  }
  auto earliest = std::min_element(shard_latest_.begin(), shard_latest_.end());
  message.latest = *earliest; // 0, which peers ignore, until every shard has reported.
  message.wall_ms = ctx_.env->wall_ms();
  const auto& settled = ctx_.planner->settled_here();
  message.absences = std::move(absences);
  message.settled = settled.until;
  message.restored_newest = settled.restored.newest;
  message.restored_when = settled.restored.when;
  send_state(node, to, own, std::move(message));
}

void sync_rounds::ask_for_reports(bool soon) {
  const auto& mine = ctx_.own_replicas();
  round_wanted_ = reports_due_ > 0;
  soon_wanted_ = soon_wanted_ || soon;
  if (round_wanted_) {
    if (soon && !std::exchange(round_hurries_, true))
      for (const auto& replica : mine)
        ctx_.self->send(replica, report_request{0, 0, true, true});
    return;
  }
  round_hurries_ = std::exchange(soon_wanted_, false);
  reports_due_ = shard_latest_.size();
  directories_due_ = directories_;
  epoch_due_ = ctx_.ring->epoch;
  for (auto& [node, p] : ctx_.peers)
    p.asked_before = p.asks;
  auto newest =
      std::max(*std::max_element(shard_latest_.begin(), shard_latest_.end()), ctx_.env->shared->settled.summary_time());
  for (const auto& replica : mine)
    ctx_.self->send(replica, report_request{newest, newest_peer_time(ctx_.mirror()), round_hurries_, false,
                                            absent_members(ctx_.mirror())});
}

void sync_rounds::hurry_peers() {
  auto is_awaited = [this](const auto& p) { return ctx_.planner->waits_for_round_of(p.first); };
  if (hurrying_ || none_of(ctx_.peers, is_awaited))
    return;
  hurrying_ = true;
  ctx_.after(hurry_interval, [this] {
    hurrying_ = false;
    for (auto& [node, p] : ctx_.peers)
      if (ctx_.planner->waits_for_round_of(node))
        ctx_.self->send(p.handoff, sync_hurry{p.version, ctx_.env->self});
  });
}

void sync_rounds::note_directory(node_id node, uint64_t directory) {
  if (!directories_.first.emplace(node, directory).second)
    return;
  ctx_.keep(stored_number::first_directory_of(node), directory);
  ask_for_reports(); // Bootstraps wait until a round has reported that it was met.
}

} // namespace crema
