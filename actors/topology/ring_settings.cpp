// When the cluster may begin to store collections, which released versions cannot read (docs/internals/collections.md).
// The ring manager remembers the message version of each member on disk, so a member that is down is no obstacle once
// it has been seen with this release.
#include "actors/topology/ring_manager_state.hpp"

#include <fmt/format.h>

namespace crema {

namespace {

constexpr const char* upgraded_name = "upgraded-members"; // On disk: varint node id ...

/// The members that are not known to run this release.
std::vector<node_id> members_behind(const ring_manager_state& st) {
  std::vector<node_id> behind;
  for (const auto& m : st.ring().members)
    if (m.state != protocol::member_state::gone &&
        (m.id == st.env->self ? st.env->speaks.newest < first_with_collections : st.upgraded.count(m.id) == 0))
      behind.push_back(m.id);
  return behind;
}

} // namespace

std::set<node_id> load_upgraded(const storage::store& store) {
  auto stored = store.get_meta(upgraded_name).object.value_or("");
  std::set<node_id> nodes;
  for (protocol::byte_reader in{stored}; in.ok() && in.left() > 0;)
    nodes.insert(static_cast<node_id>(in.varint()));
  return nodes;
}

void note_version(ring_manager_state& st, node_id node, uint16_t version) {
  if (version >= first_with_collections ? !st.upgraded.insert(node).second : st.upgraded.erase(node) == 0)
    return;
  std::string bytes;
  for (auto known : st.upgraded)
    protocol::byte_writer{bytes}.varint(to_index(known));
  auto batch = st.store->make_batch();
  batch->put_meta(upgraded_name, bytes);
  st.note_write(st.store->write(*batch));
}

std::string too_old_for_settings(const ring_manager_state& st) {
  std::vector<std::string> names;
  for (auto node : members_behind(st))
    names.push_back(st.env->name_of(node));
  if (names.empty())
    return {};
  return fmt::format("{} has not been seen with this release, which functions and keyspace notifications need "
                     "(allowed: after it has been upgraded and started, or removed)",
                     fmt::join(names, ", "));
}

void publish_oldest_version(const ring_manager_state& st) {
  auto oldest = st.env->speaks.newest;
  for (const auto& [node, peer] : st.peers)
    oldest = std::min(oldest, peer.version);
  *st.env->oldest_version = oldest;
}

void offer_collections(ring_manager_state& st) {
  using commands::collection_support;
  auto& gate = *st.env->collections;
  if (st.ring().stores_collections()) {
    gate.support = collection_support::enabled;
    return;
  }
  auto behind = members_behind(st);
  auto is_up = [&st](node_id node) { return node == st.env->self || st.peers.count(node) > 0; };
  auto all_up = std::all_of(st.ring().members.begin(), st.ring().members.end(), [&](auto& m) { return is_up(m.id); });
  gate.support = std::any_of(behind.begin(), behind.end(), is_up) ? collection_support::refused
                 : all_up                                         ? collection_support::ready
                                                                  : collection_support::on_request;
  if (!gate.wanted.exchange(false) || !behind.empty() || !st.user_orders.empty() || st.agreed->busy())
    return; // A request that still waits asks again.
  st.user_orders.push_back(
      {{{protocol::setting::collections, "", "on", true}}, [](const std::string& /*outcome*/) {}, st.now()});
}

} // namespace crema
