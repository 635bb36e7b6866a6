// Commands that add, trim and list the entries of streams.
#include "commands/collections/stream.hpp"
#include "commands/table.hpp"

namespace crema::commands {

namespace {

/// The options MAXLEN, MINID and LIMIT.
class stream_trim {
public:
  /// @returns false if no such option comes next.
  result<bool> take_from(argument_reader& in) {
    if (in.take_with_value("limit")) {
      CREMA_TRY(limit_, parse_integer(in.next()));
      if (limit_ < 0)
        return fail("ERR The LIMIT argument must be >= 0.");
      return true;
    }
    auto by_length = in.take_with_value("maxlen");
    if (!by_length && !in.take_with_value("minid"))
      return false;
    if (given())
      return fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    approximate_ = in.take_with_value("~");
    if (!approximate_)
      in.take_with_value("=");
    if (!by_length) {
      CREMA_TRY(min_id_, stream_id::parse(in.next()));
      return true;
    }
    CREMA_TRY(max_length_, parse_integer(in.next()));
    if (max_length_ < 0)
      return fail("ERR The MAXLEN argument must be >= 0.");
    return true;
  }

  bool given() const { return max_length_ || min_id_; }

  result<void> check(bool is_required) const {
    if (limit_ > 0 && !given())
      return fail("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    if (is_required && !given())
      return fail("ERR syntax error, XTRIM must be called with a trimming strategy");
    if (limit_ && !approximate_)
      return fail("ERR syntax error, LIMIT cannot be used without the special ~ option");
    return {};
  }

  /// With "~" it removes whole blocks of 100 entries, as Redis does. @returns the number of entries removed.
  uint64_t apply(stream& x) const {
    constexpr uint64_t block = 100;
    auto kept = std::min(x.size(), static_cast<uint64_t>(max_length_.value_or(INT64_MAX)));
    auto count = min_id_ ? x.elements().rank_of(min_id_->key()) : x.size() - kept;
    if (approximate_ && limit_ != 0)
      count = std::min(count, static_cast<uint64_t>(limit_.value_or(100 * block)));
    if (approximate_ && count < x.size()) // Blocks are counted from the first entry that was ever added.
      count -= std::min(count, (static_cast<uint64_t>(x.entries_added) - x.size() + count) % block);
    x.elements().erase_range(0, count);
    return count;
  }

private:
  std::optional<int64_t> max_length_, limit_;
  std::optional<stream_id> min_id_;
  bool approximate_ = false;
};

/// The id that XADD asks for: "*", "MS-*" or a whole one.
struct wanted_id {
  std::optional<stream_id> given{};
  bool any_sequence = true;

  static result<wanted_id> parse(std::string_view text) {
    if (text == "*")
      return wanted_id{};
    auto any_sequence = text.size() > 2 && text.find('-') == text.size() - 2 && text.back() == '*';
    CREMA_TRY(auto id, stream_id::parse(text.substr(0, text.size() - (any_sequence ? 2 : 0))));
    return wanted_id{id, any_sequence};
  }

  result<stream_id> resolve(stream_id last, uint64_t now_ms) const {
    auto next = last.next();
    if (!next)
      return fail("ERR The stream has exhausted the last possible ID, unable to add more items");
    if (!given)
      return std::max(*next, stream_id{now_ms, 0});
    auto id = any_sequence && given->ms == next->ms ? *next : *given;
    if (id < *next)
      return fail("ERR The ID specified in XADD is equal or smaller than the target stream top item");
    return id;
  }
};

result<reply> xadd(const arguments& args, keyspace& keys) {
  stream_trim trim;
  auto only_if_exists = false;
  argument_reader in{args, 2};
  for (auto is_option = true; is_option;) {
    CREMA_TRY(is_option, trim.take_from(in));
    if (!is_option && in.take("nomkstream"))
      is_option = only_if_exists = true;
  }
  CREMA_TRY(auto wanted, wanted_id::parse(in.more() ? in.next() : "*"));
  CREMA_CHECK(trim.check(false));
  if (in.left() < 2 || in.left() % 2 != 0)
    return wrong_arity(args[0]);
  if (wanted.given == stream_id{} && !wanted.any_sequence)
    return fail("ERR The ID specified in XADD must be greater than 0-0");
  CREMA_TRY(auto x, stream::open(keys, args[1]));
  if (only_if_exists && !x.exists())
    return reply{};
  CREMA_TRY(auto id, wanted.resolve(x.last_id, keys.now_ms()));
  x.append(id, in);
  auto trimmed = trim.apply(x);
  x.commit("xadd");
  if (trimmed > 0)
    keys.notify(event_class::stream, "xtrim", args[1]);
  return id.to_reply();
}

result<reply> xtrim(const arguments& args, keyspace& keys) {
  stream_trim trim;
  for (argument_reader in{args, 2}; in.more();) {
    CREMA_TRY(auto is_option, trim.take_from(in));
    if (!is_option)
      return syntax_error();
  }
  CREMA_CHECK(trim.check(true));
  CREMA_TRY(auto x, stream::open(keys, args[1]));
  auto trimmed = trim.apply(x);
  if (trimmed > 0)
    x.commit("xtrim");
  return reply::count(trimmed);
}

result<reply> xlen(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto x, stream::open(keys, args[1]));
  return reply::count(x.size());
}

template <bool Backwards>
result<reply> xrange(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto first, stream_id::parse_start(args[Backwards ? 3 : 2]));
  CREMA_TRY(auto last, stream_id::parse_end(args[Backwards ? 2 : 3]));
  auto count = INT64_MAX;
  for (argument_reader in{args, 4}; in.more();) {
    if (!in.take_with_value("count"))
      return syntax_error();
    CREMA_TRY(count, parse_integer(in.next()));
  }
  CREMA_TRY(auto x, stream::open(keys, args[1]));
  if (count <= 0 && x.exists())
    return reply::nil_array();
  return x.entries(x.ranks_of(first, last), static_cast<uint64_t>(count), Backwards);
}

result<reply> xdel(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto x, stream::open(keys, args[1]));
  if (!x.exists())
    return reply::integer(0);
  CREMA_TRY(auto ids, stream_id::parse_all({args, 2}, keys.meter()));
  auto before = x.size();
  for (auto id : ids)
    if (x.elements().erase(id.key()))
      x.max_deleted_id = std::max(x.max_deleted_id, id);
  if (x.size() < before)
    x.commit("xdel");
  return reply::count(before - x.size());
}

result<reply> xsetid(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto id, stream_id::parse(args[2]));
  std::optional<int64_t> added;
  stream_id deleted;
  for (argument_reader in{args, 3}; in.more();) {
    if (in.take_with_value("entriesadded")) {
      CREMA_TRY(added, parse_integer(in.next()));
    } else if (in.take_with_value("maxdeletedid")) {
      CREMA_TRY(deleted, stream_id::parse(in.next()));
    } else {
      return syntax_error();
    }
    if (added.value_or(0) < 0)
      return fail("ERR entries_added must be positive");
    if (id < deleted)
      return fail("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
  }
  CREMA_TRY(auto x, stream::open_existing(keys, args[1]));
  if (x.size() > 0 && id < x.id_at(x.size() - 1))
    return fail("ERR The ID specified in XSETID is smaller than the target stream top item");
  if (added && static_cast<uint64_t>(*added) < x.size())
    return fail("ERR The entries_added specified in XSETID is smaller than the target stream length");
  x.last_id = id;
  x.entries_added = added.value_or(x.entries_added);
  if (deleted != stream_id{})
    x.max_deleted_id = deleted;
  x.commit("xsetid");
  return reply::ok();
}

} // namespace

void add_stream_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("stream", "stream", on_collections, {
    {"xadd", -5, write | denyoom | fast, key(1, modify_blindly), xadd, "5.0.0",
     "Append an entry [NOMKSTREAM] [MAXLEN|MINID [~] threshold [LIMIT n]]", tip::varies},
    {"xdel", -3, write | fast, key(1, delete_from), xdel, "5.0.0", "Delete entries"},
    {"xlen", 2, readonly | fast, key(1, read_only), xlen, "5.0.0", "Count the entries"},
    {"xrange", -4, readonly, key(1, read_value), xrange<false>, "5.0.0", "Get a range of entries"},
    {"xrevrange", -4, readonly, key(1, read_value), xrange<true>, "5.0.0", "Get a range of entries, newest first"},
    {"xsetid", -3, write | denyoom | fast, key(1, modify_blindly), xsetid, "5.0.0", "Set the last id of a stream"},
    {"xtrim", -4, write, key(1, delete_from), xtrim, "5.0.0", "Delete the oldest entries", tip::varies},
  });
  // clang-format on
}

} // namespace crema::commands
