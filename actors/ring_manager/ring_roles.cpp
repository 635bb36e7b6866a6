// Turns requests for the primaries and backups of strong partitions into new epochs (topology_roles.hpp).
#include "actors/ring_manager/ring_manager_state.hpp"

#include "actors/ring_manager/ring_manager.hpp"
#include "base/tunable.hpp"
#include "protocol/topology/topology_epoch.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "protocol/topology/topology_plan.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

namespace {

/// A ring that gives roles to the partitions without any. Nothing: there are none, or a voter's directory is unknown.
std::optional<protocol::ring> first_roles(const ring_manager_state& st) {
  auto next = protocol::deal_roles(st.ring());
  if (!next || !st.agreed->may_vote())
    return std::nullopt;
  if (next->origin == 0)
    next->origin = st.env->origin;
  protocol::learn_directories(next->members, known_directories(st));
  auto named = std::all_of(next->members.begin(), next->members.end(),
                           [](const auto& m) { return m.directory != 0 || !m.votes(); });
  return named ? next : std::nullopt;
}

void pass_to_proposer(ring_manager_self self, protocol::proposer_choice::choice to, uint64_t epoch,
                      const protocol::roles_by_vnode& roles) {
  auto& st = self->state;
  if (to.node == st.env->self) {
    st.roles.requests->add(epoch, st.roles.proposers->trusted(st.ring(), roles, st.now()), st.now());
    return propose_requested_roles(self);
  }
  const auto& peer = st.peers.at(to.node);
  ring_message note;
  note.version = peer.version;
  note.from = st.env->self;
  note.set(to.is_final ? ring_note::final_roles : ring_note::roles);
  note.number = epoch;
  note.value = protocol::encode_roles(roles);
  self->send(peer.ring_manager, std::move(note));
}

} // namespace

std::chrono::milliseconds turn(const ring_manager_state& st) {
  constexpr std::chrono::seconds turn_length{3};
  auto before = std::count_if(st.ring().members.begin(), st.ring().members.end(), [&st](const auto& m) {
    return m.id < st.env->self && st.peers.contains(m.id) && m.state != protocol::member_state::joining &&
           !m.is_vacated();
  });
  return before * turn_length;
}

void prepare_role_requests(ring_manager_state& st) {
  constexpr protocol::tunable<unsigned> wait_percent{100, 0, 50}, turn_percent{100, 20, 60};
  const auto& peers = st.env->config.peers;
  // Nodes notice the same failure up to a lease request and a tick apart.
  auto wait_max = st.env->shared->leases.lease() / 2 + ring_manager_state::tick_interval;
  // A node that is cut off knows it before its first backup lapses.
  auto silence_max = std::max(peers.failover * 2 / 3, peers.heartbeat * 3 / 2);
  st.roles.requests = std::make_unique<protocol::role_requests>(st.newest, wait_max * wait_percent() / 100);
  st.roles.proposers = std::make_unique<protocol::proposer_choice>(
      st.env->self, protocol::proposer_choice::times{silence_max, (peers.failover + wait_max) * turn_percent() / 100});
}

void request_roles(ring_manager_self self, const roles_wanted& x) {
  auto& st = self->state;
  if (x.epoch != st.ring().epoch)
    return;
  if (auto to = st.roles.proposers->for_own(st.ring(), protocol::suspects_of(st.ring(), x.roles), st.now()))
    pass_to_proposer(self, *to, x.epoch, x.roles);
}

void on_roles_note(ring_manager_self self, const ring_message& x) {
  auto& st = self->state;
  auto roles = protocol::decode_roles(x.value, st.ring());
  if (!roles)
    return st.env->log->debug("the roles that {} requests do not fit epoch {}", st.env->name_of(x.from),
                              st.ring().epoch);
  auto to = x.is(ring_note::final_roles)
                ? st.env->self
                : st.roles.proposers->for_peer(st.ring(), protocol::suspects_of(st.ring(), *roles), st.now());
  pass_to_proposer(self, {to}, x.number, *roles);
}

void propose_requested_roles(ring_manager_self self) {
  auto& st = self->state;
  if (st.agreed->busy() || st.roles.proposers->yields(st.now()))
    return;
  if (auto next = protocol::with_roles(st.ring(), st.roles.requests->take(st.now())))
    propose(self, std::move(*next), {nullptr, "roles"});
}

void propose_first_roles(ring_manager_self self) {
  auto& st = self->state;
  if (st.agreed->busy() || !st.roles.begin_search(st.now()))
    return;
  auto next = first_roles(st);
  if (!next)
    return st.roles.first_roles.reset();
  if (st.roles.first_roles.waited(st.now()) >= turn(st))
    propose(self, std::move(*next), {nullptr, "the first primaries"});
}

void propose_sharding_step(ring_manager_self self, const sharding_wanted& x) {
  auto& st = self->state;
  if (x.epoch != st.ring().epoch || st.agreed->busy())
    return;
  if (auto next = protocol::take_sharding_step(st.ring(), x.step))
    propose(self, std::move(*next), {nullptr, "a step of the sharding"});
}

std::string describe_change(const protocol::ring& before, const protocol::ring& now) {
  if (auto step = protocol::sharding_step_in_words(before, now); !step.empty())
    return step;
  if (protocol::is_served(before) != protocol::is_served(now))
    return "nodes that have the cluster secret can join from now on";
  if (before.users != now.users)
    return fmt::format("users or their rights have changed, there are {}", now.users.size());
  for (const auto& format : protocol::stored_formats)
    if (before.stores(format) != now.stores(format))
      return fmt::format("the cluster stores {} from now on, so no member can go back to an older release",
                         format.words);
  if (before.settings != now.settings)
    return "settings or functions have changed";
  if (now.roles.empty() || !protocol::same_topology(before, now))
    return describe(now);
  size_t moved = 0, other = 0;
  for (const auto& [vnode, roles] : now.roles) {
    auto was = before.roles.find(vnode);
    auto same_primary = was != before.roles.end() && was->second.primary == roles.primary;
    moved += same_primary ? 0 : 1;
    other += same_primary && was->second.in_sync != roles.in_sync ? 1 : 0;
  }
  return fmt::format("strong buckets: {} partitions have another primary, and {} more have other owners in sync", moved,
                     other);
}

} // namespace crema
