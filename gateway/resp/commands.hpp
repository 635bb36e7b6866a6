// The commands: a table of what clients may call, and how each is carried out.
#pragma once

#include "base/glob.hpp"
#include "gateway/resp/conversation.hpp"

#include <array>
#include <string_view>

namespace crema::gateway::resp {

/// One command being carried out. A handler either writes its reply to `reply`, or asks the backend through `self`,
/// once.
struct call {
  conversation& self;
  const command& spec;
  const std::vector<std::string_view>& args;
  writer reply;
};

enum command_flag : uint8_t {
  flag_write = 1,
  flag_readonly = 2,
  flag_fast = 4,
  flag_admin = 8,
  /// Waits until all earlier commands of the connection are done, and later ones wait for it.
  flag_barrier = 16,
  /// Cannot be honest in an eventual bucket.
  flag_refused = 32,
  /// Carried out within a transaction as well, not queued.
  flag_within_multi = 64,
  /// Its first argument names a subcommand, which is a command of its own: "client|list".
  flag_container = 128,
};

struct command {
  std::string_view name; ///< Lower case.
  void (*run)(call&);
  int arity; ///< As Redis counts: with the name; negative: at least.
  uint8_t flags;
  int8_t first_key, last_key, key_step; ///< 0: no keys; last_key -1: to the end.
  std::string_view group;
  std::string_view since; ///< Version of Redis that introduced it; of crema for KV.*.
  std::string_view summary;
};

/// @param name in any case. @returns null if there is no such command.
const command* find_command(std::string_view name);
/// The subcommand that is meant, or the container if there is no such one.
const command* find_command(const std::vector<std::string_view>& args);
/// Finds "client|list" as well.
const command* find_named(std::string_view name);
/// Commands in the order of the table.
struct command_range {
  const command* first;
  const command* last;
  const command* begin() const { return first; }
  const command* end() const { return last; }
  size_t size() const { return static_cast<size_t>(last - first); }
};
command_range all_commands();
/// With the subcommands.
command_range every_command();
command_range subcommands_of(const command& x);
bool is_subcommand(const command& x);
/// Its place in every_command().
size_t number_of(const command& x);

/// The command that KV.EXPLAIN is to run and explain; null if these are not the arguments of such a KV.EXPLAIN.
const command* explained_command(const std::vector<std::string_view>& args, bool has_primaries);

bool arity_fits(const command& c, size_t arguments);
/// Is `a` equal to `b`, which is in lower case, but for the case?
bool same_word(std::string_view a, std::string_view lower);
inline char lower(char x) { return static_cast<char>(x >= 'A' && x <= 'Z' ? x - 'A' + 'a' : x); }
std::string to_lower(std::string_view text);
std::string to_upper(std::string_view text);
using protocol::glob_matches;

/// "ERR wrong number of arguments for 'get' command"
void wrong_arity(call& c, std::string_view name);
void syntax_error(call& c);
void unknown_subcommand(call& c);
/// Lists the subcommands of a container.
void run_help(call& c);
/// ON or OFF, of what changes nothing here.
void take_switch(call& c);
/// To what comes behind a refused MULTI.
void not_carried_out(call& c);

// commands_data.cpp
void run_get(call& c);
void run_set(call& c);
void run_setex(call& c);
void run_del(call& c);
void run_exists(call& c);
void run_mget(call& c);
void run_mset(call& c);
void run_ttl(call& c);
void run_strlen(call& c);
void run_type(call& c);
void run_refused(call& c);
void run_amendment(call& c);
void run_dbsize(call& c);
/// @returns false, with the error written, if the key or the value has a length that is not allowed.
bool check_key(call& c, std::string_view key);
bool check_value(call& c, std::string_view value);
/// Reads a whole decimal number, written as Redis would write it. @returns false, with the error written, if it is
/// none.
bool parse_integer(call& c, std::string_view text, int64_t& number);
/// Of a value; both 0: for ever.
struct lifetime {
  uint64_t ttl_ms = 0;                ///< EX, PX: for so long.
  protocol::expiry_ms expires_at = 0; ///< EXAT, PXAT: until then.
};
/// The number after EX, PX, EXAT or PXAT. @returns false, with the error written, if it is not valid.
bool parse_expiry(call& c, std::string_view option, std::string_view text, lifetime& lives);

// commands_transactions.cpp
void run_multi(call& c);
void run_exec(call& c);
void run_discard(call& c);
void run_watch(call& c);
void run_wait(call& c);
void run_waitaof(call& c);
void write_replicas(writer& out, const replica_wait& x, shape how);
void run_unwatch(call& c);
/// Queues what comes after MULTI, or refuses it.
void run_within_multi(call& c);
/// Writes the error; after MULTI it becomes a part of the reply to EXEC.
void fail_in_turn(call& c, std::string error);
/// The reply to EXEC. If the primary has carried out its commands, those for this node are run now.
void finish_transaction(conversation& self, writer& out, const protocol::strong::reply& of_primary);

// commands_strong.cpp
/// Sends the command to the primary if the bucket is a strong one and it is about keys. @returns false: it is not.
bool run_in_strong(call& c);
/// Or queues it, after MULTI.
void send_to_primary(call& c, const std::vector<std::string_view>& args, const key_list& keys);
void send_request(call& c, const protocol::strong::request& what, const key_list& keys, shape how);
/// Counts a command and its keys. @returns false, with the error written, if one primary cannot take it with the rest.
bool add_to_transaction(call& c, const std::vector<std::string_view>& args, const key_list& keys);
/// For MEMORY USAGE.
void ask_primary_for_size(call& c, std::string key);
/// For KV.VERSION.
void ask_primary_for_version(call& c, std::string key, bool with_value);
void run_kv_snapshot(call& c);
void write_strong(writer& out, const protocol::strong::reply& x);

// commands_scripts.cpp
void run_script(call& c);
void run_eval(call& c);

// commands_keys.cpp
void run_keys(call& c);
void run_scan(call& c);
void run_randomkey(call& c);
void run_flush(call& c);
void write_walk(writer& out, key_walk& x, scan_cursors& cursors);

// commands_kv.cpp
void run_kv_get(call& c);
void run_kv_put(call& c);
void run_kv_del(call& c);
void run_kv_explain(call& c);
void run_kv_version(call& c);
void run_kv_ready(call& c);
void run_kv_status(call& c);
void run_kv_syncpoint(call& c);
void run_kv_repair(call& c);
void run_kv_topology(call& c);

// commands_cluster.cpp
void run_cluster(call& c);
void cluster_countkeysinslot(call& c);
void cluster_getkeysinslot(call& c);
void cluster_info(call& c);
void cluster_keyslot(call& c);
void cluster_myid(call& c);
void cluster_nodes(call& c);
void cluster_shards(call& c);
void cluster_slots(call& c);
void run_readonly(call& c);

// commands_session.cpp
void run_kv_session(call& c);

// commands_connection.cpp
void run_ping(call& c);
void run_echo(call& c);
void run_quit(call& c);
void run_reset(call& c);
void run_hello(call& c);
void run_auth(call& c);
void run_select(call& c);

// commands_acl.cpp
void acl_cat(call& c);
void acl_deluser(call& c);
void acl_dryrun(call& c);
void acl_genpass(call& c);
void acl_getuser(call& c);
void acl_list(call& c);
void acl_load(call& c);
void acl_log(call& c);
void acl_save(call& c);
void acl_setuser(call& c);
void acl_users(call& c);
void acl_whoami(call& c);
/// CONFIG SET requirepass.
void require_password(call& c, std::string password);

// commands_channels.cpp
void run_subscribe(call& c);
void run_unsubscribe(call& c);
void run_publish(call& c);
void pubsub_channels(call& c);
void pubsub_numpat(call& c);
void pubsub_numsub(call& c);

// commands_client.cpp
std::string client_line(const client_list::client& x, const environment& env);
void client_getname(call& c);
void client_getredir(call& c);
void client_id(call& c);
void client_describe(call& c);
void client_kill(call& c);
void client_show(call& c);
void client_reply_mode(call& c);
void client_setinfo(call& c);
void client_setname(call& c);
void client_tracking(call& c);
void client_trackinginfo(call& c);
void client_unblock(call& c);
void client_unpause(call& c);
/// @returns false, with the error written, if CLIENT LIST could not show it.
bool check_name(call& c, std::string_view name);
void set_name(conversation& self, std::string_view name);

// commands_command.cpp
void run_command(call& c);
void command_count(call& c);
void command_docs(call& c);
void command_getkeys(call& c);
void command_info(call& c);
void command_list(call& c);

// commands_config.cpp
void config_get(call& c);
void config_resetstat(call& c);
void config_rewrite(call& c);
void config_set(call& c);

// commands_latency.cpp
void latency_doctor(call& c);
void latency_histogram(call& c);
void latency_history(call& c);
void latency_latest(call& c);
void latency_reset(call& c);
void slowlog_get(call& c);
void slowlog_len(call& c);
void slowlog_reset(call& c);

// commands_memory.cpp
void memory_doctor(call& c);
void memory_stats(call& c);
void memory_usage(call& c);
/// Of this process, now and at most so far.
uint64_t resident_bytes();
uint64_t resident_bytes_max();

// commands_monitor.cpp
void run_monitor(call& c);
void show_to_monitors(const conversation& from, const command& spec, const std::vector<std::string_view>& args);

// commands_info.cpp
void run_info(call& c);
/// The text of INFO with its last section, which needs the counts of keys.
std::string with_keyspace(std::string info, const cluster_view& view, const std::vector<bucket_keys>& counted);

// commands_trace.cpp
void trace_kinds(call& c);
void trace_last(call& c);
void trace_reset(call& c);
/// Who may not use all keys sees only what was asked in its own name.
bool may_see_trace(const acl::user& who, const request_trace& x);

// commands_server.cpp
void run_time(call& c);

} // namespace crema::gateway::resp
