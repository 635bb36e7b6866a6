#include "gateway/resp/commands.hpp"

#include <algorithm>
#include <unordered_map>

namespace crema::gateway::resp {

namespace {

constexpr uint8_t fast_read = flag_readonly | flag_fast;
constexpr uint8_t refused = flag_write | flag_refused;
constexpr uint8_t fast_always = flag_fast | flag_within_multi;
constexpr uint8_t of_transaction = refused | flag_within_multi;
constexpr uint8_t container = flag_admin | flag_container;

// name, handler, arity, flags, first key, last key, step, group, since, summary
const command table[] = {
    {"get", run_get, 2, fast_read, 1, 1, 1, "string", "1.0.0", "Get the value of a key"},
    {"set", run_set, -3, flag_write, 1, 1, 1, "string", "1.0.0", "Set the value of a key [EX s|PX ms|EXAT s|PXAT ms]"},
    {"setex", run_setex, 4, flag_write, 1, 1, 1, "string", "2.0.0", "Set value and expiry in seconds"},
    {"psetex", run_setex, 4, flag_write, 1, 1, 1, "string", "2.6.0", "Set value and expiry in milliseconds"},
    {"del", run_del, -2, flag_write, 1, -1, 1, "generic", "1.0.0", "Delete keys"},
    {"unlink", run_del, -2, flag_write, 1, -1, 1, "generic", "4.0.0", "Delete keys"},
    {"exists", run_exists, -2, fast_read, 1, -1, 1, "generic", "1.0.0", "Count the keys that exist"},
    {"mget", run_mget, -2, fast_read, 1, -1, 1, "string", "1.0.0", "Get the values of several keys"},
    {"mset", run_mset, -3, flag_write, 1, -1, 2, "string", "1.0.1", "Set several keys, one by one"},
    {"ttl", run_ttl, 2, fast_read, 1, 1, 1, "generic", "1.0.0", "Get the time to live in seconds"},
    {"pttl", run_ttl, 2, fast_read, 1, 1, 1, "generic", "2.6.0", "Get the time to live in milliseconds"},
    {"strlen", run_strlen, 2, fast_read, 1, 1, 1, "string", "2.2.0", "Get the length of a value"},
    {"type", run_type, 2, fast_read, 1, 1, 1, "generic", "1.0.0", "string, or none"},
    {"dbsize", run_dbsize, 1, flag_readonly | flag_barrier, 0, 0, 0, "server", "1.0.0", "Count the keys of the bucket"},
    {"flushall", run_flush, -1, flag_write | flag_barrier, 0, 0, 0, "server", "1.0.0",
     "Delete all keys of this bucket"},
    {"flushdb", run_flush, -1, flag_write | flag_barrier, 0, 0, 0, "server", "1.0.0", "Delete all keys of this bucket"},
    {"keys", run_keys, 2, flag_readonly | flag_barrier, 0, 0, 0, "generic", "1.0.0",
     "Find the keys that match a pattern"},
    {"randomkey", run_randomkey, 1, flag_readonly | flag_barrier, 0, 0, 0, "generic", "1.0.0", "Get any key"},
    {"scan", run_scan, -2, flag_readonly | flag_barrier, 0, 0, 0, "generic", "2.8.0",
     "Go through the keys [MATCH p] [COUNT n] [TYPE t] [GROUP g] [REACHABLE]"},

    {"kv.get", run_kv_get, -2, flag_readonly, 1, 1, 1, "kv", "0.1.0",
     "Get context and all siblings [TTL] [R n] [PR n] [REPAIR foreground|background]"},
    {"kv.put", run_kv_put, -3, flag_write, 1, 1, 1, "kv", "0.1.0",
     "Put a value [CONTEXT c] [W n] [PW n] [PX ms|PXAT ms]"},
    {"kv.del", run_kv_del, -2, flag_write, 1, 1, 1, "kv", "0.1.0", "Delete [CONTEXT c] [W n] [PW n]"},
    {"kv.explain", run_kv_explain, -2, flag_readonly, 1, 1, 1, "kv", "0.1.0",
     "Tell where a key lives, or run GET, KV.GET, SET, KV.PUT, DEL or KV.DEL and tell how it went"},
    {"kv.version", run_kv_version, -2, flag_readonly, 1, 1, 1, "kv", "0.2.0",
     "Get what is another text after each write of the key [VALUES: and all siblings, and when they expire]"},
    {"kv.snapshot", run_kv_snapshot, -3, flag_readonly | flag_barrier | flag_refused, 0, 0, 0, "kv", "0.3.0",
     "Read a strong partition as of one moment: partition OPEN | LIST id after count | READ id key ... | CLOSE id"},
    {"kv.ready", run_kv_ready, -1, flag_fast, 0, 0, 0, "kv", "0.1.0",
     "OK once the node has started; with [bucket]: if it can serve that now"},
    {"kv.status", run_kv_status, 1, flag_admin, 0, 0, 0, "kv", "0.1.0", "The node's status as JSON"},
    {"kv.repair", run_kv_repair, -2, flag_admin, 0, 0, 0, "kv", "0.1.0",
     "Begin, watch, pause, resume or cancel the comparison of what owners hold, as JSON"},
    {"kv.topology", run_kv_topology, -2, flag_admin, 0, 0, 0, "kv", "0.1.0",
     "Show, plan, commit, cancel, pause, resume or force a change of the members, drain the node, as JSON"},
    {"kv.session", run_kv_session, -2, flag_fast | flag_barrier, 0, 0, 0, "kv", "0.2.0",
     "TOKEN, RESUME token or RESET: what this connection has seen in causal buckets"},
    {"kv.trace", unknown_subcommand, -2, container, 0, 0, 0, "kv", "0.2.0",
     "Requests that were slow or failed: KV.TRACE HELP"},
    {"kv.syncpoint", run_kv_syncpoint, -1, flag_admin, 0, 0, 0, "kv", "0.1.0",
     "Begin to wait until owners have what is written now; with an id: how far that is, as JSON"},

    {"ping", run_ping, -1, flag_fast, 0, 0, 0, "connection", "1.0.0", "Ping the server"},
    {"echo", run_echo, 2, flag_fast, 0, 0, 0, "connection", "1.0.0", "Echo the argument"},
    {"quit", run_quit, -1, fast_always, 0, 0, 0, "connection", "1.0.0", "Close the connection"},
    {"reset", run_reset, 1, fast_always, 0, 0, 0, "connection", "6.2.0", "Reset the connection"},
    {"hello", run_hello, -1, flag_fast, 0, 0, 0, "connection", "6.0.0", "Choose the protocol version"},
    {"auth", run_auth, -2, flag_fast, 0, 0, 0, "connection", "1.0.0", "Log in: AUTH [user] password"},
    {"select", run_select, 2, flag_fast, 0, 0, 0, "connection", "1.0.0", "Choose a bucket by name or db"},
    {"client", unknown_subcommand, -2, container, 0, 0, 0, "connection", "2.4.0", "About the clients: CLIENT HELP"},

    {"publish", run_publish, 3, flag_fast, 0, 0, 0, "pubsub", "2.0.0",
     "Send a message to whoever listens to a channel"},
    {"subscribe", run_subscribe, -2, 0, 0, 0, 0, "pubsub", "2.0.0", "Listen to channels"},
    {"psubscribe", run_subscribe, -2, 0, 0, 0, 0, "pubsub", "2.0.0", "Listen to all channels whose names fit patterns"},
    {"unsubscribe", run_unsubscribe, -1, 0, 0, 0, 0, "pubsub", "2.0.0", "Listen to channels no more"},
    {"punsubscribe", run_unsubscribe, -1, 0, 0, 0, 0, "pubsub", "2.0.0", "Listen to patterns no more"},
    {"pubsub", unknown_subcommand, -2, container, 0, 0, 0, "pubsub", "2.8.0", "Who listens, on this node: PUBSUB HELP"},

    {"acl", unknown_subcommand, -2, container, 0, 0, 0, "server", "6.0.0", "Users and their rights: ACL HELP"},
    {"info", run_info, -1, 0, 0, 0, 0, "server", "1.0.0", "Information about the server"},
    {"command", run_command, -1, flag_container, 0, 0, 0, "server", "2.8.13", "About the commands: COMMAND HELP"},
    {"config", unknown_subcommand, -2, container, 0, 0, 0, "server", "2.0.0", "Settings of this node: CONFIG HELP"},
    {"latency", unknown_subcommand, -2, container, 0, 0, 0, "server", "2.8.13", "How long commands take: LATENCY HELP"},
    {"memory", unknown_subcommand, -2, container, 0, 0, 0, "server", "4.0.0", "About memory: MEMORY HELP"},
    {"monitor", run_monitor, 1, flag_admin, 0, 0, 0, "server", "1.0.0", "Show every command as it comes"},
    {"slowlog", unknown_subcommand, -2, container, 0, 0, 0, "server", "2.2.12",
     "Commands that took long: SLOWLOG HELP"},
    {"cluster", run_cluster, -2, flag_container, 0, 0, 0, "cluster", "3.0.0", "Who serves which keys: CLUSTER HELP"},
    {"readonly", run_readonly, 1, flag_fast, 0, 0, 0, "cluster", "3.0.0", "Accepted; any node answers for any key"},
    {"readwrite", run_readonly, 1, flag_fast, 0, 0, 0, "cluster", "3.0.0", "Accepted, as it is anyway"},
    {"time", run_time, 1, flag_fast, 0, 0, 0, "server", "2.6.0", "The server's time"},

    // In strong buckets, and in eventual ones whose rule is last-write-wins.
    {"expire", run_amendment, -3, flag_write, 1, 1, 1, "generic", "1.0.0",
     "Set the time to live in seconds [NX|XX|GT|LT]"},
    {"expireat", run_amendment, -3, flag_write, 1, 1, 1, "generic", "1.2.0",
     "Set when a key expires, in seconds since 1970 [NX|XX|GT|LT]"},
    {"expiretime", run_amendment, 2, fast_read, 1, 1, 1, "generic", "7.0.0",
     "Get when a key expires, in seconds since 1970"},
    {"getex", run_amendment, -2, flag_write, 1, 1, 1, "string", "6.2.0", "Get a value and set when the key expires"},
    {"persist", run_amendment, 2, flag_write, 1, 1, 1, "generic", "2.2.0", "Have a key live for ever"},
    {"pexpire", run_amendment, -3, flag_write, 1, 1, 1, "generic", "2.6.0",
     "Set the time to live in milliseconds [NX|XX|GT|LT]"},
    {"pexpireat", run_amendment, -3, flag_write, 1, 1, 1, "generic", "2.6.0",
     "Set when a key expires, in milliseconds since 1970 [NX|XX|GT|LT]"},
    {"pexpiretime", run_amendment, 2, fast_read, 1, 1, 1, "generic", "7.0.0",
     "Get when a key expires, in milliseconds since 1970"},

    // In strong buckets only.
    {"append", run_refused, 3, refused, 1, 1, 1, "string", "2.0.0", "Append to a value"},
    {"bitcount", run_refused, -2, refused, 1, 1, 1, "bitmap", "2.6.0", "Count the bits that are set"},
    {"bitop", run_refused, -4, refused, 2, -1, 1, "bitmap", "2.6.0", "AND, OR, XOR or NOT of values"},
    {"bitpos", run_refused, -3, refused, 1, 1, 1, "bitmap", "2.8.7", "Find the first bit"},
    {"copy", run_refused, -3, refused, 1, 2, 1, "generic", "6.2.0", "Copy a key"},
    {"decr", run_refused, 2, refused, 1, 1, 1, "string", "1.0.0", "Subtract one"},
    {"decrby", run_refused, 3, refused, 1, 1, 1, "string", "1.0.0", "Subtract a number"},
    {"discard", run_discard, 1, of_transaction, 0, 0, 0, "transactions", "2.0.0", "Forget the commands after MULTI"},
    {"eval", run_eval, -3, refused, 0, 0, 0, "scripting", "2.6.0", "Run a Lua script: script numkeys key ... arg ..."},
    {"eval_ro", run_eval, -3, refused, 0, 0, 0, "scripting", "7.0.0", "Run a script that only reads"},
    {"evalsha", run_eval, -3, refused, 0, 0, 0, "scripting", "2.6.0", "Run a script that this node knows"},
    {"evalsha_ro", run_eval, -3, refused, 0, 0, 0, "scripting", "7.0.0", "The same of one that only reads"},
    {"exec", run_exec, 1, of_transaction | flag_barrier, 0, 0, 0, "transactions", "1.2.0",
     "Carry out the commands after MULTI"},
    {"getbit", run_refused, 3, refused, 1, 1, 1, "bitmap", "2.2.0", "Get a bit"},
    {"getdel", run_refused, 2, refused, 1, 1, 1, "string", "6.2.0", "Get a value and delete the key"},
    {"getrange", run_refused, 4, refused, 1, 1, 1, "string", "2.4.0", "Get a part of a value"},
    {"getset", run_refused, 3, refused, 1, 1, 1, "string", "1.0.0", "Set a value and get the one before"},
    {"incr", run_refused, 2, refused, 1, 1, 1, "string", "1.0.0", "Add one"},
    {"incrby", run_refused, 3, refused, 1, 1, 1, "string", "1.0.0", "Add a number"},
    {"incrbyfloat", run_refused, 3, refused, 1, 1, 1, "string", "2.6.0", "Add a number with a fraction"},
    {"kv.cas", run_refused, 4, refused, 1, 1, 1, "kv", "0.2.0", "Set a value if it is as expected: key expected new"},
    {"msetnx", run_refused, -3, refused, 1, -1, 2, "string", "1.0.1", "Set several keys if none of them exists"},
    {"multi", run_multi, 1, of_transaction, 0, 0, 0, "transactions", "1.2.0", "Begin a transaction"},
    {"rename", run_refused, 3, refused, 1, 2, 1, "generic", "1.0.0", "Rename a key"},
    {"renamenx", run_refused, 3, refused, 1, 2, 1, "generic", "1.0.0", "Rename a key if the new name is free"},
    {"script", run_script, -2, refused, 0, 0, 0, "scripting", "2.6.0", "SCRIPT LOAD script, EXISTS sha ..., FLUSH"},
    {"setbit", run_refused, 4, refused, 1, 1, 1, "bitmap", "2.2.0", "Set a bit"},
    {"setnx", run_refused, 3, refused, 1, 1, 1, "string", "1.0.0", "Set a value if there is none"},
    {"setrange", run_refused, 4, refused, 1, 1, 1, "string", "2.2.0", "Overwrite a part of a value"},
    {"substr", run_refused, 4, refused, 1, 1, 1, "string", "1.0.0", "Get a part of a value"},
    {"touch", run_refused, -2, refused, 1, -1, 1, "generic", "3.2.1", "Count the keys that exist"},
    {"unwatch", run_unwatch, 1, refused, 0, 0, 0, "transactions", "2.2.0", "Forget the watched keys"},
    {"wait", run_wait, 3, refused | flag_barrier, 0, 0, 0, "generic", "3.0.0",
     "Count the replicas that have this connection's writes"},
    {"waitaof", run_waitaof, 4, refused | flag_barrier, 0, 0, 0, "generic", "7.2.0",
     "Count the disks that have this connection's writes"},
    {"watch", run_watch, -2, refused, 1, -1, 1, "transactions", "2.2.0",
     "Have EXEC do nothing if a key has changed since"},

    // What containers hold. The summary is the line of HELP.
    {"acl|cat", acl_cat, -2, flag_admin, 0, 0, 0, "server", "6.0.0", "List the categories, or the commands of one"},
    {"acl|deluser", acl_deluser, -3, flag_admin, 0, 0, 0, "server", "6.0.0", "Delete users, on all nodes"},
    {"acl|dryrun", acl_dryrun, -4, flag_admin, 0, 0, 0, "server", "7.0.0",
     "Tell whether a user may carry out a command: user command [arg ...]"},
    {"acl|genpass", acl_genpass, -2, flag_admin, 0, 0, 0, "server", "6.0.0", "Make up a password of 256 [bits]"},
    {"acl|getuser", acl_getuser, 3, flag_admin, 0, 0, 0, "server", "6.0.0", "Describe a user"},
    {"acl|help", run_help, 2, flag_admin, 0, 0, 0, "server", "6.0.0", "Show this"},
    {"acl|list", acl_list, 2, flag_admin, 0, 0, 0, "server", "6.0.0", "Describe all users, a line each"},
    {"acl|load", acl_load, 2, flag_admin, 0, 0, 0, "server", "6.0.0", "Accepted; nodes always know all changes"},
    {"acl|log", acl_log, -2, flag_admin, 0, 0, 0, "server", "6.0.0", "What this node has refused [count | RESET]"},
    {"acl|save", acl_save, 2, flag_admin, 0, 0, 0, "server", "6.0.0", "Accepted; every change is saved at once"},
    {"acl|setuser", acl_setuser, -3, flag_admin, 0, 0, 0, "server", "6.0.0",
     "Create or change a user, on all nodes: user rule [rule ...]"},
    {"acl|users", acl_users, 2, flag_admin, 0, 0, 0, "server", "6.0.0", "List the names of all users"},
    {"acl|whoami", acl_whoami, 2, flag_admin, 0, 0, 0, "server", "6.0.0", "Return the name of this connection's user"},
    {"client|getname", client_getname, 2, flag_admin, 0, 0, 0, "connection", "2.6.9", "Return the connection's name"},
    {"client|getredir", client_getredir, 2, flag_admin, 0, 0, 0, "connection", "6.0.0",
     "Return -1: there is no client tracking"},
    {"client|help", run_help, 2, flag_admin, 0, 0, 0, "connection", "5.0.0", "Show this"},
    {"client|id", client_id, 2, flag_admin, 0, 0, 0, "connection", "5.0.0", "Return the connection's ID"},
    {"client|info", client_describe, 2, flag_admin, 0, 0, 0, "connection", "6.2.0", "Describe this connection"},
    {"client|kill", client_kill, -3, flag_admin, 0, 0, 0, "connection", "2.4.0",
     "Close connections of this node: ip:port, or [ID id] [ADDR a] [LADDR a] [TYPE t] [USER u] [SKIPME yes|no]"},
    {"client|list", client_show, -2, flag_admin, 0, 0, 0, "connection", "2.4.0",
     "List the clients of this node [TYPE type | ID id ...]"},
    {"client|no-evict", take_switch, 3, flag_admin, 0, 0, 0, "connection", "7.0.0",
     "Accepted; clients are never evicted"},
    {"client|no-touch", take_switch, 3, flag_admin, 0, 0, 0, "connection", "7.2.0",
     "Accepted; reads do not change keys"},
    {"client|reply", client_reply_mode, 3, flag_admin, 0, 0, 0, "connection", "3.2.0", "ON, OFF, or SKIP the next one"},
    {"client|setinfo", client_setinfo, 4, flag_admin, 0, 0, 0, "connection", "7.2.0",
     "Tell name or version of the client library (LIB-NAME, LIB-VER)"},
    {"client|setname", client_setname, 3, flag_admin, 0, 0, 0, "connection", "2.6.9", "Name the connection"},
    {"client|tracking", client_tracking, -3, flag_admin, 0, 0, 0, "connection", "6.0.0", "Only OFF"},
    {"client|trackinginfo", client_trackinginfo, 2, flag_admin, 0, 0, 0, "connection", "6.2.0",
     "Return that tracking is off"},
    {"client|unblock", client_unblock, -3, flag_admin, 0, 0, 0, "connection", "5.0.0",
     "Return 0: no command blocks its client"},
    {"client|unpause", client_unpause, 2, flag_admin, 0, 0, 0, "connection", "6.2.0",
     "Accepted; clients are never paused"},

    {"cluster|countkeysinslot", cluster_countkeysinslot, 3, flag_readonly | flag_barrier, 0, 0, 0, "cluster", "3.0.0",
     "Count the keys of a slot"},
    {"cluster|getkeysinslot", cluster_getkeysinslot, 4, flag_readonly | flag_barrier, 0, 0, 0, "cluster", "3.0.0",
     "Find keys of a slot: slot count"},
    {"cluster|help", run_help, 2, 0, 0, 0, 0, "cluster", "5.0.0", "Show this"},
    {"cluster|info", cluster_info, 2, 0, 0, 0, 0, "cluster", "3.0.0", "How many slots and nodes there are"},
    {"cluster|keyslot", cluster_keyslot, 3, 0, 0, 0, 0, "cluster", "3.0.0", "Return the slot of a key"},
    {"cluster|myid", cluster_myid, 2, 0, 0, 0, 0, "cluster", "3.0.0", "Return the ID of this node"},
    {"cluster|nodes", cluster_nodes, 2, 0, 0, 0, 0, "cluster", "3.0.0", "List the nodes with their slots, as text"},
    {"cluster|shards", cluster_shards, 2, 0, 0, 0, 0, "cluster", "7.0.0", "List the nodes with their slots"},
    {"cluster|slots", cluster_slots, 2, 0, 0, 0, 0, "cluster", "3.0.0", "List the slots with their nodes"},

    {"command|count", command_count, 2, 0, 0, 0, 0, "server", "2.8.13", "Count the commands"},
    {"command|docs", command_docs, -2, 0, 0, 0, 0, "server", "7.0.0", "Describe commands in words [name ...]"},
    {"command|getkeys", command_getkeys, -4, 0, 0, 0, 0, "server", "2.8.13", "Find the keys in a command"},
    {"command|getkeysandflags", command_getkeys, -4, 0, 0, 0, 0, "server", "7.0.0",
     "The same, and what happens to them"},
    {"command|help", run_help, 2, 0, 0, 0, 0, "server", "5.0.0", "Show this"},
    {"command|info", command_info, -2, 0, 0, 0, 0, "server", "2.8.13", "Describe commands to programs [name ...]"},
    {"command|list", command_list, -2, 0, 0, 0, 0, "server", "7.0.0",
     "List the commands [FILTERBY MODULE m | ACLCAT category | PATTERN p]"},

    {"config|get", config_get, -3, flag_admin, 0, 0, 0, "server", "2.0.0", "Find settings by patterns"},
    {"config|help", run_help, 2, flag_admin, 0, 0, 0, "server", "5.0.0", "Show this"},
    {"config|resetstat", config_resetstat, 2, flag_admin, 0, 0, 0, "server", "2.0.0",
     "Have the counters of INFO begin at 0"},
    {"config|rewrite", config_rewrite, 2, flag_admin, 0, 0, 0, "server", "2.8.0", "Refused: edit the configuration"},
    {"config|set", config_set, -4, flag_admin, 0, 0, 0, "server", "2.0.0",
     "Change settings until the node stops: name value [name value ...]"},

    {"kv.trace|help", run_help, 2, flag_admin, 0, 0, 0, "kv", "0.2.0", "Show this"},
    {"kv.trace|kinds", trace_kinds, 2, flag_admin, 0, 0, 0, "kv", "0.2.0",
     "Count them by kind: SLOW, UNKNOWN (nobody knows whether it has happened), or why they failed"},
    {"kv.trace|last", trace_last, -2, flag_admin, 0, 0, 0, "kv", "0.2.0",
     "The newest 10, or [count], of all kinds or one [kind], each with what KV.EXPLAIN tells"},
    {"kv.trace|reset", trace_reset, 2, flag_admin, 0, 0, 0, "kv", "0.2.0", "Forget them"},

    {"latency|doctor", latency_doctor, 2, flag_admin, 0, 0, 0, "server", "2.8.13", "Say in words what took long"},
    {"latency|help", run_help, 2, flag_admin, 0, 0, 0, "server", "2.8.13", "Show this"},
    {"latency|histogram", latency_histogram, -2, flag_admin, 0, 0, 0, "server", "7.0.0",
     "Count commands by their duration [command ...]"},
    {"latency|history", latency_history, 3, flag_admin, 0, 0, 0, "server", "2.8.13", "The worst of each second"},
    {"latency|latest", latency_latest, 2, flag_admin, 0, 0, 0, "server", "2.8.13", "The newest and the worst"},
    {"latency|reset", latency_reset, -2, flag_admin, 0, 0, 0, "server", "2.8.13", "Forget them [event ...]"},

    {"memory|doctor", memory_doctor, 2, flag_admin, 0, 0, 0, "server", "4.0.0", "Say in words how it stands"},
    {"memory|help", run_help, 2, flag_admin, 0, 0, 0, "server", "4.0.0", "Show this"},
    {"memory|stats", memory_stats, 2, flag_admin, 0, 0, 0, "server", "4.0.0", "What the node uses"},
    {"memory|usage", memory_usage, -3, flag_readonly, 2, 2, 1, "server", "4.0.0", "Bytes of a key and its value"},

    {"pubsub|channels", pubsub_channels, -2, flag_admin, 0, 0, 0, "pubsub", "2.8.0",
     "List the channels that somebody listens to [pattern]"},
    {"pubsub|help", run_help, 2, flag_admin, 0, 0, 0, "pubsub", "6.2.0", "Show this"},
    {"pubsub|numpat", pubsub_numpat, 2, flag_admin, 0, 0, 0, "pubsub", "2.8.0", "Count the patterns"},
    {"pubsub|numsub", pubsub_numsub, -2, flag_admin, 0, 0, 0, "pubsub", "2.8.0",
     "Count those who listen to channels, without patterns"},
    {"slowlog|get", slowlog_get, -2, flag_admin, 0, 0, 0, "server", "2.2.12", "The newest 10, or [count]; -1: all"},
    {"slowlog|help", run_help, 2, flag_admin, 0, 0, 0, "server", "6.2.0", "Show this"},
    {"slowlog|len", slowlog_len, 2, flag_admin, 0, 0, 0, "server", "2.2.12", "Count them"},
    {"slowlog|reset", slowlog_reset, 2, flag_admin, 0, 0, 0, "server", "2.2.12", "Forget them"},
};

constexpr size_t name_bytes_max = 32;

/// By the name of the table, given in any case and perhaps in two parts.
const command* find_in_table(std::string_view name, std::string_view subcommand = {}) {
  static const auto by_name = [] {
    std::unordered_map<std::string_view, const command*> result;
    for (const auto& x : table)
      result.emplace(x.name, &x);
    return result;
  }();
  if (name.size() + subcommand.size() >= name_bytes_max)
    return nullptr;
  char lowered[name_bytes_max];
  auto* end = std::transform(name.begin(), name.end(), lowered, lower);
  if (!subcommand.empty()) {
    *end++ = '|';
    end = std::transform(subcommand.begin(), subcommand.end(), end, lower);
  }
  auto found = by_name.find({lowered, static_cast<size_t>(end - lowered)});
  return found == by_name.end() ? nullptr : found->second;
}

const command* first_subcommand() {
  static const auto* first = std::find_if(std::begin(table), std::end(table), is_subcommand);
  return first;
}

} // namespace

bool is_subcommand(const command& x) { return x.name.find('|') != std::string_view::npos; }

const command* find_command(std::string_view name) {
  const auto* found = find_in_table(name);
  return found == nullptr || found >= first_subcommand() ? nullptr : found;
}

const command* find_command(const std::vector<std::string_view>& args) {
  const auto* found = find_command(args.front());
  if (found == nullptr || (found->flags & flag_container) == 0 || args.size() == 1)
    return found;
  const auto* subcommand = args[1].empty() ? nullptr : find_in_table(found->name, args[1]);
  return subcommand != nullptr ? subcommand : found;
}

const command* find_named(std::string_view name) { return find_in_table(name); }

command_range all_commands() { return {std::begin(table), first_subcommand()}; }
command_range every_command() { return {std::begin(table), std::end(table)}; }
size_t number_of(const command& x) { return static_cast<size_t>(&x - table); }

command_range subcommands_of(const command& x) {
  auto begins = [&x](const command& y) {
    return y.name.size() > x.name.size() && y.name[x.name.size()] == '|' && y.name.substr(0, x.name.size()) == x.name;
  };
  const auto* first = std::find_if(first_subcommand(), std::end(table), begins);
  return {first, std::find_if_not(first, std::end(table), begins)};
}

bool arity_fits(const command& c, size_t arguments) {
  auto n = static_cast<int64_t>(arguments);
  return c.arity >= 0 ? n == c.arity : n >= -c.arity;
}

void wrong_arity(call& c, std::string_view name) {
  c.reply.error("ERR wrong number of arguments for '" + std::string(name) + "' command");
}

void syntax_error(call& c) { c.reply.error("ERR syntax error"); }

void unknown_subcommand(call& c) {
  auto has_help = (c.spec.flags & flag_container) != 0;
  c.reply.error("ERR unknown subcommand '" + std::string(c.args[1].substr(0, 128)) + "'." +
                (has_help ? " Try " + to_upper(c.spec.name) + " HELP." : ""));
}

void run_help(call& c) {
  auto name = c.spec.name.substr(0, c.spec.name.find('|'));
  auto all = subcommands_of(*find_command(name));
  c.reply.array(all.size());
  for (const auto& x : all)
    c.reply.simple(to_upper(name) + " " + to_upper(x.name.substr(name.size() + 1)) + ": " + std::string(x.summary));
}

} // namespace crema::gateway::resp
