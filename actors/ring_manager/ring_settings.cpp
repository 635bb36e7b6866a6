// Decides when the cluster may begin to store a format that older releases cannot read.
// The ring manager remembers the message version of each member on disk, so a member that is down is no obstacle once
// it has been seen with this release.
#include "actors/ring_manager/ring_manager_state.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <fmt/format.h>

namespace crema {

namespace {

using commands::collection_support;

/// Calls `visit` with each version for which upgraded members are recorded, and with the name of that meta record.
template <class Visit>
void for_each_record(Visit visit) {
  for (const auto& format : protocol::stored_formats)
    visit(format.first_version, format.members_record);
  visit(first_with_partial_vacating, "members-with-partial-vacating");
}

/// True for a new member that this node has never met. It has no vote, and is refused if it cannot read the ring.
bool is_unseen_newcomer(const ring_manager_state& st, const protocol::member& m) {
  // Ids grow, so this node would have met a later member that had run before it was vacated.
  auto is_new = m.state == protocol::member_state::joining || (m.is_vacated() && st.env->self < m.id);
  return is_new && m.id != st.env->self && !st.peers.contains(m.id) && !st.upgraded.begin()->second.contains(m.id);
}

/// The members that are not known to speak this version.
std::vector<node_id> members_behind(const ring_manager_state& st, uint16_t version) {
  // All members could read such a ring. A node that has joined later may never meet the vacated ones.
  if ((version <= first_with_sites && (st.ring().uses_sites() || st.ring().uses_sharding_jobs())) ||
      (version <= first_with_partial_vacating && st.ring().uses_partial_vacating()))
    return {};
  std::vector<node_id> behind;
  for (const auto& m : st.ring().members)
    if (m.state != protocol::member_state::gone && !is_unseen_newcomer(st, m) &&
        (m.id == st.env->self ? st.env->speaks.newest < version : !st.upgraded.at(version).contains(m.id)))
      behind.push_back(m.id);
  return behind;
}

protocol::format_state state_of_format(const ring_manager_state& st, const protocol::format_row& format) {
  if (st.ring().stores(format))
    return {};
  auto behind = members_behind(st, format.first_version);
  auto is_up = [&st](node_id node) { return node == st.env->self || st.peers.contains(node); };
  auto is_refused = format.has_fallback ? !behind.empty() || !protocol::cure_of_minority(st.ring(), is_up).empty()
                                        : std::any_of(behind.begin(), behind.end(), is_up);
  auto all_up = std::all_of(st.ring().members.begin(), st.ring().members.end(),
                            [&](auto& m) { return is_up(m.id) || m.is_vacated(); });
  auto unless_refused = all_up ? collection_support::ready : collection_support::on_request;
  return {is_refused ? collection_support::refused : unless_refused, names_of(st, behind)};
}

} // namespace

std::string names_of(const ring_manager_state& st, const std::vector<node_id>& nodes) {
  std::string names;
  for (auto node : nodes)
    names += (names.empty() ? "" : ", ") + st.env->name_of(node);
  return names;
}

std::map<uint16_t, std::set<node_id>> load_upgraded(const storage::store& store) {
  std::map<uint16_t, std::set<node_id>> all;
  for_each_record([&](uint16_t version, const char* record) {
    auto stored = store.get_meta(record).object.value_or("");
    auto& nodes = all[version];
    for (protocol::byte_reader in{stored}; in.ok() && in.left() > 0;)
      nodes.insert(static_cast<node_id>(in.varint()));
  });
  return all;
}

void note_version(ring_manager_state& st, node_id node, uint16_t version) {
  auto batch = st.store->make_batch();
  for_each_record([&](uint16_t first_version, const char* record) {
    auto& nodes = st.upgraded[first_version];
    if (version >= first_version ? !nodes.insert(node).second : nodes.erase(node) == 0)
      return;
    std::string bytes;
    for (auto known : nodes)
      protocol::byte_writer{bytes}.varint(to_index(known));
    batch->put_meta(record, bytes);
  });
  if (batch->operations() > 0)
    st.note_write(st.store->write(*batch));
}

std::string too_old_for_settings(const ring_manager_state& st, uint16_t version, std::string_view needed_by) {
  auto names = names_of(st, members_behind(st, version));
  if (names.empty())
    return {};
  return fmt::format("{} has not been seen with this release, which {} "
                     "(allowed: after it has been upgraded and started without peers.message_version, or removed)",
                     names, needed_by);
}

void offer_formats(ring_manager_state& st) {
  const auto& buckets = st.ring().buckets;
  if (std::any_of(buckets.begin(), buckets.end(), [](const protocol::bucket& b) { return b.is_convergent(); }))
    st.env->shared.write().formats.at(protocol::stored_format::periods).wanted = true;
  // With several zones, enable summaries in advance: at their first use, a cut between sites may leave no majority.
  const auto& members = st.ring().members;
  if (std::any_of(buckets.begin(), buckets.end(), [](const protocol::bucket& b) { return b.has_sessions(); }) &&
      std::any_of(members.begin(), members.end(), [&members](const auto& m) { return m.zone != members[0].zone; }))
    st.env->shared.write().formats.at(protocol::stored_format::summaries).wanted = true;
  for (const auto& format : protocol::stored_formats) {
    auto& gate = st.env->shared.write().formats.at(format.id);
    auto state = state_of_format(st, format);
    if (st.ring().stores(format) || state.support == collection_support::refused || !state.behind.empty())
      gate.wanted = false; // A request that still waits asks again.
    else if (st.user_orders.empty() && !st.agreed->busy() && gate.wanted.exchange(false))
      st.user_orders.add({{{format.setting, "", "on", true}}, [](const std::string& /*outcome*/) {}, st.now()});
    gate.set(std::move(state));
  }
}

} // namespace crema
