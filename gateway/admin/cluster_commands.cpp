// CLUSTER: what clients that know Redis Cluster are told. Any node answers for any key, and only a drained one sends
// them elsewhere (redirection.hpp). With `cluster-enabled no`, these commands fail as they do on a single Redis server.
#include "gateway/admin/served_slots.hpp"
#include "gateway/admin/shared.hpp"
#include "gateway/dispatch/listing.hpp"
#include "gateway/dispatch/requester.hpp"
#include "protocol/ring/slot.hpp"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <type_traits>

namespace crema::gateway::resp {

namespace {

using protocol::slot_count;

result<uint32_t> parse_slot(std::string_view text) {
  CREMA_TRY(auto number, parse_integer(text));
  if (number < 0 || number >= slot_count)
    return fail("ERR Invalid slot");
  return static_cast<uint32_t>(number);
}

/// All keys of the partition that has the slot are looked at.
void walk_slot(call& c, uint32_t slot, key_scan::kind what, size_t enough) {
  const auto& bucket = c.client.bucket();
  auto partitions = bucket.partition_count(c.env.opts().partitions);
  key_scan x{bucket, partitions, what};
  if (!bucket.in_one_partition)
    x.unfinished = {x.unfinished[protocol::partition_of_slot(static_cast<uint16_t>(slot), partitions)]};
  x.slot = static_cast<int32_t>(slot);
  x.enough = enough;
  run_scan(c, std::move(x));
}

void write_shard_node(call& c, const cluster_view::node& node, bool is_master, bool is_up) {
  c.reply.map(7);
  for (const auto& [name, value] :
       {std::pair<std::string_view, std::string>{"id", id_of_node(c.env.opts().cluster, node.name)},
        {"ip", node.host},
        {"endpoint", node.host},
        {"role", is_master ? "master" : "replica"},
        {"health", is_up ? "online" : "fail"}}) {
    c.reply.bulk(name);
    c.reply.bulk(value);
  }
  c.reply.bulk("port");
  c.reply.integer(node.resp_port);
  c.reply.bulk("replication-offset");
  c.reply.integer(0);
}

unexpected cluster_disabled() { return fail("ERR This instance has cluster support disabled"); }

result<void> run_cluster(call& /*c*/) { return cluster_disabled(); }

template <auto Handler>
result<void> if_enabled(call& c) {
  if (!c.env.cluster_enabled())
    return cluster_disabled();
  if constexpr (std::is_void_v<decltype(Handler(c))>) {
    Handler(c);
    return {};
  } else {
    return Handler(c);
  }
}

void note_cluster_client(const call& c) {
  const auto& nodes = c.env.view().nodes;
  auto own = std::find_if(nodes.begin(), nodes.end(), [&c](const auto& x) { return x.name == c.env.opts().node; });
  if (auto added = c.env.cluster_clients.add(c.client.info, own != nodes.end() ? own->host : ""); !added.empty())
    c.env.peers.share_slot_readers(added);
}

void cluster_keyslot(call& c) { c.reply.integer(protocol::slot_of(c.args[2])); }

void cluster_myid(call& c) { c.reply.bulk(id_of_node(c.env.opts().cluster, c.env.opts().node)); }

/// A shard is named after its first slot, so its ID survives a failover. Replicas belong to the shard of slot 0.
void cluster_myshardid(call& c) {
  const auto& opts = c.env.opts();
  auto all = find_served_slots(c.env);
  auto own = std::find_if(all.ranges.begin(), all.ranges.end(),
                          [&](const auto& x) { return all.view.nodes[x.node].name == opts.node; });
  c.reply.bulk(id_of_node(opts.cluster, "shard " + std::to_string(own != all.ranges.end() ? own->first : 0)));
}

void cluster_slots(call& c) {
  note_cluster_client(c);
  const auto& env = c.env;
  auto all = find_served_slots(env);
  const auto& nodes = all.view.nodes;
  // Clients remember those alone that are named. Some take a node for a primary or for a replica, not for both.
  std::vector<size_t> replicas;
  for (size_t i = 0; i < nodes.size(); ++i)
    if (all.up[i] && !all.serves(i))
      replicas.push_back(i);
  auto write_node = [&](const cluster_view::node& node) {
    c.reply.array(4);
    c.reply.bulk(node.host);
    c.reply.integer(node.resp_port);
    c.reply.bulk(id_of_node(env.opts().cluster, node.name));
    c.reply.array(0); // Other names of the host.
  };
  c.reply.array(all.ranges.size());
  for (const auto& x : all.ranges) {
    c.reply.array(3 + replicas.size());
    c.reply.integer(x.first);
    c.reply.integer(x.last);
    write_node(nodes[x.node]);
    for (auto i : replicas)
      write_node(nodes[i]);
  }
}

void cluster_shards(call& c) {
  note_cluster_client(c);
  const auto& env = c.env;
  auto all = find_served_slots(env);
  std::vector<std::vector<slot_range>> by_node(all.view.nodes.size());
  for (const auto& x : all.ranges)
    by_node[x.node].push_back(x);
  c.reply.array(static_cast<size_t>(
      std::count_if(by_node.begin(), by_node.end(), [](const auto& served) { return !served.empty(); })));
  for (size_t i = 0; i < by_node.size(); ++i) {
    if (by_node[i].empty())
      continue;
    c.reply.map(2);
    c.reply.bulk("slots");
    c.reply.array(2 * by_node[i].size());
    for (const auto& x : by_node[i]) {
      c.reply.integer(x.first);
      c.reply.integer(x.last);
    }
    c.reply.bulk("nodes");
    std::vector<size_t> members{i};
    for (size_t other = 0; other < by_node.size(); ++other)
      if (all.is_replica_of(other, i))
        members.push_back(other);
    c.reply.array(members.size());
    for (auto member : members)
      write_shard_node(c, all.view.nodes[member], member == i, all.up[member]);
  }
}

void cluster_nodes(call& c) {
  if (!c.client.info.library.empty() || !c.client.info.name.empty()) // Operators use this command too.
    note_cluster_client(c);
  const auto& env = c.env;
  auto all = find_served_slots(env);
  std::string text;
  for (size_t i = 0; i < all.view.nodes.size(); ++i) {
    const auto& node = all.view.nodes[i];
    auto is_master = all.serves(i) || all.ranges.empty();
    text += fmt::format("{} {}:{}@0 {}{}{} {} 0 0 0 {}", id_of_node(env.opts().cluster, node.name), node.host,
                        node.resp_port, node.name == env.opts().node ? "myself," : "", is_master ? "master" : "slave",
                        all.up[i] ? "" : ",fail",
                        is_master ? "-" : id_of_node(env.opts().cluster, all.view.nodes[all.ranges.front().node].name),
                        all.up[i] ? "connected" : "disconnected");
    for (const auto& x : all.ranges)
      if (x.node == i)
        text += fmt::format(" {}-{}", x.first, x.last);
    text += '\n';
  }
  c.reply.verbatim(text);
}

void cluster_info(call& c) {
  auto all = find_served_slots(c.env);
  size_t serving = 0;
  for (size_t i = 0; i < all.view.nodes.size(); ++i)
    serving += all.serves(i) ? 1 : 0;
  c.reply.verbatim(fmt::format("cluster_state:ok\r\ncluster_slots_assigned:{0}\r\n"
                               "cluster_slots_ok:{0}\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:0\r\n"
                               "cluster_known_nodes:{1}\r\ncluster_size:{2}\r\n",
                               all.ranges.empty() ? 0 : slot_count, all.view.nodes.size(), serving));
}

result<void> cluster_countkeysinslot(call& c) {
  CREMA_TRY(auto slot, parse_slot(c.args[2]));
  walk_slot(c, slot, key_scan::kind::count, SIZE_MAX);
  return {};
}

result<void> cluster_getkeysinslot(call& c) {
  CREMA_TRY(auto slot, parse_slot(c.args[2]));
  CREMA_TRY(auto count, parse_integer(c.args[3]));
  if (count < 0)
    return fail("ERR Invalid number of keys");
  walk_slot(c, slot, key_scan::kind::keys, static_cast<size_t>(count));
  return {};
}

void run_without_effect(call& c) { c.reply.ok(); }

} // namespace

std::string id_of_node(const std::string& cluster, const std::string& node) {
  auto name = cluster + "/" + node;
  auto part = [&name](uint64_t seed) { return XXH3_64bits_withSeed(name.data(), name.size(), seed); };
  return fmt::format("{:016x}{:016x}{:08x}", part(0), part(1), part(2) >> 32);
}

void add_cluster_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("cluster", "", {
    {"cluster", -2, container, {}, run_cluster, "3.0.0", "Describe the cluster to Redis Cluster clients"},
    {"cluster|countkeysinslot", 3, stale | barrier | uses_bucket, {}, if_enabled<cluster_countkeysinslot>, "3.0.0",
     "Count the keys of a slot"},
    {"cluster|getkeysinslot", 4, stale | barrier | uses_bucket, {}, if_enabled<cluster_getkeysinslot>, "3.0.0",
     "Find keys of a slot: slot count", tip::varies},
  });
  table.add("cluster", "", stale | at_exec, {
    {"cluster|help", 2, any_time, {}, if_enabled<run_help>, "5.0.0", "List the subcommands"},
    {"cluster|info", 2, 0, {}, if_enabled<cluster_info>, "3.0.0", "Count the slots and nodes", tip::varies},
    {"cluster|keyslot", 3, 0, {}, if_enabled<cluster_keyslot>, "3.0.0", "Return the slot of a key"},
    {"cluster|myid", 2, 0, {}, if_enabled<cluster_myid>, "3.0.0", "Return the ID of this node"},
    {"cluster|myshardid", 2, 0, {}, if_enabled<cluster_myshardid>, "7.2.0", "Return the ID of this node's shard",
     tip::varies},
    {"cluster|nodes", 2, 0, {}, if_enabled<cluster_nodes>, "3.0.0", "List the nodes with their slots, as text",
     tip::varies},
    {"cluster|shards", 2, loading, {}, if_enabled<cluster_shards>, "7.0.0", "List the nodes with their slots",
     tip::varies},
    {"cluster|slots", 2, loading, {}, if_enabled<cluster_slots>, "3.0.0", "List the slots with their nodes",
     tip::varies},
  });
  constexpr auto accept = if_enabled<run_without_effect>;
  table.add("cluster", "connection", fast | at_exec, {
    {"asking", 1, sets_up_next, {}, accept, "3.0.0", "Has no effect: every node serves every key"},
    {"readonly", 1, any_time, {}, accept, "3.0.0", "Has no effect: every node serves every key"},
    {"readwrite", 1, any_time, {}, accept, "3.0.0", "Has no effect: every node serves every key"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
