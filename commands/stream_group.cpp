// Commands that manage consumer groups and their pending entries.
#include "commands/collections/consumer_group.hpp"
#include "commands/table.hpp"

namespace crema::commands {

namespace {

unexpected invalid_xgroup(const arguments& args) {
  return fail("ERR unknown subcommand or wrong number of arguments for '" + args[1] + "'. Try XGROUP HELP.");
}

/// The options of XGROUP CREATE and SETID.
struct xgroup_options {
  bool creates_stream = false;
  std::optional<int64_t> entries_read;

  static result<xgroup_options> parse(const arguments& args, bool may_create) {
    xgroup_options options;
    for (argument_reader in{args, 5}; in.more();) {
      if (may_create && in.take("mkstream")) {
        options.creates_stream = true;
        continue;
      }
      if (!in.take_with_value("entriesread"))
        return invalid_xgroup(args);
      CREMA_TRY(auto read, parse_integer(in.next()));
      if (read < -1)
        return fail("ERR value for ENTRIESREAD must be positive or -1");
      options.entries_read = read >= 0 ? std::optional{read} : std::nullopt;
    }
    return options;
  }
};

result<stream> open_for_xgroup(const arguments& args, keyspace& keys, bool may_be_missing = false) {
  if (!may_be_missing && keys.find(args[2]) == nullptr)
    return fail("ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the "
                "MKSTREAM option to create an empty stream automatically.");
  return stream::open(keys, args[2]);
}

result<reply> xgroup_create(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto options, xgroup_options::parse(args, true));
  CREMA_TRY(auto x, open_for_xgroup(args, keys, options.creates_stream));
  consumer_group group{x, args[3]};
  CREMA_TRY(group.last_id, args[4] == "$" ? x.last_id : stream_id::parse(args[4]));
  if (consumer_group::find(x, args[3]))
    return fail("BUSYGROUP Consumer Group name already exists");
  group.entries_read = std::min(options.entries_read, std::optional{x.entries_added});
  group.save();
  x.commit("xgroup-create");
  return reply::ok();
}

result<reply> xgroup_setid(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto options, xgroup_options::parse(args, false));
  CREMA_TRY(auto x, open_for_xgroup(args, keys));
  CREMA_TRY(auto group, consumer_group::require_in_existing(x, args[3]));
  CREMA_TRY(group.last_id, args[4] == "$" ? x.last_id : stream_id::parse_bound(args[4]));
  group.entries_read = std::min(options.entries_read, std::optional{x.entries_added});
  group.save();
  x.commit("xgroup-setid");
  return reply::ok();
}

result<reply> xgroup_destroy(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto x, open_for_xgroup(args, keys));
  auto group = consumer_group::find(x, args[3]);
  if (!group)
    return reply::integer(0);
  group->destroy();
  x.commit("xgroup-destroy");
  return reply::integer(1);
}

result<reply> xgroup_createconsumer(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto x, open_for_xgroup(args, keys));
  CREMA_TRY(auto group, consumer_group::require_in_existing(x, args[3]));
  if (group.find_consumer(args[4]))
    return reply::integer(0);
  group.touch(args[4], false);
  x.commit({});
  return reply::integer(1);
}

result<reply> xgroup_delconsumer(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto x, open_for_xgroup(args, keys));
  CREMA_TRY(auto group, consumer_group::require_in_existing(x, args[3]));
  auto pending = group.pending_count(&args[4]);
  if (group.find_consumer(args[4])) {
    group.remove_consumer(args[4]);
    x.commit("xgroup-delconsumer");
  }
  return reply::count(pending);
}

result<reply> xack(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto x, stream::open(keys, args[1]));
  auto group = consumer_group::find(x, args[2]);
  if (!group)
    return reply::integer(0);
  CREMA_TRY(auto ids, stream_id::parse_all({args, 3}, keys.meter()));
  auto acknowledged = count_if(ids, [&group](auto id) { return group->erase_pending(id); });
  if (acknowledged > 0)
    x.commit({});
  return reply::integer(acknowledged);
}

/// Hands pending entries to a consumer, for XCLAIM and XAUTOCLAIM.
struct entry_claims {
  work_meter& meter;
  std::string consumer;
  int64_t idle_ms_min = 0;
  uint64_t now_ms = 0, delivered_ms = now_ms;
  std::optional<uint64_t> deliveries{};
  bool only_ids = false, forces = false;
  reply_items claimed{meter}, deleted{meter};

  /// A pending entry that was deleted from the stream is dropped.
  void claim(stream& x, consumer_group& group, stream_id id) {
    auto pending = group.find_pending(id);
    auto found = x.elements().contains(id.key());
    if (!found && group.erase_pending(id))
      deleted.add(id.to_reply());
    if (!found ||
        (pending ? idle_ms_min > static_cast<int64_t>(now_ms - std::min(now_ms, pending->delivered_ms)) : !forces))
      return;
    auto counted = (pending ? pending->deliveries : 1) + (only_ids ? 0 : 1);
    group.put_pending({id, consumer, delivered_ms, deliveries.value_or(counted)});
    claimed.add(only_ids ? id.to_reply() : x.find_entry(id).value());
  }

  void commit(stream& x, consumer_group& group) const {
    auto touches = claimed.size() > 0 || !group.find_consumer(consumer);
    if (touches)
      group.touch(consumer, claimed.size() > 0);
    if (touches || deleted.size() > 0)
      x.commit({});
  }
};

result<int64_t> parse_claim_number(std::string_view text, const std::string& what, const std::string& command) {
  return parse_in_range(text, INT64_MIN, INT64_MAX, "Invalid " + what + " argument for " + command);
}

result<void> parse_xclaim_option(argument_reader& in, entry_claims& claims, stream_id& last_id) {
  auto is_idle = in.take_with_value("idle");
  if (is_idle || in.take_with_value("time")) {
    CREMA_TRY(auto ms, parse_claim_number(in.next(), is_idle ? "IDLE option" : "TIME option", "XCLAIM"));
    auto time_ms = is_idle ? claims.now_ms - static_cast<uint64_t>(ms) : static_cast<uint64_t>(ms);
    claims.delivered_ms = std::min(time_ms, claims.now_ms); // A negative time has wrapped around, and also means now.
  } else if (in.take_with_value("retrycount")) {
    CREMA_TRY(auto count, parse_claim_number(in.next(), "RETRYCOUNT option", "XCLAIM"));
    claims.deliveries = count >= 0 ? std::optional{static_cast<uint64_t>(count)} : std::nullopt;
  } else if (in.take_with_value("lastid")) {
    CREMA_TRY(last_id, stream_id::parse(in.next()));
  } else if (in.take("force")) {
    claims.forces = true;
  } else if (in.take("justid")) {
    claims.only_ids = true;
  } else {
    return fail("ERR Unrecognized XCLAIM option '" + std::string{in.next()} + "'");
  }
  return {};
}

result<reply> xclaim(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto x, stream::open(keys, args[1]));
  CREMA_TRY(auto group, consumer_group::require(x, args[2]));
  CREMA_TRY(auto idle_ms_min, parse_claim_number(args[4], "min-idle-time", "XCLAIM"));
  entry_claims claims{keys.meter(), args[3], idle_ms_min, keys.now_ms()};
  std::vector<stream_id> ids;
  for (size_t i = 5; i < args.size() && stream_id::parse(args[i]); ++i) {
    keys.meter().charge_items();
    ids.push_back(stream_id::parse(args[i]).value());
  }
  stream_id last_id;
  for (argument_reader in{args, 5 + ids.size()}; in.more();)
    CREMA_CHECK(parse_xclaim_option(in, claims, last_id));
  if (group.last_id < last_id) {
    group.last_id = last_id;
    group.save();
    x.commit({});
  }
  for (auto id : ids)
    claims.claim(x, group, id);
  claims.commit(x, group);
  return claims.claimed.take();
}

result<reply> xautoclaim(const arguments& args, keyspace& keys) {
  constexpr uint64_t attempts_per_claim = 10;
  CREMA_TRY(auto idle_ms_min, parse_claim_number(args[4], "min-idle-time", "XAUTOCLAIM"));
  CREMA_TRY(auto first, stream_id::parse_start(args[5]));
  entry_claims claims{keys.meter(), args[3], idle_ms_min, keys.now_ms()};
  uint64_t count = 100;
  for (argument_reader in{args, 6}; in.more();) {
    if (in.take_with_value("count")) {
      CREMA_TRY(auto wanted, parse_in_range(in.next(), 1, INT64_MAX / 16, "COUNT must be > 0"));
      count = static_cast<uint64_t>(wanted);
    } else if (in.take("justid")) {
      claims.only_ids = true;
    } else {
      return syntax_error();
    }
  }
  CREMA_TRY(auto x, stream::open(keys, args[1]));
  CREMA_TRY(auto group, consumer_group::require(x, args[2]));
  std::vector<stream_id> ids;
  work_bytes held{keys.meter()};
  group.visit_pending(nullptr, first, [&](const pending_entry& one) {
    held.push(ids, one.id, 0);
    return ids.size() <= count * attempts_per_claim;
  });
  size_t tried = 0;
  while (tried < std::min(ids.size(), count * attempts_per_claim) &&
         claims.claimed.size() + claims.deleted.size() < count)
    claims.claim(x, group, ids[tried++]);
  claims.commit(x, group);
  return reply::array_of((tried < ids.size() ? ids[tried] : stream_id{}).to_reply(), claims.claimed.take(),
                         claims.deleted.take());
}

/// KV.XPENDING key group consumer id time count. Unlike XCLAIM, it can restore a pending entry that has been deleted
/// from the stream.
result<reply> kv_xpending(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto x, stream::open(keys, args[1]));
  CREMA_TRY(auto group, consumer_group::require(x, args[2]));
  CREMA_TRY(auto id, stream_id::parse(args[4]));
  CREMA_TRY(auto delivered_ms, parse_positive(args[5]));
  CREMA_TRY(auto deliveries, parse_positive(args[6]));
  group.touch(args[3], true);
  group.put_pending({id, args[3], static_cast<uint64_t>(delivered_ms), static_cast<uint64_t>(deliveries)});
  x.commit({});
  return reply::ok();
}

} // namespace

void add_stream_group_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("stream", "stream", on_collections, {
    {"kv.xpending", 7, write | denyoom | fast, key(1, modify_blindly), kv_xpending, "0.3.0",
     "Restore a pending entry: key group consumer id delivery-time delivery-count"},
    {"xack", -4, write | fast, key(1, modify_blindly), xack, "5.0.0", "Acknowledge pending entries"},
    {"xautoclaim", -6, write | fast, key(1, delete_from), xautoclaim, "6.2.0",
     "Claim pending entries that have been idle for some time", tip::varies},
    {"xclaim", -6, write | fast, key(1, modify_blindly), xclaim, "5.0.0", "Claim pending entries by id", tip::varies},
    {"xgroup|create", -5, write | denyoom, key(2, insert_into), xgroup_create, "5.0.0",
     "Create a group [MKSTREAM] [ENTRIESREAD n]"},
    {"xgroup|createconsumer", 5, write | denyoom, key(2, insert_into), xgroup_createconsumer, "6.2.0",
     "Create a consumer"},
    {"xgroup|delconsumer", 5, write, key(2, delete_from), xgroup_delconsumer, "5.0.0",
     "Delete a consumer and its pending entries"},
    {"xgroup|destroy", 4, write, key(2, delete_from), xgroup_destroy, "5.0.0", "Delete a group"},
    {"xgroup|setid", -5, write, key(2, modify_blindly), xgroup_setid, "5.0.0", "Set the last delivered id of a group"},
  });
  table.add("stream", "", {
    {"xgroup", -2, container, {}, refuse_subcommand, "5.0.0", "Manage consumer groups"},
  });
  table.add("stream", "stream", {
    {"xgroup|help", 2, any_time, {}, list_subcommands, "5.0.0", "List the subcommands"},
  });
  // clang-format on
}

} // namespace crema::commands
