#include "gateway/resp/command_facts.hpp"

#include "gateway/resp/commands.hpp"

#include <algorithm>
#include <charconv>
#include <unordered_map>

namespace crema::gateway::resp {

namespace {

// name, flags, categories, tips, keys. tests/cluster/test_redis_commands.py compares them with redis-server.
const command_facts known_facts[] = {
    {"acl", "", "slow", "", ""},
    {"acl|cat", "noscript loading stale", "slow", "", ""},
    {"acl|deluser", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"acl|dryrun", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"acl|genpass", "noscript loading stale", "slow", "", ""},
    {"acl|getuser", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"acl|help", "loading stale", "slow", "", ""},
    {"acl|list", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"acl|load", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"acl|log", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"acl|save", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"acl|setuser", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"acl|users", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"acl|whoami", "noscript loading stale", "slow", "", ""},
    {"append", "write denyoom fast", "write string fast", "", "1 0 1 RW insert"},
    {"auth", "noscript loading stale fast no_auth allow_busy", "fast connection", "", ""},
    {"bitcount", "readonly", "read bitmap slow", "", "1 0 1 RO access"},
    {"bitop", "write denyoom", "write bitmap slow", "", "2 0 1 OW update; 3 -1 1 RO access"},
    {"bitpos", "readonly", "read bitmap slow", "", "1 0 1 RO access"},
    {"client", "", "slow", "", ""},
    {"client|getname", "noscript loading stale", "slow connection", "", ""},
    {"client|getredir", "noscript loading stale", "slow connection", "", ""},
    {"client|help", "loading stale", "slow connection", "", ""},
    {"client|id", "noscript loading stale", "slow connection", "", ""},
    {"client|info", "noscript loading stale", "slow connection", "nondeterministic_output", ""},
    {"client|kill", "admin noscript loading stale", "admin slow dangerous connection", "", ""},
    {"client|list", "admin noscript loading stale", "admin slow dangerous connection", "nondeterministic_output", ""},
    {"client|no-evict", "admin noscript loading stale", "admin slow dangerous connection", "", ""},
    {"client|reply", "noscript loading stale", "slow connection", "", ""},
    {"client|setname", "noscript loading stale", "slow connection", "", ""},
    {"client|tracking", "noscript loading stale", "slow connection", "", ""},
    {"client|trackinginfo", "noscript loading stale", "slow connection", "", ""},
    {"client|unblock", "admin noscript loading stale", "admin slow dangerous connection", "", ""},
    {"client|unpause", "admin noscript loading stale", "admin slow dangerous connection", "", ""},
    {"cluster", "", "slow", "", ""},
    {"cluster|countkeysinslot", "stale", "slow", "", ""},
    {"cluster|getkeysinslot", "stale", "slow", "nondeterministic_output", ""},
    {"cluster|help", "loading stale", "slow", "", ""},
    {"cluster|info", "stale", "slow", "nondeterministic_output", ""},
    {"cluster|keyslot", "stale", "slow", "", ""},
    {"cluster|myid", "stale", "slow", "", ""},
    {"cluster|nodes", "stale", "slow", "nondeterministic_output", ""},
    {"cluster|shards", "stale", "slow", "nondeterministic_output", ""},
    {"cluster|slots", "stale", "slow", "nondeterministic_output", ""},
    {"command", "loading stale", "slow connection", "nondeterministic_output_order", ""},
    {"command|count", "loading stale", "slow connection", "", ""},
    {"command|docs", "loading stale", "slow connection", "nondeterministic_output_order", ""},
    {"command|getkeys", "loading stale", "slow connection", "", ""},
    {"command|getkeysandflags", "loading stale", "slow connection", "", ""},
    {"command|help", "loading stale", "slow connection", "", ""},
    {"command|info", "loading stale", "slow connection", "nondeterministic_output_order", ""},
    {"command|list", "loading stale", "slow connection", "nondeterministic_output_order", ""},
    {"config", "", "slow", "", ""},
    {"config|get", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"config|help", "loading stale", "slow", "", ""},
    {"config|resetstat", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"config|rewrite", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"config|set", "admin noscript loading stale", "admin slow dangerous",
     "request_policy:all_nodes response_policy:all_succeeded", ""},
    {"copy", "write denyoom", "keyspace write slow", "", "1 0 1 RO access; 2 0 1 OW update"},
    {"dbsize", "readonly fast", "keyspace read fast", "request_policy:all_shards response_policy:agg_sum", ""},
    {"decr", "write denyoom fast", "write string fast", "", "1 0 1 RW access update"},
    {"decrby", "write denyoom fast", "write string fast", "", "1 0 1 RW access update"},
    {"del", "write", "keyspace write slow", "request_policy:multi_shard response_policy:agg_sum", "1 -1 1 RM delete"},
    {"discard", "noscript loading stale fast allow_busy", "fast transaction", "", ""},
    {"echo", "loading stale fast", "fast connection", "", ""},
    {"eval", "noscript stale skip_monitor no_mandatory_keys movablekeys", "slow scripting", "",
     "2 numkeys RW access update"},
    {"eval_ro", "readonly noscript stale skip_monitor no_mandatory_keys movablekeys", "slow scripting", "",
     "2 numkeys RO access"},
    {"evalsha", "noscript stale skip_monitor no_mandatory_keys movablekeys", "slow scripting", "",
     "2 numkeys RW access update"},
    {"evalsha_ro", "readonly noscript stale skip_monitor no_mandatory_keys movablekeys", "slow scripting", "",
     "2 numkeys RO access"},
    {"exec", "noscript loading stale skip_slowlog", "slow transaction", "", ""},
    {"exists", "readonly fast", "keyspace read fast", "request_policy:multi_shard response_policy:agg_sum",
     "1 -1 1 RO"},
    {"expire", "write fast", "keyspace write fast", "", "1 0 1 RW update"},
    {"expireat", "write fast", "keyspace write fast", "", "1 0 1 RW update"},
    {"expiretime", "readonly fast", "keyspace read fast", "", "1 0 1 RO access"},
    {"flushall", "write", "keyspace write slow dangerous", "request_policy:all_shards response_policy:all_succeeded",
     ""},
    {"flushdb", "write", "keyspace write slow dangerous", "request_policy:all_shards response_policy:all_succeeded",
     ""},
    {"get", "readonly fast", "read string fast", "", "1 0 1 RO access"},
    {"getbit", "readonly fast", "read bitmap fast", "", "1 0 1 RO access"},
    {"getdel", "write fast", "write string fast", "", "1 0 1 RW access delete"},
    {"getex", "write fast", "write string fast", "", "1 0 1 RW access update"},
    {"getrange", "readonly", "read string slow", "", "1 0 1 RO access"},
    {"getset", "write denyoom fast", "write string fast", "", "1 0 1 RW access update"},
    {"hello", "noscript loading stale fast no_auth allow_busy", "fast connection", "", ""},
    {"incr", "write denyoom fast", "write string fast", "", "1 0 1 RW access update"},
    {"incrby", "write denyoom fast", "write string fast", "", "1 0 1 RW access update"},
    {"incrbyfloat", "write denyoom fast", "write string fast", "", "1 0 1 RW access update"},
    {"info", "loading stale", "slow dangerous",
     "nondeterministic_output request_policy:all_shards response_policy:special", ""},
    {"keys", "readonly", "keyspace read slow dangerous", "request_policy:all_shards nondeterministic_output_order", ""},
    {"kv.snapshot", "readonly", "keyspace read slow", "", ""},
    {"latency", "", "slow", "", ""},
    {"latency|doctor", "admin noscript loading stale", "admin slow dangerous",
     "nondeterministic_output request_policy:all_nodes response_policy:special", ""},
    {"latency|help", "loading stale", "slow", "", ""},
    {"latency|histogram", "admin noscript loading stale", "admin slow dangerous",
     "nondeterministic_output request_policy:all_nodes response_policy:special", ""},
    {"latency|history", "admin noscript loading stale", "admin slow dangerous",
     "nondeterministic_output request_policy:all_nodes response_policy:special", ""},
    {"latency|latest", "admin noscript loading stale", "admin slow dangerous",
     "nondeterministic_output request_policy:all_nodes response_policy:special", ""},
    {"latency|reset", "admin noscript loading stale", "admin slow dangerous",
     "request_policy:all_nodes response_policy:all_succeeded", ""},
    {"memory", "", "slow", "", ""},
    {"memory|doctor", "", "slow", "nondeterministic_output request_policy:all_shards response_policy:special", ""},
    {"memory|help", "loading stale", "slow", "", ""},
    {"memory|stats", "", "slow", "nondeterministic_output request_policy:all_shards response_policy:special", ""},
    {"memory|usage", "readonly", "read slow", "", "2 0 1 RO"},
    {"mget", "readonly fast", "read string fast", "request_policy:multi_shard", "1 -1 1 RO access"},
    {"monitor", "admin noscript loading stale", "admin slow dangerous", "", ""},
    {"mset", "write denyoom", "write string slow", "request_policy:multi_shard response_policy:all_succeeded",
     "1 -1 2 OW update"},
    {"msetnx", "write denyoom", "write string slow", "request_policy:multi_shard response_policy:agg_min",
     "1 -1 2 OW insert"},
    {"multi", "noscript loading stale fast allow_busy", "fast transaction", "", ""},
    {"persist", "write fast", "keyspace write fast", "", "1 0 1 RW update"},
    {"pexpire", "write fast", "keyspace write fast", "", "1 0 1 RW update"},
    {"pexpireat", "write fast", "keyspace write fast", "", "1 0 1 RW update"},
    {"pexpiretime", "readonly fast", "keyspace read fast", "", "1 0 1 RO access"},
    {"ping", "fast", "fast connection", "request_policy:all_shards response_policy:all_succeeded", ""},
    {"psetex", "write denyoom", "write string slow", "", "1 0 1 OW update"},
    {"pttl", "readonly fast", "keyspace read fast", "nondeterministic_output", "1 0 1 RO access"},
    {"quit", "noscript loading stale fast no_auth allow_busy", "fast connection", "", ""},
    {"randomkey", "readonly", "keyspace read slow", "request_policy:all_shards nondeterministic_output", ""},
    {"readonly", "loading stale fast", "fast connection", "", ""},
    {"readwrite", "loading stale fast", "fast connection", "", ""},
    {"rename", "write", "keyspace write slow", "", "1 0 1 RW access delete; 2 0 1 OW update"},
    {"renamenx", "write fast", "keyspace write fast", "", "1 0 1 RW access delete; 2 0 1 OW insert"},
    {"reset", "noscript loading stale fast no_auth allow_busy", "fast connection", "", ""},
    {"scan", "readonly", "keyspace read slow", "nondeterministic_output request_policy:special", ""},
    {"script", "", "slow", "", ""},
    {"select", "loading stale fast", "fast connection", "", ""},
    {"set", "write denyoom", "write string slow", "", "1 0 1 RW access update variable_flags"},
    {"setbit", "write denyoom", "write bitmap slow", "", "1 0 1 RW access update"},
    {"setex", "write denyoom", "write string slow", "", "1 0 1 OW update"},
    {"psubscribe", "pubsub noscript loading stale", "pubsub slow", "", ""},
    {"publish", "pubsub loading stale fast", "pubsub fast", "", ""},
    {"pubsub", "", "slow", "", ""},
    {"pubsub|channels", "pubsub loading stale", "pubsub slow", "", ""},
    {"pubsub|help", "loading stale", "slow", "", ""},
    {"pubsub|numpat", "pubsub loading stale", "pubsub slow", "", ""},
    {"pubsub|numsub", "pubsub loading stale", "pubsub slow", "", ""},
    {"punsubscribe", "pubsub noscript loading stale", "pubsub slow", "", ""},
    {"subscribe", "pubsub noscript loading stale", "pubsub slow", "", ""},
    {"unsubscribe", "pubsub noscript loading stale", "pubsub slow", "", ""},
    {"setnx", "write denyoom fast", "write string fast", "", "1 0 1 OW insert"},
    {"setrange", "write denyoom", "write string slow", "", "1 0 1 RW update"},
    {"slowlog", "", "slow", "", ""},
    {"slowlog|get", "admin loading stale", "admin slow dangerous", "request_policy:all_nodes nondeterministic_output",
     ""},
    {"slowlog|help", "loading stale", "slow", "", ""},
    {"slowlog|len", "admin loading stale", "admin slow dangerous",
     "request_policy:all_nodes response_policy:agg_sum nondeterministic_output", ""},
    {"slowlog|reset", "admin loading stale", "admin slow dangerous",
     "request_policy:all_nodes response_policy:all_succeeded", ""},
    {"strlen", "readonly fast", "read string fast", "", "1 0 1 RO"},
    {"substr", "readonly", "read string slow", "", "1 0 1 RO access"},
    {"time", "loading stale fast", "fast", "nondeterministic_output", ""},
    {"touch", "readonly fast", "keyspace read fast", "request_policy:multi_shard response_policy:agg_sum", "1 -1 1 RO"},
    {"ttl", "readonly fast", "keyspace read fast", "nondeterministic_output", "1 0 1 RO access"},
    {"type", "readonly fast", "keyspace read fast", "", "1 0 1 RO"},
    {"unlink", "write fast", "keyspace write fast", "request_policy:multi_shard response_policy:agg_sum",
     "1 -1 1 RM delete"},
    {"unwatch", "noscript loading stale fast allow_busy", "fast transaction", "", ""},
    {"wait", "noscript", "slow connection", "request_policy:all_shards response_policy:agg_min", ""},
    {"waitaof", "noscript", "slow connection", "request_policy:all_shards response_policy:agg_min", ""},
    {"watch", "noscript loading stale fast allow_busy", "fast transaction", "", "1 -1 1 RO"},
};

int position_in(std::string_view text) {
  int position = 0;
  std::from_chars(text.data(), text.data() + text.size(), position);
  return position;
}

} // namespace

command_facts facts_of(const command& x) {
  static const auto by_name = [] {
    std::unordered_map<std::string_view, const command_facts*> result;
    for (const auto& facts : known_facts)
      result.emplace(facts.name, &facts);
    return result;
  }();
  if (auto found = by_name.find(x.name); found != by_name.end())
    return *found->second;
  auto has = [&x](command_flag flag) { return (x.flags & flag) != 0; };
  if (has(flag_write))
    return {x.name, "write", "keyspace write slow", "", "1 0 1 RW access update"};
  if (has(flag_readonly))
    return {x.name, "readonly", "keyspace read slow", "", "1 0 1 RO access"};
  if (has(flag_admin))
    return {x.name, "admin", "admin slow dangerous", "", ""};
  return {x.name, "fast", "fast connection", "", ""};
}

const std::vector<std::string_view>& all_categories() {
  static const std::vector<std::string_view> all{
      "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
      "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
      "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};
  return all;
}

bool is_category(std::string_view name) {
  const auto& all = all_categories();
  return name == "all" || std::find(all.begin(), all.end(), name) != all.end();
}

std::vector<std::string_view> split(std::string_view text, std::string_view separator) {
  std::vector<std::string_view> result;
  while (!text.empty()) {
    auto end = std::min(text.find(separator), text.size());
    result.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + separator.size(), text.size()));
  }
  return result;
}

std::vector<key_specification> key_specifications(const command_facts& x) {
  std::vector<key_specification> result;
  for (auto part : split(x.keys, "; ")) {
    auto words = split(part);
    auto& one = result.emplace_back();
    one.first = position_in(words[0]);
    one.counted = words[1] == "numkeys";
    if (!one.counted) {
      one.last = position_in(words[1]);
      one.step = position_in(words[2]);
    }
    one.flags.assign(words.begin() + (one.counted ? 2 : 3), words.end());
  }
  return result;
}

} // namespace crema::gateway::resp
