// XINFO and XPENDING.
#include "commands/collections/consumer_group.hpp"
#include "commands/table.hpp"

#include <map>

namespace crema::commands {

namespace {

reply number_or_nil(std::optional<int64_t> x) { return x ? reply::integer(*x) : reply{}; }
uint64_t elapsed_ms(uint64_t then_ms, const keyspace& keys) { return keys.now_ms() - std::min(keys.now_ms(), then_ms); }

/// Walks the pending entries, or counts those of each consumer, whichever is less work.
std::map<std::string, uint64_t> pending_by_consumer(const consumer_group& group, uint64_t pending, work_meter& meter) {
  constexpr uint64_t entries_per_count = 16;
  std::map<std::string, uint64_t> all;
  work_bytes held{meter};
  auto add = [&](const std::string& name, uint64_t owned) {
    auto [at, is_new] = all.try_emplace(name, 0);
    if (is_new)
      held.add(name.size());
    at->second += owned;
    return true;
  };
  if (pending < entries_per_count * group.consumer_count())
    group.visit_pending(nullptr, {}, [&add](const pending_entry& x) { return add(x.consumer, 1); });
  else
    for (const auto& x : group.consumers())
      if (auto owned = group.pending_count(&x.name); owned > 0)
        add(x.name, owned);
  return all;
}

reply pending_summary(const consumer_group& group, work_meter& meter) {
  auto count = group.pending_count();
  if (count == 0)
    return reply::array({reply::integer(0), {}, {}, reply::nil_array()});
  stream_id first;
  group.visit_pending(nullptr, {}, [&first](const pending_entry& x) {
    first = x.id;
    return false;
  });
  reply_items owners{meter};
  for (const auto& [name, owned] : pending_by_consumer(group, count, meter))
    owners.add(reply::array_of(reply::bulk(name), reply::bulk(std::to_string(owned))));
  return reply::array_of(reply::count(count), first.to_reply(), group.last_pending().to_reply(), owners.take());
}

/// The arguments [IDLE ms] start end count [consumer] of XPENDING.
struct pending_query {
  int64_t idle_ms_min = 0, count = 0;
  stream_id first, last;
  const std::string* consumer = nullptr;

  static result<pending_query> parse(const arguments& args) {
    pending_query query;
    if (args.size() < 6 || args.size() > 9)
      return syntax_error();
    size_t at = iequals(args[3], "idle") ? 5 : 3;
    if (at == 5) {
      CREMA_TRY(query.idle_ms_min, parse_integer(args[4]));
    }
    if (args.size() < at + 3)
      return syntax_error();
    CREMA_TRY(query.count, parse_integer(args[at + 2]));
    CREMA_TRY(query.first, stream_id::parse_start(args[at]));
    CREMA_TRY(query.last, stream_id::parse_end(args[at + 1]));
    query.consumer = args.size() > at + 3 ? &args[at + 3] : nullptr;
    return query;
  }
};

result<reply> xpending(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto query, args.size() > 3 ? pending_query::parse(args) : pending_query{});
  CREMA_TRY(auto x, stream::open(keys, args[1]));
  CREMA_TRY(auto group, consumer_group::require(x, args[2]));
  if (args.size() == 3)
    return pending_summary(group, keys.meter());
  reply_items found{keys.meter()};
  group.visit_pending(query.consumer, query.first, [&](pending_entry one) {
    if (query.last < one.id || static_cast<int64_t>(found.size()) >= query.count)
      return false;
    if (auto idle = reply::count(elapsed_ms(one.delivered_ms, keys)); idle.number >= query.idle_ms_min)
      found.add(
          reply::array_of(one.id.to_reply(), reply::bulk(std::move(one.consumer)), idle, reply::count(one.deliveries)));
    return true;
  });
  return found.take();
}

void add_progress(reply_items& fields, const consumer_group& group) {
  fields.add("last-delivered-id", group.last_id.to_reply());
  fields.add("entries-read", number_or_nil(group.entries_read));
  fields.add("lag", number_or_nil(group.lag()));
}

result<reply> xinfo_groups(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto x, stream::open_existing(keys, args[2]));
  reply_items groups{keys.meter()};
  for (const auto& group : consumer_group::all_of(x)) {
    reply_items fields{keys.meter()};
    fields.add("name", reply::bulk(group.name()));
    fields.add("consumers", reply::count(group.consumer_count()));
    fields.add("pending", reply::count(group.pending_count()));
    add_progress(fields, group);
    groups.add(fields.take(reply::kind::map));
  }
  return groups.take();
}

result<reply> xinfo_consumers(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto x, stream::open_existing(keys, args[2]));
  CREMA_TRY(auto group, consumer_group::require_in_existing(x, args[3]));
  reply_items consumers{keys.meter()};
  for (const auto& one : group.consumers()) {
    reply_items fields{keys.meter()};
    fields.add("name", reply::bulk(one.name));
    fields.add("pending", reply::count(group.pending_count(&one.name)));
    fields.add("idle", reply::count(elapsed_ms(one.seen_ms, keys)));
    fields.add("inactive", one.active_ms != 0 ? reply::count(elapsed_ms(one.active_ms, keys)) : reply::integer(-1));
    consumers.add(fields.take(reply::kind::map));
  }
  return consumers.take();
}

void add_pending(reply_items& fields, const consumer_group& group, const std::string* consumer, uint64_t count) {
  reply_items entries{fields.meter()};
  group.visit_pending(consumer, {}, [&](const pending_entry& x) {
    auto one = reply::array_of(x.id.to_reply(), reply::count(x.delivered_ms), reply::count(x.deliveries));
    if (consumer == nullptr)
      one.items.insert(one.items.begin() + 1, reply::bulk(x.consumer));
    entries.add(std::move(one));
    return entries.size() < count;
  });
  fields.add("pel-count", reply::count(group.pending_count(consumer)));
  fields.add("pending", entries.take());
}

reply full_group(const consumer_group& group, uint64_t count, work_meter& meter) {
  reply_items fields{meter}, consumers{meter};
  fields.add("name", reply::bulk(group.name()));
  add_progress(fields, group);
  add_pending(fields, group, nullptr, count);
  for (const auto& x : group.consumers()) {
    reply_items own{meter};
    own.add("name", reply::bulk(x.name));
    own.add("seen-time", reply::count(x.seen_ms));
    own.add("active-time", x.active_ms != 0 ? reply::count(x.active_ms) : reply::integer(-1));
    add_pending(own, group, &x.name, count);
    consumers.add(own.take(reply::kind::map));
  }
  fields.add("consumers", consumers.take());
  return fields.take(reply::kind::map);
}

result<reply> xinfo_stream(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto x, stream::open_existing(keys, args[2]));
  argument_reader in{args, 3};
  auto is_full = in.take("full");
  auto count_text = is_full && in.left() == 2 && in.take("count") ? in.next() : "10";
  if (in.more())
    return fail("ERR unknown subcommand or wrong number of arguments for '" + args[1] + "'. Try XINFO HELP.");
  CREMA_TRY(auto wanted, parse_integer(count_text));
  auto count = wanted == 0 ? UINT64_MAX : static_cast<uint64_t>(wanted < 0 ? 10 : wanted);
  reply_items fields{keys.meter()}, groups{keys.meter()};
  fields.add("length", reply::count(x.size()));
  fields.add("radix-tree-keys", reply::count((x.size() + 99) / 100)); // Clients expect these two fields.
  fields.add("radix-tree-nodes", reply::count((x.size() + 99) / 100 + 1));
  fields.add("last-generated-id", x.last_id.to_reply());
  fields.add("max-deleted-entry-id", x.max_deleted_id.to_reply());
  fields.add("entries-added", reply::integer(x.entries_added));
  fields.add("recorded-first-entry-id", x.first_id().to_reply());
  if (is_full) {
    fields.add("entries", x.entries({0, x.size()}, count));
    for (const auto& group : consumer_group::all_of(x))
      groups.add(full_group(group, count, keys.meter()));
    fields.add("groups", groups.take());
  } else {
    fields.add("groups", reply::count(consumer_group::all_of(x).size()));
    for (auto is_last : {false, true})
      fields.add(is_last ? "last-entry" : "first-entry",
                 x.size() > 0 ? std::move(x.entries({0, x.size()}, 1, is_last).items.front()) : reply{});
  }
  return fields.take(reply::kind::map);
}

} // namespace

void add_stream_info_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("stream", "stream", on_collections, {
    {"xinfo|consumers", 4, readonly | reads_time, key(2, read_value), xinfo_consumers, "5.0.0",
     "List the consumers of a group", tip::varies},
    {"xinfo|groups", 3, readonly, key(2, read_value), xinfo_groups, "5.0.0", "List the groups of a stream"},
    {"xinfo|stream", -3, readonly, key(2, read_value), xinfo_stream, "5.0.0", "Describe a stream [FULL [COUNT n]]"},
    {"xpending", -3, readonly | reads_time, key(1, read_value), xpending, "5.0.0",
     "List the entries that a group has not acknowledged", tip::varies},
  });
  table.add("stream", "", {
    {"xinfo", -2, container, {}, refuse_subcommand, "5.0.0", "Inspect streams and consumer groups"},
  });
  table.add("stream", "stream", {
    {"xinfo|help", 2, any_time, {}, list_subcommands, "5.0.0", "List the subcommands"},
  });
  // clang-format on
}

} // namespace crema::commands
