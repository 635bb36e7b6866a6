// Commands on keys of any type, and the commands without keys that transactions and scripts can contain.
#include "commands/collections/head.hpp"
#include "commands/table.hpp"

#include <utility>

namespace crema::commands {

namespace {

result<reply> del(const arguments& args, keyspace& keys) {
  int64_t count = 0;
  for (size_t i = 1; i < args.size(); ++i)
    count += keys.erase(args[i]) ? 1 : 0;
  return reply::integer(count);
}

/// Also TOUCH, which differs only in its flags. A key that is named twice counts twice.
result<reply> exists(const arguments& args, keyspace& keys) {
  int64_t count = 0;
  for (size_t i = 1; i < args.size(); ++i)
    count += keys.find(args[i]) != nullptr ? 1 : 0;
  return reply::integer(count);
}

result<reply> type_of_key(const arguments& args, keyspace& keys) {
  const auto* found = keys.find(args[1]);
  return reply::status(std::string{found != nullptr ? type_name(found->type) : "none"});
}

/// The expiry moves with the value. The pages of a collection stay where they are.
result<reply> rename_key(const arguments& args, keyspace& keys) {
  const auto* found = keys.find(args[1]);
  if (found == nullptr)
    return fail("ERR no such key");
  if (args[1] != args[2]) {
    auto moved = *found;
    keys.update(args[1], std::nullopt);
    keys.change(args[2], std::move(moved));
    keys.notify(event_class::generic, "rename_from", args[1]);
    keys.notify(event_class::generic, "rename_to", args[2]);
  }
  return reply::ok();
}

result<reply> renamenx(const arguments& args, keyspace& keys) {
  if (keys.find(args[1]) != nullptr && keys.find(args[2]) != nullptr)
    return reply::integer(0);
  CREMA_CHECK(rename_key(args, keys));
  return reply::integer(1);
}

result<reply> copy_key(const arguments& args, keyspace& keys) {
  auto replace = false;
  for (argument_reader in{args, 3}; in.more(); replace = true) {
    if (in.take_with_value("db")) {
      CREMA_CHECK(parse_integer(in.next()));
      return fail(
          "ERR a key cannot be copied into another bucket: read it, SELECT the other bucket and write it there");
    }
    if (!in.take("replace"))
      return syntax_error();
  }
  if (args[1] == args[2])
    return fail("ERR source and destination objects are the same");
  const auto* found = keys.find(args[1]);
  if (found == nullptr || (!replace && keys.find(args[2]) != nullptr))
    return reply::integer(0);
  auto copy = *found;
  if (copy.is_head()) {
    auto head = collection_head::decode(copy.value);
    if (!head)
      abort_as_damaged();
    head->copy_pages(keys.pages());
    copy.value = head->encode();
  }
  keys.put(args[2], std::move(copy));
  keys.notify(event_class::generic, "copy_to", args[2]);
  return reply::integer(1);
}

result<reply> ping(const arguments& args, keyspace& keys) {
  if (args.size() > 2)
    return wrong_arity(args[0]);
  if (keys.options().for_subscriber)
    return reply::array_of(reply::bulk("pong"), reply::bulk(args.size() > 1 ? args[1] : ""));
  return args.size() > 1 ? reply::bulk(args[1]) : reply::status("PONG");
}

result<reply> echo(const arguments& args, keyspace& /*keys*/) { return reply::bulk(args[1]); }

/// Requests that share a commit have the same millisecond, but scripts use the microseconds as a unique name.
result<reply> current_time(const arguments& /*args*/, keyspace& keys) {
  constexpr uint64_t second = 1'000'000;
  uint64_t now = keys.now_ms() * 1000;
  if (auto* last = keys.options().last_time_us)
    now = *last = now <= *last && *last < now + second ? *last + 1 : now; // A larger lead means that the clock was set.
  return reply::array({reply::bulk(std::to_string(now / second)), reply::bulk(std::to_string(now % second))});
}

} // namespace

void add_key_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("generic", "keyspace", {
    {"copy", -3, write | denyoom, key(1, read_value) + key(2, replace_value), copy_key, "6.2.0", "Copy a key"},
    {"del", -2, write | removes | explainable, keys_from(1, remove_key), del, "1.0.0", "Delete keys", tip::sum_by_key},
    {"exists", -2, readonly | fast | metadata_only | no_touch, keys_from(1, read_only), exists, "1.0.0",
     "Count the keys that exist", tip::sum_by_key},
    {"rename", 3, write, key(1, read_write | accesses | deletes) + key(2, replace_value), rename_key, "1.0.0",
     "Rename a key"},
    {"renamenx", 3, write | fast, key(1, read_write | accesses | deletes) + key(2, overwrite | inserts), renamenx,
     "1.0.0", "Rename a key if the new name is free"},
    {"touch", -2, readonly | fast | metadata_only | touches, keys_from(1, read_only), exists, "3.2.1",
     "Mark keys as used, and count those that exist", tip::sum_by_key},
    {"type", 2, readonly | fast | metadata_only | no_touch, key(1, read_only), type_of_key, "1.0.0",
     "Get the type of a key"},
    {"unlink", -2, write | fast | removes | explainable, keys_from(1, remove_key), del, "4.0.0",
     "Delete keys", tip::sum_by_key},
  });
  table.add("connection", "connection", {
    {"echo", 2, any_time | fast | deferrable, {}, echo, "1.0.0", "Echo the argument"},
    {"ping", -1, fast | while_subscribed | deferrable, {}, ping, "1.0.0", "Ping the server", tip::on_all_shards},
  });
  table.add("server", "", {
    {"time", 1, any_time | fast | at_exec | deferrable, {}, current_time, "2.6.0", "Get the time of the node",
     tip::varies},
  });
  // clang-format on
}

} // namespace crema::commands
