#include "actors/link/handshake.hpp"
#include "actors/node/node_state.hpp"
#include "protocol/ring/ring_features.hpp"
#include "protocol/topology/topology_progress.hpp"

#include <algorithm>

namespace crema {

namespace {

/// Why this hello is not welcome; empty: it is. The same words end up in both logs.
std::string refusal(const node_state& st, const hello& x) {
  const auto& mine = st.env->config;
  if (!common_version(x.versions(), st.env->speaks))
    return no_common_version(x, *st.env);
  if (x.cluster != mine.cluster)
    return fmt::format("{} belongs to cluster \"{}\", {} to cluster \"{}\"", x.node, x.cluster, st.env->name,
                       mine.cluster);
  if (x.node == st.env->name && x.incarnation != st.env->incarnation)
    return fmt::format("two nodes are called {}: every node needs a name of its own", x.node);
  if (x.fingerprint != st.env->fingerprint && !st.env->known_as.contains(x.fingerprint))
    return fmt::format(
        "{} and {} were started with different configurations (nodes, zones, weights, partitions, buckets), and so "
        "they began clusters of their own that are both called \"{}\": to let one in, give it an empty data_dir and "
        "start it with --join",
        x.node, st.env->name, mine.cluster);
  return {};
}

/// Two processes are one node, both on data of its own: one has a copy. The one that is here goes on.
/// @returns why the other is not welcome, or nothing.
std::string twin_refusal(const node_state& st, const protocol::member& member, const hello& x) {
  if (st.ring->find_removed(x.node) != nullptr)
    return {}; // It may be the one that had the name before, and learns that from the ring.
  auto peer = st.peers.find(member.id);
  auto link = st.links.find(member.id);
  if (peer == st.peers.end() || !peer->second.up || link == st.links.end() || link->second.incarnation == 0 ||
      link->second.incarnation == x.incarnation)
    return {};
  return fmt::format("{0} is up at {1}:{2} already. If this {0} runs on a copy of its data, make the copy a cluster of "
                     "its own (crema detach --help)",
                     x.node, member.host, member.peer_port);
}

/// Who is removed learns that from those that know it, and must not be switched off before they are enough.
bool majority_knows_ring(const node_state& st) {
  return protocol::known_to_majority(*st.ring, [&st](node_id node) {
    auto peer = st.peers.find(node);
    return node == st.env->self ? st.ring->epoch : peer != st.peers.end() ? peer->second.epoch : 0;
  });
}

} // namespace

caf::result<welcome> on_hello(node_self self, const hello& x) {
  auto& st = self->state;
  auto why = refusal(st, x);
  const auto& members = st.ring->members;
  auto member = std::find_if(members.begin(), members.end(), [&](const auto& m) { return m.name == x.node; });
  auto code = errc::not_owner;
  auto no_member = false; // And may stop, unless it knows a newer epoch.
  if (why.empty() && (member == members.end() || member->expelled != 0)) {
    auto was_here = member != members.end() || st.ring->find_removed(x.node) != nullptr;
    why = was_here ? fmt::format("{} was removed from the cluster (as of epoch {})", x.node, st.ring->epoch)
                   : fmt::format("{} is not a member of the cluster as {} knows it (epoch {}): to join, it needs an "
                                 "empty data_dir and --join",
                                 x.node, st.env->name, st.ring->epoch);
    if (was_here && majority_knows_ring(st))
      code = errc::removed;
    else if (was_here)
      why += ", which too few members are known to know: it must not be switched off yet";
    no_member = !was_here || code == errc::removed;
  }
  if (why.empty())
    why = protocol::objection_to_release(*st.ring, x.node, x.version);
  if (why.empty() && member != members.end()) {
    why = twin_refusal(st, *member, x);
    if (why.empty()) {
      st.twins.erase(member->id);
    } else { // Or its process has just been killed, and started again: that is soon over.
      auto now = self->clock().now().time_since_epoch();
      if (now - st.twins.emplace(member->id, now).first->second < node_state::twin_told)
        return make_errc(code, why);
    }
  }
  if (!why.empty()) {
    if (st.refusals.size() >= node_state::refusals_max)
      st.refusals.clear();
    if (std::exchange(st.refusals[x.node], why) != why) // It will try again and again.
      st.env->log->log(no_member ? spdlog::level::info : spdlog::level::err, "refused a peer: {}", why);
    return no_member ? make_no_member(code, why, st.ring->epoch) : make_errc(code, why);
  }
  if (st.options.peer_said_hello && member->id != st.env->self)
    st.options.peer_said_hello(member->id);
  welcome w;
  w.self = hello_from(*st.env);
  w.handles.gossiper = st.gossiper;
  w.handles.handoff = st.handoff;
  w.handles.ring_manager = st.ring_manager;
  w.handles.replicas = st.replicas;
  return w;
}

} // namespace crema
