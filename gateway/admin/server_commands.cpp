// Commands that Redis' operators type out of habit. Each either works or names crema's way to the same end. None of
// them reports a success that a script could take for a file on disk or a key that was moved.
#include "gateway/dispatch/requester.hpp"

#include "gateway/dispatch/families.hpp"

#include <fmt/format.h>

namespace crema::gateway::resp {

namespace {

unexpected use_instead(call& c, std::string_view advice) {
  c.env.logs.unsupported.note(c.spec.name, c.client.info.address);
  return fail(fmt::format("ERR {} is not supported: {}", to_upper(c.spec.name), advice));
}

result<void> run_save(call& c) {
  return use_instead(c, "every write is saved to disk already. `crema backup` makes a backup, and "
                        "`crema dump --format rdb` writes an RDB file");
}

result<void> run_bgrewriteaof(call& c) {
  return use_instead(c, "a node compacts its files by itself. `crema backup` makes a backup");
}

/// Every write is saved as it happens.
void run_lastsave(call& c) { c.reply.integer(static_cast<int64_t>(c.env.now_ms() / 1000)); }

/// As in Redis, success has no reply. The data is kept whatever the options say.
result<void> run_shutdown(call& c) {
  if (c.args.size() == 2 && iequals(c.args[1], "abort"))
    return fail("ERR No shutdown in progress.");
  for (auto x = c.args.begin() + 1; x != c.args.end(); ++x)
    if (!iequals(*x, "save") && !iequals(*x, "nosave") && !iequals(*x, "now") && !iequals(*x, "force"))
      return syntax_error();
  c.client.closing = true;
  c.env.facts().shut_down();
  return {};
}

result<void> run_replicaof(call& c) {
  if (!iequals(c.args[1], "no") || !iequals(c.args[2], "one"))
    return use_instead(c, "`crema import redis://HOST:PORT` follows a Redis server, and `crema serve --join HOST` "
                          "adds a node to a cluster");
  c.reply.ok(); // No node follows a master, and every node takes writes.
  return {};
}

result<void> run_move(call& c) {
  CREMA_TRY(auto db, parse_integer(c.args[2]));
  if (db == c.client.bucket().db)
    return fail("ERR source and destination objects are the same");
  return use_instead(c, "no step is atomic across two dbs. Copy the key with DUMP, SELECT and RESTORE and then DEL it, "
                        "or keep both keys in one db and use RENAME");
}

result<void> run_migrate(call& c) {
  return use_instead(c,
                     "a node does not connect to other servers. Copy a key with DUMP and RESTORE, bring all keys with "
                     "`crema import`, or take them out with `crema dump --format rdb`");
}

result<void> run_swapdb(call& c) {
  return use_instead(c, "no step is atomic across two dbs. Let clients SELECT the other db, or copy its keys with "
                        "`crema dump --bucket A` and `crema load --bucket B`");
}

void module_list(call& c) { c.reply.array(0); }

} // namespace

void add_server_commands(command_table& table) {
  using namespace commands::row_terms;
  constexpr auto advises = admin | noscript | no_async_loading | for_operators;
  // clang-format off
  table.add("server", "", {
    {"bgrewriteaof", 1, advises | queues_itself, {}, run_bgrewriteaof, "1.0.0",
     "Always fails: a node compacts its files by itself"},
    {"bgsave", -1, advises | queues_itself, {}, run_save, "1.0.0", "Always fails: use `crema backup` or `crema dump`"},
    {"module", -2, for_operators | container, {}, {}, "4.0.0", "Inspect modules"},
    {"module|help", 2, any_time | at_exec | for_operators, {}, run_help, "5.0.0", "List the subcommands"},
    {"module|list", 2, admin | noscript | at_exec | for_operators, {}, module_list, "4.0.0",
     "Get an empty list, because crema has no modules", tip::any_order},
    {"replicaof", 3, advises | stale, {}, run_replicaof, "5.0.0",
     "Fails unless it is NO ONE: use `crema import` or `crema serve --join`"},
    {"save", 1, advises | no_multi, {}, run_save, "1.0.0", "Always fails: use `crema backup` or `crema dump`"},
    {"shutdown", -1, admin | noscript | any_time | no_multi | allow_busy | for_operators | barrier, {}, run_shutdown,
     "1.0.0", "Stop this node in good order, as SIGTERM does"},
    {"slaveof", 3, advises | stale, {}, run_replicaof, "1.0.0",
     "Fails unless it is NO ONE: use `crema import` or `crema serve --join`"},
  });
  table.add("server", "admin", {
    {"lastsave", 1, any_time | fast | dangerous | at_exec | for_operators, {}, run_lastsave, "1.0.0",
     "Get the current time, because every write is saved", tip::varies},
  });
  table.add("server", "keyspace", {
    {"swapdb", 3, write | fast | dangerous | queues_itself, {}, run_swapdb, "4.0.0",
     "Always fails: no step is atomic across two buckets"},
  });
  table.add("generic", "keyspace", {
    {"migrate", -6, write | dangerous | queues_itself | has_secrets, key(3, take_from), run_migrate, "2.6.0",
     "Always fails: use DUMP and RESTORE, `crema import` or `crema dump`", tip::varies},
    {"move", 3, write | fast | queues_itself, key(1, modify), run_move, "1.0.0",
     "Always fails: use DUMP, RESTORE and DEL"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
