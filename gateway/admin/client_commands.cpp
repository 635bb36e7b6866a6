// CLIENT: this connection, and the others at all nodes.
#include "base/whole_number.hpp"
#include "gateway/admin/shared.hpp"
#include "gateway/context/client_line.hpp"
#include "gateway/dispatch/peer_step.hpp"

#include <algorithm>
#include <optional>
#include <vector>

namespace crema::gateway::resp {

namespace {

using client_action = client_query::action;

// Names are shown in CLIENT LIST, one client a line and one field a word.
bool printable(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char x) { return x > ' ' && x <= '~'; });
}

result<client_query::type> parse_client_type(std::string_view name) {
  if (iequals(name, "normal"))
    return client_query::type::normal;
  if (iequals(name, "pubsub"))
    return client_query::type::pubsub;
  if (iequals(name, "master") || iequals(name, "replica") || iequals(name, "slave"))
    return client_query::type::none;
  return fail("ERR Unknown client type '" + std::string(name.substr(0, 128)) + "'");
}

/// Cuts a text that is too long to be an address, so that it does not travel to all nodes.
std::string as_address(std::string_view text) { return std::string{text.substr(0, 128)}; }

result<client_query> parse_kill_filters(const call& c) {
  client_query wanted{client_action::kill};
  wanted.spared = c.client.info.id;
  for (size_t i = 2; i < c.args.size(); i += 2) {
    if (i + 1 == c.args.size())
      return syntax_error();
    auto option = to_lower(c.args[i].substr(0, 16));
    auto value = c.args[i + 1];
    auto number = protocol::to_integer(value).value_or(0);
    if (option == "id") {
      if (number < 1)
        return fail("ERR client-id should be greater than 0");
      wanted.ids = {static_cast<uint64_t>(number)};
    } else if (option == "maxage") {
      if (number < 1)
        return fail("ERR maxage should be greater than 0");
      wanted.age_min_ms = std::min<uint64_t>(static_cast<uint64_t>(number), UINT32_MAX) * 1000;
    } else if (option == "type") {
      CREMA_TRY(wanted.of_type, parse_client_type(value));
    } else if (option == "addr") {
      wanted.address = as_address(value);
    } else if (option == "laddr") {
      wanted.local_address = as_address(value);
    } else if (option == "user") {
      if (c.env.users()->find(value) == nullptr)
        return fail("ERR No such user '" + std::string(value.substr(0, 128)) + "'");
      wanted.user = value;
    } else if (option == "skipme" && (iequals(value, "yes") || iequals(value, "no"))) {
      wanted.spared = iequals(value, "yes") ? c.client.info.id : 0;
    } else {
      return syntax_error();
    }
  }
  return wanted;
}

/// CLIENT LIST [TYPE type] [ID id ...].
result<client_query> parse_list_filters(const call& c) {
  client_query wanted;
  if (c.args.size() == 4 && iequals(c.args[2], "type")) {
    CREMA_TRY(wanted.of_type, parse_client_type(c.args[3]));
    return wanted;
  }
  if (c.args.size() > 2 && (c.args.size() == 3 || !iequals(c.args[2], "id")))
    return syntax_error();
  for (size_t i = 3; i < c.args.size(); ++i) {
    auto id = protocol::to_integer(c.args[i]);
    if (!id)
      return fail("ERR Invalid client ID");
    wanted.ids.insert(static_cast<uint64_t>(*id));
  }
  return wanted;
}

/// Applies a query at all nodes, and calls `write` with the sum. Later commands wait for it.
template <class Write>
void query_clients(call& c, client_query query, Write write) {
  query.on_sentinel_port = c.client.info.on_sentinel_port;
  auto own = run_query(c.env, query);
  ask_peers(c, {std::move(query)}, [own = std::move(own), write](writer& out, const client_findings& others) {
    write(out, client_findings{own.count + others.count, own.lines + others.lines});
  });
  if (c.asked)
    c.requests.in_flight().raise_barrier();
}

/// Accepts ON or OFF.
result<void> take_switch(call& c) {
  if (!iequals(c.args[2], "on") && !iequals(c.args[2], "off"))
    return syntax_error();
  c.reply.ok();
  return {};
}

/// Older members store each key of a crdt bucket as one record, which must stay small.
result<void> client_no_limit(call& c) {
  if (!c.env.facts().all_speak(first_with_periods))
    return commands::unfinished_upgrade(c.spec.name);
  CREMA_CHECK(take_switch(c));
  c.client.ignores_limit = iequals(c.args[2], "on");
  return {};
}

result<void> client_no_touch(call& c) {
  CREMA_CHECK(take_switch(c));
  c.client.info.no_touch = iequals(c.args[2], "on");
  c.client.publish();
  return {};
}

void client_id(call& c) { c.reply.integer(static_cast<int64_t>(c.client.info.id)); }

void client_getname(call& c) { c.client.info.name.empty() ? c.reply.null() : c.reply.bulk(c.client.info.name); }

result<void> client_setname(call& c) {
  CREMA_CHECK(check_client_name(c.args[2]));
  c.client.info.name = c.args[2];
  c.client.publish();
  c.reply.ok();
  return {};
}

result<void> client_setinfo(call& c) {
  auto attribute = to_lower(c.args[2].substr(0, 16));
  if (attribute != "lib-name" && attribute != "lib-ver")
    return fail("ERR Unrecognized option '" + std::string(c.args[2].substr(0, 128)) + "'");
  if (!printable(c.args[3]))
    return fail("ERR " + attribute + " cannot contain spaces, newlines or special characters.");
  (attribute == "lib-name" ? c.client.info.library : c.client.info.library_version) = c.args[3];
  c.client.publish();
  c.reply.ok();
  return {};
}

void client_describe(call& c) { c.reply.verbatim(client_line({c.client.info, c.client.activity()}, c.env)); }

result<void> client_show(call& c) {
  CREMA_TRY(auto wanted, parse_list_filters(c));
  c.client.show_activity();
  query_clients(c, std::move(wanted), [](writer& out, const client_findings& all) { out.verbatim(all.lines); });
  return {};
}

result<void> client_kill(call& c) {
  auto is_old_form = c.args.size() == 3;
  client_query wanted{client_action::kill};
  if (is_old_form) {
    wanted.address = as_address(c.args[2]);
  } else {
    CREMA_TRY(wanted, parse_kill_filters(c));
  }
  wanted.on_sentinel_port = c.client.info.on_sentinel_port;
  auto ends_itself = wanted.selects(c.client.info, c.env.now_ms()); // The caller is closed after the reply.
  c.client.closing = c.client.closing || ends_itself;
  wanted.spared = c.client.info.id;
  query_clients(c, std::move(wanted), [=](writer& out, const client_findings& others) {
    auto count = others.count + (ends_itself ? 1 : 0);
    if (!is_old_form)
      return out.integer(static_cast<int64_t>(count));
    count > 0 ? out.ok() : out.error("ERR No such client");
  });
  return {};
}

result<void> client_reply_mode(call& c) {
  auto& mode = c.client.replies;
  if (iequals(c.args[2], "on")) {
    mode = reply_mode::on;
    c.reply.ok();
  } else if (iequals(c.args[2], "off")) {
    mode = reply_mode::off;
  } else if (iequals(c.args[2], "skip")) {
    mode = mode == reply_mode::off ? mode : reply_mode::skip_next;
  } else {
    return syntax_error();
  }
  return {};
}

result<void> client_unblock(call& c) {
  if (c.args.size() > 4)
    return syntax_error();
  auto with_error = c.args.size() == 4 && iequals(c.args[3], "error");
  if (c.args.size() == 4 && !with_error && !iequals(c.args[3], "timeout"))
    return fail("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  CREMA_TRY(auto id, parse_integer(c.args[2]));
  query_clients(c,
                {with_error ? client_action::unblock_with_error : client_action::unblock, {static_cast<uint64_t>(id)}},
                [](writer& out, const client_findings& all) { out.integer(static_cast<int64_t>(all.count)); });
  return {};
}

void pause_all_nodes(call& c, client_action what, uint64_t ms) {
  client_query query{what};
  query.pause_ms = ms;
  query.spared = c.client.info.id; // Its own EXEC may be in flight.
  ask_peers(c, {std::move(query)}, [](writer& out, const client_findings&) { out.ok(); });
}

result<void> client_begin_pause(call& c) {
  if (c.args.size() > 4)
    return fail("ERR unknown subcommand or wrong number of arguments for '" + std::string{c.args[1]} +
                "'. Try CLIENT HELP.");
  auto writes_only = c.args.size() == 4 && iequals(c.args[3], "write");
  if (c.args.size() == 4 && !writes_only && !iequals(c.args[3], "all"))
    return fail("ERR CLIENT PAUSE mode must be WRITE or ALL");
  auto ms = protocol::to_integer(c.args[2]);
  if (!ms)
    return fail("ERR timeout is not an integer or out of range");
  if (*ms < 0)
    return fail("ERR timeout is negative");
  if (!c.env.facts().all_speak(first_with_client_pauses))
    return commands::unfinished_upgrade(c.spec.name);
  pause_all_nodes(c, writes_only ? client_action::pause_writes : client_action::pause_all, static_cast<uint64_t>(*ms));
  return {};
}

void client_unpause(call& c) { pause_all_nodes(c, client_action::unpause, 0); }

} // namespace

result<void> check_client_name(std::string_view name) {
  if (!printable(name))
    return fail("ERR Client names cannot contain spaces, newlines or special characters.");
  return {};
}

void add_client_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("connection", "", {
    {"client", -2, for_operators | container, {}, {}, "2.4.0", "Inspect and manage client connections"},
  });
  table.add("connection", "connection", {
    {"client|getname", 2, noscript | any_time | at_exec | for_operators, {}, client_getname, "2.6.9",
     "Return the connection's name"},
    {"client|help", 2, any_time | at_exec | for_operators, {}, run_help, "5.0.0", "List the subcommands"},
    {"client|id", 2, noscript | any_time | at_exec | for_operators, {}, client_id, "5.0.0",
     "Return the connection's ID, which is unique in the cluster"},
    {"client|info", 2, noscript | any_time | at_exec | for_operators, {}, client_describe, "6.2.0",
     "Describe this connection", tip::varies},
    {"client|kill", -3, admin | noscript | any_time | at_exec | for_operators, {}, client_kill, "2.4.0",
     "Close connections at all nodes: ip:port, or [ID id] [ADDR a] [LADDR a] [TYPE t] [USER u] [MAXAGE s] [SKIPME no]"},
    {"client|list", -2, admin | noscript | any_time | at_exec | for_operators, {}, client_show, "2.4.0",
     "List the clients of all nodes [TYPE type | ID id ...]", tip::varies},
    {"client|no-evict", 3, admin | noscript | any_time | at_exec | for_operators, {}, take_switch, "7.0.0",
     "Has no effect: clients are never evicted"},
    {"client|no-limit", 3, admin | noscript | any_time | barrier, {}, client_no_limit, "0.5.0",
     "Let this client grow crdt collections and siblings beyond their limits, as a restore does: ON or OFF"},
    {"client|no-touch", 3, noscript | any_time | at_exec | for_operators | barrier, {}, client_no_touch, "7.2.0",
     "Keep this client's commands, except TOUCH, from counting as uses of keys"},
    {"client|pause", -3, admin | noscript | any_time | at_exec | for_operators | barrier, {}, client_begin_pause,
     "3.0.0", "Hold back the commands of clients at all nodes: milliseconds [WRITE|ALL]"},
    {"client|reply", 3, noscript | any_time | for_operators | sets_up_next, {}, client_reply_mode, "3.2.0",
     "Turn replies ON or OFF, or SKIP the next one"},
    {"client|setinfo", 4, noscript | any_time | at_exec | for_operators, {}, client_setinfo, "7.2.0",
     "Set the LIB-NAME or LIB-VER of the connection", tip::on_all_nodes},
    {"client|setname", 3, noscript | any_time | at_exec | for_operators, {}, client_setname, "2.6.9",
     "Name the connection", tip::on_all_nodes},
    {"client|unblock", -3, admin | noscript | any_time | at_exec | for_operators, {}, client_unblock, "5.0.0",
     "End the blocking command of a client at any node: id [timeout|error]"},
    {"client|unpause", 2, admin | noscript | any_time | at_exec | for_operators | barrier, {}, client_unpause, "6.2.0",
     "End the pause at all nodes"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
