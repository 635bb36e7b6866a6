// Commands on sets. A set is a tree of members (collections/members.hpp) with empty values.
#include "commands/collections/members.hpp"
#include "commands/numbers.hpp"
#include "commands/table.hpp"

namespace crema::commands {

namespace {

enum class set_operation : uint8_t { intersection, union_of, difference };

result<collection> open_set(keyspace& keys, const std::string& key) {
  return collection::open(keys, key, value_type::set);
}

/// Redis returns a small set of integers in ascending order.
reply in_set_order(reply members) {
  auto& items = members.items;
  auto is_integer = [](const reply& x) { return to_integer(x.text).has_value(); };
  if (items.size() <= ordered_size_max && all_of(items, is_integer))
    std::sort(items.begin(), items.end(),
              [](const reply& a, const reply& b) { return to_integer(a.text) < to_integer(b.text); });
  return members;
}

result<reply> sadd(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto members, open_set(keys, args[1]));
  auto before = members.size();
  member_batch batch{members};
  for (size_t i = 2; i < args.size(); ++i)
    batch.add(args[i]);
  batch.flush();
  if (members.size() > before)
    members.save("sadd");
  return reply::count(members.size() - before);
}

result<reply> srem(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto members, open_set(keys, args[1]));
  auto before = members.size();
  for (size_t i = 2; i < args.size(); ++i)
    members.elements().erase(member_key(args[i]));
  if (members.size() < before)
    members.save("srem");
  return reply::count(before - members.size());
}

result<reply> scard(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto members, open_set(keys, args[1]));
  return reply::count(members.size());
}

result<reply> smismember(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto members, open_set(keys, args[1]));
  reply_items found{keys.meter()};
  for (size_t i = 2; i < args.size(); ++i)
    found.add(reply::integer(members.elements().contains(member_key(args[i])) ? 1 : 0));
  return found.take();
}

result<reply> sismember(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto found, smismember(args, keys));
  return found.items.front();
}

result<reply> smove(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto source, open_set(keys, args[1]));
  if (!source.exists())
    return reply::integer(0);
  CREMA_TRY(auto destination, open_set(keys, args[2]));
  auto member = member_key(args[3]);
  if (args[1] == args[2])
    return reply::integer(source.elements().contains(member) ? 1 : 0);
  if (!source.elements().erase(member))
    return reply::integer(0);
  source.save("srem");
  if (destination.elements().put(member, {}))
    destination.save("sadd");
  return reply::integer(1);
}

result<reply> spop(const arguments& args, keyspace& keys) {
  if (args.size() > 3)
    return syntax_error();
  CREMA_TRY(auto count, parse_positive(args.size() == 3 ? std::string_view{args[2]} : "1"));
  CREMA_TRY(auto members, open_set(keys, args[1]));
  auto popped = random_members(members, {count, false, args.size() == 3}, {});
  auto before = members.size();
  if (popped.what == reply::kind::bulk)
    members.elements().erase(member_key(popped.text));
  for (const auto& x : popped.items)
    members.elements().erase(member_key(x.text));
  if (members.size() < before)
    members.save("spop");
  if (popped.what == reply::kind::array)
    popped.what = reply::kind::set;
  return popped;
}

result<reply> srandmember(const arguments& args, keyspace& keys) {
  if (args.size() > 3)
    return syntax_error();
  CREMA_TRY(auto options, parse_random_options(args, {}));
  CREMA_TRY(auto members, open_set(keys, args[1]));
  return random_members(members, options, {});
}

result<reply> sscan(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto page, scan_members(args, keys, value_type::set));
  reply_items items{keys.meter()};
  for (const auto& x : page.items)
    items.add(x.member);
  return reply::array_of(reply::bulk(std::to_string(page.cursor)), in_set_order(items.take()));
}

/// Visits the tree key of each member of the result, until `visit` returns false. Only a union has repetitions.
result<void> combine_sets(set_operation what, const arguments& args, size_t first, size_t end, keyspace& keys,
                          const std::function<bool(std::string_view key)>& visit) {
  std::vector<collection> sets;
  for (auto i = first; i < end; ++i) {
    CREMA_TRY(auto members, open_set(keys, args[i]));
    metered_push(keys.meter(), sets, std::move(members));
  }
  if (what == set_operation::union_of) {
    for (auto& x : sets)
      x.elements().visit_all([&visit](std::string_view key, auto /*value*/) { return visit(key); });
    metered_clear(keys.meter(), sets);
    return {};
  }
  auto intersects = what == set_operation::intersection;
  if (intersects)
    metered_sort(keys.meter(), sets, 0, [](const auto& a, const auto& b) { return a.size() < b.size(); });
  sets.front().elements().visit_all([&](std::string_view key, auto /*value*/) {
    auto allows = [&](collection& x) { return x.elements().contains(key) == intersects; };
    return !std::all_of(sets.begin() + 1, sets.end(), allows) || visit(key);
  });
  metered_clear(keys.meter(), sets);
  return {};
}

/// @returns the tree keys of the result, in the order of the tree.
result<std::vector<std::string>> combined_members(set_operation what, const arguments& args, size_t first,
                                                  keyspace& keys) {
  std::vector<std::string> members;
  work_bytes held{keys.meter()};
  CREMA_CHECK(combine_sets(what, args, first, args.size(), keys, [&](std::string_view key) {
    held.push(members, std::string{key}, key.size());
    return true;
  }));
  if (what != set_operation::union_of)
    return members;
  metered_sort(keys.meter(), members, held.total());
  std::vector<std::string> distinct;
  for (auto& key : members) {
    keys.meter().charge(50 + key.size() / 8);
    if (distinct.empty() || distinct.back() != key)
      metered_push(keys.meter(), distinct, std::move(key));
  }
  metered_clear(keys.meter(), members);
  return distinct;
}

template <set_operation What>
result<reply> read_combined(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto members, combined_members(What, args, 1, keys));
  reply_items items{keys.meter()};
  for (const auto& key : members)
    items.add(member_of(key));
  metered_clear(keys.meter(), members);
  return in_set_order(items.take(reply::kind::set));
}

result<reply> smembers(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto members, open_set(keys, args[1]));
  reply_items items{keys.meter()};
  items.reserve(members.size());
  members.elements().visit_all([&items](std::string_view key, auto /*value*/) {
    items.add(member_of(key));
    return true;
  });
  return in_set_order(items.take(reply::kind::set));
}

template <set_operation What>
result<reply> store_combined(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto members, combined_members(What, args, 2, keys));
  collection stored{keys, args[1], value_type::set};
  for (const auto& key : members)
    stored.elements().put(key, {});
  metered_clear(keys.meter(), members);
  stored.save(to_lower(args[0]));
  return reply::count(stored.size());
}

result<reply> sintercard(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto key_count, parse_in_range(args[1], 1, INT64_MAX, "numkeys should be greater than 0"));
  if (static_cast<uint64_t>(key_count) > args.size() - 2)
    return fail("ERR Number of keys can't be greater than number of args");
  auto end = 2 + static_cast<size_t>(key_count);
  int64_t limit = 0, count = 0;
  for (argument_reader in{args, end}; in.more();) {
    if (!in.take_with_value("limit"))
      return syntax_error();
    CREMA_TRY(limit, parse_in_range(in.next(), 0, INT64_MAX, "LIMIT can't be negative"));
  }
  CREMA_CHECK(combine_sets(set_operation::intersection, args, 2, end, keys, [&](auto) { return ++count != limit; }));
  return reply::integer(count);
}

} // namespace

void add_set_commands(data_table& table) {
  using namespace row_terms;
  using op = set_operation;
  const auto sources = keys_from(1, read_value), stored = key(1, replace_value) + keys_from(2, read_value);
  // clang-format off
  table.add("set", "set", on_collections, {
    {"sadd", -3, write | denyoom | fast, key(1, insert_into), sadd, "1.0.0", "Add members",
     on_members(effect::assigns)},
    {"scard", 2, readonly | fast, key(1, read_only), scard, "1.0.0", "Count the members", counts_members},
    {"sdiff", -2, readonly, sources, read_combined<op::difference>, "1.0.0",
     "Get the members of the first set that no other set has", tip::any_order},
    {"sdiffstore", -3, write | denyoom, stored, store_combined<op::difference>, "1.0.0", "Store the result of SDIFF"},
    {"sinter", -2, readonly, sources, read_combined<op::intersection>, "1.0.0", "Get the intersection of sets",
     tip::any_order},
    {"sintercard", -3, readonly, counted_keys(1, read_value), sintercard, "7.0.0",
     "Count the members of an intersection"},
    {"sinterstore", -3, write | denyoom, stored, store_combined<op::intersection>, "1.0.0",
     "Store the intersection of sets"},
    {"sismember", 3, readonly | fast, key(1, read_only), sismember, "1.0.0", "Check whether a member exists",
     on_members(effect::reads)},
    {"smembers", 2, readonly, key(1, read_value), smembers, "1.0.0", "Get all members", tip::any_order},
    {"smismember", -3, readonly | fast, key(1, read_value), smismember, "6.2.0", "Check whether several members exist",
     on_members(effect::reads)},
    {"smove", 4, write | fast, key(1, take_from) + key(2, insert_into), smove, "1.0.0", "Move a member to another set"},
    {"spop", -2, write | pops | fast, key(1, take_from), spop, "1.0.0", "Pop random members", tip::varies},
    {"srandmember", -2, readonly, key(1, read_value), srandmember, "1.0.0", "Get random members", tip::varies},
    {"srem", -3, write | fast, key(1, delete_from), srem, "1.0.0", "Remove members", on_members(effect::assigns)},
    {"sscan", -3, readonly, key(1, read_value), sscan, "2.8.0", "Iterate over the members", tip::varies},
    {"sunion", -2, readonly, sources, read_combined<op::union_of>, "1.0.0", "Get the union of sets", tip::any_order},
    {"sunionstore", -3, write | denyoom, stored, store_combined<op::union_of>, "1.0.0", "Store the union of sets"},
  });
  // clang-format on
}

} // namespace crema::commands
