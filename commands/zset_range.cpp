// Commands on ranges of sorted sets. Every kind of range is resolved to ranks, which takes two descents of the index.
#include "commands/collections/sorted_set.hpp"
#include "commands/table.hpp"

#include <cmath>

namespace crema::commands {

namespace {

enum class range_by : uint8_t { rank, score, member };

/// One end of a range. Only the fields of its kind are set.
struct range_bound {
  int64_t index = 0;
  double score = 0;
  std::string_view member{};
  char mark = '['; ///< '[' inclusive, '(' exclusive, '-' before all members, '+' behind all members.
};

result<range_bound> parse_bound(range_by by, const std::string& text) {
  range_bound bound;
  if (by == range_by::rank) {
    CREMA_TRY(bound.index, parse_integer(text));
  } else if (by == range_by::score) {
    bound.mark = text[0] == '(' ? '(' : '[';
    char* end = nullptr;
    bound.score = std::strtod(text.c_str() + (bound.mark == '(' ? 1 : 0), &end);
    if (*end != '\0' || std::isnan(bound.score))
      return fail("ERR min or max is not a float");
  } else {
    bound.mark = text[0];
    if (text != "-" && text != "+" && bound.mark != '(' && bound.mark != '[')
      return fail("ERR min or max not valid string range item");
    bound.member = std::string_view{text}.substr(1);
  }
  return bound;
}

struct zset_range {
  range_by by = range_by::rank;
  range_bound min, max;

  static result<zset_range> parse(range_by by, const std::string& min, const std::string& max) {
    CREMA_TRY(auto lower, parse_bound(by, min));
    CREMA_TRY(auto upper, parse_bound(by, max));
    return zset_range{by, lower, upper};
  }

  rank_range ranks_in(sorted_set& zset) const {
    if (by == range_by::rank || zset.size() == 0)
      return ranks_between(min.index, max.index, zset.size());
    if (by == range_by::score)
      return {zset.count_below(min.score, min.mark == '('), zset.count_below(max.score, max.mark == '[')};
    return {members_below(zset, min, min.mark == '('), members_below(zset, max, max.mark == '[')};
  }

  /// As in Redis, the result is meaningful only if the order by score is also the order by member.
  static uint64_t members_below(sorted_set& zset, const range_bound& bound, bool or_equal) {
    if (bound.mark == '-' || bound.mark == '+')
      return bound.mark == '-' ? 0 : zset.size();
    auto limit = std::string{bound.member}.append(or_equal ? 1 : 0, '\0');
    auto at = [&](uint64_t rank) { return zset.members_in({rank, rank + 1}).front(); };
    if (auto score = at(0).score; score == at(zset.size() - 1).score)
      return zset.rank_of(score, limit);
    uint64_t low = 0, high = zset.size();
    while (low < high) {
      auto middle = low + (high - low) / 2;
      if (at(middle).member < limit)
        low = middle + 1;
      else
        high = middle;
    }
    return low;
  }
};

/// The options of ZRANGE. The older commands fix some of them in advance.
struct zrange_options {
  std::optional<range_by> by{};
  std::optional<bool> backwards{};
  bool stores = false;
  bool with_scores = false;
  int64_t offset = 0, limit = -1;

  result<void> read(argument_reader in) {
    while (in.more()) {
      if (!stores && in.take("withscores")) {
        with_scores = true;
      } else if (in.take_with_value("limit", 2)) {
        CREMA_TRY(offset, parse_integer(in.next()));
        CREMA_TRY(limit, parse_integer(in.next()));
      } else if (!backwards && in.take("rev")) {
        backwards = true;
      } else if (!by && in.take("bylex")) {
        by = range_by::member;
      } else if (!by && in.take("byscore")) {
        by = range_by::score;
      } else {
        return syntax_error();
      }
    }
    if (limit != -1 && by.value_or(range_by::rank) == range_by::rank)
      return fail("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    if (with_scores && by == range_by::member)
      return fail("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
    return {};
  }

  /// Applies LIMIT, which counts in the direction of the reply.
  rank_range limited(rank_range all) const {
    if (offset < 0 || static_cast<uint64_t>(offset) >= all.size())
      return {};
    auto skipped = static_cast<uint64_t>(offset);
    auto count = std::min(all.size() - skipped, static_cast<uint64_t>(limit)); // A negative limit is none.
    return backwards == true ? rank_range{all.end - skipped - count, all.end - skipped}
                             : rank_range{all.first + skipped, all.first + skipped + count};
  }
};

result<reply> run_zrange(const arguments& args, keyspace& keys, zrange_options options) {
  size_t at = options.stores ? 2 : 1;
  CREMA_CHECK(options.read({args, at + 3}));
  auto by = options.by.value_or(range_by::rank);
  auto backwards = options.backwards.value_or(false), swaps = backwards && by != range_by::rank;
  CREMA_TRY(auto range, zset_range::parse(by, args[at + (swaps ? 2 : 1)], args[at + (swaps ? 1 : 2)]));
  CREMA_TRY(auto zset, sorted_set::open(keys, args[at]));
  auto ranks = range.ranks_in(zset);
  if (by != range_by::rank)
    ranks = options.limited(ranks);
  else if (backwards)
    ranks = {zset.size() - ranks.end, zset.size() - ranks.first};
  if (options.stores)
    return sorted_set::store(keys, args[1], zset.members_in(ranks), "zrangestore");
  return zset.reply_for(ranks, backwards, options.with_scores);
}

template <bool Stores>
result<reply> zrange(const arguments& args, keyspace& keys) {
  return run_zrange(args, keys, {std::nullopt, std::nullopt, Stores});
}

template <range_by By, bool Backwards>
result<reply> fixed_zrange(const arguments& args, keyspace& keys) {
  return run_zrange(args, keys, {By, Backwards});
}

template <range_by By>
result<reply> zcount(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto range, zset_range::parse(By, args[2], args[3]));
  CREMA_TRY(auto zset, sorted_set::open(keys, args[1]));
  return reply::count(range.ranks_in(zset).size());
}

template <range_by By>
result<reply> zremrange(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto range, zset_range::parse(By, args[2], args[3]));
  CREMA_TRY(auto zset, sorted_set::open(keys, args[1]));
  auto ranks = range.ranks_in(zset);
  if (ranks.size() > 0) {
    zset.erase(ranks);
    zset.save(to_lower(args[0]));
  }
  return reply::count(ranks.size());
}

} // namespace

void add_zset_range_commands(data_table& table) {
  using namespace row_terms;
  using by = range_by;
  const auto source = key(1, read_value), removal_from = key(1, delete_from);
  // clang-format off
  table.add("sorted-set", "sortedset", on_collections, {
    {"zcount", 4, readonly | fast, source, zcount<by::score>, "2.0.0", "Count the members in a range of scores"},
    {"zlexcount", 4, readonly | fast, source, zcount<by::member>, "2.8.9", "Count the members in a range of names"},
    {"zrange", -4, readonly, source, zrange<false>, "1.2.0",
     "Get a range of members [BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES]"},
    {"zrangebylex", -4, readonly, source, fixed_zrange<by::member, false>, "2.8.9", "Get a range of names"},
    {"zrangebyscore", -4, readonly, source, fixed_zrange<by::score, false>, "1.0.5",
     "Get the members in a range of scores"},
    {"zrangestore", -5, write | denyoom, key(1, replace_value) + key(2, read_value), zrange<true>, "6.2.0",
     "Store the result of ZRANGE"},
    {"zremrangebylex", 4, write, removal_from, zremrange<by::member>, "2.8.9", "Remove a range of names",
     on_everything(effect::trims)},
    {"zremrangebyrank", 4, write, removal_from, zremrange<by::rank>, "2.0.0", "Remove a range of ranks",
     on_everything(effect::trims)},
    {"zremrangebyscore", 4, write, removal_from, zremrange<by::score>, "1.2.0", "Remove a range of scores",
     on_everything(effect::trims)},
    {"zrevrange", -4, readonly, source, fixed_zrange<by::rank, true>, "1.2.0", "Get a range of ranks, highest first"},
    {"zrevrangebylex", -4, readonly, source, fixed_zrange<by::member, true>, "2.8.9",
     "Get a range of names, highest first"},
    {"zrevrangebyscore", -4, readonly, source, fixed_zrange<by::score, true>, "2.2.0",
     "Get the members in a range of scores, highest first"},
  });
  // clang-format on
}

} // namespace crema::commands
