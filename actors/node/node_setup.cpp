#include "actors/node/node_setup.hpp"

#include "actors/interfaces.hpp"
#include "base/bytes.hpp"
#include "protocol/ring/ring_encoding.hpp"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <memory>

namespace crema {

namespace {

size_t fewest_owners(const protocol::ring& ring) {
  return std::min_element(ring.owners.begin(), ring.owners.end(),
                          [](const auto& a, const auto& b) { return a.size() < b.size(); })
      ->size();
}

/// What tells the first ring of a cluster, and so the cluster, from all others. A host may be written in several ways;
/// addresses take no part in it.
uint64_t origin_of(const config::cluster_config& config, protocol::ring first) {
  for (auto& m : first.members) {
    m.host.clear();
    m.peer_port = m.resp_port = 0;
  }
  first.buckets.clear(); // What of them must be the same everywhere is in the fingerprint.
  auto text = fmt::format("{} {}", config::fingerprint(config), protocol::encode_ring(first));
  return std::max<uint64_t>(XXH3_64bits(text.data(), text.size()), 1);
}

constexpr const char* origin_name = "origin";
constexpr const char* left_name = "left";
/// Its value. Releases up to 0.5.0 wrote "1" and never cleared it, so that counts only beside a ring without the node.
constexpr const char* told_of_removal = "told";

std::string encode_origin(uint64_t origin) {
  std::string bytes;
  protocol::byte_writer{bytes}.u64(origin);
  return bytes;
}

/// Writes the named values in one batch, and syncs the store.
storage::status save_meta(storage::store& store, const std::vector<std::pair<std::string, std::string>>& values) {
  auto batch = store.make_batch();
  for (const auto& [name, value] : values)
    batch->put_meta(name, value);
  auto written = store.write(*batch);
  return written.ok() ? store.sync() : written;
}

/// The configuration with the nodes that the ring has, whatever its file says today.
config::cluster_config with_nodes_of(config::cluster_config config, const protocol::ring& ring) {
  std::vector<config::node_config> nodes;
  for (const auto& m : ring.members) {
    const auto* filed = config.find_node(m.name);
    auto node = filed != nullptr ? *filed : config::node_config{};
    node.name = m.name;
    if (filed == nullptr)
      node.host = m.host;
    node.zone = m.zone;
    node.weight = m.weight;
    const auto* group = ring.group_of(m.id);
    node.group = group != nullptr ? group->name : "";
    nodes.push_back(std::move(node));
  }
  config.nodes = std::move(nodes);
  return config;
}

/// Adds what a cluster in epoch 1 is told by, as of the first time that this was asked.
ring_result with_origin(storage::store& store, const config::cluster_config& config, uint64_t new_origin,
                        ring_result result) {
  auto stored = store.get_meta(origin_name);
  if (!stored.what.ok())
    return {nullptr, stored.what.error};
  if (stored.object) {
    protocol::byte_reader in{*stored.object};
    result.origin = in.u64();
    if (in.finished() && result.origin != 0)
      return result;
    return {nullptr, "the stored origin of the cluster does not decode"};
  }
  result.origin = new_origin != 0 ? new_origin : origin_of(with_nodes_of(config, *result.ring), *result.ring);
  auto written = save_meta(store, {{origin_name, encode_origin(result.origin)}});
  return written.ok() ? result : ring_result{nullptr, written.error};
}

storage::status save_ring(storage::store& store, const protocol::ring& ring) {
  if (ring.epoch == 1) { // The initial ring, before any agreed change.
    auto first = ring;
    first.origin = 0;
    std::vector<std::pair<std::string, std::string>> values{{"ring", protocol::encode_ring(first)}};
    if (ring.origin != 0) // Releases before message version 14 do not tell it.
      values.emplace_back(origin_name, encode_origin(ring.origin));
    return save_meta(store, values);
  }
  auto record = protocol::agreement_record::first(protocol::encode_ring(ring));
  record.number = ring.epoch;
  record.cast.number = ring.epoch + 1;
  return save_ring_record(store, protocol::encode(record));
}

} // namespace

ring_result load_or_claim_ring(storage::store& store, const config::cluster_config& config, uint64_t new_origin) {
  auto agreed = load_ring_record(store);
  if (!agreed.error.empty())
    return {nullptr, agreed.error};
  if (agreed.record && agreed.record->number > 1) // Members and all are what was agreed on, not what the file says.
    return {std::make_shared<protocol::ring>(*protocol::decode_ring(agreed.record->value)), {}};
  auto stored = store.get_meta("ring");
  if (!stored.what.ok())
    return {nullptr, stored.what.error};
  if (!stored.object) {
    auto ring = std::make_shared<protocol::ring>(claim_ring(config));
    if (auto written = save_meta(store, {{"ring", protocol::encode_ring(*ring)}}); !written.ok())
      return {nullptr, written.error};
    return with_origin(store, config, new_origin, {ring, {}});
  }
  auto ring = protocol::decode_ring(*stored.object);
  if (!ring)
    return {nullptr, "the stored ring does not decode"};
  config::take_buckets(*ring, config);
  auto owners = fewest_owners(*ring);
  for (const auto& b : ring->buckets)
    if (b.least_copies() > owners)
      return {
          nullptr,
          fmt::format("buckets: \"{}\" wants n = {}, but this cluster's ring was dealt out for {} owners when it was "
                      "created (allowed: n up to {})",
                      b.name, b.least_copies(), owners, owners),
          true};
  // Addresses may change (a node moves); names, zones, weights and partitions were checked with the directory.
  auto now = config::members_of(config);
  for (auto& m : ring->members)
    for (const auto& c : now)
      if (c.name == m.name) {
        m.host = c.host;
        m.peer_port = c.peer_port;
        m.resp_port = c.resp_port;
      }
  return with_origin(store, config, new_origin, {std::make_shared<protocol::ring>(std::move(*ring)), {}});
}

std::string adopt_ring(storage::store& store, const protocol::ring& ring) {
  if (auto saved = save_ring(store, ring); !saved.ok())
    return saved.error;
  auto left = store.get_meta(left_name);
  return left.object ? save_meta(store, {{left_name, ""}}).error : left.what.error;
}

std::string make_own_cluster(storage::store& store, const config::cluster_config& config,
                             const std::string& old_cluster) {
  constexpr const char* copied_name = "copied_from"; // The name of the new cluster, and the origin of the old one.
  auto old = config;
  old.cluster = old_cluster;
  auto now = load_or_claim_ring(store, old);
  if (!now.ring)
    return now.error;
  auto ring = *now.ring;
  auto old_origin = ring.origin != 0 ? ring.origin : now.origin;
  auto noted = store.get_meta(copied_name).object.value_or("");
  protocol::byte_reader in{noted};
  if (auto name = in.bytes(); !noted.empty() && name == config.cluster) {
    old_origin = in.u64(); // It was begun before.
  } else {
    std::string bytes;
    protocol::byte_writer out{bytes};
    out.bytes(config.cluster);
    out.u64(old_origin);
    // The stored addresses are those of the original.
    if (auto written = save_meta(store, {{copied_name, bytes}, {"addresses", ""}}); !written.ok())
      return written.error;
  }
  auto text = fmt::format("{} {}", config.cluster, old_origin);
  ring.origin = std::max<uint64_t>(XXH3_64bits(text.data(), text.size()), 1);
  for (auto& m : ring.members) {
    const auto* filed = config.find_node(m.name);
    m.host = filed != nullptr ? filed->host : "";
    m.peer_port = filed != nullptr ? filed->peer_port : 0;
    m.resp_port = filed != nullptr ? filed->resp_port : 0;
  }
  return adopt_ring(store, ring);
}

bool has_left(const storage::store& store, const protocol::ring& ring, const std::string& name, uint64_t directory) {
  auto left = store.get_meta(left_name).object.value_or("");
  if (left == told_of_removal)
    return true;
  auto in_use = ring.find(name) != nullptr; // By this node, or by another one.
  const auto& all = ring.removed;
  if (none_of(all, [&](const auto& m) { return m.name == name && m.directory == directory; }))
    return !in_use;
  return in_use || ring.find_removed(name)->directory != directory || !left.empty();
}

storage::status note_left(storage::store& store) { return save_meta(store, {{left_name, told_of_removal}}); }

uint64_t fingerprint_with(const node_env& env, const std::vector<config::bucket_config>& buckets) {
  auto config = env.config;
  config.buckets = buckets;
  auto agreed = fmt::format("{} {}", config::fingerprint_without_nodes(config), env.origin);
  return XXH3_64bits(agreed.data(), agreed.size());
}

std::shared_ptr<node_env> make_env(config::cluster_config config, const std::string& name, protocol::ring_ptr ring,
                                   uint64_t origin, shared_handle shared) {
  auto env = std::make_shared<node_env>();
  env->name = name;
  env->config = std::move(config);
  for (const auto& m : ring->members)
    if (m.name == name)
      env->self = m.id;
  if (const auto* removed = ring->find_removed(name); removed != nullptr && ring->find(name) == nullptr)
    env->self = removed->id;
  env->origin = ring->origin != 0 ? ring->origin : origin != 0 ? origin : origin_of(env->config, *ring);
  env->fingerprint = fingerprint_with(*env, env->config.buckets);
  env->shared = std::move(shared);
  env->shared.write().disks.set_self(env->self);
  env->speaks.newest = env->config.peers.message_version;
  env->own_time = [] {
    timespec now{};
    clock_gettime(CLOCK_BOOTTIME, &now);
    return lease_instant{std::chrono::seconds{now.tv_sec}} + std::chrono::nanoseconds{now.tv_nsec};
  };
  env->first_ring = std::move(ring);
  return env;
}

} // namespace crema
