// The row that describes a command. It stands beside the handler, and everything else is derived from it: arity, keys,
// ACL categories, script rights, COMMAND INFO and DOCS, the modes that serve the command, and the reference page.
//
//   {"getex", -2, write | fast | expiry_only, key(1, modify), getex, "6.2.0", "Get a value and set its expiry"}
//
// Other code asks for flags and never compares names or handlers.
#pragma once

#include "base/whole_number.hpp"
#include "commands/arguments.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace crema::commands {

namespace flag {
enum : uint64_t {
  // Redis' flags, in the order in which COMMAND INFO lists them.
  write = 1ULL << 0,
  readonly = 1ULL << 1,
  denyoom = 1ULL << 2,
  admin = 1ULL << 3,
  pubsub = 1ULL << 4,
  noscript = 1ULL << 5,
  blocking = 1ULL << 6, ///< The handler may set keyspace::blocked.
  loading = 1ULL << 7,
  stale = 1ULL << 8,
  skip_monitor = 1ULL << 9,
  skip_slowlog = 1ULL << 10,
  fast = 1ULL << 11,
  no_auth = 1ULL << 12,
  no_mandatory_keys = 1ULL << 13,
  movablekeys = 1ULL << 14, ///< Derived from the keys.
  allow_busy = 1ULL << 15,
  any_time = loading | stale,

  // Which buckets serve the command, and how. A read of strings works in all; a read of collections needs a strong one.
  strong_only = 1ULL << 16,    ///< Derived for a data command that writes and has no form that a quorum can serve.
  quorum_only = 1ULL << 17,    ///< Needs an eventual or causal bucket.
  returns_values = 1ULL << 18, ///< The reply is the stored value of each key.
  puts_pairs = 1ULL << 19,     ///< The arguments are keys and the values to store. Options follow counted keys.
  removes = 1ULL << 20,        ///< Removes its keys and counts those that existed.
  expiry_only = 1ULL << 21,    ///< Changes the expiry of its key or removes it, which every bucket can do.
  metadata_only = 1ULL << 22,  ///< Needs only the type, length and expiry of its keys.
  reads_time = 1ULL << 23,     ///< The reply tells of an expiry or of uses, so only the primary may answer.
  may_be_slow = 1ULL << 24,    ///< Runs off the thread that serves other clients.
  uses_bucket = 1ULL << 25,    ///< Reads the bucket although Redis does not flag it as read-only.
  /// Released versions lack the command. A strong bucket refuses it while one of them is a member.
  needs_upgrade = 1ULL << 26,
  on_collections = strong_only | needs_upgrade,
  checks_absence = 1ULL << 27, ///< Stores a value after a look at whether its key exists. Quorums take two steps.
  converges = 1ULL << 46,      ///< A crdt bucket serves it in spite of strong_only. Derived for data commands.

  // Order and transactions.
  barrier = 1ULL << 28,              ///< Waits for all earlier commands of the connection, and later ones wait for it.
  controls_transaction = 1ULL << 29, ///< Runs at once after MULTI. The handler itself checks the mode of the bucket.
  ends_transaction = 1ULL << 30,     ///< Discards the open transaction even if the arity is wrong.
  watches = 1ULL << 31,              ///< A later EXEC depends on it: it is never shed, and its failure fails that EXEC.
  at_exec = 1ULL << 32,       ///< After MULTI it is queued at the client's node, and runs there after the commit.
  queues_itself = 1ULL << 33, ///< After MULTI the handler runs, and queues the command.
  runs_script = 1ULL << 34,
  /// Changes no state of the connection. Behind commands that are lined up for primaries, it runs when they have been
  /// answered, and later ones may join their batch meanwhile.
  deferrable = 1ULL << 35,
  sets_up_next = 1ULL << 36, ///< Affects only later commands, so it need not wait for any that are lined up.
  /// Takes elements from a collection and returns them, so it waits for its outcome however long that takes.
  pops = 1ULL << 37,

  // The connection.
  container = 1ULL << 38,           ///< The first argument names a subcommand with a row of its own: "client|list".
  while_subscribed = 1ULL << 39,    ///< Allowed on a RESP2 connection that has subscriptions.
  for_operators = 1ULL << 40,       ///< Served by a drained or full node, and left out of the latency metrics.
  served_when_drained = 1ULL << 41, ///< Served by a drained or full node.
  ends_work = 1ULL << 42,           ///< A drained node may close the connection after it, as after a data command.
  has_secrets = 1ULL << 43,         ///< The arguments may hold passwords, so SLOWLOG and MONITOR omit the command.
  explains = 1ULL << 44,            ///< The arguments may be another command, which is run and explained.
  explainable = 1ULL << 45,         ///< Can be explained in eventual and causal buckets.

  // Access control.
  dangerous = 1ULL << 48,        ///< In the category @dangerous, as every admin command is.
  first_is_channel = 1ULL << 49, ///< The first argument is a channel.
  names_channels = 1ULL << 50,   ///< All arguments are channels.
  names_patterns = 1ULL << 51,   ///< All arguments are channel patterns.
  reads_any_key = 1ULL << 52,    ///< Returns values of keys that it does not name.
  reads_by_pattern = 1ULL << 53, ///< The options BY and GET read keys that it does not name.
  reads_prefix = 1ULL << 54,     ///< Its key is a prefix, and it returns keys and values that begin with it.

  // Eviction. Any other command counts as a use of its keys.
  no_touch = 1ULL << 58, ///< Does not count as a use.
  touches = 1ULL << 59,  ///< Counts even under CLIENT NO-TOUCH.

  // More of Redis' flags.
  no_async_loading = 1ULL << 62,
  no_multi = 1ULL << 63,
};
} // namespace flag

/// What a command does with a key: the flags of Redis' key specifications.
namespace key_use {
enum : uint16_t {
  read_only = 1 << 0,
  read_write = 1 << 1,
  overwrite = 1 << 2,
  removal = 1 << 3,
  accesses = 1 << 4, ///< The client learns something of the value.
  updates = 1 << 5,
  inserts = 1 << 6,
  deletes = 1 << 7,
  variable = 1 << 8, ///< Without GET or a comparison, the key is only overwritten or removed.
  not_key = 1 << 9,  ///< A sharded channel, which cluster clients route like a key.

  read_value = read_only | accesses,
  modify = read_write | accesses | updates,
  modify_blindly = read_write | updates,
  replace_value = overwrite | updates,
  remove_key = removal | deletes,
  insert_into = read_write | inserts,
  take_from = read_write | accesses | deletes,
  delete_from = read_write | deletes,
};
} // namespace key_use

/// Parses the options of a command to find its keys. @returns their positions [first, second).
using key_finder = std::pair<size_t, size_t> (*)(argument_reader in);

/// A run of arguments that are keys.
struct key_spec {
  int first = 0; ///< 0: there are no keys.
  int last = 0;  ///< Counted from `first`; -1: up to the last argument; -2: up to the one before.
  int step = 1;
  unsigned use = 0;
  bool counted = false;        ///< The argument at `first` is the number of keys that follow it.
  key_finder finder = nullptr; ///< If set, it gets the arguments from `first` on.

  bool is_movable() const { return counted || finder != nullptr; }
};

struct key_specs {
  std::array<key_spec, 2> runs{};

  const key_spec* begin() const { return runs.data(); }
  const key_spec* end() const { return begin() + (runs[1].first > 0 ? 2 : runs[0].first > 0 ? 1 : 0); }
  friend key_specs operator+(const key_specs& a, const key_specs& b) { return {{a.runs[0], b.runs[0]}}; }
};

/// How a crdt bucket writes the change that a handler has made.
enum class effect : uint8_t {
  unstated, ///< The flags tell: the command reads, replaces its key, sets its expiry, or needs a strong bucket.
  reads,
  counts,   ///< Returns the number of members.
  assigns,  ///< The named members get their new values, or are removed.
  adds,     ///< The difference is added to the string or the named member.
  merges,   ///< The string is a HyperLogLog, which readers merge with concurrent ones.
  trims,    ///< Removes members that it does not name.
  replaces, ///< Replaces or removes the whole key.
  expires,
};
enum class key_part : uint8_t { size, string, members, everything };

/// The last column of a row: how the command works in a crdt bucket (convergence.hpp).
struct convergence {
  effect what = effect::unstated;
  key_part needs = key_part::everything;
  uint8_t step = 1, offset = 0; ///< The key is followed by groups of `step` arguments, with a member at `offset`.
  bool has_options = false;     ///< The options of ZADD come before these groups.
};

/// The words in which rows are written.
namespace row_terms {
using namespace flag;
using namespace key_use;

inline key_specs key_range(int first, int last, unsigned use) { return {{key_spec{first, last - first, 1, use}}}; }
inline key_specs key(int at, unsigned use) { return key_range(at, at, use); }
inline key_specs keys_from(int first, unsigned use, int step = 1) { return {{key_spec{first, -1, step, use}}}; }
inline key_specs keys_but_last(int first, unsigned use) { return {{key_spec{first, -2, 1, use}}}; }
inline key_specs counted_keys(int at, unsigned use, int step = 1) { return {{key_spec{at, 0, step, use, true}}}; }
inline key_specs found_keys(int from, key_finder f, unsigned use) { return {{key_spec{from, 0, 1, use, false, f}}}; }

constexpr convergence on_string(effect what) { return {what, key_part::string}; }
constexpr convergence on_everything(effect what) { return {what, key_part::everything}; }
constexpr convergence on_members(effect what, uint8_t step = 1) { return {what, key_part::members, step}; }
/// Each member follows its score or its coordinates.
constexpr convergence on_scored_members(effect what, uint8_t numbers = 1) {
  return {what, key_part::members, static_cast<uint8_t>(numbers + 1), numbers, true};
}
constexpr convergence counts_members{effect::counts, key_part::size};

/// Redis' command tips for cluster clients.
namespace tip {
constexpr std::string_view varies = "nondeterministic_output";
constexpr std::string_view any_order = "nondeterministic_output_order";
constexpr std::string_view sum_by_key = "request_policy:multi_shard response_policy:agg_sum";
constexpr std::string_view on_all_nodes = "request_policy:all_nodes response_policy:all_succeeded";
constexpr std::string_view on_all_shards = "request_policy:all_shards response_policy:all_succeeded";
constexpr std::string_view report_by_node = "nondeterministic_output request_policy:all_nodes response_policy:special";
constexpr std::string_view report_by_shard =
    "nondeterministic_output request_policy:all_shards response_policy:special";
} // namespace tip
} // namespace row_terms

struct command_spec {
  std::string_view name; ///< In lower case.
  int arity = 0;         ///< Counts the name, as in Redis; -n: at least n.
  uint64_t flags = 0;
  key_specs keys;
  std::string_view since; ///< The version of Redis that introduced the command; of crema for KV.*.
  std::string_view summary, tips;
  std::string_view group{}, category{}; ///< Set by the table: the group in COMMAND DOCS, and ACL categories.
  size_t number = 0;                    ///< Set by the table: the position in it.
  convergence converges{};

  /// True if any of these flags is set.
  bool has(uint64_t wanted) const { return (flags & wanted) != 0; }
  bool accepts(size_t argument_count) const {
    auto count = static_cast<int64_t>(argument_count);
    return arity >= 0 ? count == arity : count >= -arity;
  }
  bool is_subcommand() const { return name.contains('|'); }
  bool takes_keys() const { return keys.runs[0].first > 0 && keys.runs[0].use != key_use::not_key; }
  bool takes_one_key() const {
    return keys.end() == keys.begin() + 1 && keys.runs[0].last == 0 && !has(flag::movablekeys);
  }
  bool is_about_data() const { return has(flag::write | flag::readonly | flag::strong_only | flag::uses_bucket); }
  /// Refused on a full disk. Unlike in Redis, moves between lists are not, so that workers can drain a queue.
  bool adds_data() const { return has(flag::denyoom) && !has(flag::pops); }
  /// Includes scripts and transactions, which Redis does not flag as writes.
  bool may_write() const { return has(flag::write) || (has(flag::strong_only) && !has(flag::readonly)); }

  /// Redis' names of the flags and ACL categories.
  std::vector<std::string_view> flag_names() const;
  std::vector<std::string_view> categories() const;
  bool is_in(std::string_view acl_category) const;
  /// The line of a subcommand in the reply to HELP.
  std::string help_line() const;

  /// Calls `visit(index, use)` for each key. A count of keys that exceeds the arguments yields none.
  /// @pre accepts(args.size())
  template <class Arguments, class Visit>
  void for_each_key(const Arguments& args, Visit visit) const {
    if (!takes_keys())
      return;
    for (const auto& run : keys) {
      auto first = static_cast<size_t>(run.first), step = static_cast<size_t>(run.step);
      auto end = run.last < 0 ? args.size() - static_cast<size_t>(-1 - run.last)
                              : std::min(args.size(), first + static_cast<size_t>(run.last) + 1);
      if (run.finder != nullptr)
        std::tie(first, end) = run.finder({args, first});
      if (run.counted) {
        auto count = static_cast<uint64_t>(protocol::to_integer(args[first++]).value_or(0));
        end = first + (count <= (args.size() - first) / step ? count * step : 0);
      }
      for (auto i = first; i < end; i += step)
        visit(i, run.use);
    }
  }
};

/// Resolves key_use::variable by the options of the command.
unsigned actual_use(unsigned use, const std::vector<std::string_view>& args);
std::vector<std::string_view> key_flag_names(unsigned use);
/// All ACL categories of Redis, including those that have no commands here.
const std::vector<std::string_view>& all_categories();

} // namespace crema::commands
