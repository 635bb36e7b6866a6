// Commands on the deadlines of hash fields. HGETEX, HSETEX and HGETDEL follow Redis 8, and the others Redis 7.4.
#include "commands/collections/hash_fields.hpp"
#include "commands/held_time.hpp"
#include "commands/table.hpp"

namespace crema::commands {

namespace {

/// The replies for one field.
namespace field_outcome {
enum : int8_t { missing = -2, persistent = -1, unchanged = 0, changed = 1, deleted = 2 };
} // namespace field_outcome

struct time_format {
  std::string_view option;
  int64_t unit_ms;
  bool is_relative;

  uint64_t origin_ms(collection& hash) const { return is_relative ? hash_time_ms(hash) : 0; }
};
constexpr time_format in_seconds{"ex", 1000, true}, in_millis{"px", 1, true}, at_second{"exat", 1000, false},
    at_milli{"pxat", 1, false};

struct field_time {
  time_format format;
  uint64_t ms;

  /// Never 0, which would mean no deadline.
  expiry_ms deadline_in(collection& hash) const { return std::max<uint64_t>(format.origin_ms(hash) + ms, 1); }
};

result<field_time> parse_field_time(std::string_view command, std::string_view text, time_format format,
                                    uint64_t now_ms) {
  constexpr int64_t deadline_max = (int64_t{1} << 46) - 1; // As in Redis.
  CREMA_TRY(auto number, parse_integer(text));
  if (number < 0)
    return fail("ERR invalid expire time, must be >= 0");
  if (iequals(command, "hpexpireat") && is_held(static_cast<uint64_t>(number)))
    return field_time{format, static_cast<uint64_t>(number)};
  if (number > (deadline_max - static_cast<int64_t>(format.is_relative ? now_ms : 0)) / format.unit_ms)
    return invalid_expiry(command);
  return field_time{format, static_cast<uint64_t>(number * format.unit_ms)};
}

/// The positions [first, end) of arguments.
struct field_list {
  size_t first = 0, end = 0;
};

/// Parses FIELDS count field ..., which ends the command. @pre in.left() >= 2
result<field_list> parse_last_fields(argument_reader in,
                                     std::string_view bad_count = "Number of fields must be a positive integer") {
  if (!in.take("fields"))
    return fail("ERR Mandatory argument FIELDS is missing or not at the right position");
  CREMA_TRY(auto count, parse_in_range(in.next(), 1, INT64_MAX, bad_count));
  if (static_cast<size_t>(count) != in.left())
    return fail("ERR The `numfields` parameter must match the number of arguments");
  return field_list{in.position(), in.position() + in.left()};
}

template <class Answer>
reply answer_each(const arguments& args, field_list fields, keyspace& keys, const Answer& answer) {
  reply_items items{keys.meter()};
  for (auto i = fields.first; i < fields.end; ++i)
    items.add(answer(args[i]));
  return items.take();
}

/// Gives one deadline to fields, and reports the event for it.
class deadline_change {
public:
  /// @param deadline 0: never.
  deadline_change(collection& hash, expiry_ms deadline)
      : hash_(hash), deadline_(deadline), deletes_(expired(deadline, hash_time_ms(hash))) {}

  bool deletes() const { return deletes_; }
  /// @pre The field exists.
  void apply(std::string_view field) {
    set_field_deadline(hash_, field, deadline_);
    ++count_;
  }
  void save() {
    if (count_ == 0)
      return;
    free_expired_fields(hash_, freed_per_field * count_);
    hash_.save(deletes_ ? "hdel" : deadline_ != 0 ? "hexpire" : "hpersist");
  }

  /// Commands free more expired fields than they set deadlines, so that they cannot outrun the sweep.
  static constexpr size_t freed_per_field = 2;

private:
  collection& hash_;
  expiry_ms deadline_;
  bool deletes_;
  size_t count_ = 0;
};

using deadline_condition = bool (*)(expiry_ms old, expiry_ms wanted);

deadline_condition take_deadline_condition(argument_reader& in) {
  if (in.take("nx"))
    return [](expiry_ms old, expiry_ms /*wanted*/) { return old == 0; };
  if (in.take("xx"))
    return [](expiry_ms old, expiry_ms /*wanted*/) { return old != 0; };
  if (in.take("held")) // An import releases the deadlines that it has held.
    return [](expiry_ms old, expiry_ms /*wanted*/) { return is_held(old); };
  if (in.take("gt"))
    return [](expiry_ms old, expiry_ms wanted) { return old != 0 && real_expiry(wanted) > real_expiry(old); };
  if (in.take("lt"))
    return [](expiry_ms old, expiry_ms wanted) { return old == 0 || real_expiry(wanted) < real_expiry(old); };
  return [](expiry_ms /*old*/, expiry_ms /*wanted*/) { return true; };
}

template <const time_format& Format>
result<reply> hexpire(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto hash, collection::open(keys, args[1], value_type::hash));
  CREMA_TRY(auto time, parse_field_time(args[0], args[2], Format, keys.now_ms()));
  argument_reader in{args, 3};
  auto allows = take_deadline_condition(in);
  CREMA_TRY(auto fields, parse_last_fields(in, "Parameter `numFields` should be greater than 0"));
  auto deadline = time.deadline_in(hash);
  deadline_change change{hash, deadline};
  auto outcomes = answer_each(args, fields, keys, [&](std::string_view field) {
    auto old = field_deadline(hash, field);
    if (!old || !allows(*old, deadline))
      return reply::integer(old ? field_outcome::unchanged : field_outcome::missing);
    change.apply(field);
    return reply::integer(change.deletes() ? field_outcome::deleted : field_outcome::changed);
  });
  change.save();
  return outcomes;
}

/// Seconds are rounded up, unlike those of TTL.
template <const time_format& Format>
result<reply> httl(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto hash, collection::open(keys, args[1], value_type::hash));
  CREMA_TRY(auto fields, parse_last_fields({args, 2}));
  return answer_each(args, fields, keys, [&](std::string_view field) {
    auto deadline = field_deadline(hash, field);
    if (!deadline || *deadline == 0)
      return reply::integer(deadline ? field_outcome::persistent : field_outcome::missing);
    return reply::integer(static_cast<int64_t>(*deadline - Format.origin_ms(hash) - 1) / Format.unit_ms + 1);
  });
}

result<reply> hpersist(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto hash, collection::open(keys, args[1], value_type::hash));
  CREMA_TRY(auto fields, parse_last_fields({args, 2}));
  deadline_change change{hash, 0};
  auto outcomes = answer_each(args, fields, keys, [&](std::string_view field) {
    auto old = field_deadline(hash, field);
    if (!old || *old == 0)
      return reply::integer(old ? field_outcome::persistent : field_outcome::missing);
    change.apply(field);
    return reply::integer(field_outcome::changed);
  });
  change.save();
  return outcomes;
}

result<reply> hgetdel(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto hash, collection::open(keys, args[1], value_type::hash));
  CREMA_TRY(auto fields, parse_last_fields({args, 2}));
  auto before = hash.size();
  auto values = answer_each(args, fields, keys, [&](std::string_view field) {
    auto value = find_field(hash, field);
    if (value)
      erase_field(hash, field);
    return reply::bulk_or_nil(std::move(value));
  });
  if (hash.size() < before)
    hash.save("hdel");
  return values;
}

/// The arguments of HGETEX and HSETEX, which may come in any order.
class field_options {
public:
  static result<field_options> parse(const arguments& args, bool sets, uint64_t now_ms) {
    field_options x;
    for (argument_reader in{args, 2}; in.more();)
      CREMA_CHECK(in.take("fields") ? x.take_fields(in, sets ? 2 : 1) : x.take_option(in, sets, now_ms));
    return x; // The arity leaves more arguments than the options can take, so there are fields.
  }

  field_list fields;
  std::optional<field_time> time;
  bool has_word = false;          ///< PERSIST or KEEPTTL.
  std::optional<bool> must_exist; ///< FXX or FNX.

private:
  result<void> take_fields(argument_reader& in, size_t words_per_field) {
    if (fields.end != 0)
      return fail("ERR FIELDS keyword specified multiple times");
    if (!in.more())
      return wrong_arity(in.command());
    CREMA_TRY(auto count, parse_in_range(in.next(), 1, INT32_MAX, "invalid number of fields"));
    auto words = static_cast<size_t>(count) * words_per_field;
    if (words > in.left())
      return fail("ERR wrong number of arguments");
    fields = {in.position(), in.position() + words};
    in.skip(words);
    return {};
  }

  result<void> take_option(argument_reader& in, bool sets, uint64_t now_ms) {
    auto option = in.next();
    if (sets && (iequals(option, "fxx") || iequals(option, "fnx"))) {
      if (std::exchange(must_exist, iequals(option, "fxx")).has_value())
        return fail("ERR Only one of FXX or FNX arguments can be specified");
      return {};
    }
    const time_format* format = nullptr;
    for (const auto* x : {&in_seconds, &in_millis, &at_second, &at_milli})
      format = iequals(option, x->option) ? x : format;
    if (format == nullptr && !iequals(option, sets ? "keepttl" : "persist"))
      return fail("ERR unknown argument: " + std::string{option.substr(0, 128)});
    if (time || has_word)
      return fail(std::string{"ERR Only one of EX, PX, EXAT, PXAT or "} + (sets ? "KEEPTTL" : "PERSIST") +
                  " arguments can be specified");
    has_word = format == nullptr;
    if (format == nullptr)
      return {};
    if (!in.more())
      return fail("ERR missing expire time");
    CREMA_TRY(time, parse_field_time(in.command(), in.next(), *format, now_ms));
    return {};
  }
};

result<reply> hgetex(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto hash, collection::open(keys, args[1], value_type::hash));
  CREMA_TRY(auto options, field_options::parse(args, false, keys.now_ms()));
  deadline_change change{hash, options.time ? options.time->deadline_in(hash) : 0};
  auto values = answer_each(args, options.fields, keys, [&](std::string_view field) {
    auto value = find_field(hash, field);
    if (value && (options.time || (options.has_word && field_deadline(hash, field) != expiry_ms{0})))
      change.apply(field);
    return reply::bulk_or_nil(std::move(value));
  });
  change.save();
  return values;
}

/// With a deadline in the past, the fields are set and then deleted, with the events of both steps.
result<reply> hsetex(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto options, field_options::parse(args, true, keys.now_ms()));
  CREMA_TRY(auto hash, collection::open(keys, args[1], value_type::hash));
  auto [first, end] = options.fields;
  for (auto i = first; options.must_exist.has_value() && i < end; i += 2)
    if (field_length(hash, args[i]).has_value() != *options.must_exist)
      return reply::integer(0);
  auto deadline = options.time ? options.time->deadline_in(hash) : 0;
  auto deletes = expired(deadline, hash_time_ms(hash));
  for (auto i = first; i < end; i += 2)
    put_field(hash, args[i], args[i + 1], options.has_word || deletes ? keep_deadline : deadline);
  free_expired_fields(hash, deadline_change::freed_per_field * (end - first) / 2);
  hash.save("hset");
  if (deletes) {
    for (auto i = first; i < end; i += 2)
      erase_field(hash, args[i]);
    hash.save("hdel");
  } else if (deadline != 0) {
    keys.notify(event_class::hash, "hexpire", args[1]);
  }
  return reply::integer(1);
}

} // namespace

void add_hash_expiry_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("hash", "hash", on_collections, {
    {"hexpire", -6, write | fast, key(1, modify_blindly), hexpire<in_seconds>, "7.4.0",
     "Set the time to live of fields in seconds [NX|XX|GT|LT]"},
    {"hexpireat", -6, write | fast, key(1, modify_blindly), hexpire<at_second>, "7.4.0",
     "Set when fields expire, in seconds since 1970 [NX|XX|GT|LT]"},
    {"hexpiretime", -5, readonly | fast | reads_time, key(1, read_value), httl<at_second>, "7.4.0",
     "Get when fields expire, in seconds since 1970"},
    {"hgetdel", -5, write | fast, key(1, take_from), hgetdel, "8.0.0", "Get fields and delete them", convergence{effect::assigns, key_part::members, 1, 2}},
    {"hgetex", -5, write | fast, key(1, modify), hgetex, "8.0.0", "Get fields and set their expiry"},
    {"hpersist", -5, write | fast, key(1, modify_blindly), hpersist, "7.4.0", "Remove the expiry of fields"},
    {"hpexpire", -6, write | fast, key(1, modify_blindly), hexpire<in_millis>, "7.4.0",
     "Set the time to live of fields in milliseconds [NX|XX|GT|LT]"},
    {"hpexpireat", -6, write | fast, key(1, modify_blindly), hexpire<at_milli>, "7.4.0",
     "Set when fields expire, in milliseconds since 1970 [NX|XX|GT|LT]"},
    {"hpexpiretime", -5, readonly | fast | reads_time, key(1, read_value), httl<at_milli>, "7.4.0",
     "Get when fields expire, in milliseconds since 1970"},
    {"hpttl", -5, readonly | fast | reads_time, key(1, read_value), httl<in_millis>, "7.4.0",
     "Get the time to live of fields in milliseconds"},
    {"hsetex", -6, write | denyoom | fast, key(1, modify_blindly), hsetex, "8.0.0",
     "Set fields and their expiry [FNX|FXX]"},
    {"httl", -5, readonly | fast | reads_time, key(1, read_value), httl<in_seconds>, "7.4.0",
     "Get the time to live of fields in seconds"},
  });
  // clang-format on
}

} // namespace crema::commands
