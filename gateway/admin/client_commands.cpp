// CLIENT: this connection, and the others of this node.
#include "base/whole_number.hpp"
#include "gateway/admin/shared.hpp"
#include "gateway/dispatch/requester.hpp"

#include <algorithm>
#include <optional>
#include <vector>

namespace crema::gateway::resp {

namespace {

using client = client_list::client;

// Names are shown in CLIENT LIST, one client a line and one field a word.
bool printable(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char x) { return x > ' ' && x <= '~'; });
}

result<void> check_type(std::string_view type) {
  constexpr std::string_view types[] = {"normal", "master", "replica", "slave", "pubsub"};
  if (std::any_of(std::begin(types), std::end(types), [&](auto x) { return iequals(type, x); }))
    return {};
  return fail("ERR Unknown client type '" + std::string(type.substr(0, 128)) + "'");
}

/// Of CLIENT KILL.
struct choice {
  std::optional<uint64_t> id;
  std::string_view address, local_address;
  bool nobody = false; ///< A type of client that there is not.
  bool skip_me = true;

  bool fits(const client_info& x, uint64_t me) const {
    return !nobody && (!id || *id == x.id) && (address.empty() || address == x.address) &&
           (local_address.empty() || local_address == x.local_address) && !(skip_me && x.id == me);
  }
};

result<choice> parse_choice(const call& c) {
  choice wanted;
  for (size_t i = 2; i < c.args.size(); i += 2) {
    if (i + 1 == c.args.size())
      return syntax_error();
    auto option = to_lower(c.args[i].substr(0, 16));
    auto value = c.args[i + 1];
    if (option == "id") {
      auto id = protocol::to_integer(value);
      if (!id || *id < 1)
        return fail("ERR client-id should be greater than 0");
      wanted.id = static_cast<uint64_t>(*id);
    } else if (option == "type") {
      CREMA_CHECK(check_type(value));
      wanted.nobody = wanted.nobody || !iequals(value, "normal");
    } else if (option == "addr") {
      wanted.address = value;
    } else if (option == "laddr") {
      wanted.local_address = value;
    } else if (option == "user") {
      if (value != "default")
        return fail("ERR No such user '" + std::string(value.substr(0, 128)) + "'");
    } else if (option == "skipme" && (iequals(value, "yes") || iequals(value, "no"))) {
      wanted.skip_me = iequals(value, "yes");
    } else {
      return syntax_error();
    }
  }
  return wanted;
}

/// @returns how many.
size_t close_those(call& c, const choice& wanted) {
  auto me = c.client.info.id;
  std::vector<uint64_t> ids;
  for (const auto& x : c.env.clients.all())
    if (wanted.fits(x.info, me))
      ids.push_back(x.info.id);
  auto count = ids.size();
  if (auto own = std::find(ids.begin(), ids.end(), me); own != ids.end()) {
    ids.erase(own);
    c.client.closing = true;
  }
  c.env.clients.kill(ids);
  if (!ids.empty())
    c.env.close_clients(ids);
  return count;
}

/// CLIENT LIST [TYPE type] [ID id ...].
result<void> choose_clients(const call& c, std::vector<client>& all) {
  if (c.args.size() == 2)
    return {};
  if (c.args.size() == 4 && iequals(c.args[2], "type")) {
    CREMA_CHECK(check_type(c.args[3]));
    if (!iequals(c.args[3], "normal")) // There are no others.
      all.clear();
    return {};
  }
  if (c.args.size() == 3 || !iequals(c.args[2], "id"))
    return syntax_error();
  std::vector<uint64_t> ids;
  for (size_t i = 3; i < c.args.size(); ++i) {
    auto id = protocol::to_integer(c.args[i]);
    if (!id)
      return fail("ERR Invalid client ID");
    ids.push_back(static_cast<uint64_t>(*id));
  }
  auto unwanted = [&](const auto& x) { return std::find(ids.begin(), ids.end(), x.info.id) == ids.end(); };
  all.erase(std::remove_if(all.begin(), all.end(), unwanted), all.end());
  return {};
}

/// Accepts ON or OFF for a setting that changes nothing here.
result<void> take_switch(call& c) {
  if (!iequals(c.args[2], "on") && !iequals(c.args[2], "off"))
    return syntax_error();
  c.reply.ok();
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
  c.client.show_activity();
  auto all = c.env.clients.all();
  CREMA_CHECK(choose_clients(c, all));
  std::string lines;
  for (const auto& x : all)
    lines += client_line(x, c.env);
  c.reply.verbatim(lines);
  return {};
}

result<void> client_kill(call& c) {
  choice wanted;
  if (c.args.size() == 3) { // The old form.
    wanted.address = c.args[2];
    wanted.skip_me = false;
    if (close_those(c, wanted) == 0)
      return fail("ERR No such client");
    {
      c.reply.ok();
      return {};
    }
  }
  CREMA_TRY(wanted, parse_choice(c));
  c.reply.integer(static_cast<int64_t>(close_those(c, wanted)));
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

void client_tracking(call& c) {
  iequals(c.args[2], "off") ? c.reply.ok() : c.reply.error("ERR client tracking is not available");
}

void client_trackinginfo(call& c) {
  c.reply.map(3);
  c.reply.bulk("flags");
  c.reply.set(1);
  c.reply.bulk("off");
  c.reply.bulk("redirect");
  c.reply.integer(-1);
  c.reply.bulk("prefixes");
  c.reply.array(0);
}

void client_getredir(call& c) { c.reply.integer(-1); }

result<void> client_unblock(call& c) {
  if (c.args.size() > 4)
    return syntax_error();
  auto with_error = c.args.size() == 4 && iequals(c.args[3], "error");
  if (c.args.size() == 4 && !with_error && !iequals(c.args[3], "timeout"))
    return fail("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  CREMA_TRY(auto id, parse_integer(c.args[2]));
  auto is_blocked = c.env.clients.is_blocked(static_cast<uint64_t>(id));
  if (is_blocked)
    c.env.unblock_client(static_cast<uint64_t>(id),
                         with_error ? commands::reply::error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
                                    : commands::reply::nil_array());
  c.reply.integer(is_blocked ? 1 : 0);
  return {};
}

void client_unpause(call& c) { c.reply.ok(); }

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
    {"client|getredir", 2, noscript | any_time | at_exec | for_operators, {}, client_getredir, "6.0.0",
     "Return -1: there is no client tracking"},
    {"client|help", 2, any_time | at_exec | for_operators, {}, run_help, "5.0.0", "List the subcommands"},
    {"client|id", 2, noscript | any_time | at_exec | for_operators, {}, client_id, "5.0.0",
     "Return the connection's ID"},
    {"client|info", 2, noscript | any_time | at_exec | for_operators, {}, client_describe, "6.2.0",
     "Describe this connection", tip::varies},
    {"client|kill", -3, admin | noscript | any_time | for_operators, {}, client_kill, "2.4.0",
     "Close connections: ip:port, or [ID id] [ADDR a] [LADDR a] [TYPE t] [USER u] [SKIPME yes|no]"},
    {"client|list", -2, admin | noscript | any_time | at_exec | for_operators, {}, client_show, "2.4.0",
     "List the clients of this node [TYPE type | ID id ...]", tip::varies},
    {"client|no-evict", 3, admin | noscript | any_time | at_exec | for_operators, {}, take_switch, "7.0.0",
     "Has no effect: clients are never evicted"},
    {"client|no-touch", 3, noscript | any_time | at_exec | for_operators, {}, take_switch, "7.2.0",
     "Has no effect: reads do not change keys"},
    {"client|reply", 3, noscript | any_time | for_operators, {}, client_reply_mode, "3.2.0",
     "Turn replies ON or OFF, or SKIP the next one"},
    {"client|setinfo", 4, noscript | any_time | at_exec | for_operators, {}, client_setinfo, "7.2.0",
     "Set the LIB-NAME or LIB-VER of the connection"},
    {"client|setname", 3, noscript | any_time | at_exec | for_operators, {}, client_setname, "2.6.9",
     "Name the connection"},
    {"client|tracking", -3, noscript | any_time | at_exec | for_operators, {}, client_tracking, "6.0.0",
     "Accept only OFF: there is no client tracking"},
    {"client|trackinginfo", 2, noscript | any_time | at_exec | for_operators, {}, client_trackinginfo, "6.2.0",
     "Return that tracking is off"},
    {"client|unblock", -3, admin | noscript | any_time | at_exec | for_operators, {}, client_unblock, "5.0.0",
     "End the blocking command of a client of this node: id [timeout|error]"},
    {"client|unpause", 2, admin | noscript | any_time | at_exec | for_operators, {}, client_unpause, "6.2.0",
     "Has no effect: clients are never paused"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
