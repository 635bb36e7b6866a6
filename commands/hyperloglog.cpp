// PFADD, PFCOUNT and PFMERGE.
#include "commands/collections/paged_string.hpp"
#include "commands/hyperloglog_sketch.hpp"
#include "commands/table.hpp"

namespace crema::commands {

namespace {

/// The cost of one pass over the registers of a sketch.
constexpr uint64_t sketch_units = 25'000;

/// The union of the sketches in the arguments [1, end).
result<hyperloglog_sketch> merge_sketches(const arguments& args, size_t end, keyspace& keys) {
  keys.meter().charge(sketch_units); // The caller counts or encodes the union.
  hyperloglog_sketch all;
  for (size_t i = 1; i < end; ++i) {
    CREMA_TRY(const auto* found, keys.find_string(args[i]));
    if (found == nullptr)
      continue;
    keys.meter().charge(std::min(sketch_units, 10 * found->value.size()));
    CREMA_CHECK(all.merge(found->value));
  }
  return all;
}

/// A sketch that has not shrunk is overwritten in place, so that a dense one replicates as a patch.
void store_sketch(const hyperloglog_sketch& sketch, const std::string& key, keyspace& keys) {
  auto encoded = sketch.encode();
  const auto* old = keys.find(key);
  if (encoded.size() >= string_size(old))
    write_string(keys, key, 0, encoded);
  else
    keys.put(key, {std::move(encoded), old->expires_at});
  keys.notify(event_class::string, "pfadd", key);
}

result<reply> pfadd(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto sketch, merge_sketches(args, 2, keys));
  auto has_changed = keys.find(args[1]) == nullptr;
  for (size_t i = 2; i < args.size(); ++i) {
    keys.meter().charge(30 + args[i].size() / 2);
    has_changed = sketch.add(args[i]) || has_changed;
  }
  if (has_changed)
    store_sketch(sketch, args[1], keys);
  return reply::integer(has_changed ? 1 : 0);
}

result<reply> pfcount(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto sketch, merge_sketches(args, args.size(), keys));
  return reply::integer(sketch.count());
}

result<reply> pfmerge(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto sketch, merge_sketches(args, args.size(), keys));
  store_sketch(sketch, args[1], keys);
  return reply::ok();
}

} // namespace

void add_hyperloglog_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("hyperloglog", "hyperloglog", on_collections, {
    {"pfadd", -2, write | denyoom | fast, key(1, insert_into), pfadd, "2.8.9", "Add elements to a HyperLogLog",
     on_string(effect::merges)},
    {"pfcount", -2, readonly, keys_from(1, read_write | accesses), pfcount, "2.8.9",
     "Estimate the number of distinct elements"},
    {"pfmerge", -2, write | denyoom, key(1, insert_into | accesses) + keys_from(2, read_value), pfmerge, "2.8.9",
     "Merge HyperLogLogs into the first one", on_string(effect::merges)},
  });
  // clang-format on
}

} // namespace crema::commands
