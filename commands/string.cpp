// Commands on strings, including counters.
#include "commands/collections/paged_string.hpp"
#include "commands/numbers.hpp"
#include "commands/table.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace crema::commands {

namespace {

reply value_or_nil(const entry* x) { return x != nullptr ? reply::bulk(x->value) : reply{}; }
reply length_of(const entry* x) { return reply::count(string_size(x)); }
unexpected too_long() { return fail("ERR string exceeds maximum allowed size (proto-max-bulk-len)"); }

result<reply> get(const arguments& args, keyspace& keys) { return keys.find_string(args[1]).transform(value_or_nil); }
result<reply> string_length(const arguments& args, keyspace& keys) {
  return keys.find_as(args[1], value_type::string).transform(length_of);
}

void set_string(keyspace& keys, const std::string& key, entry x, std::string_view event = "set") {
  keys.put(key, std::move(x));
  keys.notify(event_class::string, event, key);
}

result<reply> mget(const arguments& args, keyspace& keys) {
  std::vector<reply> values;
  values.reserve(args.size() - 1);
  for (size_t i = 1, bytes = 0; i < args.size(); ++i) {
    bytes += values.emplace_back(value_or_nil(keys.find_string(args[i]).value_or(nullptr))).bytes();
    if (bytes > exchange_bytes_max)
      return too_large_a_reply();
  }
  return reply::array(std::move(values));
}

/// @param has_one_key allows the options that return or compare the old value.
result<put_options> parse_put_options(argument_reader in, std::string_view value, uint64_t now_ms, bool has_one_key) {
  put_options options{value, {}};
  expiry_option expiry;
  while (in.more()) {
    if (in.take("nx")) {
      options.if_absent = true;
    } else if (in.take("xx")) {
      options.if_present = true;
    } else if (has_one_key && in.take("get")) {
      options.returns_old = true;
    } else if (!expiry.take_from(in, "keepttl")) {
      auto word = in.next();
      auto condition = has_one_key && in.more() ? value_condition::named(word, in.next()) : std::nullopt;
      if (!condition || (options.if_value && options.if_value->name != condition->name))
        return syntax_error();
      options.if_value = condition;
    }
  }
  if (options.if_value ? options.if_absent || options.if_present : options.if_absent && options.if_present)
    return syntax_error();
  options.keeps_expiry = expiry.is_word();
  CREMA_TRY(options.lives, expiry.to_lifetime(in.command(), now_ms));
  return options;
}

result<put_options> set(argument_reader in, uint64_t now_ms) {
  auto value = in.next();
  return parse_put_options(in, value, now_ms, true);
}

/// A missing key differs from every value.
result<bool> meets_condition(const std::string& key, const put_options& options, keyspace& keys) {
  if (!options.if_value)
    return keys.find(key) != nullptr ? !options.if_absent : !options.if_present;
  CREMA_TRY(const auto* old, keys.find_string(key));
  return old != nullptr ? options.if_value->holds_for(old->value) : !options.if_value->wants_equal;
}

void put_with_expiry(const std::string& key, std::string_view value, const put_options& options, keyspace& keys) {
  const auto* old = options.keeps_expiry ? keys.find(key) : nullptr;
  auto deadline = options.lives.deadline_ms(keys.now_ms());
  set_string(keys, key, {std::string{value}, old != nullptr ? old->expires_at : deadline});
  if (deadline != 0)
    keys.notify(event_class::generic, "expire", key);
  if (expired(deadline, keys.now_ms())) // The value is never stored, so no sweep will find it.
    keys.notify(event_class::expired, "expired", key);
}

result<put_options> set_with_expiry(argument_reader in, uint64_t now_ms, expiry_option::kind unit) {
  CREMA_TRY(auto lives, expiry_option(unit, in.next()).to_lifetime(in.command(), now_ms));
  return put_options{in.next(), lives};
}

result<put_options> setex(argument_reader in, uint64_t now_ms) {
  return set_with_expiry(in, now_ms, expiry_option::kind::ex);
}
result<put_options> psetex(argument_reader in, uint64_t now_ms) {
  return set_with_expiry(in, now_ms, expiry_option::kind::px);
}

result<reply> setnx(const arguments& args, keyspace& keys) {
  if (keys.find(args[1]) != nullptr)
    return reply::integer(0);
  set_string(keys, args[1], {args[2]});
  return reply::integer(1);
}

result<reply> mset(const arguments& args, keyspace& keys) {
  if (args.size() % 2 == 0)
    return wrong_arity(args[0]);
  for (size_t i = 1; i < args.size(); i += 2)
    set_string(keys, args[i], {args[i + 1]});
  return reply::ok();
}

result<reply> msetnx(const arguments& args, keyspace& keys) {
  if (args.size() % 2 == 0)
    return wrong_arity(args[0]);
  for (size_t i = 1; i < args.size(); i += 2)
    if (keys.find(args[i]) != nullptr)
      return reply::integer(0);
  CREMA_CHECK(mset(args, keys));
  return reply::integer(1);
}

result<reply> msetex(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto options, parse_counted_pairs({args, 1}, keys.now_ms()));
  auto end = 2 + 2 * static_cast<size_t>(to_integer(args[1]).value());
  for (size_t i = 2; i < end && (options.if_absent || options.if_present); i += 2)
    if ((keys.find(args[i]) != nullptr) == options.if_absent)
      return reply::integer(0);
  for (size_t i = 2; i < end; i += 2)
    put_with_expiry(args[i], args[i + 1], options, keys);
  return reply::integer(1);
}

result<reply> delex(const arguments& args, keyspace& keys) {
  if (args.size() != 2 && args.size() != 4)
    return wrong_arity(args[0]);
  if (args.size() == 2 || keys.find(args[1]) == nullptr)
    return reply::integer(keys.erase(args[1]) ? 1 : 0);
  auto found = keys.find_string(args[1]);
  if (!found)
    return fail("ERR Key should be of string type if conditions are specified");
  auto condition = value_condition::named(args[2], args[3]);
  if (!condition)
    return fail("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  CREMA_TRY(auto is_met, condition->holds_for((*found)->value));
  return reply::integer(is_met && keys.erase(args[1]) ? 1 : 0);
}

result<reply> delifeq(const arguments& args, keyspace& keys) {
  CREMA_TRY(const auto* found, keys.find_string(args[1]));
  return reply::integer(found != nullptr && found->value == args[2] && keys.erase(args[1]) ? 1 : 0);
}

result<reply> string_digest(const arguments& args, keyspace& keys) {
  CREMA_TRY(const auto* found, keys.find_string(args[1]));
  return found != nullptr ? reply::bulk(value_digest(found->value)) : reply{};
}

result<reply> getset(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto old, get(args, keys));
  set_string(keys, args[1], {args[2]});
  return old;
}

result<reply> getdel(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto old, get(args, keys));
  keys.erase(args[1]);
  return old;
}

result<reply> getex(const arguments& args, keyspace& keys) {
  expiry_option expiry;
  for (argument_reader in{args, 2}; in.more();)
    if (!expiry.take_from(in, "persist"))
      return syntax_error();
  CREMA_TRY(const auto* found, keys.find_string(args[1]));
  if (found == nullptr)
    return reply{};
  CREMA_TRY(auto lives, expiry.to_lifetime(args[0], keys.now_ms()));
  auto value = reply::bulk(found->value);
  if (auto deadline = lives.deadline_ms(keys.now_ms()); expiry.given() && deadline != found->expires_at) {
    keys.set_expiry(args[1], deadline);
    keys.notify(event_class::generic,
                deadline == 0                      ? "persist"
                : expired(deadline, keys.now_ms()) ? "del"
                                                   : "expire",
                args[1]);
  }
  return value;
}

/// Writes the last argument into the value at `offset`. @returns the new length.
result<reply> write_at(const arguments& args, uint64_t offset, std::string_view event, keyspace& keys) {
  if (offset > value_bytes_max || offset + args.back().size() > value_bytes_max)
    return too_long();
  auto length = write_string(keys, args[1], offset, args.back());
  keys.notify(event_class::string, event, args[1]);
  return reply::count(length);
}

result<reply> append(const arguments& args, keyspace& keys) {
  CREMA_TRY(const auto* old, keys.find_as(args[1], value_type::string));
  return write_at(args, string_size(old), "append", keys);
}

result<reply> setrange(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto offset, parse_integer(args[2]));
  if (offset < 0)
    return fail("ERR offset is out of range");
  CREMA_TRY(const auto* old, keys.find_as(args[1], value_type::string));
  return args[3].empty() ? length_of(old) : write_at(args, static_cast<uint64_t>(offset), "setrange", keys);
}

result<reply> getrange(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto first, parse_integer(args[2]));
  CREMA_TRY(auto last, parse_integer(args[3]));
  CREMA_TRY(const auto* found, keys.find_as(args[1], value_type::string));
  auto [from, to] = clamp_range(first, last, static_cast<int64_t>(string_size(found)));
  if (from > to || (first < 0 && last < 0 && first > last))
    return reply::bulk({});
  return reply::bulk(read_string(keys, found, static_cast<size_t>(from), static_cast<size_t>(to - from + 1)));
}

/// The lengths of the longest common subsequences of all prefixes of two strings.
class lcs_table {
public:
  /// Bounds the memory. It also keeps every length below 2^16.
  static constexpr size_t cells_max = size_t{1} << 24;

  lcs_table(std::string_view a, std::string_view b, work_meter& meter) : columns_(b.size() + 1) {
    cells_.reserve((a.size() + 1) * columns_);
    cells_.resize(columns_);
    for (auto x : a) {
      meter.charge(10);
      cells_.resize(cells_.size() + columns_);
      auto* row = &cells_[cells_.size() - columns_];
      const auto* above = row - columns_;
      for (size_t j = 1; j <= b.size(); ++j) {
        meter.charge(3);
        row[j] = x == b[j - 1] ? static_cast<uint16_t>(above[j - 1] + 1) : std::max(above[j], row[j - 1]);
      }
    }
  }
  uint16_t at(size_t i, size_t j) const { return cells_[i * columns_ + j]; }

private:
  size_t columns_;
  std::vector<uint16_t> cells_;
};

/// A run of bytes that two strings share.
struct common_run {
  size_t in_a = 0, in_b = 0, length = 0;
};

/// The runs of a longest common subsequence, last one first.
std::vector<common_run> common_runs(std::string_view a, std::string_view b, work_meter& meter) {
  lcs_table table{a, b, meter};
  std::vector<common_run> runs;
  for (size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    meter.charge(4);
    if (a[i - 1] == b[j - 1]) {
      if (runs.empty() || runs.back().in_a != i || runs.back().in_b != j)
        runs.emplace_back();
      runs.back() = {--i, --j, runs.back().length + 1};
    } else {
      --(table.at(i - 1, j) > table.at(i, j - 1) ? i : j);
    }
  }
  return runs;
}

reply match_of(const common_run& run, bool with_length) {
  auto number = [](size_t x) { return reply::integer(static_cast<int64_t>(x)); };
  auto range = [&](size_t first) { return reply::array({number(first), number(first + run.length - 1)}); };
  auto match = reply::array({range(run.in_a), range(run.in_b)});
  if (with_length)
    match.items.push_back(number(run.length));
  return match;
}

result<reply> lcs(const arguments& args, keyspace& keys) {
  auto first = keys.find_string(args[1]), second = keys.find_string(args[2]);
  if (!first || !second)
    return fail("ERR The specified keys must contain string values");
  bool only_length = false, indexes = false, match_lengths = false;
  int64_t shortest_match = 0;
  for (argument_reader in{args, 3}; in.more();) {
    if (in.take("len")) {
      only_length = true;
    } else if (in.take("idx")) {
      indexes = true;
    } else if (in.take("withmatchlen")) {
      match_lengths = true;
    } else if (in.take_with_value("minmatchlen")) {
      CREMA_TRY(shortest_match, parse_integer(in.next()));
    } else {
      return syntax_error();
    }
  }
  if (only_length && indexes)
    return fail("ERR If you want both the length and indexes, please just use IDX.");
  auto text_of = [](const entry* x) { return x != nullptr ? std::string_view{x->value} : std::string_view{}; };
  auto a = text_of(*first), b = text_of(*second);
  if (a.size() * b.size() > lcs_table::cells_max)
    return fail("TOOBIG the product of the two lengths exceeds " + std::to_string(lcs_table::cells_max) +
                ": compare shorter values");

  std::string common;
  std::vector<reply> matches;
  for (const auto& run : common_runs(a, b, keys.meter())) {
    common.insert(0, a.substr(run.in_a, run.length));
    if (indexes && static_cast<int64_t>(run.length) >= shortest_match)
      matches.push_back(match_of(run, match_lengths));
  }
  auto length = reply::integer(static_cast<int64_t>(common.size()));
  if (indexes)
    return reply{reply::kind::map,
                 0,
                 {},
                 {reply::bulk("matches"), reply::array(std::move(matches)), reply::bulk("len"), length}};
  return only_length ? length : reply::bulk(std::move(common));
}

/// KV.CAS key expected new: sets the key if it holds the expected value, and keeps its expiry.
result<reply> kv_cas(const arguments& args, keyspace& keys) {
  CREMA_TRY(const auto* found, keys.find_string(args[1]));
  if (found == nullptr || found->value != args[2])
    return reply{};
  set_string(keys, args[1], {args[3], found->expires_at});
  return reply::ok();
}

/// Keeps the expiry.
result<reply> add_to_counter(const std::string& key, int64_t increment, keyspace& keys) {
  CREMA_TRY(const auto* old, keys.find_string(key));
  CREMA_TRY(auto number, parse_integer(old != nullptr ? std::string_view{old->value} : "0"));
  if (__builtin_add_overflow(number, increment, &number))
    return fail("ERR increment or decrement would overflow");
  set_string(keys, key, {std::to_string(number), old != nullptr ? old->expires_at : 0}, "incrby");
  return reply::integer(number);
}

result<reply> incr(const arguments& args, keyspace& keys) { return add_to_counter(args[1], 1, keys); }
result<reply> decr(const arguments& args, keyspace& keys) { return add_to_counter(args[1], -1, keys); }

result<reply> incrby(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto increment, parse_integer(args[2]));
  return add_to_counter(args[1], increment, keys);
}

result<reply> decrby(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto decrement, parse_integer(args[2]));
  if (decrement == INT64_MIN)
    return fail("ERR decrement would overflow");
  return add_to_counter(args[1], -decrement, keys);
}

result<reply> incrbyfloat(const arguments& args, keyspace& keys) {
  CREMA_TRY(const auto* old, keys.find_string(args[1]));
  auto number = old != nullptr ? to_float(old->value) : std::optional<long double>{0};
  auto increment = to_float(args[2]);
  if (!number || !increment)
    return fail("ERR value is not a valid float");
  auto sum = *number + *increment;
  if (std::isnan(sum) || std::isinf(sum))
    return fail("ERR increment would produce NaN or Infinity");
  auto text = to_text(sum);
  set_string(keys, args[1], {text, old != nullptr ? old->expires_at : 0}, "incrbyfloat");
  return reply::bulk(std::move(text));
}

} // namespace

result<put_options> parse_counted_pairs(argument_reader in, uint64_t now_ms) {
  CREMA_TRY(auto count, parse_in_range(in.next(), 1, INT32_MAX, "invalid numkeys value"));
  if (static_cast<size_t>(count) > in.left() / 2)
    return fail("ERR wrong number of key-value pairs");
  in.skip(2 * static_cast<size_t>(count));
  return parse_put_options(in, {}, now_ms, false);
}

result<reply> run_put(const std::string& key, const put_options& options, keyspace& keys) {
  auto answer = reply::ok();
  if (!options.conditional_option().empty()) { // Otherwise nothing has to be read.
    if (options.returns_old) {
      CREMA_TRY(answer, keys.find_string(key).transform(value_or_nil));
    }
    CREMA_TRY(auto is_met, meets_condition(key, options, keys));
    if (!is_met)
      return options.returns_old ? answer : reply{};
  }
  put_with_expiry(key, options.value, options, keys);
  return answer;
}

void add_string_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("string", "string", {
    {"append", 3, write | denyoom | fast, key(1, read_write | inserts), append, "2.0.0", "Append to a value"},
    {"decr", 2, write | denyoom | fast, key(1, modify), decr, "1.0.0", "Subtract one", on_string(effect::adds)},
    {"decrby", 3, write | denyoom | fast, key(1, modify), decrby, "1.0.0", "Subtract a number",
     on_string(effect::adds)},
    {"get", 2, readonly | fast | returns_values | explainable, key(1, read_value), get, "1.0.0",
     "Get the value of a key"},
    {"getdel", 2, write | fast | expiry_only, key(1, read_write | accesses | deletes), getdel, "6.2.0",
     "Get a value and delete the key", on_string(effect::replaces)},
    {"getex", -2, write | fast | expiry_only, key(1, modify), getex, "6.2.0", "Get a value and set its expiry",
     on_string(effect::expires)},
    {"getrange", 4, readonly, key(1, read_value), getrange, "2.4.0", "Get a part of a value"},
    {"getset", 3, write | denyoom | fast, key(1, modify), getset, "1.0.0", "Set a value and get the previous one", on_string(effect::replaces)},
    {"incr", 2, write | denyoom | fast, key(1, modify), incr, "1.0.0", "Add one", on_string(effect::adds)},
    {"incrby", 3, write | denyoom | fast, key(1, modify), incrby, "1.0.0", "Add a number", on_string(effect::adds)},
    {"incrbyfloat", 3, write | denyoom | fast, key(1, modify), incrbyfloat, "2.6.0", "Add a floating-point number",
     on_string(effect::adds)},
    {"lcs", -3, readonly | may_be_slow, key_range(1, 2, read_value), lcs, "7.0.0",
     "Find the longest common subsequence of two values"},
    {"mget", -2, readonly | fast | returns_values, keys_from(1, read_value), mget, "1.0.0",
     "Get the values of several keys", "request_policy:multi_shard"},
    {"mset", -3, write | denyoom | puts_pairs, keys_from(1, replace_value, 2), mset, "1.0.1",
     "Set several keys", "request_policy:multi_shard response_policy:all_succeeded"},
    {"msetnx", -3, write | denyoom, keys_from(1, overwrite | inserts, 2), msetnx, "1.0.1",
     "Set several keys if none of them exists"},
    {"psetex", 4, write | denyoom, key(1, replace_value), psetex, "2.6.0", "Set value and expiry in milliseconds"},
    {"set", -3, write | denyoom | explainable, key(1, modify | variable), set, "1.0.0",
     "Set the value of a key [NX|XX|IFEQ v|IFNE v|IFDEQ d|IFDNE d] [GET] [EX s|PX ms|EXAT s|PXAT ms|KEEPTTL]"},
    {"setex", 4, write | denyoom, key(1, replace_value), setex, "2.0.0", "Set value and expiry in seconds"},
    {"setnx", 3, write | denyoom | fast, key(1, overwrite | inserts), setnx, "1.0.0",
     "Set a value if the key does not exist"},
    {"setrange", 4, write | denyoom, key(1, modify_blindly), setrange, "2.2.0", "Overwrite a part of a value"},
    {"strlen", 2, readonly | fast | metadata_only, key(1, read_only), string_length, "2.2.0",
     "Get the length of a value"},
    {"substr", 4, readonly, key(1, read_value), getrange, "1.0.0", "Get a part of a value"},
  });
  table.add("string", "string", needs_upgrade, {
    {"delex", -2, write | fast | removes, key(1, delete_from | variable), delex, "8.4.0",
     "Delete a key [IFEQ v|IFNE v|IFDEQ d|IFDNE d]"},
    {"delifeq", 3, write | fast, key(1, remove_key), delifeq, "9.0.0", "Delete a key if it has the given value"},
    {"digest", 2, readonly | fast, key(1, read_value), string_digest, "8.4.0",
     "Get the hash of a value, for IFDEQ and IFDNE"},
    {"msetex", -4, write | denyoom | puts_pairs, counted_keys(1, replace_value, 2), msetex, "8.4.0",
     "Set several keys: numkeys key value ... [NX|XX] [EX s|PX ms|EXAT s|PXAT ms|KEEPTTL]",
     "request_policy:multi_shard response_policy:all_succeeded"},
  });
  table.add("kv", "keyspace", {
    {"kv.cas", 4, write | denyoom, key(1, modify), kv_cas, "0.2.0", "Set a value if it is as expected: key expected new"},
  });
  // clang-format on
}

} // namespace crema::commands
