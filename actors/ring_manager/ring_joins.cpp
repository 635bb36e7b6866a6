// Join requests: from new nodes, and from members that need the current ring.
#include "actors/errors.hpp"
#include "actors/link/handshake.hpp"
#include "actors/ring_manager/ring_manager_state.hpp"
#include "protocol/data/vnode_record.hpp"
#include "protocol/health/self_repair.hpp"
#include "protocol/ring/ring_features.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

namespace {

/// Forwards a join request, so that every member can show and admit the node. Only the first receiver answers the node.
void pass_on_join(ring_manager_self self, join_request x) {
  const auto& peers = self->state.peers;
  if (std::any_of(peers.begin(), peers.end(),
                  [self](const auto& p) { return p.second.ring_manager == self->current_sender(); }))
    return;
  for (const auto& [node, peer] : peers) {
    x.version = peer.version;
    if (peer.version >= first_with_shared_candidates)
      self->request(peer.ring_manager, join_candidates::kept_for, x)
          .then([](const join_answer&) {}, [](const caf::error&) {}); // The node asks again within a second.
  }
}

/// The encoded protocol::member_copies of this node; empty if it cannot vouch for its own data.
std::string vouch_for_copies(const ring_manager_state& st) {
  const auto& board = st.env->shared->condition;
  auto salvages = st.env->config.storage.on_damage == config::on_damage::salvage;
  if (!board.fault().why.empty() || (salvages && !board.incidents_of(st.env->self).damage.empty()))
    return {};
  auto stored = st.store->load_records();
  if (!stored.what.ok() || !st.store->health().ok())
    return {};
  protocol::member_copies own{st.directories.own, st.directories.sealed, {}};
  for (const auto& [vnode, bytes] : stored.records)
    if (auto record = protocol::decode_vnode_record(bytes); record && record->role == protocol::vnode_role::owner &&
                                                            record->state == protocol::vnode_state::complete &&
                                                            record->losses.records.empty())
      own.complete.insert(vnode);
  return protocol::encode(own);
}

} // namespace

caf::result<join_answer> on_join(ring_manager_self self, const join_request& x) {
  auto& st = self->state;
  auto ring = st.env->shared->addresses.in(st.ring());
  ring.origin = st.env->origin; // The ring of epoch 1 has no origin.
  auto refuse = [&](errc code, const std::string& why) {
    st.env->log->error("refused a node that wants to join: {}", why);
    return make_errc(code, why);
  };
  if (!st.env->speaks.include(x.version))
    return refuse(errc::unknown_version, fmt::format("it speaks messages of version {}, {} those of {}", x.version,
                                                     st.env->name, to_words(st.env->speaks)));
  if (auto why = protocol::objection_to_release(ring, x.node, x.version); !why.empty())
    return refuse(errc::unknown_version, why);
  if (x.cluster != st.env->config.cluster)
    return refuse(errc::not_owner, fmt::format("{} is to join cluster \"{}\", {} belongs to cluster \"{}\"", x.node,
                                               x.cluster, st.env->name, st.env->config.cluster));
  for (const auto& m : ring.removed)
    if (x.directory != 0 && m.directory == x.directory)
      return refuse(errc::removed, fmt::format("{} was removed from the cluster: its data directory must not be used "
                                               "again. Give it an empty data_dir",
                                               m.name));
  join_answer answer;
  answer.version = x.version;
  answer.shape = config::shape_of(st.env->config, x.version);
  answer.member = st.env->name;
  const auto* member = ring.find(x.node);
  if (member == nullptr) {
    if (x.directory == 0) {
      // A member of `crema serve` that has moved and then lost its disk learns its name from the ring.
      auto is_there = [&x](const protocol::member& m) { return m.host == x.host && m.peer_port == x.peer_port; };
      if (protocol::is_served(ring) && std::any_of(ring.members.begin(), ring.members.end(), is_there))
        answer.ring = protocol::encode_ring(ring);
      return answer;
    }
    protocol::new_node node{x.node, x.host, x.peer_port, x.resp_port, x.zone, x.weight, x.directory, x.group};
    if (protocol::is_served(ring)) // No operator will make a plan and read why it is refused.
      if (auto why = protocol::objection_to_admission(ring, node); !why.empty())
        return refuse(errc::not_owner, why);
    pass_on_join(self, x);
    auto fresh = !st.candidates.by_name.contains(x.node);
    auto& candidate = st.candidates.by_name[x.node];
    candidate = {std::move(node), x.disk_free, st.now(), x.version};
    if (!fresh)
      return candidate.asked = self->make_response_promise<join_answer>();
    if (protocol::is_served(ring) || st.candidates.will_admit)
      st.env->log->info("{} at {}:{} asks to join", x.node, x.host, x.peer_port);
    else
      st.env->log->info("{} at {}:{} waits to become a member: crema ctl plan join {}, then crema ctl commit", x.node,
                        x.host, x.peer_port, x.node);
    return answer;
  }
  if (!x.damage.empty() && member->id != st.env->self) {
    auto known = st.env->shared->condition.incidents_of(member->id);
    known.damage = x.damage; // The member's next heartbeat replaces it.
    st.env->shared.write().condition.set_incidents(member->id, known);
    answer.copies = vouch_for_copies(st);
  }
  auto has_moved = x.directory != 0 && member->directory == x.directory; // The node stopped during its join.
  auto only_asks = x.peer_port == 0;                                     // The member only wants the others' addresses.
  if (!has_moved && !only_asks && (member->host != x.host || member->peer_port != x.peer_port))
    return refuse(errc::not_owner,
                  fmt::format("{} is the name of a member already, at {}:{}: give the new node another name, or let it "
                              "take that one's place: crema ctl plan replace {} NEW_NAME",
                              x.node, member->host, member->peer_port, x.node));
  st.candidates.by_name.erase(x.node);
  answer.ring = protocol::encode_ring(ring);
  return answer;
}

} // namespace crema
