// The families of commands that the gateway handles itself, one file each in dispatch/ and admin/.
#pragma once

#include "gateway/wire/command_table.hpp"

namespace crema::gateway::resp {

void add_acl_commands(command_table& table);
void add_channel_commands(command_table& table);
void add_client_commands(command_table& table);
void add_cluster_commands(command_table& table);
void add_command_commands(command_table& table);
void add_config_commands(command_table& table);
void add_connection_commands(command_table& table);
void add_function_commands(command_table& table);
void add_info_commands(command_table& table);
void add_kv_commands(command_table& table);
void add_latency_commands(command_table& table);
void add_memory_commands(command_table& table);
void add_monitor_commands(command_table& table);
void add_node_commands(command_table& table);
void add_script_commands(command_table& table);
void add_sentinel_commands(command_table& table);
void add_server_commands(command_table& table);
void add_trace_commands(command_table& table);
void add_tracking_commands(command_table& table);
void add_transaction_commands(command_table& table);
void add_wait_commands(command_table& table);

/// The handler of every HELP subcommand.
void run_help(call& c);

} // namespace crema::gateway::resp
