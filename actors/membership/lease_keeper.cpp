#include "actors/membership/lease_keeper.hpp"

#include "actors/condition_board.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace crema {

using protocol::strong::node_leases;

bool lease_keeper::on_ring(protocol::ring_ptr ring) {
  ring_ = std::move(ring);
  if (ring_->roles.empty())
    return false;
  env_->leases->with([this](node_leases& x) { x.on_epoch(ring_->epoch); });
  return !std::exchange(runs_, true);
}

void lease_keeper::tell_all(const lease_note& note) {
  for (const auto& m : ring_->members)
    if (m.id != env_->self)
      out_.send(m.id, note);
}

void lease_keeper::on_note(const lease_note& note) {
  if (!takes_part())
    return;
  auto now = env_->own_time();
  if (note.what == lease_note::kind::lease_request)
    env_->leases->set_sync_times(note.from, {monotonic{note.sync_recent}, monotonic{note.sync_held}});
  auto response = env_->leases->with([&](node_leases& x) {
    x.on_epoch(note.epoch);
    if (note.what == lease_note::kind::lease_request)
      return x.on_lease_request(note.from, note.epoch, now, std::chrono::milliseconds{note.lease_ms});
    if (note.what == lease_note::kind::answer)
      x.on_answer(note.from, monotonic{note.sent}, now);
    else
      x.on_fencing_vote(note.from, note.against, note.epoch, now);
    return node_leases::response::silence;
  });
  if (response != node_leases::response::answer)
    return; // Who does not know the newest epoch hears of it by heartbeats.
  lease_note answer;
  answer.what = lease_note::kind::answer;
  answer.epoch = ring_->epoch;
  answer.sent = note.sent;
  out_.send(note.from, answer);
}

void lease_keeper::on_link(node_id node, bool linked) {
  env_->leases->with([=](node_leases& x) { x.on_link(node, linked); });
}

bool lease_keeper::on_time() {
  runs_ = !ring_->roles.empty();
  auto now = env_->own_time();
  steps_aside_ = env_->condition->fault().steps_aside;
  auto hangs = now > env_->leases->oldest_sync().value_or(now) + protocol::strong::lease_times::sync_max;
  if (!std::exchange(disk_hangs_, hangs) && hangs)
    env_->log->warn("the disk does not finish a sync: strong buckets go on without this node until it has");
  auto disk = env_->leases->sync_times_of(env_->self);
  if (auto slow = disk.held.count() > 0; std::exchange(disk_is_slow_, slow) != slow)
    slow ? env_->log->warn("the disk takes {} ms for a sync: strong buckets go on without this node where other owners "
                           "are much quicker",
                           disk.held / std::chrono::milliseconds{1})
         : env_->log->info("the disk is quick again");
  if (!takes_part()) {
    listened_to_.clear();
    return runs_;
  }
  std::vector<node_id> members;
  for (const auto& m : ring_->members)
    members.push_back(m.id);
  auto taken = env_->leases->taken();
  auto due = env_->leases->with([&](node_leases& x) {
    x.on_tick(now);
    if (taken < x.epoch())
      x.on_adopting(now);
    for (auto node : members)
      if (listened_to_.insert(node).second)
        x.listen_to(node, now);
    x.cast_fencing_votes(members, now);
    return x.lease_request_is_due(now);
  });
  lease_note note;
  if (due) {
    note.epoch = taken;
    note.lease_ms = static_cast<uint16_t>(env_->leases->lease().count());
    note.sent = now.count();
    note.sync_recent = disk.recent.count();
    note.sync_held = disk.held.count();
    tell_all(note);
  }
  for (auto node : members)
    take_over(node, now);
  return true;
}

/// Each voter is offered for all partitions that it can lead, and the proposer chooses. Only older releases announce
/// their votes, so the voter is usually this node.
void lease_keeper::take_over(node_id silent, monotonic now) {
  auto voters = env_->leases->with([&](const node_leases& x) {
    return x.epoch() == ring_->epoch ? x.agree_against(silent, now) : std::set<node_id>{};
  });
  for (auto voter : voters) {
    auto roles = protocol::roles_without(*ring_, silent, {voter});
    if (roles.empty())
      continue;
    if (std::exchange(told_in_[silent], ring_->epoch) != ring_->epoch)
      env_->log->info("{} is silent: others are to take over its partitions of strong buckets", env_->name_of(silent));
    out_.propose({ring_->epoch, std::move(roles)});
  }
}

} // namespace crema
