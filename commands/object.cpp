// OBJECT, and the description of a key for MEMORY USAGE and HTTP.
#include "commands/collections/hash_fields.hpp"
#include "commands/collections/paged_string.hpp"
#include "commands/key_uses.hpp"
#include "commands/numbers.hpp"
#include "commands/table.hpp"

namespace crema::commands {

namespace {

/// The encoding that Redis 7.0 would choose for such a value. It says nothing of how crema stores it.
std::string_view encoding_of(keyspace& keys, const std::string& key, const entry& x) {
  if (x.type == value_type::string)
    return string_size(&x) > 44 ? "raw" : to_integer(read_string(keys, &x, 0, SIZE_MAX)) ? "int" : "embstr";
  if (x.type == value_type::list || x.type == value_type::stream)
    return x.type == value_type::list ? "quicklist" : "stream";
  collection members{keys, key, x};
  auto is_set = x.type == value_type::set, is_zset = x.type == value_type::zset;
  if (is_compact_in_redis(members))
    return is_set ? "intset" : deadlines_of(x).has_fields ? "listpackex" : "listpack";
  return is_zset ? "skiplist" : "hashtable";
}

result<reply> object_encoding(const arguments& args, keyspace& keys) {
  const auto* found = keys.find(args[2]);
  return found != nullptr ? reply::bulk(std::string{encoding_of(keys, args[2], *found)}) : reply{};
}

result<reply> object_refcount(const arguments& args, keyspace& keys) {
  return keys.find(args[2]) != nullptr ? reply::integer(1) : reply{};
}

result<reply> object_freq(const arguments& args, keyspace& keys) {
  if (keys.find(args[2]) == nullptr)
    return reply{};
  auto* uses = keys.options().uses;
  if (uses == nullptr || !uses->counts_frequency())
    return fail("ERR An LFU maxmemory policy is not selected, access frequency not tracked.");
  return reply::count(uses->frequency_of(args[2]));
}

result<reply> object_idletime(const arguments& args, keyspace& keys) {
  if (keys.find(args[2]) == nullptr)
    return reply{};
  auto* uses = keys.options().uses;
  if (uses != nullptr && uses->counts_frequency())
    return fail("ERR An LFU maxmemory policy is selected, idle time not tracked.");
  return reply::count(uses != nullptr ? uses->idle_seconds_of(args[2]) : 0);
}

/// Extrapolates from the first elements of each of 16 equal parts. The largest sample of a part counts only once,
/// because it may be the only one of its size.
uint64_t estimated_bytes(const tree& elements) {
  constexpr uint64_t parts = 16, samples = 8, sampled_bytes_max = uint64_t{1} << 16;
  uint64_t total = 0;
  for (uint64_t i = 0; i < parts; ++i) {
    uint64_t first = elements.size() * i / parts, count = elements.size() * (i + 1) / parts - first;
    uint64_t largest = 0, others = 0, seen = 0;
    elements.visit(first, first + std::min(count, samples), [&](std::string_view key, std::string_view value) {
      uint64_t bytes = key.size() + value.size() + 2;
      others += std::min(bytes, largest);
      largest = std::max(bytes, largest);
      ++seen;
      return others < sampled_bytes_max;
    });
    total += largest + (seen > 1 ? others * (count - 1) / (seen - 1) : 0);
  }
  return total;
}

} // namespace

reply describe_key(const std::string& key, keyspace& keys) {
  const auto* found = keys.find(key);
  if (found == nullptr)
    return {};
  auto type = reply::bulk(std::string{type_name(found->type)});
  if (found->type == value_type::string)
    return reply::array_of(type, reply::count(string_size(found)), reply::count(string_size(found)));
  collection x{keys, key, *found};
  return reply::array_of(type, reply::count(field_count(x)),
                         reply::count(estimated_bytes(x.elements()) + estimated_bytes(x.index())));
}

result<void> check_memory_samples(const argument_views& args) {
  if (args.size() == 3)
    return {};
  if (args.size() != 5 || !iequals(args[3], "samples"))
    return syntax_error();
  CREMA_TRY(auto samples, parse_integer(args[4]));
  return samples >= 0 ? result<void>{} : syntax_error();
}

void add_object_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("generic", "", needs_upgrade, {{"object", -2, container, {}, refuse_subcommand, "2.2.3", "Inspect a key"}});
  table.add("generic", "keyspace", needs_upgrade | no_touch, {
    {"object|encoding", 3, readonly, key(2, read_only), object_encoding, "2.2.3",
     "Get the encoding that Redis would use for the value", tip::varies},
    {"object|freq", 3, readonly | reads_time, key(2, read_only), object_freq, "4.0.0",
     "Get the use counter of a key under an LFU policy", tip::varies},
    {"object|help", 2, any_time, {}, list_subcommands, "6.2.0", "List the subcommands"},
    {"object|idletime", 3, readonly | reads_time, key(2, read_only), object_idletime, "2.2.3",
     "Get the seconds since a key was used; without eviction settings, since any key was", tip::varies},
    {"object|refcount", 3, readonly, key(2, read_only), object_refcount, "2.2.3", "Always 1", tip::varies},
  });
  // clang-format on
}

} // namespace crema::commands
