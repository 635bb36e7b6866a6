// Commands that set and report when a key expires.
#include "commands/table.hpp"

namespace crema::commands {

namespace {

struct expiry_conditions {
  bool if_none = false, if_any = false, if_later = false, if_earlier = false;

  /// @param old 0: the key does not expire.
  bool allow(int64_t old, int64_t wanted) const {
    return old == 0 ? !if_any && !if_later : !if_none && (!if_later || wanted > old) && (!if_earlier || wanted < old);
  }
};

result<expiry_conditions> parse_conditions(argument_reader in) {
  expiry_conditions x;
  while (in.more()) {
    if (in.take("nx"))
      x.if_none = true;
    else if (in.take("xx"))
      x.if_any = true;
    else if (in.take("gt"))
      x.if_later = true;
    else if (in.take("lt"))
      x.if_earlier = true;
    else
      return fail("ERR Unsupported option " + std::string{in.next()});
  }
  if (x.if_none && (x.if_any || x.if_later || x.if_earlier))
    return fail("ERR NX and XX, GT or LT options at the same time are not compatible");
  if (x.if_later && x.if_earlier)
    return fail("ERR GT and LT options at the same time are not compatible");
  return x;
}

/// Unlike SET it accepts zero and negative numbers: a moment in the past removes the key.
/// @param from_ms the moment from which the number counts.
result<reply> set_expiry(const arguments& args, keyspace& keys, int64_t unit_ms, uint64_t from_ms) {
  CREMA_TRY(auto conditions, parse_conditions({args, 3}));
  CREMA_TRY(auto at, parse_integer(args[2]));
  if (__builtin_mul_overflow(at, unit_ms, &at) || __builtin_add_overflow(at, static_cast<int64_t>(from_ms), &at))
    return invalid_expiry(args[0]);
  const auto* found = keys.find(args[1]);
  if (found == nullptr || !conditions.allow(static_cast<int64_t>(found->expires_at), at))
    return reply::integer(0);
  if (at <= static_cast<int64_t>(keys.now_ms())) {
    keys.erase(args[1]);
  } else {
    keys.set_expiry(args[1], static_cast<expiry_ms>(at));
    keys.notify(event_class::generic, "expire", args[1]);
  }
  return reply::integer(1);
}

/// Seconds are rounded to the nearest.
result<reply> get_expiry(const arguments& args, keyspace& keys, uint64_t unit_ms, uint64_t from_ms) {
  const auto* found = keys.find(args[1]);
  if (found == nullptr || found->expires_at == 0)
    return reply::integer(found == nullptr ? -2 : -1);
  return reply::integer(static_cast<int64_t>((found->expires_at - from_ms + unit_ms / 2) / unit_ms));
}

result<reply> expire(const arguments& args, keyspace& keys) { return set_expiry(args, keys, 1000, keys.now_ms()); }
result<reply> pexpire(const arguments& args, keyspace& keys) { return set_expiry(args, keys, 1, keys.now_ms()); }
result<reply> expireat(const arguments& args, keyspace& keys) { return set_expiry(args, keys, 1000, 0); }
result<reply> pexpireat(const arguments& args, keyspace& keys) { return set_expiry(args, keys, 1, 0); }

result<reply> ttl(const arguments& args, keyspace& keys) { return get_expiry(args, keys, 1000, keys.now_ms()); }
result<reply> pttl(const arguments& args, keyspace& keys) { return get_expiry(args, keys, 1, keys.now_ms()); }
result<reply> expiretime(const arguments& args, keyspace& keys) { return get_expiry(args, keys, 1000, 0); }
result<reply> pexpiretime(const arguments& args, keyspace& keys) { return get_expiry(args, keys, 1, 0); }

result<reply> persist(const arguments& args, keyspace& keys) {
  const auto* found = keys.find(args[1]);
  if (found == nullptr || found->expires_at == 0)
    return reply::integer(0);
  keys.set_expiry(args[1], 0);
  keys.notify(event_class::generic, "persist", args[1]);
  return reply::integer(1);
}

} // namespace

void add_expiry_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("generic", "keyspace", {
    {"expire", -3, write | fast | expiry_only, key(1, modify_blindly), expire, "1.0.0",
     "Set the time to live in seconds [NX|XX|GT|LT]"},
    {"expireat", -3, write | fast | expiry_only, key(1, modify_blindly), expireat, "1.2.0",
     "Set when a key expires, in seconds since 1970 [NX|XX|GT|LT]"},
    {"expiretime", 2, readonly | fast | metadata_only | reads_time | no_touch, key(1, read_value), expiretime,
     "7.0.0", "Get when a key expires, in seconds since 1970"},
    {"persist", 2, write | fast | expiry_only, key(1, modify_blindly), persist, "2.2.0", "Remove the expiry of a key"},
    {"pexpire", -3, write | fast | expiry_only, key(1, modify_blindly), pexpire, "2.6.0",
     "Set the time to live in milliseconds [NX|XX|GT|LT]"},
    {"pexpireat", -3, write | fast | expiry_only, key(1, modify_blindly), pexpireat, "2.6.0",
     "Set when a key expires, in milliseconds since 1970 [NX|XX|GT|LT]"},
    {"pexpiretime", 2, readonly | fast | metadata_only | reads_time | no_touch, key(1, read_value), pexpiretime,
     "7.0.0", "Get when a key expires, in milliseconds since 1970"},
    {"pttl", 2, readonly | fast | metadata_only | reads_time | no_touch, key(1, read_value), pttl, "2.6.0",
     "Get the time to live in milliseconds", tip::varies},
    {"ttl", 2, readonly | fast | metadata_only | reads_time | no_touch, key(1, read_value), ttl, "1.0.0",
     "Get the time to live in seconds", tip::varies},
  });
  // clang-format on
}

} // namespace crema::commands
