// Commands on all keys of a bucket. Inside a transaction or script they run here, in one step. Otherwise the gateway
// carries out the parsed options page by page.
#include "base/glob.hpp"
#include "base/key_sample.hpp"
#include "commands/table.hpp"

#include <algorithm>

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
    } else if (in.take_with_value("r")) {
      options.r = in.next();
    } else if (in.take_with_value("pr")) {
      options.pr = in.next();
    } else if (in.take("novalues")) {
      return fail("ERR NOVALUES option can only be used in HSCAN");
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

using listed_key_visitor = std::function<bool(const std::string& key)>;

/// Visits the live keys of the range until `visit` returns false. @param expected the size of the first page, which
/// then doubles. @param examined_max also counts deleted keys. @returns the last examined key, if more may follow.
std::optional<std::string> walk_keys(keyspace& keys, listed_range range, size_t expected,
                                     const listed_key_visitor& visit, size_t examined_max = SIZE_MAX) {
  constexpr size_t page_keys_max = 1000;
  for (auto count = std::min(expected, page_keys_max);; count = std::min(2 * count, page_keys_max)) {
    auto page = keys.list(range, count);
    for (const auto& key : page.keys)
      if (!visit(key) && (page.ended || &key != &page.keys.back()))
        return key;
    if (!page.ended || page.examined >= examined_max)
      return page.ended;
    examined_max -= page.examined;
    range.after = std::move(*page.ended);
  }
}

/// KEYS and SCAN.
reply list_matches(const listing_options& options, keyspace& keys) {
  auto is_scan = options.what == listing_kind::scan;
  auto range = range_of_pattern(options.pattern);
  auto place = keys.place_of_cursor(options.cursor);
  range.after = std::max(range.after, place.after);
  if (is_scan && place.pace.wants_size(options.count))
    place.pace.take_size(keys.count());
  reply_items found{keys.meter()};
  uint64_t cursor = 0;
  for (auto left = is_scan ? place.pace.next_page(options.count) : SIZE_MAX; cursor == 0; left = SIZE_MAX) {
    auto visit = [&](const std::string& key) {
      auto matches = protocol::glob_matches(options.pattern, key, keys.meter());
      const auto* typed = matches && options.type ? keys.find(key) : nullptr;
      if (typed != nullptr ? iequals(*options.type, type_name(typed->type)) : matches && !options.type)
        found.add(key);
      return --left > 0;
    };
    auto last = walk_keys(keys, range, left, visit, std::max(left, scan_keys_min));
    if (!last)
      break;
    cursor = keys.cursor_after({*last, place.pace}, options.cursor); // Without a cursor the rest is returned at once.
    range.after = std::move(*last);
  }
  return is_scan ? reply::array_of(reply::bulk(std::to_string(cursor)), found.take()) : found.take();
}

reply draw_key(keyspace& keys) {
  auto walk = [&keys](const std::string& after, const sampled_key_visitor& visit) {
    walk_keys(keys, {after}, 2, [&visit](const std::string& key) { return visit(key, true, 0); });
  };
  auto seed = keys.random_below(UINT64_MAX);
  auto key = keys.sample(seed);
  if (key.empty())
    key = sample_keys(walk, seed).key;
  return key.empty() ? reply{} : reply::bulk(std::move(key));
}

} // namespace

result<reply> run_listing(std::string_view command, const listing_options& options, keyspace& keys) {
  if (options.group || options.reachable || options.r || options.pr)
    return syntax_error();
  if (auto count = options.what == listing_kind::count ? keys.count() : std::nullopt)
    return reply::count(*count);
  if (options.what == listing_kind::flush && keys.may_flush()) {
    keys.flush();
    return reply::ok();
  }
  if (!keys.is_whole_bucket())
    return fail("ERR " + to_lower(command) + " in a transaction or script needs a bucket in one partition");
  if (options.what == listing_kind::scan || options.what == listing_kind::keys)
    return list_matches(options, keys);
  if (options.what == listing_kind::random)
    return draw_key(keys);
  size_t counted = 0;
  walk_keys(keys, {}, SIZE_MAX, [&](const std::string& key) {
    ++counted;
    if (options.what == listing_kind::flush) {
      keys.change(key, std::nullopt); // As in Redis, a flush reports no events.
      check_request_bytes(keys.held_bytes() - keys.bytes());
    }
    return true;
  });
  return options.what == listing_kind::flush ? reply::ok() : reply::count(counted);
}

void add_listing_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("generic", "keyspace", {
    {"keys", 2, readonly | dangerous, {}, matching_keys, "1.0.0",
     "Find the keys that match a pattern", "request_policy:all_shards nondeterministic_output_order"},
    {"randomkey", 1, readonly, {}, randomkey, "1.0.0",
     "Get a random key", "request_policy:all_shards response_policy:special nondeterministic_output"},
    {"scan", -2, readonly, {}, scan, "2.8.0",
     "Iterate over the keys [MATCH p] [COUNT n] [TYPE t] [GROUP g] [REACHABLE] [R n] [PR n]",
     "nondeterministic_output request_policy:special response_policy:special"},
  });
  table.add("server", "keyspace", {
    {"dbsize", 1, readonly | fast, {}, dbsize, "1.0.0",
     "Count the keys of the bucket", "request_policy:all_shards response_policy:agg_sum"},
    {"flushall", -1, write | dangerous, {}, flushdb, "1.0.0",
     "Delete all keys of the selected bucket, or of all dbs of crema serve", tip::on_all_shards},
    {"flushdb", -1, write | dangerous, {}, flushdb, "1.0.0",
     "Delete all keys of the selected bucket", tip::on_all_shards},
  });
  // clang-format on
}

} // namespace crema::commands
