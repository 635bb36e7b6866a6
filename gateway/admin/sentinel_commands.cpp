// SENTINEL and ROLE. Every master name means this cluster (protocol/link/master_choice.hpp chooses the master).
#include "base/glob.hpp"
#include "base/work_limit.hpp"
#include "gateway/admin/shared.hpp"
#include "gateway/dispatch/requester.hpp"
#include "gateway/dispatch/settings_edit.hpp"
#include "gateway/sentinel/topology.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace crema::gateway::resp {

namespace {

using protocol::sentinel_usage;
using instance_fields = std::vector<std::pair<std::string_view, std::string>>;

/// Notes that a client uses the name, and returns the topology.
sentinel_topology topology_for(call& c, std::string_view name, bool wants_replicas = false) {
  c.env.opts().sentinel->change([&](sentinel_state& x) {
    x.usage.seen = true;
    sentinel_usage::add(x.usage.names, name);
    if (wants_replicas)
      sentinel_usage::add(x.usage.replica_hosts, host_of(c.client.info));
  });
  return sentinel_topology{c.env};
}

unexpected no_master() { return fail("NOQUORUM this node knows no member that can serve clients: ask another node"); }

size_t majority_of_members(const sentinel_topology& all) {
  const auto& nodes = all.view.nodes;
  auto voters = std::count_if(nodes.begin(), nodes.end(), [](const auto& x) { return !x.is_vacated; });
  return static_cast<size_t>(voters) / 2 + 1;
}

void write_sentinel_fields(call& c, const instance_fields& fields) {
  c.reply.map(fields.size());
  for (const auto& [field, value] : fields) {
    c.reply.bulk(field);
    c.reply.bulk(value);
  }
}

/// Heartbeats replace Sentinel's probes, so the ages of probes are 0.
void write_instance(call& c, const sentinel_topology& all, const cluster_view::node& node, uint16_t port,
                    std::string_view name, std::string_view role, const instance_fields& more) {
  instance_fields fields{{"name", std::string{name}},
                         {"ip", node.host},
                         {"port", std::to_string(port)},
                         {"runid", id_of_node(c.env.opts().cluster, node.name)},
                         {"flags", all.serves(node) ? std::string{role} : fmt::format("s_down,{},disconnected", role)},
                         {"link-pending-commands", "0"},
                         {"link-refcount", "1"},
                         {"last-ping-sent", "0"},
                         {"last-ok-ping-reply", "0"},
                         {"last-ping-reply", "0"},
                         {"down-after-milliseconds", std::to_string(c.env.opts().suspect_after.count())}};
  if (role != "sentinel")
    fields.insert(fields.end(),
                  {{"info-refresh", "0"}, {"role-reported", std::string{role}}, {"role-reported-time", "0"}});
  fields.insert(fields.end(), more.begin(), more.end());
  write_sentinel_fields(c, fields);
}

/// @pre There is a master.
void write_master(call& c, const sentinel_topology& all, std::string_view name) {
  write_instance(c, all, *all.master, all.master->resp_port, name, "master",
                 {{"config-epoch", std::to_string(all.state.choice.round())},
                  {"num-slaves", std::to_string(all.view.nodes.size() - 1)},
                  {"num-other-sentinels", std::to_string(all.other_sentinels(c.env, c.client.info).size())},
                  {"quorum", std::to_string(majority_of_members(all))},
                  {"failover-timeout", "180000"},
                  {"parallel-syncs", "1"}});
}

void sentinel_masters(call& c) {
  auto all = topology_for(c, {});
  auto names = listed_master_names(c.env, all);
  c.reply.array(names.size());
  for (const auto& name : names)
    write_master(c, all, name);
}

result<void> sentinel_master(call& c) {
  auto all = topology_for(c, c.args[2]);
  if (all.master == nullptr)
    return no_master();
  write_master(c, all, c.args[2]);
  return {};
}

void sentinel_master_address(call& c) {
  auto all = topology_for(c, c.args[2]);
  if (all.master == nullptr) // Clients ask the next node after nil, but some give up after an error.
    return c.reply.null_array();
  c.reply.array(2);
  c.reply.bulk(all.master->host);
  c.reply.bulk(std::to_string(all.master->resp_port));
}

void sentinel_replicas(call& c) {
  auto all = topology_for(c, c.args[2], true);
  auto replicas = all.others(all.master);
  c.reply.array(replicas.size());
  for (const auto* x : replicas)
    write_instance(c, all, *x, x->resp_port, fmt::format("{}:{}", x->host, x->resp_port), "slave",
                   {{"master-link-down-time", "0"},
                    {"master-link-status", all.serves(*x) ? "ok" : "err"},
                    {"master-host", all.master != nullptr ? all.master->host : "?"},
                    {"master-port", std::to_string(all.master != nullptr ? all.master->resp_port : 0)},
                    {"slave-priority", "100"},
                    {"slave-repl-offset", "0"},
                    {"replica-announced", "1"}});
}

void sentinel_sentinels(call& c) {
  auto all = topology_for(c, c.args[2]);
  auto sentinels = all.other_sentinels(c.env, c.client.info);
  c.reply.array(sentinels.size());
  for (const auto& [x, port] : sentinels)
    write_instance(c, all, *x, port, id_of_node(c.env.opts().cluster, x->name), "sentinel",
                   {{"last-hello-message", "0"}, {"voted-leader", "?"}, {"voted-leader-epoch", "0"}});
}

void sentinel_myid(call& c) { c.reply.bulk(id_of_node(c.env.opts().cluster, c.env.opts().node)); }

result<void> sentinel_ckquorum(call& c) {
  sentinel_topology all{c.env};
  const auto& nodes = all.view.nodes;
  auto usable = std::count_if(nodes.begin(), nodes.end(), [&all](const auto& x) { return all.serves(x); });
  if (static_cast<size_t>(usable) < majority_of_members(all))
    return fail(fmt::format("NOQUORUM {} usable Sentinels. They are no majority of the members", usable));
  c.reply.simple(fmt::format("OK {} usable Sentinels. Quorum and failover authorization can be reached", usable));
  return {};
}

result<void> sentinel_failover(call& c) {
  auto deposed = false;
  topology_for(c, c.args[2]);
  c.env.opts().sentinel->change([&deposed](sentinel_state& x) { deposed = x.choice.depose(); });
  if (!deposed)
    return fail("NOGOODSLAVE No suitable replica to promote");
  c.reply.ok();
  return {};
}

void store_master_name(call& c, bool is_stored) {
  auto setting = std::string{monitored_prefix}.append(c.args[2]);
  edit_settings(c, [setting, is_stored](settings_draft& settings) {
    settings.changes[setting] = is_stored ? "on" : "";
    return "";
  });
}

/// Redis' further arguments, an address and a quorum, are accepted and have no meaning here.
result<void> sentinel_monitor(call& c) {
  if (c.args.size() != 3 && c.args.size() != 6)
    return wrong_arity(c.spec.name);
  if (!sentinel_usage::is_name(c.args[2]))
    return fail("ERR Invalid master name: it needs 1 to 128 characters, without spaces");
  store_master_name(c, true);
  return {};
}

void sentinel_remove(call& c) { store_master_name(c, false); }

/// A node forgets removed members by itself, so no master is reset.
void sentinel_reset(call& c) { c.reply.integer(0); }

void sentinel_flushconfig(call& c) { c.reply.ok(); }

result<void> sentinel_set(call& /*c*/) {
  return fail("ERR SENTINEL SET is not available: peers.suspect_after_ms in the configuration sets the failover time");
}

result<void> sentinel_config(call& c) {
  if (iequals(c.args[2], "set"))
    return sentinel_set(c);
  if (!iequals(c.args[2], "get") || c.args.size() != 4)
    return fail("ERR Only SENTINEL CONFIG GET <option> / SET <option> <value> are supported.");
  const instance_fields all{
      {"resolve-hostnames", "yes"}, {"announce-hostnames", "yes"},
      {"announce-ip", ""},          {"announce-port", std::to_string(c.env.opts().sentinel_port.advertised)},
      {"sentinel-user", ""},        {"sentinel-pass", ""}};
  instance_fields found;
  auto select = [&](work_meter& meter) {
    std::copy_if(all.begin(), all.end(), std::back_inserter(found),
                 [&](const auto& x) { return protocol::glob_matches(c.args[3], x.first, meter, true); });
  };
  if (!within_work_limit(select))
    return fail(protocol::costly_pattern);
  write_sentinel_fields(c, found);
  return {};
}

void sentinel_pending_scripts(call& c) { c.reply.array(0); }

/// A node votes for no other Sentinel, so the leader is always "*".
result<void> sentinel_is_master_down(call& c) {
  CREMA_TRY(auto port, commands::parse_integer(c.args[3]));
  CREMA_CHECK(commands::parse_integer(c.args[4]));
  sentinel_topology all{c.env};
  auto is_down = [&](const auto& x) { return x.host == c.args[2] && x.resp_port == port && !all.serves(x); };
  c.reply.array(3);
  c.reply.integer(std::any_of(all.view.nodes.begin(), all.view.nodes.end(), is_down) ? 1 : 0);
  c.reply.bulk("*");
  c.reply.integer(0);
  return {};
}

/// Nodes do not poll each other with INFO, so each instance looks like one that has not answered yet.
void sentinel_info_cache(call& c) {
  sentinel_topology all{c.env};
  auto names = listed_master_names(c.env, all);
  auto is_left_out = [&c](const auto& name) {
    return c.args.size() > 2 && std::find(c.args.begin() + 2, c.args.end(), name) == c.args.end();
  };
  names.erase(std::remove_if(names.begin(), names.end(), is_left_out), names.end());
  c.reply.array(2 * names.size());
  for (const auto& name : names) {
    c.reply.bulk(name);
    c.reply.array(all.view.nodes.size());
    for (size_t i = 0; i < all.view.nodes.size(); ++i) {
      c.reply.array(2);
      c.reply.integer(0);
      c.reply.null();
    }
  }
}

void write_sentinel_role(call& c, const sentinel_topology& all) {
  auto names = listed_master_names(c.env, all);
  c.reply.array(2);
  c.reply.bulk("sentinel");
  c.reply.array(names.size());
  for (const auto& name : names)
    c.reply.bulk(name);
}

/// Replication offsets are always 0, because no node lags behind the master.
void run_role(call& c) {
  sentinel_topology all{c.env};
  if (c.client.info.on_sentinel_port)
    return write_sentinel_role(c, all);
  if (!all.is_master()) {
    c.reply.array(5);
    c.reply.bulk("slave");
    c.reply.bulk(all.master != nullptr ? all.master->host : "?");
    c.reply.integer(all.master != nullptr ? all.master->resp_port : 0);
    c.reply.bulk(all.master != nullptr ? "connected" : "connect");
    return c.reply.integer(all.master != nullptr ? 0 : -1);
  }
  auto replicas = all.others(all.master);
  replicas.erase(std::remove_if(replicas.begin(), replicas.end(), [&all](const auto* x) { return !all.serves(*x); }),
                 replicas.end());
  c.reply.array(3);
  c.reply.bulk("master");
  c.reply.integer(0);
  c.reply.array(replicas.size());
  for (const auto* x : replicas) {
    c.reply.array(3);
    c.reply.bulk(x->host);
    c.reply.bulk(std::to_string(x->resp_port));
    c.reply.bulk("0");
  }
}

} // namespace

void add_sentinel_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("sentinel", "", noscript | any_time | for_operators, {
    {"sentinel", -2, admin | container | has_secrets, {}, {}, "2.8.4", "Answer as a Sentinel, under any master name"},
    {"sentinel|ckquorum", 3, no_auth, {}, sentinel_ckquorum, "2.8.4", "Check that a majority of the members serves"},
    {"sentinel|config", -4, admin | has_secrets, {}, sentinel_config, "6.2.0", "GET the settings that match a pattern"},
    {"sentinel|failover", 3, admin, {}, sentinel_failover, "2.8.4", "Name another node as the master"},
    {"sentinel|flushconfig", 2, admin, {}, sentinel_flushconfig, "2.8.4",
     "Has no effect: every change is saved at once"},
    {"sentinel|get-master-addr-by-name", 3, no_auth, {}, sentinel_master_address, "2.8.4",
     "Get the host and port of the master"},
    {"sentinel|help", 2, no_auth, {}, run_help, "6.2.0", "List the subcommands"},
    {"sentinel|info-cache", -2, admin, {}, sentinel_info_cache, "3.2.0", "List the members, each without a cached INFO"},
    {"sentinel|is-master-down-by-addr", 6, admin, {}, sentinel_is_master_down, "2.8.4",
     "Tell whether the member at an address is down: host port epoch runid"},
    {"sentinel|master", 3, no_auth, {}, sentinel_master, "2.8.4", "Describe the master"},
    {"sentinel|masters", 2, no_auth, {}, sentinel_masters, "2.8.4", "Describe the master under each known name"},
    {"sentinel|monitor", -3, admin | barrier, {}, sentinel_monitor, "2.8.4",
     "Store a name for SENTINEL MASTERS, on all nodes"},
    {"sentinel|myid", 2, no_auth, {}, sentinel_myid, "6.2.0", "Return the ID of this node"},
    {"sentinel|pending-scripts", 2, admin, {}, sentinel_pending_scripts, "2.8.4", "Always empty"},
    {"sentinel|remove", 3, admin | barrier, {}, sentinel_remove, "2.8.4", "Remove a stored name"},
    {"sentinel|replicas", 3, no_auth, {}, sentinel_replicas, "5.0.0", "Describe the members other than the master"},
    {"sentinel|reset", 3, admin, {}, sentinel_reset, "2.8.4", "Has no effect: removed members are forgotten at once"},
    {"sentinel|sentinels", 3, no_auth, {}, sentinel_sentinels, "2.8.4", "Describe the members other than this node"},
    {"sentinel|set", -5, admin | has_secrets, {}, sentinel_set, "2.8.4",
     "Always fails: edit the configuration file instead"},
    {"sentinel|slaves", 3, no_auth, {}, sentinel_replicas, "2.8.0", "Describe the members other than the master"},
  });
  table.add("server", "admin", {
    {"role", 1, noscript | any_time | fast | dangerous | served_when_drained | at_exec, {}, run_role, "2.8.12",
     "Tell whether Sentinel clients get this node as the master or as a replica"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
