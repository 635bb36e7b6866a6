#include "protocol/modes/strong/primary/internal_commands.hpp"

#include "base/whole_number.hpp"
#include "commands/export.hpp"
#include "commands/key_uses.hpp"
#include "commands/table.hpp"
#include "protocol/modes/strong/primary/change_feed.hpp"
#include "protocol/modes/strong/primary/execution.hpp"
#include "protocol/modes/strong/primary/key_listing.hpp"
#include "protocol/modes/strong/primary/range_read.hpp"

#include <algorithm>

namespace crema::protocol::strong::internal {

namespace {

/// A bucket in one partition is listed and flushed at one moment, unless it is large.
size_t keys_at_once(const execution& attempt) {
  return attempt.all().replica.settings.is_whole_bucket() ? all_keys_max : listed_keys_max();
}

reply with_keys(std::vector<reply> items, listed_page& found) {
  for (auto& key : found.keys)
    items.push_back(reply::bulk(std::move(key)));
  return reply::array(std::move(items));
}

reply run_page(const arguments& args, execution& attempt, keyspace& /*keys*/) {
  auto count = args.size() > 2 && args[2] == "all" ? keys_at_once(attempt) : listed_keys_max();
  if (auto wanted = args.size() > 2 ? to_integer(args[2]) : std::nullopt; wanted > 0)
    count = std::min(count, static_cast<size_t>(*wanted));
  auto found = list_keys(attempt, {args[1]}, {count}, args.size() > 3 ? std::string_view{args[3]} : "");
  return with_keys({reply::bulk_or_nil(found.ended)}, found);
}

reply range_reply(listed_page found) {
  return with_keys({reply::bulk_or_nil(found.ended), reply::count(found.examined)}, found);
}

reply run_range(const arguments& args, execution& attempt, keyspace& /*keys*/) {
  auto count = static_cast<size_t>(to_integer(args[3]).value_or(0));
  auto bytes = static_cast<size_t>(to_integer(args[4]).value_or(0));
  page_limits most{count == 0 ? keys_at_once(attempt) : std::min(count, listed_keys_max()),
                   bytes == 0 ? all_key_bytes_max : std::min(bytes, all_key_bytes_max),
                   count == 0 ? SIZE_MAX : page_gaps_max()};
  if (args.size() == 6)
    return range_reply(list_keys(attempt, {args[1], args[2]}, most, args[5]));
  auto page = attempt.all().views.list_range(args[6], {args[1], args[2]}, most, args[5], attempt.budget());
  return page ? range_reply(std::move(*page)) : reply{};
}

reply run_span(const arguments& args, execution& attempt, keyspace& keys) { return read_range(attempt, args[1], keys); }

reply run_feed(const arguments& args, execution& attempt, keyspace& /*keys*/) {
  auto query = page_query::decode(args[1]);
  return query ? reply::bulk(read_changes(attempt, *query).encode()) : commands::to_reply(commands::syntax_error());
}

reply run_sample(const arguments& args, execution& attempt, keyspace& /*keys*/) {
  return range_reply(list_random_key(attempt, static_cast<uint64_t>(to_integer(args[1]).value_or(0))));
}

reply run_counts(const arguments& /*args*/, execution& attempt, keyspace& /*keys*/) {
  auto x = attempt.counts();
  return x ? reply::array({reply::count(x->keys), reply::count(x->expiring), reply::count(x->bytes),
                           reply::count(x->mean_deadline_ms())})
           : reply{};
}

reply run_clear(const arguments& /*args*/, execution& attempt, keyspace& keys) {
  if (attempt.flushes_at_once()) {
    keys.flush();
    return reply::integer(0);
  }
  auto found = list_keys(attempt, {}, {keys_at_once(attempt)});
  auto more = found.ended.has_value();
  constexpr uint64_t overhead = 64, copies = 3; // A removal is written to the log, to the data and to a compaction.
  uint64_t bytes = 0;
  for (const auto& key : found.keys)
    bytes += copies * (key.size() + overhead);
  if (const auto* disks = attempt.all().replica.settings.disks;
      disks != nullptr && found.keys.size() > listed_keys_max() &&
      (disks->any_is_full() || !disks->fits(attempt.all().replica.self, bytes))) {
    found.keys.resize(listed_keys_max());
    more = true;
  }
  for (const auto& key : found.keys)
    keys.change(key, std::nullopt);
  return reply::integer(more ? 1 : 0);
}

reply run_snapshot(const arguments& args, execution& attempt, keyspace& /*keys*/) {
  if (args.size() == 2 && iequals(args[1], "cut"))
    return attempt.open_cut(std::nullopt);
  if (auto keys = args.size() == 3 && iequals(args[1], "cut") ? to_integer(args[2]) : std::nullopt; keys && *keys >= 0)
    return attempt.open_cut(static_cast<uint64_t>(*keys));
  auto& all = attempt.all();
  if (args.size() > 1 && (iequals(args[1], "open") || (args.size() > 2 && args[2] == "*")))
    all.locks.check_read_all();
  return all.views.run(args, all.replica.store, all.replica.copy, all.replica.place.roles.term,
                       attempt.wall().confirmed ? attempt.wall().ms : 0);
}

reply run_copies(const arguments& /*args*/, execution& attempt, keyspace& /*keys*/) {
  return reply::count(attempt.all().replica.place.roles.in_sync.size());
}

reply run_describe(const arguments& args, execution& /*attempt*/, keyspace& keys) {
  return commands::describe_key(args[1], keys);
}

reply run_deadlines(const arguments& args, execution& /*attempt*/, keyspace& keys) {
  return commands::to_reply(commands::export_deadlines(args, keys));
}

reply run_stamp(const arguments& /*args*/, execution& attempt, keyspace& keys) {
  const auto& all = attempt.all();
  return reply::bulk(version_text(all.replica.place.roles.term, all.next_time(keys.now_ms())));
}

template <std::string (execution::*Version)(const std::string&)>
reply run_versions(const arguments& args, execution& attempt, keyspace& /*keys*/) {
  std::vector<reply> all;
  for (auto key = args.begin() + 1; key != args.end(); ++key)
    all.push_back(reply::bulk((attempt.*Version)(*key)));
  return reply::array(std::move(all));
}

reply run_restored(const arguments& args, execution& /*attempt*/, keyspace& keys) {
  if (auto* uses = keys.options().uses)
    uses->restore(args[1], static_cast<uint64_t>(to_integer(args[2]).value_or(0)), to_integer(args[3]));
  return reply::ok();
}

reply run_nothing(const arguments& /*args*/, execution& /*attempt*/, keyspace& /*keys*/) { return reply::ok(); }

constexpr row rows[] = {
    {name::page, 2, takes_long, run_page},
    {name::range, 6, takes_long, run_range},
    {name::span, 2, 0, run_span},
    {name::feed, 2, takes_long, run_feed},
    {name::sample, 2, takes_long, run_sample},
    {name::clear, 1, takes_long | flushes, run_clear},
    {name::snapshot, 1, takes_long, run_snapshot},
    {name::counts, 1, 0, run_counts},
    {name::copies, 1, 0, run_copies},
    {name::describe, 2, 0, run_describe},
    {name::deadlines, 3, 0, run_deadlines},
    {name::stamp, 1, 0, run_stamp},
    {name::versions, 1, 0, run_versions<&execution::version_of>},
    {name::watch, 1, 0, run_versions<&execution::watch>},
    {name::restored, 4, 0, run_restored},
    {name::put_back, 1, 0, run_nothing},
    {name::outcome, 1, 0, nullptr},
    {name::block, 4, 0, nullptr},
    {name::await, 3, 0, nullptr},
    {name::unblock, 3, 0, nullptr},
};

} // namespace

bool reads_open_snapshot(const request& x) {
  if (x.commands.size() != 1 || !begins_with(x, name::snapshot))
    return false;
  const auto& args = x.commands.front();
  return args.size() > 2 && !iequals(args[1], "open") && !iequals(args[1], "cut") && args[2] != "*";
}

const row* find(std::string_view command) {
  if (!command.starts_with("kv."))
    return nullptr;
  const auto* found = std::find_if(std::begin(rows), std::end(rows), [=](const row& x) { return x.name == command; });
  return found != std::end(rows) ? found : nullptr;
}

} // namespace crema::protocol::strong::internal
