// Commands on hashes.
#include "commands/collections/hash_fields.hpp"
#include "commands/numbers.hpp"
#include "commands/table.hpp"

#include <cmath>

namespace crema::commands {

namespace {

result<collection> open_hash(keyspace& keys, const std::string& key) {
  return collection::open(keys, key, value_type::hash);
}

result<reply> hset(const arguments& args, keyspace& keys) {
  if (args.size() % 2 != 0)
    return wrong_arity(args[0]);
  CREMA_TRY(auto hash, open_hash(keys, args[1]));
  size_t added = 0;
  for (size_t i = 2; i < args.size(); i += 2)
    added += put_field(hash, args[i], args[i + 1]) ? 1 : 0;
  hash.save("hset");
  return reply::count(added);
}

result<reply> hmset(const arguments& args, keyspace& keys) {
  CREMA_CHECK(hset(args, keys));
  return reply::ok();
}

result<reply> hexists(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto hash, open_hash(keys, args[1]));
  return reply::integer(field_length(hash, args[2]) ? 1 : 0);
}

result<reply> hsetnx(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto exists, hexists(args, keys));
  return exists.number == 1 ? reply::integer(0) : hset(args, keys);
}

result<reply> hget(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto hash, open_hash(keys, args[1]));
  return reply::bulk_or_nil(find_field(hash, args[2]));
}

result<reply> hmget(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto hash, open_hash(keys, args[1]));
  reply_items values{keys.meter()};
  for (size_t i = 2; i < args.size(); ++i)
    values.add(reply::bulk_or_nil(find_field(hash, args[i])));
  return values.take();
}

result<reply> hstrlen(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto hash, open_hash(keys, args[1]));
  return reply::count(field_length(hash, args[2]).value_or(0));
}

result<reply> hlen(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto hash, open_hash(keys, args[1]));
  return reply::count(field_count(hash));
}

result<reply> hdel(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto hash, open_hash(keys, args[1]));
  size_t erased = 0;
  for (size_t i = 2; i < args.size(); ++i)
    erased += erase_field(hash, args[i]) ? 1 : 0;
  if (erased > 0)
    hash.save("hdel");
  return reply::count(erased);
}

result<reply> hincrby(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto increment, parse_integer(args[3]));
  CREMA_TRY(auto hash, open_hash(keys, args[1]));
  auto number = to_integer(find_field(hash, args[2]).value_or("0"));
  if (!number)
    return fail("ERR hash value is not an integer");
  if (__builtin_add_overflow(*number, increment, &*number))
    return fail("ERR increment or decrement would overflow");
  put_field(hash, args[2], std::to_string(*number), keep_deadline);
  hash.save("hincrby");
  return reply::integer(*number);
}

result<reply> hincrbyfloat(const arguments& args, keyspace& keys) {
  auto increment = to_float(args[3]);
  if (!increment || std::isinf(*increment))
    return fail(increment ? "ERR value is NaN or Infinity" : "ERR value is not a valid float");
  CREMA_TRY(auto hash, open_hash(keys, args[1]));
  auto number = to_float(find_field(hash, args[2]).value_or("0"));
  if (!number)
    return fail("ERR hash value is not a float");
  auto sum = *number + *increment;
  if (!std::isfinite(sum))
    return fail("ERR increment would produce NaN or Infinity");
  auto text = to_text(sum);
  put_field(hash, args[2], text, keep_deadline);
  hash.save("hincrbyfloat");
  return reply::bulk(std::move(text));
}

template <bool Fields, bool Values>
result<reply> whole_hash(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto hash, open_hash(keys, args[1]));
  reply_items items{keys.meter()};
  auto count = field_count(hash);
  items.reserve(count * (Fields && Values ? 2 : 1));
  auto add = [&items](std::string_view field, std::string_view stored) {
    if (Fields)
      items.add(field);
    if (Values)
      items.add(field_value(stored));
  };
  std::vector<member_item> ordered;
  work_bytes held{keys.meter()};
  visit_live_members(hash, [&](std::string_view key, std::string_view stored) {
    if (count > ordered_size_max) {
      add(member_of(key), stored);
    } else {
      stored.remove_suffix(Values ? 0 : field_value(stored).size());
      held.add(key.size() + stored.size());
      ordered.push_back({std::string{member_of(key)}, std::string{stored}});
    }
    return true;
  });
  sort_by_insertion(ordered);
  for (const auto& x : ordered)
    add(x.member, x.value);
  return items.take(Fields && Values ? reply::kind::map : reply::kind::array);
}

result<reply> hrandfield(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto options, parse_random_options(args, "withvalues"));
  CREMA_TRY(auto hash, open_hash(keys, args[1]));
  return random_members(hash, options, [](auto stored) { return reply::bulk(std::string{field_value(stored)}); });
}

result<reply> hscan(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto page, scan_members(args, keys, value_type::hash));
  if (page.is_everything)
    sort_by_insertion(page.items);
  reply_items items{keys.meter()};
  for (const auto& x : page.items) {
    items.add(x.member);
    if (page.with_values)
      items.add(field_value(x.value));
  }
  return scan_reply(page.cursor, std::move(items));
}

} // namespace

void add_hash_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("hash", "hash", on_collections, {
    {"hdel", -3, write | fast, key(1, delete_from), hdel, "2.0.0", "Delete fields", on_members(effect::assigns)},
    {"hexists", 3, readonly | fast, key(1, read_only), hexists, "2.0.0", "Check whether a field exists",
     on_members(effect::reads)},
    {"hget", 3, readonly | fast, key(1, read_value), hget, "2.0.0", "Get the value of a field",
     on_members(effect::reads)},
    {"hgetall", 2, readonly, key(1, read_value), whole_hash<true, true>, "2.0.0", "Get all fields and values",
     tip::any_order},
    {"hincrby", 4, write | denyoom | fast, key(1, modify), hincrby, "2.0.0", "Add a number to a field",
     on_members(effect::adds, 2)},
    {"hincrbyfloat", 4, write | denyoom | fast, key(1, modify), hincrbyfloat, "2.6.0",
     "Add a floating-point number to a field", on_members(effect::adds, 2)},
    {"hkeys", 2, readonly, key(1, read_value), whole_hash<true, false>, "2.0.0", "Get all fields", tip::any_order},
    {"hlen", 2, readonly | fast, key(1, read_only), hlen, "2.0.0", "Count the fields", counts_members},
    {"hmget", -3, readonly | fast, key(1, read_value), hmget, "2.0.0", "Get the values of several fields",
     on_members(effect::reads)},
    {"hmset", -4, write | denyoom | fast, key(1, modify_blindly), hmset, "2.0.0", "Set fields",
     on_members(effect::assigns, 2)},
    {"hrandfield", -2, readonly, key(1, read_value), hrandfield, "6.2.0", "Get random fields", tip::varies},
    {"hscan", -3, readonly, key(1, read_value), hscan, "2.8.0", "Iterate over the fields and values", tip::varies},
    {"hset", -4, write | denyoom | fast, key(1, modify_blindly), hset, "2.0.0", "Set fields and count the new ones",
     on_members(effect::assigns, 2)},
    {"hsetnx", 4, write | denyoom | fast, key(1, insert_into), hsetnx, "2.0.0", "Set a field if it does not exist"},
    {"hstrlen", 3, readonly | fast, key(1, read_only), hstrlen, "3.2.0", "Get the length of a field's value",
     on_members(effect::reads)},
    {"hvals", 2, readonly, key(1, read_value), whole_hash<false, true>, "2.0.0", "Get all values", tip::any_order},
  });
  // clang-format on
}

} // namespace crema::commands
