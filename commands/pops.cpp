#include "commands/pops.hpp"

#include "commands/numbers.hpp"

#include <cmath>

namespace crema::commands {

namespace {

result<uint64_t> check_timeout(long double ms, uint64_t now_ms) {
  if (ms < 0)
    return fail("ERR timeout is negative");
  if (ms > static_cast<long double>(INT64_MAX - static_cast<int64_t>(now_ms)))
    return fail("ERR timeout is out of range");
  return static_cast<uint64_t>(ms);
}

} // namespace

result<uint64_t> parse_timeout_seconds(std::string_view text, uint64_t now_ms) {
  auto seconds = to_float(text);
  if (!seconds)
    return fail("ERR timeout is not a float or out of range");
  return check_timeout(std::ceil(*seconds * 1000), now_ms);
}

result<uint64_t> parse_timeout_ms(std::string_view text, uint64_t now_ms) {
  CREMA_TRY(auto ms, parse_in_range(text, INT64_MIN, INT64_MAX, "timeout is not an integer or out of range"));
  return check_timeout(static_cast<long double>(ms), now_ms);
}

result<std::optional<collection>> pop_sources::open(keyspace& keys) const {
  for (auto key = first; key != end; ++key) {
    auto found = collection::open(keys, *key, type);
    if (found && found->exists())
      return std::move(*found);
    if (!keys.was_blocked)
      CREMA_CHECK(found);
  }
  if (timeout_ms)
    keys.blocked = blocked_on{{first, end}, *timeout_ms, std::string{type_name(type)}};
  return std::nullopt;
}

result<pop_sources> parse_blocking_pop(const arguments& args, value_type type, uint64_t now_ms) {
  CREMA_TRY(auto timeout_ms, parse_timeout_seconds(args.back(), now_ms));
  return pop_sources{type, args.begin() + 1, args.end() - 1, timeout_ms};
}

result<multi_pop> parse_multi_pop(const arguments& args, value_type type, bool blocks, uint64_t now_ms) {
  size_t first_key = blocks ? 3 : 2;
  CREMA_TRY(auto key_count, parse_in_range(args[first_key - 1], 1, INT64_MAX, "numkeys should be greater than 0"));
  if (static_cast<uint64_t>(key_count) >= args.size() - first_key)
    return syntax_error();
  auto first = args.begin() + static_cast<ptrdiff_t>(first_key);
  multi_pop pop{{type, first, first + key_count}};
  argument_reader in{args, first_key + static_cast<size_t>(key_count)};
  pop.from_back = in.take(type == value_type::list ? "right" : "max");
  if (!pop.from_back && !in.take(type == value_type::list ? "left" : "min"))
    return syntax_error();
  if (in.take_with_value("count")) {
    CREMA_TRY(auto count, parse_in_range(in.next(), 1, INT64_MAX, "count should be greater than 0"));
    pop.count = static_cast<uint64_t>(count);
  }
  if (in.more())
    return syntax_error();
  if (blocks) {
    CREMA_TRY(pop.sources.timeout_ms, parse_timeout_seconds(args[1], now_ms));
  }
  return pop;
}

arguments put_back_command(const arguments& popped_by, const reply& popped) {
  const auto& items = popped.items;
  if (popped.what != reply::kind::array || items.size() < 2)
    return {};
  const auto &key = items[0].text, name = to_lower(popped_by[0]);
  if (name == "blpop" || name == "brpop")
    return {name == "blpop" ? "lpush" : "rpush", key, items[1].text};
  if (name == "bzpopmin" || name == "bzpopmax")
    return {"zadd", key, "nx", items.back().text, items[1].text};
  arguments back;
  if (name == "bzmpop") {
    back = {"zadd", key, "nx"};
    for (const auto& pair : items[1].items)
      back.insert(back.end(), {pair.items.back().text, pair.items.front().text});
  } else if (auto pop = parse_multi_pop(popped_by, value_type::list, true, 0); name == "blmpop" && pop) {
    back = {pop->from_back ? "rpush" : "lpush", key};
    for (auto x = items[1].items.rbegin(); x != items[1].items.rend(); ++x)
      back.push_back(x->text);
  }
  return back;
}

} // namespace crema::commands
