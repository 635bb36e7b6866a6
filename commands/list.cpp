// Commands on lists. A list is a tree without keys.
#include "commands/numbers.hpp"
#include "commands/pops.hpp"
#include "commands/table.hpp"

namespace crema::commands {

namespace {

enum class list_end : uint8_t { left, right };

result<collection> open_list(keyspace& keys, const std::string& key) {
  return collection::open(keys, key, value_type::list);
}

result<list_end> parse_list_end(std::string_view text) {
  if (!iequals(text, "left") && !iequals(text, "right"))
    return syntax_error();
  return iequals(text, "left") ? list_end::left : list_end::right;
}

/// @returns nothing if the index is outside the list.
std::optional<uint64_t> rank_of_index(int64_t index, const collection& list) {
  auto rank = static_cast<uint64_t>(index) + (index < 0 ? list.size() : 0);
  return rank < list.size() ? std::optional{rank} : std::nullopt;
}

reply list_range(collection& list, rank_range range, bool backwards = false) {
  reply_items items{list.meter()};
  items.reserve(range.size());
  auto add = [&items](std::string_view /*key*/, std::string_view value) {
    items.add(value);
    return true;
  };
  list.elements().visit(range.first, range.end, add, backwards);
  return items.take();
}

/// @returns the elements in the order in which they were popped.
reply pop_elements(collection& list, list_end side, uint64_t count) {
  count = std::min(count, list.size());
  auto range = side == list_end::left ? rank_range{0, count} : rank_range{list.size() - count, list.size()};
  auto popped = list_range(list, range, side == list_end::right);
  list.elements().erase_range(range.first, range.end);
  return popped;
}

const char* push_event(list_end side) { return side == list_end::left ? "lpush" : "rpush"; }
const char* pop_event(list_end side) { return side == list_end::left ? "lpop" : "rpop"; }

template <list_end Side, bool OnlyIfExists>
result<reply> list_push(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto list, open_list(keys, args[1]));
  if (OnlyIfExists && !list.exists())
    return reply::integer(0);
  std::vector<std::string_view> values(args.begin() + 2, args.end());
  if (Side == list_end::left)
    std::reverse(values.begin(), values.end());
  list.elements().insert_all_at(Side == list_end::left ? 0 : list.size(), values);
  list.save(push_event(Side));
  return reply::count(list.size());
}

template <list_end Side>
result<reply> list_pop(const arguments& args, keyspace& keys) {
  if (args.size() > 3)
    return wrong_arity(args[0]);
  auto has_count = args.size() == 3;
  CREMA_TRY(auto count, parse_positive(has_count ? std::string_view{args[2]} : "1"));
  CREMA_TRY(auto list, open_list(keys, args[1]));
  if (!list.exists())
    return has_count ? reply::nil_array() : reply{};
  auto popped = pop_elements(list, Side, static_cast<uint64_t>(count));
  if (count > 0)
    list.save(pop_event(Side));
  return std::move(has_count ? popped : popped.items.front());
}

template <list_end Side>
result<reply> blocking_list_pop(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto sources, parse_blocking_pop(args, value_type::list, keys.now_ms()));
  CREMA_TRY(auto list, sources.open(keys));
  if (!list)
    return reply::nil_array();
  auto popped = pop_elements(*list, Side, 1);
  list->save(pop_event(Side));
  return reply::array_of(reply::bulk(list->key()), std::move(popped.items.front()));
}

template <bool Blocks>
result<reply> lmpop(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto pop, parse_multi_pop(args, value_type::list, Blocks, keys.now_ms()));
  CREMA_TRY(auto list, pop.sources.open(keys));
  if (!list)
    return reply::nil_array();
  auto side = pop.from_back ? list_end::right : list_end::left;
  auto popped = pop_elements(*list, side, pop.count);
  list->save(pop_event(side));
  return reply::array_of(reply::bulk(list->key()), std::move(popped));
}

/// @param blocks the last argument is a timeout.
result<reply> move_element(const arguments& args, keyspace& keys, list_end from, list_end to, bool blocks) {
  pop_sources sources{value_type::list, args.begin() + 1, args.begin() + 2};
  if (blocks) {
    CREMA_TRY(sources.timeout_ms, parse_timeout_seconds(args.back(), keys.now_ms()));
  }
  CREMA_TRY(auto source, sources.open(keys));
  if (!source)
    return reply{};
  CREMA_TRY(auto other, open_list(keys, args[2]));
  auto& destination = args[1] == args[2] ? *source : other;
  auto moved = std::move(pop_elements(*source, from, 1).items.front());
  destination.elements().insert_at(to == list_end::left ? 0 : destination.size(), moved.text);
  destination.save(push_event(to));
  source->save(pop_event(from));
  return moved;
}

template <bool Blocks>
result<reply> lmove(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto from, parse_list_end(args[3]));
  CREMA_TRY(auto to, parse_list_end(args[4]));
  return move_element(args, keys, from, to, Blocks);
}

template <bool Blocks>
result<reply> rpoplpush(const arguments& args, keyspace& keys) {
  return move_element(args, keys, list_end::right, list_end::left, Blocks);
}

result<reply> llen(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto list, open_list(keys, args[1]));
  return reply::count(list.size());
}

result<reply> lindex(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto list, open_list(keys, args[1]));
  if (!list.exists())
    return reply{};
  CREMA_TRY(auto index, parse_integer(args[2]));
  auto rank = rank_of_index(index, list);
  return rank ? reply::bulk(list.elements().at(*rank).second) : reply{};
}

result<reply> lset(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto list, open_list(keys, args[1]));
  if (!list.exists())
    return fail("ERR no such key");
  CREMA_TRY(auto index, parse_integer(args[2]));
  auto rank = rank_of_index(index, list);
  if (!rank)
    return fail("ERR index out of range");
  list.elements().replace_at(*rank, args[3]);
  list.save("lset");
  return reply::ok();
}

result<reply> lrange(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto first, parse_integer(args[2]));
  CREMA_TRY(auto last, parse_integer(args[3]));
  CREMA_TRY(auto list, open_list(keys, args[1]));
  return list_range(list, ranks_between(first, last, list.size()));
}

result<reply> ltrim(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto first, parse_integer(args[2]));
  CREMA_TRY(auto last, parse_integer(args[3]));
  CREMA_TRY(auto list, open_list(keys, args[1]));
  if (auto kept = ranks_between(first, last, list.size()); kept.size() < list.size()) {
    list.elements().erase_range(kept.end, list.size());
    list.elements().erase_range(0, kept.first);
    list.save("ltrim");
  }
  return reply::ok();
}

/// Which elements that equal a value are wanted.
struct list_search {
  bool backwards = false;
  uint64_t skipped = 0, matches_max = UINT64_MAX, compared_max = UINT64_MAX;

  /// @returns the ranks in the order in which they were found.
  std::vector<uint64_t> run(collection& list, std::string_view wanted) const {
    std::vector<uint64_t> ranks;
    uint64_t compared = 0, matched = 0;
    auto compare = [&](std::string_view /*key*/, std::string_view value) {
      if (value == wanted && matched++ >= skipped)
        metered_push(list.meter(), ranks, backwards ? list.size() - 1 - compared : compared);
      return ++compared < compared_max && ranks.size() < matches_max;
    };
    list.elements().visit(0, list.size(), compare, backwards);
    return ranks;
  }
};

uint64_t limit_or_all(int64_t limit) { return limit == 0 ? UINT64_MAX : static_cast<uint64_t>(std::abs(limit)); }

result<reply> linsert(const arguments& args, keyspace& keys) {
  auto after = iequals(args[2], "after");
  if (!after && !iequals(args[2], "before"))
    return syntax_error();
  CREMA_TRY(auto list, open_list(keys, args[1]));
  auto found = list_search{false, 0, 1}.run(list, args[3]);
  if (found.empty())
    return reply::integer(list.exists() ? -1 : 0);
  list.elements().insert_at(found.front() + (after ? 1 : 0), args[4]);
  list.save("linsert");
  return reply::count(list.size());
}

result<reply> lrem(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto count, parse_integer(args[2]));
  CREMA_TRY(auto list, open_list(keys, args[1]));
  auto found = list_search{count < 0, 0, limit_or_all(std::max(count, -INT64_MAX))}.run(list, args[3]);
  for (size_t i = 0; i < found.size(); ++i) {
    auto rank = found[count < 0 ? i : found.size() - 1 - i]; // From the back, so that the other ranks stay valid.
    list.elements().erase_range(rank, rank + 1);
  }
  if (!found.empty())
    list.save("lrem");
  return reply::count(found.size());
}

result<reply> lpos(const arguments& args, keyspace& keys) {
  list_search search{false, 0, 1};
  auto has_count = false;
  for (argument_reader in{args, 3}; in.more();) {
    if (in.take_with_value("rank")) {
      CREMA_TRY(auto rank, parse_in_range(in.next(), -INT64_MAX, INT64_MAX));
      if (rank == 0)
        return fail("ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use "
                    "negative to start from the end of the list");
      search.backwards = rank < 0;
      search.skipped = limit_or_all(rank) - 1;
    } else if (in.take_with_value("count")) {
      CREMA_TRY(search.matches_max,
                parse_in_range(in.next(), 0, INT64_MAX, "COUNT can't be negative").transform(limit_or_all));
      has_count = true;
    } else if (in.take_with_value("maxlen")) {
      CREMA_TRY(search.compared_max,
                parse_in_range(in.next(), 0, INT64_MAX, "MAXLEN can't be negative").transform(limit_or_all));
    } else {
      return syntax_error();
    }
  }
  CREMA_TRY(auto list, open_list(keys, args[1]));
  auto found = search.run(list, args[2]);
  if (!has_count)
    return found.empty() ? reply{} : reply::count(found.front());
  reply_items ranks{keys.meter()};
  for (auto rank : found)
    ranks.add(reply::count(rank));
  return ranks.take();
}

} // namespace

void add_list_commands(data_table& table) {
  using namespace row_terms;
  constexpr auto left = list_end::left, right = list_end::right;
  const auto moved = key(1, take_from) + key(2, insert_into);
  // clang-format off
  table.add("list", "list", on_collections, {
    {"blmove", 6, write | pops | denyoom | blocking, moved, lmove<true>, "6.2.0",
     "Move an element to another list, or wait for one"},
    {"blmpop", -5, write | pops | blocking, counted_keys(2, take_from), lmpop<true>, "7.0.0",
     "Pop elements from the first list that has any, or wait for one"},
    {"blpop", -3, write | pops | blocking, keys_but_last(1, take_from), blocking_list_pop<left>, "2.0.0",
     "Pop the first element, or wait for one"},
    {"brpop", -3, write | pops | blocking, keys_but_last(1, take_from), blocking_list_pop<right>, "2.0.0",
     "Pop the last element, or wait for one"},
    {"brpoplpush", 4, write | pops | denyoom | blocking, moved, rpoplpush<true>, "2.2.0",
     "Move the last element to the front of another list, or wait for one"},
    {"lindex", 3, readonly, key(1, read_value), lindex, "1.0.0", "Get an element by its index"},
    {"linsert", 5, write | denyoom, key(1, insert_into), linsert, "2.2.0", "Insert an element BEFORE or AFTER another"},
    {"llen", 2, readonly | fast, key(1, read_only), llen, "1.0.0", "Count the elements"},
    {"lmove", 5, write | pops | denyoom, moved, lmove<false>, "6.2.0", "Move an element to another list"},
    {"lmpop", -4, write | pops, counted_keys(1, take_from), lmpop<false>, "7.0.0",
     "Pop elements from the first list that has any"},
    {"lpop", -2, write | pops | fast, key(1, take_from), list_pop<left>, "1.0.0", "Pop the first elements"},
    {"lpos", -3, readonly, key(1, read_value), lpos, "6.0.6", "Find the indexes of an element"},
    {"lpush", -3, write | denyoom | fast, key(1, insert_into), list_push<left, false>, "1.0.0", "Prepend elements"},
    {"lpushx", -3, write | denyoom | fast, key(1, insert_into), list_push<left, true>, "2.2.0",
     "Prepend elements if the list exists"},
    {"lrange", 4, readonly, key(1, read_value), lrange, "1.0.0", "Get a range of elements"},
    {"lrem", 4, write, key(1, delete_from), lrem, "1.0.0", "Remove the elements that equal a value"},
    {"lset", 4, write | denyoom, key(1, modify_blindly), lset, "1.0.0", "Set an element by its index"},
    {"ltrim", 4, write, key(1, delete_from), ltrim, "1.0.0", "Keep only a range of elements"},
    {"rpop", -2, write | pops | fast, key(1, take_from), list_pop<right>, "1.0.0", "Pop the last elements"},
    {"rpoplpush", 3, write | pops | denyoom, moved, rpoplpush<false>, "1.2.0",
     "Move the last element to the front of another list"},
    {"rpush", -3, write | denyoom | fast, key(1, insert_into), list_push<right, false>, "1.0.0", "Append elements"},
    {"rpushx", -3, write | denyoom | fast, key(1, insert_into), list_push<right, true>, "2.2.0",
     "Append elements if the list exists"},
  });
  // clang-format on
}

} // namespace crema::commands
