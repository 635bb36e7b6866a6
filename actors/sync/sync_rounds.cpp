// Rounds: this node's shards report what they have on disk, and its peers are told.
#include "actors/sync/handoff_state.hpp"

#include <algorithm>

namespace crema {

namespace {

vnode_state_note to_wire(const protocol::vnode_note& note) {
  return {note.id.bucket,
          note.id.partition,
          static_cast<uint8_t>(note.role),
          static_cast<uint8_t>(note.state),
          note.clock.encode(),
          note.born_with_you,
          note.copying};
}

void send_state(handoff_self self, node_id node, const handoff_state::peer& to, sync_state message) {
  auto& st = self->state;
  message.version = to.version;
  message.epoch = st.epoch_told;
  message.from = st.env->self;
  message.incarnation = st.env->incarnation;
  message.sequence = ++st.sent[node];
  message.asks = st.planner->ask();
  message.answers = to.answers;
  message.bearable = st.budget.share();
  message.moves = moves(self);
  message.waits = waits_for_long(st);
  self->send(to.handoff, std::move(message));
}

} // namespace

bool is_recent(handoff_self self, std::optional<caf::actor_clock::time_point> when) {
  constexpr int rounds = 4;
  return when && self->clock().now() - *when <= rounds * self->state.env->config.sync.interval;
}

bool moves(handoff_self self) {
  auto& st = self->state;
  return !st.sessions.empty() || st.repairs_running > 0 || is_recent(self, st.moved);
}

void tell(handoff_self self, node_id node, const handoff_state::peer& to) {
  auto& st = self->state;
  auto news = st.planner->take_news(node);
  sync_state message;
  message.full = news.full;
  size_t bytes = 0;
  auto add = [&](vnode_state_note note) {
    bytes += note.clock.size() + 16;
    message.notes.push_back(std::move(note));
    if (bytes < handoff_state::notes_bytes_max())
      return;
    send_state(self, node, to, std::move(message));
    message = {};
    bytes = 0;
  };
  for (const auto& note : news.changed)
    add(to_wire(note));
  for (auto id : news.gone)
    add({id.bucket, id.partition, static_cast<uint8_t>(protocol::vnode_role::none), 0, {}, false, false});
  if (news.directories) {
    message.directory = news.directories->own;
    message.directories_met = std::move(news.directories->first);
  }
  auto earliest = std::min_element(st.shard_latest.begin(), st.shard_latest.end());
  message.latest = *earliest; // 0 until every shard has reported: then it says nothing.
  message.wall_ms = st.env->wall_ms();
  const auto& settled = st.planner->settled_here();
  message.settled = settled.until;
  message.restored_newest = settled.restored.newest;
  message.restored_when = settled.restored.when;
  send_state(self, node, to, std::move(message));
}

void tell_all(handoff_self self) {
  for (auto& [node, p] : self->state.peers)
    tell(self, node, p);
}

uint64_t pace(handoff_self self) {
  auto& st = self->state;
  auto share = protocol::sync_budget::whole;
  for (const auto& [node, p] : st.peers)
    if (auto heard = st.heard.find(node); heard != st.heard.end() && is_recent(self, heard->second))
      share = std::min(share, p.bearable);
  return st.budget.rate(share);
}

void ask_for_reports(handoff_self self, bool soon) {
  auto& st = self->state;
  const auto& mine = st.replicas[st.env->self];
  st.round_wanted = st.reports_due > 0;
  st.soon_wanted = st.soon_wanted || soon;
  if (st.round_wanted) {
    if (soon && !std::exchange(st.round_hurries, true))
      for (const auto& replica : mine)
        self->send(replica, report_request{0, 0, true, true});
    return;
  }
  st.round_hurries = std::exchange(st.soon_wanted, false);
  st.reports_due = st.shard_latest.size();
  st.directories_due = st.directories;
  st.epoch_due = st.ring->epoch;
  for (auto& [node, p] : st.peers)
    p.asked_before = p.asks;
  for (const auto& replica : mine)
    self->send(replica, report_request{*std::max_element(st.shard_latest.begin(), st.shard_latest.end()),
                                       st.planner->newest_peer_time(), st.round_hurries});
}

void hurry_peers(handoff_self self) {
  auto& st = self->state;
  if (st.hurrying)
    return;
  st.hurrying = true;
  self->delayed_send(self, handoff_state::hurry_interval, resume_session{[self] {
                       auto& s = self->state;
                       s.hurrying = false;
                       for (auto& [node, p] : s.peers)
                         if (s.planner->waits_for_round_of(node))
                           self->send(p.handoff, sync_hurry{p.version, s.env->self});
                     }});
}

} // namespace crema
