#include "actors/node/node_state.hpp"

#include <algorithm>

namespace crema {

void tell_addresses(node_self self, const peer_linked& x, std::vector<address_note> notes) {
  if (x.version >= first_with_addresses && !notes.empty())
    self->send(x.handles.ring_manager, address_notes{x.version, std::move(notes)});
}

void on_addresses(node_self self, const address_notes& x) {
  auto& st = self->state;
  auto learned = st.env->shared.write().addresses.learn(*st.options.store, *st.ring, x.notes);
  if (!learned.error.empty())
    st.env->log->error("addresses of members are not kept: {}", learned.error);
  if (learned.news.empty())
    return;
  auto before =
      std::exchange(st.ring, std::make_shared<const protocol::ring>(st.env->shared->addresses.in(*st.agreed)));
  if (st.options.ring_changed)
    st.options.ring_changed(st.ring);
  for (const auto& n : learned.news) {
    auto was_there = any_of(before->members, [&n](const auto& m) {
      return m.id == n.node && m.host == n.host && m.peer_port == n.peer_port;
    });
    if (n.node == st.env->self || was_there)
      continue;
    st.env->log->info("{} is at {}:{} now", st.env->name_of(n.node), n.host, n.peer_port);
    if (st.options.dial)
      st.options.dial(n.node, {n.host, n.peer_port, n.resp_port});
  }
  for (const auto& [node, link] : st.links)
    tell_addresses(self, link, learned.news);
}

void on_look_elsewhere(node_self self) {
  auto& st = self->state;
  for (const auto& m : st.agreed->members) {
    auto peer = st.peers.find(m.id);
    if (peer == st.peers.end() || peer->second.linked)
      continue;
    auto places = st.env->shared->addresses.places_of(*st.agreed, m);
    if (places.size() > 1)
      st.options.dial(m.id, places[++st.places_tried[m.id] % places.size()]);
  }
  self->delayed_send(self, st.look_next, look_elsewhere{});
  st.look_next = std::min(2 * st.look_next, node_state::look_max);
}

} // namespace crema
