#include "apps/serve/serve_detach.hpp"

#include "actors/interfaces.hpp"
#include "actors/node/node_setup.hpp"
#include "apps/node/event_keeper.hpp"
#include "apps/serve/named_node.hpp"
#include "apps/serve/serve_directory.hpp"
#include "base/text.hpp"
#include "protocol/ring/ring_encoding.hpp"
#include "storage/identity_file.hpp"
#include "storage/meta_copy.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::cli::serving {

namespace {

result<protocol::ring> agreed_ring_in(const std::string& data_dir) {
  auto copy = storage::copy_of_meta(data_dir);
  if (!copy.opened)
    return fail(copy.what.error);
  auto agreed = load_ring_record(*copy.opened);
  auto ring = agreed.record && agreed.record->number > 1 ? protocol::decode_ring(agreed.record->value) : std::nullopt;
  if (!ring)
    return fail(agreed.error.empty() ? data_dir + ": the node has never served, so it has no data" : agreed.error);
  return std::move(*ring);
}

/// The members at their new addresses, in the order of the ring.
result<std::vector<config::node_config>> moved_members(const protocol::ring& ring,
                                                       const std::vector<std::string>& moves) {
  config::cluster_config given;
  for (const auto& text : moves) {
    CREMA_TRY(given.nodes.emplace_back(), read_named_node(text));
  }
  std::vector<config::node_config> nodes;
  for (const auto& m : ring.members)
    if (const auto* node = given.find_node(m.name))
      nodes.push_back(*node);
  if (nodes.size() != moves.size() || (nodes.size() != ring.members.size() && ring.members.size() > 1))
    return fail("give each member its new address, once: " +
                joined(ring.members, " ", [](const auto& m) { return m.name + "=HOST[:PORT]"; }));
  return nodes;
}

} // namespace

result<std::string> detach_directory(const std::string& dir, const std::vector<std::string>& moves) {
  CREMA_TRY(auto directory, serve_directory::open_existing(dir));
  auto data_dir = data_dir_in(directory.path());
  auto who = storage::read_identity(data_dir).record.value_or(storage::identity_record{}).who;
  CREMA_TRY(auto ring, agreed_ring_in(data_dir));
  config::cluster_config copy;
  CREMA_TRY(copy.nodes, moved_members(ring, moves));
  auto& record = directory.record;
  std::vector<config::address> others;
  for (const auto& node : copy.nodes)
    if (node.name != who.node)
      others.push_back({node.host, node.peer_port});
  if (auto same = std::find_first_of(others.begin(), others.end(), record.members.begin(), record.members.end());
      same != others.end())
    return fail(fmt::format("{} already has a member at {}. The copy needs addresses of its own", dir, same->host));
  copy.cluster = moves.empty() ? directory.path() : joined(copy.nodes, " ", [](const config::node_config& node) {
    return config::to_string({node.host, node.resp_port});
  });
  auto opened = storage::open_data_directory(data_dir, who, storage::current_boot_id());
  if (!opened.opened)
    return fail(opened.what.error);
  auto store = opened.opened->open_store({});
  if (!store.opened)
    return fail(store.what.error);
  if (auto why = make_own_cluster(*store.opened, copy, who.cluster); !why.empty())
    return fail(why);
  store.opened.reset();
  CREMA_CHECK(forget_backups(data_dir));
  if (auto done = opened.opened->become(who.cluster); !done.ok())
    return fail(done.error);
  record.members = std::move(others);
  record.join.reset();
  record.contact.clear();
  CREMA_CHECK(directory.save());
  return who.node;
}

} // namespace crema::cli::serving
