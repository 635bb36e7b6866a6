// When the cluster may begin to store collections and flushes, which older releases cannot read.
// The ring manager remembers the message version of each member on disk, so a member that is down is no obstacle once
// it has been seen with this release.
#include "actors/topology/ring_manager_state.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <fmt/format.h>

namespace crema {

namespace {

using commands::collection_support;

/// The versions that brought a format, and the names of their members on disk: varint node id ...
constexpr std::pair<uint16_t, const char*> upgraded_names[] = {{first_with_collections, "upgraded-members"},
                                                               {first_with_counts, "members-with-flushes"}};

/// The members that are not known to speak this version.
std::vector<node_id> members_behind(const ring_manager_state& st, uint16_t version) {
  std::vector<node_id> behind;
  for (const auto& m : st.ring().members)
    if (m.state != protocol::member_state::gone &&
        (m.id == st.env->self ? st.env->speaks.newest < version : st.upgraded.at(version).count(m.id) == 0))
      behind.push_back(m.id);
  return behind;
}

/// A request that still waits asks again.
void propose_if_wanted(ring_manager_state& st, collection_gate& gate, const char* setting) {
  if (gate.wanted.exchange(false) && st.user_orders.empty() && !st.agreed->busy())
    st.user_orders.push_back({{{setting, "", "on", true}}, [](const std::string& /*outcome*/) {}, st.now()});
}

void offer_collections(ring_manager_state& st) {
  auto& gate = *st.env->collections;
  if (st.ring().stores_collections()) {
    gate.support = collection_support::enabled;
    return;
  }
  auto behind = members_behind(st, first_with_collections);
  auto is_up = [&st](node_id node) { return node == st.env->self || st.peers.count(node) > 0; };
  auto all_up = std::all_of(st.ring().members.begin(), st.ring().members.end(), [&](auto& m) { return is_up(m.id); });
  gate.support = std::any_of(behind.begin(), behind.end(), is_up) ? collection_support::refused
                 : all_up                                         ? collection_support::ready
                                                                  : collection_support::on_request;
  if (behind.empty())
    propose_if_wanted(st, gate, protocol::setting::collections);
  else
    gate.wanted = false;
}

bool is_linked_to_majority(const ring_manager_state& st) {
  auto is_up = [&st](node_id node) { return node == st.env->self || st.peers.count(node) > 0; };
  return protocol::cure_of_minority(st.ring(), is_up).empty();
}

/// A flush does not wait for absent members, because it can also remove the keys one by one.
void offer_flushes(ring_manager_state& st) {
  if (st.ring().logs_flushes())
    return;
  auto& gate = *st.env->flushes;
  auto is_possible = members_behind(st, first_with_counts).empty() && is_linked_to_majority(st);
  gate.support = is_possible ? collection_support::ready : collection_support::refused;
  if (is_possible)
    propose_if_wanted(st, gate, protocol::setting::flushes);
  else
    gate.wanted = false;
}

} // namespace

std::map<uint16_t, std::set<node_id>> load_upgraded(const storage::store& store) {
  std::map<uint16_t, std::set<node_id>> all;
  for (const auto& [version, name] : upgraded_names) {
    auto stored = store.get_meta(name).object.value_or("");
    auto& nodes = all[version];
    for (protocol::byte_reader in{stored}; in.ok() && in.left() > 0;)
      nodes.insert(static_cast<node_id>(in.varint()));
  }
  return all;
}

void note_version(ring_manager_state& st, node_id node, uint16_t version) {
  auto batch = st.store->make_batch();
  for (const auto& [first, name] : upgraded_names) {
    auto& nodes = st.upgraded[first];
    if (version >= first ? !nodes.insert(node).second : nodes.erase(node) == 0)
      continue;
    std::string bytes;
    for (auto known : nodes)
      protocol::byte_writer{bytes}.varint(to_index(known));
    batch->put_meta(name, bytes);
  }
  if (batch->operations() > 0)
    st.note_write(st.store->write(*batch));
}

std::string too_old_for_settings(const ring_manager_state& st) {
  std::vector<std::string> names;
  for (auto node : members_behind(st, first_with_collections))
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

void offer_formats(ring_manager_state& st) {
  offer_collections(st);
  offer_flushes(st);
}

} // namespace crema
