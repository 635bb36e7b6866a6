#include "actors/gossiper/lease_keeper.hpp"

#include <iterator>
#include <utility>

namespace crema {

using protocol::strong::node_leases;

bool lease_keeper::on_ring(protocol::ring_ptr ring) {
  ring_ = std::move(ring);
  auto before = std::exchange(partners_, protocol::lease_partners_of(*ring_, env_->self));
  for (auto node : before.all)
    if (!partners_.all.contains(node))
      listened_to_.erase(node);
  if (ring_->roles.empty())
    return false;
  env_->shared.write().leases.with([this](node_leases& x) { x.on_epoch(ring_->epoch); });
  if (takes_part() && partners_.all != before.all)
    request_leases(partners_.all);
  return !std::exchange(runs_, true);
}

std::set<node_id> lease_keeper::peers_to_ask() const {
  auto peers = partners_.all;
  peers.insert(older_peers_.begin(), older_peers_.end());
  for (const auto& [node, x] : callers_)
    if (x.epoch > ring_->epoch) // Its ring may make it a partner, which needs signs of life until this node has it too.
      peers.insert(node);
  if (tells_all_)
    for (const auto& m : ring_->members)
      peers.insert(m.id);
  peers.erase(env_->self);
  return peers;
}

void lease_keeper::request_leases(const std::set<node_id>& peers) {
  auto disk = env_->shared->leases.sync_times_of(env_->self);
  lease_note note;
  note.epoch = env_->shared->leases.taken();
  note.lease_ms = static_cast<uint16_t>(env_->shared->leases.lease().count());
  note.sent = env_->own_time().time_since_epoch().count();
  note.sync_recent = disk.recent.count();
  note.sync_held = disk.held.count();
  for (auto node : peers)
    out_.send(node, note);
}

void lease_keeper::forget_callers(lease_instant now) {
  for (auto x = callers_.begin(); x != callers_.end();) {
    auto stays = partners_.all.contains(x->first) || now < x->second.heard + protocol::strong::lease_times::lease_max;
    if (!stays)
      env_->shared.write().leases.set_sync_times(x->first, {});
    x = stays ? std::next(x) : callers_.erase(x);
  }
}

std::chrono::nanoseconds lease_keeper::on_note(const lease_note& note) {
  std::chrono::nanoseconds lapse{};
  auto now = env_->own_time();
  if (runs_ && note.what == lease_note::kind::lease_request) { // The status needs these while the disk hangs, too.
    callers_[note.from] = {note.epoch, now};
    env_->shared.write().leases.set_sync_times(
        note.from, {std::chrono::nanoseconds{note.sync_recent}, std::chrono::nanoseconds{note.sync_held}});
  }
  if (!takes_part())
    return lapse;
  auto response = env_->shared.write().leases.with([&](node_leases& x) {
    x.on_epoch(note.epoch);
    if (note.what == lease_note::kind::lease_request)
      return x.on_lease_request(note.from, note.epoch, now, std::chrono::milliseconds{note.lease_ms});
    if (note.what == lease_note::kind::answer)
      lapse = x.on_answer(note.from, lease_instant{std::chrono::nanoseconds{note.sent}}, now);
    else
      x.on_fencing_vote(note.from, note.against, note.epoch, now);
    return node_leases::response::silence;
  });
  if (response != node_leases::response::answer)
    return lapse; // A node with an older epoch hears of the newest one by heartbeats.
  lease_note answer;
  answer.what = lease_note::kind::answer;
  answer.epoch = ring_->epoch;
  answer.sent = note.sent;
  out_.send(note.from, answer);
  return lapse;
}

void lease_keeper::on_linked(node_id node, uint16_t version) {
  if (version < first_with_one_proposer)
    older_peers_.insert(node);
  env_->shared.write().leases.with([=](node_leases& x) { x.on_link(node, true); });
}

void lease_keeper::on_unlinked(node_id node) {
  older_peers_.erase(node);
  env_->shared.write().leases.set_sync_times(node, {});
  env_->shared.write().leases.with([=](node_leases& x) { x.on_link(node, false); });
}

bool lease_keeper::on_time() {
  runs_ = !ring_->roles.empty();
  auto now = env_->own_time();
  env_->shared.write().leases.on_awake(now, runs_ ? std::optional<lease_instant>{now + interval()} : std::nullopt);
  steps_aside_ = env_->shared->condition.fault().steps_aside;
  auto hangs = now > env_->shared->leases.oldest_sync().value_or(now) + protocol::strong::lease_times::sync_max;
  if (!std::exchange(disk_hangs_, hangs) && hangs)
    env_->log->warn("the disk does not finish a sync: strong buckets go on without this node until it has");
  auto disk = env_->shared->leases.sync_times_of(env_->self);
  if (auto limps = disk.is_limping(); std::exchange(disk_limps_, limps) != limps)
    env_->record({.kind = protocol::event_kind::node,
                  .text = limps ? fmt::format("the disk takes {} ms for a sync: strong buckets go on without this node "
                                              "where other owners are much quicker",
                                              disk.held / std::chrono::milliseconds{1})
                                : "the disk is quick again",
                  .is_warning = limps});
  tells_all_ = tells_all_ || disk_limps_;
  forget_callers(now);
  if (!takes_part()) {
    listened_to_.clear();
    return runs_;
  }
  auto taken = env_->shared->leases.taken();
  auto due = env_->shared.write().leases.with([&](node_leases& x) {
    x.on_tick(now);
    if (taken < x.epoch())
      x.on_adopting(now);
    for (auto node : partners_.all)
      if (listened_to_.insert(node).second)
        x.listen_to(node, now);
    x.cast_fencing_votes(partners_.primaries, now);
    return x.lease_request_is_due(now);
  });
  if (due) {
    request_leases(peers_to_ask());
    tells_all_ = disk_limps_;
  }
  for (auto node : partners_.primaries)
    take_over(node, now);
  return true;
}

/// Each voter is offered for all partitions that it can lead, and the proposer chooses. Only older releases announce
/// their votes, so the voter is usually this node.
void lease_keeper::take_over(node_id silent, lease_instant now) {
  auto voters = env_->shared->leases.with([&](const node_leases& x) {
    return x.epoch() == ring_->epoch ? x.agree_against(silent, now) : std::set<node_id>{};
  });
  for (auto voter : voters) {
    auto roles = protocol::roles_without(*ring_, silent, {voter});
    if (voter == env_->self)
      for (auto partition : env_->shared->leases.unable_to_lead())
        roles.erase(partition);
    if (roles.empty())
      continue;
    if (std::exchange(told_in_[silent], ring_->epoch) != ring_->epoch)
      env_->log->info("{} is silent: others are to take over its partitions of strong buckets", env_->name_of(silent));
    out_.propose({ring_->epoch, std::move(roles)});
  }
}

} // namespace crema
