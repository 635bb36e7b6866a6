#include "gateway/wire/command_table.hpp"

#include "gateway/dispatch/families.hpp"

namespace crema::gateway::resp {

namespace {

const command_table& all_rows() {
  static const auto table = [] {
    command_table all;
    for (const auto& x : commands::data_commands().rows())
      all.add(x.group, x.category, {command{x, handler{&x.run}}});
    for (auto add : {add_acl_commands,     add_channel_commands, add_client_commands,     add_cluster_commands,
                     add_command_commands, add_config_commands,  add_connection_commands, add_function_commands,
                     add_info_commands,    add_kv_commands,      add_latency_commands,    add_memory_commands,
                     add_monitor_commands, add_node_commands,    add_script_commands,     add_sentinel_commands,
                     add_server_commands,  add_trace_commands,   add_tracking_commands,   add_transaction_commands,
                     add_wait_commands})
      add(all);
    all.seal();
    return all;
  }();
  return table;
}

} // namespace

const std::vector<command>& every_command() { return all_rows().rows(); }

const command* find_named(std::string_view name) { return all_rows().find(name); }

const command* find_command(std::string_view name) {
  const auto* found = find_named(name);
  return found == nullptr || found->is_subcommand() ? nullptr : found;
}

const command* find_command(const argument_views& args) { return all_rows().find_for(args); }

std::vector<const command*> subcommands_of(const command* container) {
  std::vector<const command*> found;
  for (const auto& x : every_command()) {
    auto parent = x.is_subcommand() ? x.name.substr(0, x.name.find('|')) : "";
    if (parent == (container != nullptr ? container->name : ""))
      found.push_back(&x);
  }
  return found;
}

} // namespace crema::gateway::resp
