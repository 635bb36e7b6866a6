// XREAD and XREADGROUP.
#include "commands/collections/consumer_group.hpp"
#include "commands/pops.hpp"
#include "commands/table.hpp"

namespace crema::commands {

namespace {

struct xread_options {
  uint64_t count = UINT64_MAX;
  std::optional<uint64_t> timeout_ms;
  std::optional<std::string> group;
  std::string consumer;
  bool no_ack = false;
  size_t first_key = 0, key_count = 0; ///< The ids follow the keys.

  static result<xread_options> parse(argument_reader in, uint64_t now_ms) {
    xread_options options;
    while (!in.take_with_value("streams"))
      CREMA_CHECK(options.take_from(in, now_ms));
    if (in.left() % 2 != 0)
      return fail("ERR Unbalanced '" + to_lower(in.command()) + "' list of streams: for each stream key an ID or '" +
                  (iequals(in.command(), "xread") ? '$' : '>') + "' must be specified.");
    if (!options.group && iequals(in.command(), "xreadgroup"))
      return fail("ERR Missing GROUP option for XREADGROUP");
    options.first_key = in.position();
    options.key_count = in.left() / 2;
    return options;
  }

  result<void> take_from(argument_reader& in, uint64_t now_ms) {
    if (in.take_with_value("block")) {
      CREMA_TRY(timeout_ms, parse_timeout_ms(in.next(), now_ms));
    } else if (in.take_with_value("count")) {
      CREMA_TRY(auto wanted, parse_integer(in.next()));
      count = wanted > 0 ? static_cast<uint64_t>(wanted) : UINT64_MAX;
    } else if (in.take_with_value("group", 2)) {
      group = in.next();
      consumer = in.next();
    } else if (in.take("noack")) {
      no_ack = true;
    } else {
      return syntax_error();
    }
    if ((group || no_ack) && !iequals(in.command(), "xreadgroup"))
      return fail(std::string{"ERR The "} + (group ? "GROUP" : "NOACK") +
                  " option is only supported by XREADGROUP. You called XREAD instead.");
    return {};
  }
};

/// A command with invalid options has no keys: it fails before it reads any.
std::pair<size_t, size_t> find_stream_keys(argument_reader in) {
  auto options = xread_options::parse(in, 0).value_or(xread_options{});
  return {options.first_key, options.first_key + options.key_count};
}

reply deliver_new(stream& x, consumer_group& group, const xread_options& options) {
  auto first = group.last_id.next();
  auto ranks = first ? x.ranks_of(*first, stream_id::max()) : rank_range{};
  auto entries = x.entries(ranks, options.count);
  if (entries.items.empty()) {
    if (!x.keys().was_blocked && !group.find_consumer(options.consumer)) {
      group.touch(options.consumer, false);
      x.commit({});
    }
    return entries;
  }
  group.touch(options.consumer, !options.no_ack);
  for (const auto& one : entries.items) {
    x.meter().charge_items();
    group.advance_to(stream_id::parse(one.items.front().text).value());
    if (!options.no_ack)
      group.put_pending({group.last_id, options.consumer, x.keys().now_ms(), 1});
  }
  group.save();
  x.commit({});
  return entries;
}

reply deliver_again(stream& x, consumer_group& group, stream_id after, const xread_options& options) {
  std::vector<pending_entry> delivered;
  reply_items entries{x.meter()};
  if (auto first = after.next())
    group.visit_pending(&options.consumer, *first, [&](const pending_entry& one) {
      auto found = x.find_entry(one.id);
      if (found)
        metered_push(x.meter(), delivered, {one.id, options.consumer, x.keys().now_ms(), one.deliveries + 1});
      entries.add(found ? std::move(*found) : reply::array_of(one.id.to_reply(), reply::nil_array()));
      return entries.size() < options.count;
    });
  if (!delivered.empty())
    group.touch(options.consumer, false);
  else if (!group.touch_if_stale(options.consumer))
    return entries.take();
  for (const auto& one : delivered)
    group.put_pending(one);
  x.commit({});
  return entries.take();
}

/// Checks one stream and its id. @returns the id after which to read; nothing for ">".
result<std::optional<stream_id>> parse_position(keyspace& keys, const std::string& key, const std::string& id,
                                                const xread_options& options) {
  auto x = stream::open(keys, key);
  if (!x && (options.group || !keys.was_blocked))
    return wrong_type();
  if (options.group && !consumer_group::find(*x, *options.group))
    return fail("NOGROUP No such key '" + key + "' or consumer group '" + *options.group +
                "' in XREADGROUP with GROUP option");
  if ((id == "$" || id == "+") && options.group)
    return fail("ERR The " + id +
                " ID is meaningless in the context of XREADGROUP: you want to read the history of this "
                "consumer by specifying a proper ID, or use the > ID to get new messages. The " +
                id + " ID would just return an empty result set.");
  if (id == ">" && !options.group)
    return fail(
        "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.");
  if (id == ">")
    return std::nullopt;
  if (id == "$")
    return x ? x->last_id : stream_id{};
  if (id == "+")
    return x && x->size() > 1 ? x->id_at(x->size() - 2) : stream_id{};
  CREMA_TRY(auto after, stream_id::parse(id));
  return after;
}

/// @returns nothing if the stream is left out of the reply.
std::optional<reply> read_stream(stream& x, std::optional<stream_id> after, const xread_options& options) {
  auto group = options.group ? consumer_group::find(x, *options.group) : std::nullopt;
  if (group && after)
    return deliver_again(x, *group, *after, options);
  auto first = after ? after->next() : std::nullopt;
  auto entries = group ? deliver_new(x, *group, options)
                       : x.entries(first ? x.ranks_of(*first, stream_id::max()) : rank_range{}, options.count);
  return entries.items.empty() ? std::nullopt : std::optional{std::move(entries)};
}

result<reply> xread(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto options, xread_options::parse({args, 1}, keys.now_ms()));
  if (keys.was_blocked && options.count == UINT64_MAX)
    options.count = 1000; // As in Redis 7.0.
  auto first_key = args.begin() + static_cast<ptrdiff_t>(options.first_key);
  blocked_on wait{{first_key, first_key + static_cast<ptrdiff_t>(options.key_count)}};
  std::vector<std::optional<stream_id>> positions;
  wait.retry_args = args;
  for (size_t i = 0; i < options.key_count; ++i) {
    auto& id = wait.retry_args[options.first_key + options.key_count + i];
    CREMA_TRY(auto after, parse_position(keys, wait.keys[i], id, options));
    positions.push_back(after);
    if (after)
      id = after->text(); // "$" and "+" keep the meaning that they had at the first attempt.
  }
  reply_items streams{keys.meter()};
  for (size_t i = 0; i < options.key_count; ++i)
    if (auto x = stream::open(keys, wait.keys[i]))
      if (auto entries = read_stream(*x, positions[i], options))
        streams.add(wait.keys[i], std::move(*entries));
  if (streams.size() > 0)
    return streams.take(reply::kind::entries);
  if (options.timeout_ms) {
    wait.timeout_ms = *options.timeout_ms;
    wait.interest = options.group ? "group " + *options.group : "";
    wait.ends_on_removal = options.group.has_value();
    keys.blocked = std::move(wait);
  }
  return reply::nil_array();
}

} // namespace

void add_stream_read_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("stream", "stream", on_collections, {
    {"xread", -4, readonly | blocking, found_keys(1, find_stream_keys, read_value), xread, "5.0.0",
     "Read the entries after an id, or wait for some"},
    {"xreadgroup", -7, write | blocking, found_keys(1, find_stream_keys, read_value), xread, "5.0.0",
     "Read entries as a consumer of a group, or wait for some"},
  });
  // clang-format on
}

} // namespace crema::commands
