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

/// The strings and scores of a reply, in their order.
std::vector<std::string_view> texts_in(const reply& x) {
  if (x.what == reply::kind::bulk || x.what == reply::kind::real)
    return {x.text};
  std::vector<std::string_view> texts;
  for (const auto& item : x.items)
    for (auto text : texts_in(item))
      texts.push_back(text);
  return texts;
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
  auto name = to_lower(popped_by[0]);
  auto texts = texts_in(popped);
  auto is_multi_pop = name == "lmpop" || name == "blmpop";
  auto names_key = is_multi_pop || name == "zmpop" || name[0] == 'b';
  if (texts.size() < (names_key ? 2 : 1))
    return {};
  arguments back{"", std::string{names_key ? texts.front() : popped_by[1]}};
  auto first = texts.begin() + (names_key ? 1 : 0);
  if (name.contains("zpop") || name.contains("zmpop")) {
    back[0] = "zadd";
    back.emplace_back("nx");
    for (auto member = first; texts.end() - member >= 2; member += 2)
      back.insert(back.end(), {std::string{member[1]}, std::string{member[0]}});
    return back;
  }
  if (is_multi_pop) {
    auto pop = parse_multi_pop(popped_by, value_type::list, name == "blmpop", 0);
    back[0] = pop && pop->from_back ? "rpush" : "lpush";
  } else if (name == "lpop" || name == "blpop" || name == "rpop" || name == "brpop") {
    back[0] = name.contains('l') ? "lpush" : "rpush";
  } else if (name == "spop") {
    back[0] = "sadd";
  } else {
    return {};
  }
  back.insert(back.end(), texts.rbegin(), std::make_reverse_iterator(first));
  return back;
}

std::vector<arguments> split_put_back(arguments whole) {
  constexpr size_t part_bytes = size_t{128} << 10;
  ptrdiff_t head = whole[0] == "zadd" ? 3 : 2, per_element = head - 1;
  std::vector<arguments> parts;
  auto bytes = part_bytes;
  for (auto first = whole.begin() + head, x = first; x != whole.end(); ++x) {
    if (bytes >= part_bytes && (x - first) % per_element == 0) {
      parts.emplace_back(whole.begin(), first);
      bytes = 0;
    }
    bytes += parts.back().emplace_back(std::move(*x)).size() + 1;
  }
  return parts;
}

} // namespace crema::commands
