// Redis' data commands as pure functions: (arguments, keyspace) -> (reply, changes). The primary of a strong partition
// runs them one at a time. In other modes the gateway runs the read-only ones on the values that a quorum returned.
#pragma once

#include "commands/arguments.hpp"
#include "commands/keyspace.hpp"
#include "commands/reply.hpp"
#include "commands/row_table.hpp"
#include "commands/value_condition.hpp"

#include <string_view>

namespace crema::commands {

/// A command that stores one value under its key, parsed.
struct put_options {
  std::string_view value;
  lifetime lives;
  bool if_absent = false, if_present = false, returns_old = false, keeps_expiry = false;
  std::optional<value_condition> if_value{};

  /// An option that needs the old value, in capitals; empty if there is none.
  std::string_view conditional_option() const {
    if (if_value)
      return if_value->name;
    return if_absent ? "NX" : if_present ? "XX" : returns_old ? "GET" : keeps_expiry ? "KEEPTTL" : "";
  }
};

/// A command that goes through all keys of a bucket, parsed.
struct listing_options {
  enum class kind : uint8_t { scan, keys, count, random, flush };
  kind what = kind::keys;
  std::string_view pattern = "*";
  // The options of SCAN.
  uint64_t cursor = 0;
  size_t count = 10;
  std::optional<std::string_view> type{}, group{}, r{}, pr{};
  bool reachable = false;
};

/// A handler is a function of the keyspace, or a parser whose result every mode can carry out in its own way. The
/// arity is checked before it is called, and a handler that fails has changed nothing.
struct handler {
  using function = result<reply> (*)(const arguments& args, keyspace& keys);
  using put_parser = result<put_options> (*)(argument_reader in, uint64_t now_ms); ///< `in` is behind the key.
  using listing_parser = result<listing_options> (*)(argument_reader in);          ///< `in` is behind the name.

  handler(function f) : on_keys(f) {}
  handler(put_parser f) : as_put(f) {}
  handler(listing_parser f) : as_listing(f) {}

  uint64_t implied_flags(const command_spec& spec) const;
  result<reply> operator()(const arguments& args, keyspace& keys) const;

  function on_keys = nullptr;
  put_parser as_put = nullptr;
  listing_parser as_listing = nullptr;
};

using data_command = row<handler>;
using data_table = row_table<handler>;

const data_table& data_commands();
/// Looks the command up, checks its arity and runs it. A failure becomes an error reply.
reply run(const arguments& args, keyspace& keys);
/// @pre The arity is right.
reply run(const data_command& command, const arguments& args, keyspace& keys);
/// @param members those that run an older release. Empty: they are not known.
unexpected unfinished_upgrade(std::string_view command, const std::string& members = {});
reply to_reply(result<reply>&& outcome);
/// True if a backup of a strong partition may answer the command in place of the primary.
inline bool allows_follower_read(const command_spec& x) {
  return x.has(flag::readonly) && x.takes_keys() && !x.has(flag::reads_time);
}

// The families, one file each.
void add_bitfield_commands(data_table& table);
void add_bitmap_commands(data_table& table);
void add_dump_commands(data_table& table);
void add_expiry_commands(data_table& table);
void add_geo_commands(data_table& table);
void add_hash_commands(data_table& table);
void add_hash_expiry_commands(data_table& table);
void add_hyperloglog_commands(data_table& table);
void add_key_commands(data_table& table);
void add_list_commands(data_table& table);
void add_listing_commands(data_table& table);
void add_object_commands(data_table& table);
void add_set_commands(data_table& table);
void add_sort_commands(data_table& table);
void add_stream_commands(data_table& table);
void add_stream_group_commands(data_table& table);
void add_stream_info_commands(data_table& table);
void add_stream_read_commands(data_table& table);
void add_string_commands(data_table& table);
void add_zset_commands(data_table& table);
void add_zset_combine_commands(data_table& table);
void add_zset_range_commands(data_table& table);

/// The handlers of a container, and of its subcommand HELP.
result<reply> refuse_subcommand(const arguments& args, keyspace& keys);
result<reply> list_subcommands(const arguments& args, keyspace& keys);
/// True if the arguments of SORT make it read keys that they do not name.
bool sorts_by_pattern(const argument_views& args);
/// [type, number of elements or bytes, estimated bytes], or nil if the key does not exist.
reply describe_key(const std::string& key, keyspace& keys);
/// Checks the option of MEMORY USAGE, which has no effect: estimates always use the same number of samples.
result<void> check_memory_samples(const argument_views& args);
/// Checks the arguments of MSETEX, and returns the options that apply to each of its pairs. `in` is behind the name.
result<put_options> parse_counted_pairs(argument_reader in, uint64_t now_ms);
result<reply> run_put(const std::string& key, const put_options& options, keyspace& keys);
result<reply> run_listing(std::string_view command, const listing_options& options, keyspace& keys);

} // namespace crema::commands
