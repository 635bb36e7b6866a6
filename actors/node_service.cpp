#include "actors/node_state.hpp"
#include "config/address.hpp"
#include "config/json_text.hpp"
#include "messages/sentinel_board.hpp"
#include "protocol/link/reach.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace crema {

namespace {

/// Members that take requests.
std::string others_that_serve(const node_state& st) {
  std::string others;
  for (const auto& m : st.ring->members) {
    auto peer = st.peers.find(m.id);
    if (peer == st.peers.end() || !peer->second.up || peer->second.drained ||
        m.state == protocol::member_state::joining || m.state == protocol::member_state::gone)
      continue;
    others += fmt::format("{}{} at {}", others.empty() ? "" : ", ", m.name, config::to_string({m.host, m.resp_port}));
  }
  return others;
}

protocol::node_standing standing_of(const node_state& st) {
  using protocol::node_standing;
  const auto* me = st.ring->find(st.env->self);
  if (st.drained || st.options.ready || me == nullptr || !me->votes())
    return node_standing::absent;
  std::set<node_id> up{st.env->self};
  for (const auto& [node, peer] : st.peers)
    if (peer.takes_requests())
      up.insert(node);
  if (protocol::cure_of_minority(*st.ring, [&up](node_id x) { return up.count(x) > 0; }).empty())
    return node_standing::majority;
  auto is_served = [&](const protocol::bucket& x) { return protocol::serves_bucket(*st.ring, x, up); };
  const auto& buckets = st.ring->buckets;
  return std::all_of(buckets.begin(), buckets.end(), is_served) ? node_standing::minority : node_standing::cut_off;
}

/// Decides whether Sentinel clients may be sent to this node.
void tell_standing(node_self self) {
  const auto& st = self->state;
  if (!st.env->sentinel)
    return;
  if (st.env->sentinel->change([standing = standing_of(st)](sentinel_state& x) { x.choice.set_standing(standing); }))
    self->send(st.gossiper, own_drain{st.drained}); // The gossiper then sends its heartbeats at once.
}

} // namespace

/// Clients are told whom to ask instead.
void tell_drained(node_self self) {
  auto& st = self->state;
  if (st.options.drained)
    st.options.drained(st.drained ? std::optional{others_that_serve(st)} : std::nullopt);
}

void set_drained(node_self self, bool drained) {
  auto& st = self->state;
  if (std::exchange(st.drained, drained) != drained)
    st.env->log->info(drained ? "drained: clients are sent to others" : "takes requests of clients again");
  tell_standing(self);
  self->send(st.gossiper, own_drain{drained});
  for (const auto& replica : st.replicas) // Others are to be primaries.
    self->send(replica, own_drain{drained});
  tell_drained(self);
}

/// It stops when others say that enough of them know it (on_hello): until then it may have to tell them. Who was
/// about to become a member had no vote, and has nothing to tell; nor has one whose name another node has by now, since
/// that took a majority that knew.
void no_member_any_more(node_self self) {
  auto& st = self->state;
  auto why = fmt::format("{} is no member of the cluster any more (epoch {})", st.env->name, st.ring->epoch);
  const auto* was = st.ring->find_removed(st.env->name);
  if (was == nullptr || was->id != st.env->self || st.ring->find(st.env->name) != nullptr) {
    if (st.options.removed)
      st.options.removed(why);
    return;
  }
  if (!std::exchange(st.left, true))
    st.env->log->warn("{}; this process stops when a majority of the members knows that", why);
  set_drained(self, true);
}

/// Whoever reaches no quorum answers clients with nothing but errors. But the first node of a new cluster is well: the
/// next one may be started only when it is.
void tell_reach(node_self self) {
  auto& st = self->state;
  std::set<node_id> up{st.env->self};
  std::set<std::string> names{st.env->name};
  std::string missing;
  for (const auto& [node, peer] : st.peers) {
    if (peer.up)
      names.insert(st.env->name_of(node));
    if (peer.takes_requests())
      up.insert(node);
    else
      missing += fmt::format("{}{} ({})", missing.empty() ? "" : ", ", st.env->name_of(node), peer.why);
  }
  auto why = st.begins || protocol::reaches_a_quorum(*st.ring, up) ? ""
             : missing.empty()                                     ? "no partition has a primary"
                                                                   : "no quorum: cannot reach " + missing;
  if (st.options.served_buckets) {
    std::set<bucket_id> served;
    for (const auto& b : st.ring->buckets)
      if (protocol::serves_bucket(*st.ring, b, up))
        served.insert(b.id);
    st.options.served_buckets(std::move(served));
  }
  if (std::exchange(st.serves_nobody, why) != why && st.options.serves_nobody)
    st.options.serves_nobody(why);
  if (std::exchange(st.up, names) != names && st.options.up)
    st.options.up(std::move(names));
  tell_standing(self);
}

void on_drain(node_self self, const topology_query& query) {
  auto& st = self->state;
  auto drain = query.order.what == topology_order::kind::drain;
  auto others = others_that_serve(st);
  nlohmann::json told{{"node", st.env->name}, {"drained", drain}, {"others", others}};
  if (st.left)
    told = {{"error", st.env->name + " is no member of the cluster any more (allowed: drain and undrain members)"}};
  else if (drain && others.empty())
    told = {{"error", fmt::format("{} is the only node that takes requests, as far as it knows (allowed: as soon as "
                                  "another one is up, and not drained)",
                                  st.env->name)}};
  else
    set_drained(self, drain);
  query.answer(json_text(told));
}

void become_ready(node_self self, bool at_last) {
  const auto& st = self->state;
  auto all_up = std::all_of(st.peers.begin(), st.peers.end(), [](const auto& each) { return each.second.up; });
  auto whole = all_up && st.incomplete && st.incomplete->count == 0;
  auto serves = st.waited && st.incomplete && st.incomplete->beginning == 0; // With those that are there.
  if (!whole && !serves && !at_last)
    return;
  if (auto ready = std::exchange(self->state.options.ready, nullptr)) {
    tell_standing(self);
    ready();
  }
}

} // namespace crema
