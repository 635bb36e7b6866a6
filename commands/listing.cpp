// Commands on all keys of a bucket. Inside a transaction or script they run here, in one step. Otherwise the gateway
// carries out the parsed options page by page.
#include "base/glob.hpp"
#include "commands/table.hpp"

#include <iterator>

namespace crema::commands {

namespace {

using listing_kind = listing_options::kind;

result<listing_options> dbsize(argument_reader /*in*/) { return listing_options{listing_kind::count}; }
result<listing_options> randomkey(argument_reader /*in*/) { return listing_options{listing_kind::random}; }
result<listing_options> matching_keys(argument_reader in) { return listing_options{listing_kind::keys, in.next()}; }

result<listing_options> flushdb(argument_reader in) {
  if (in.more() && (!(in.take("async") || in.take("sync")) || in.more()))
    return syntax_error();
  return listing_options{listing_kind::flush};
}

result<listing_options> scan(argument_reader in) {
  listing_options options{listing_kind::scan};
  CREMA_TRY(options.cursor, parse_cursor(in.next()));
  while (in.more()) {
    if (in.take_with_value("match")) {
      options.pattern = in.next();
    } else if (in.take_with_value("type")) {
      options.type = in.next();
    } else if (in.take_with_value("group")) {
      options.group = in.next();
    } else if (in.take("reachable")) {
      options.reachable = true;
    } else if (in.take_with_value("count")) {
      CREMA_TRY(auto count, parse_integer(in.next()));
      if (count < 1)
        return syntax_error();
      options.count = static_cast<size_t>(count);
    } else {
      return syntax_error();
    }
  }
  return options;
}

reply matches(const key_names& all, const listing_options& options, keyspace& keys) {
  reply_items found{keys.meter()};
  for (const auto& key : all) {
    if (!protocol::glob_matches(options.pattern, key, keys.meter()))
      continue;
    const auto* typed = options.type ? keys.find(key) : nullptr;
    if (!options.type || (typed != nullptr && iequals(*options.type, type_name(typed->type))))
      found.add(key);
  }
  return found.take();
}

} // namespace

result<reply> run_listing(std::string_view command, const listing_options& options, keyspace& keys) {
  if (options.group || options.reachable)
    return syntax_error();
  if (auto count = options.what == listing_kind::count ? keys.count() : std::nullopt)
    return reply::count(*count);
  if (options.what == listing_kind::flush && keys.may_flush()) {
    keys.flush();
    return reply::ok();
  }
  auto all = keys.names();
  if (!all)
    return fail("ERR " + to_lower(command) +
                " in a transaction or script needs a bucket in one partition with at most " +
                std::to_string(stored_keys::names_max) + " keys");
  switch (options.what) {
  case listing_kind::scan: // Everything at once, whatever the cursor: COUNT is a hint, and a key may come twice.
    return reply::array_of(reply::bulk("0"), matches(*all, options, keys));
  case listing_kind::keys:
    return matches(*all, options, keys);
  case listing_kind::count:
    return reply::integer(static_cast<int64_t>(all->size()));
  case listing_kind::random: {
    auto random = keys.now_ms() * 0x9E3779B97F4A7C15U >> 32;
    return all->empty() ? reply{} : reply::bulk(*std::next(all->begin(), static_cast<ptrdiff_t>(random % all->size())));
  }
  case listing_kind::flush:
    break;
  }
  for (const auto& key : *all)
    keys.change(key, std::nullopt); // As in Redis, a flush reports no events.
  return reply::ok();
}

void add_listing_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("generic", "keyspace", {
    {"keys", 2, readonly | dangerous, {}, matching_keys, "1.0.0",
     "Find the keys that match a pattern", "request_policy:all_shards nondeterministic_output_order"},
    {"randomkey", 1, readonly, {}, randomkey, "1.0.0",
     "Get a random key", "request_policy:all_shards nondeterministic_output"},
    {"scan", -2, readonly, {}, scan, "2.8.0",
     "Iterate over the keys [MATCH p] [COUNT n] [TYPE t] [GROUP g] [REACHABLE]",
     "nondeterministic_output request_policy:special"},
  });
  table.add("server", "keyspace", {
    {"dbsize", 1, readonly | fast, {}, dbsize, "1.0.0",
     "Count the keys of the bucket", "request_policy:all_shards response_policy:agg_sum"},
    {"flushall", -1, write | dangerous, {}, flushdb, "1.0.0",
     "Delete all keys of the selected bucket, or of all 16 dbs of crema serve", tip::on_all_shards},
    {"flushdb", -1, write | dangerous, {}, flushdb, "1.0.0",
     "Delete all keys of the selected bucket", tip::on_all_shards},
  });
  // clang-format on
}

} // namespace crema::commands
