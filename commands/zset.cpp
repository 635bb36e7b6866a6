// Commands on single members of sorted sets, and the pops. Ranges are in zset_range.cpp, unions in zset_combine.cpp.
#include "commands/collections/sorted_set.hpp"
#include "commands/pops.hpp"
#include "commands/table.hpp"

#include <cmath>

namespace crema::commands {

namespace {

struct zadd_options {
  bool if_absent = false, if_present = false, if_greater = false, if_less = false;
  bool counts_changes = false, increments = false;

  bool take_from(argument_reader& in) {
    const std::pair<std::string_view, bool*> words[] = {{"nx", &if_absent},      {"xx", &if_present},
                                                        {"gt", &if_greater},     {"lt", &if_less},
                                                        {"ch", &counts_changes}, {"incr", &increments}};
    for (auto [word, option] : words)
      if (in.take(word))
        return *option = true;
    return false;
  }

  result<void> check(size_t pairs) const {
    if (if_absent && if_present)
      return fail("ERR XX and NX options at the same time are not compatible");
    if ((if_greater && if_less) || (if_absent && (if_greater || if_less)))
      return fail("ERR GT, LT, and/or NX options at the same time are not compatible");
    if (increments && pairs > 1)
      return fail("ERR INCR option supports a single increment-element pair");
    return {};
  }
};

template <bool Increments>
result<reply> zadd(const arguments& args, keyspace& keys) {
  zadd_options options;
  options.increments = Increments;
  argument_reader in{args, 2};
  while (options.take_from(in)) {
  }
  if (in.left() == 0 || in.left() % 2 != 0)
    return syntax_error();
  CREMA_CHECK(options.check(in.left() / 2));
  std::vector<std::pair<double, std::string_view>> pairs;
  while (in.more()) {
    CREMA_TRY(auto score, parse_double(in.next()));
    keys.meter().charge_items();
    pairs.emplace_back(score, in.next());
  }
  CREMA_TRY(auto zset, sorted_set::open(keys, args[1]));
  uint64_t added = 0, updated = 0;
  std::optional<double> last_score;
  for (auto [score, member] : pairs) {
    auto old = zset.score_of(member);
    if (old ? options.if_absent : options.if_present)
      continue;
    if (old && options.increments)
      score += *old;
    if (std::isnan(score)) // An increment has only one pair, so nothing has changed.
      return fail("ERR resulting score is not a number (NaN)");
    if (old && ((options.if_greater && score <= *old) || (options.if_less && score >= *old)))
      continue;
    last_score = score;
    if (old == score)
      continue;
    zset.put(member, old, score);
    ++(old ? updated : added);
  }
  if (added + updated > 0)
    zset.save(options.increments ? "zincr" : "zadd");
  if (options.increments)
    return last_score ? double_reply(*last_score) : reply{};
  return reply::count(added + (options.counts_changes ? updated : 0));
}

result<reply> zrem(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto zset, sorted_set::open(keys, args[1]));
  auto before = zset.size();
  for (size_t i = 2; i < args.size(); ++i)
    zset.erase(args[i]);
  if (zset.size() < before)
    zset.save("zrem");
  return reply::count(before - zset.size());
}

result<reply> zcard(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto zset, sorted_set::open(keys, args[1]));
  return reply::count(zset.size());
}

result<reply> zmscore(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto zset, sorted_set::open(keys, args[1]));
  reply_items scores{keys.meter()};
  for (size_t i = 2; i < args.size(); ++i) {
    auto score = zset.score_of(args[i]);
    scores.add(score ? double_reply(*score) : reply{});
  }
  return scores.take();
}

result<reply> zscore(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto scores, zmscore(args, keys));
  return std::move(scores.items.front());
}

template <bool Backwards>
result<reply> zrank(const arguments& args, keyspace& keys) {
  if (args.size() > 4)
    return wrong_arity(args[0]);
  auto with_score = args.size() == 4;
  if (with_score && !iequals(args[3], "withscore"))
    return syntax_error();
  CREMA_TRY(auto zset, sorted_set::open(keys, args[1]));
  auto score = zset.score_of(args[2]);
  if (!score)
    return with_score ? reply::nil_array() : reply{};
  auto before = zset.rank_of(*score, args[2]);
  auto rank = reply::count(Backwards ? zset.size() - 1 - before : before);
  return with_score ? reply::array_of(rank, double_reply(*score)) : rank;
}

result<reply> zrandmember(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto options, parse_random_options(args, "withscores"));
  CREMA_TRY(auto zset, sorted_set::open(keys, args[1]));
  return random_members(zset, options, [](auto stored) { return double_reply(sorted_set::score_in(stored)); });
}

result<reply> zscan(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto page, scan_members(args, keys, value_type::zset));
  std::vector<scored_member> members;
  members.reserve(page.items.size());
  for (auto& x : page.items)
    members.push_back({std::move(x.member), sorted_set::score_in(x.value)});
  metered_sort(keys.meter(), members, 0);
  reply_items items{keys.meter()};
  for (const auto& x : members)
    items.add(x.member, reply::bulk(double_text(x.score)));
  return scan_reply(page.cursor, std::move(items));
}

/// @returns members and scores as pairs.
reply pop_scored(sorted_set zset, bool highest, uint64_t count) {
  count = std::min(count, zset.size());
  auto ranks = highest ? rank_range{zset.size() - count, zset.size()} : rank_range{0, count};
  auto popped = zset.reply_for(ranks, highest, true);
  if (count > 0) {
    zset.erase(ranks);
    zset.save(highest ? "zpopmax" : "zpopmin");
  }
  return popped;
}

template <bool Highest>
result<reply> zpop(const arguments& args, keyspace& keys) {
  if (args.size() > 3)
    return syntax_error();
  CREMA_TRY(auto count, parse_positive(args.size() == 3 ? std::string_view{args[2]} : "1"));
  CREMA_TRY(auto zset, sorted_set::open(keys, args[1]));
  auto popped = pop_scored(std::move(zset), Highest, static_cast<uint64_t>(count));
  if (args.size() == 2)
    popped.what = reply::kind::array;
  return popped;
}

template <bool Highest>
result<reply> bzpop(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto sources, parse_blocking_pop(args, value_type::zset, keys.now_ms()));
  CREMA_TRY(auto zset, sources.open(keys));
  if (!zset)
    return reply::nil_array();
  auto key = reply::bulk(zset->key());
  auto popped = pop_scored(sorted_set{std::move(*zset)}, Highest, 1);
  return reply::array_of(std::move(key), std::move(popped.items[0]), std::move(popped.items[1]));
}

template <bool Blocks>
result<reply> zmpop(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto pop, parse_multi_pop(args, value_type::zset, Blocks, keys.now_ms()));
  CREMA_TRY(auto zset, pop.sources.open(keys));
  if (!zset)
    return reply::nil_array();
  auto key = reply::bulk(zset->key());
  auto popped = pop_scored(sorted_set{std::move(*zset)}, pop.from_back, pop.count);
  reply_items pairs{keys.meter()};
  for (size_t i = 0; i < popped.items.size(); i += 2)
    pairs.add(reply::array_of(std::move(popped.items[i]), std::move(popped.items[i + 1])));
  return reply::array_of(std::move(key), pairs.take());
}

} // namespace

void add_zset_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("sorted-set", "sortedset", on_collections, {
    {"bzmpop", -5, write | pops | blocking, counted_keys(2, take_from), zmpop<true>, "7.0.0",
     "Pop members from the first sorted set that has any, or wait for one"},
    {"bzpopmax", -3, write | pops | blocking | fast, keys_but_last(1, take_from), bzpop<true>, "5.0.0",
     "Pop the member with the highest score, or wait for one"},
    {"bzpopmin", -3, write | pops | blocking | fast, keys_but_last(1, take_from), bzpop<false>, "5.0.0",
     "Pop the member with the lowest score, or wait for one"},
    {"zadd", -4, write | denyoom | fast, key(1, modify_blindly), zadd<false>, "1.2.0",
     "Add members or change their scores [NX|XX] [GT|LT] [CH] [INCR]", on_scored_members(effect::assigns)},
    {"zcard", 2, readonly | fast, key(1, read_only), zcard, "1.2.0", "Count the members", counts_members},
    {"zincrby", 4, write | denyoom | fast, key(1, modify), zadd<true>, "1.2.0", "Add a number to a score",
     on_scored_members(effect::adds)},
    {"zmpop", -4, write | pops, counted_keys(1, take_from), zmpop<false>, "7.0.0",
     "Pop members from the first sorted set that has any"},
    {"zmscore", -3, readonly | fast, key(1, read_value), zmscore, "6.2.0", "Get the scores of several members",
     on_members(effect::reads)},
    {"zpopmax", -2, write | pops | fast, key(1, take_from), zpop<true>, "5.0.0",
     "Pop the members with the highest scores"},
    {"zpopmin", -2, write | pops | fast, key(1, take_from), zpop<false>, "5.0.0",
     "Pop the members with the lowest scores"},
    {"zrandmember", -2, readonly, key(1, read_value), zrandmember, "6.2.0", "Get random members", tip::varies},
    {"zrank", -3, readonly | fast, key(1, read_value), zrank<false>, "2.0.0", "Get the rank of a member [WITHSCORE]"},
    {"zrem", -3, write | fast, key(1, delete_from), zrem, "1.2.0", "Remove members", on_members(effect::assigns)},
    {"zrevrank", -3, readonly | fast, key(1, read_value), zrank<true>, "2.0.0",
     "Get the rank of a member, counted from the highest score"},
    {"zscan", -3, readonly, key(1, read_value), zscan, "2.8.0", "Iterate over the members and scores", tip::varies},
    {"zscore", 3, readonly | fast, key(1, read_value), zscore, "1.2.0", "Get the score of a member",
     on_members(effect::reads)},
  });
  // clang-format on
}

} // namespace crema::commands
