// Commands about the connection itself.
#include "base/whole_number.hpp"
#include "commands/redis_version.hpp"
#include "gateway/acl/passwords.hpp"
#include "gateway/acl/rights.hpp"
#include "gateway/admin/shared.hpp"
#include "gateway/client/route.hpp"
#include "gateway/dispatch/requester.hpp"
#include "gateway/dispatch/transactions.hpp"

#include <algorithm>
#include <optional>

namespace crema::gateway::resp {

namespace {

using welcome_fn = std::function<void(client_state& client, writer& out)>;

/// @param who null if the login has failed.
void end_login(client_state& client, writer& out, const std::string& name, acl::user_ptr who,
               const welcome_fn& welcome) {
  if (who == nullptr) {
    client.note_denied("auth", "auth", name);
    return out.error("WRONGPASS invalid username-password pair or user is disabled.");
  }
  client.log_in(std::move(who));
  welcome(client, out);
}

/// `welcome` writes the reply if the password is right. Later commands wait until that is known.
void log_in(call& c, const std::string& name, std::string_view password, const welcome_fn& welcome) {
  auto who = c.env.users()->find(name);
  if (who == nullptr || !who->enabled)
    return end_login(c.client, c.reply, name, nullptr, welcome);
  auto digest = acl::digest_of(password);
  if (c.env.passwords.admits(who.get(), digest))
    return end_login(c.client, c.reply, name, std::move(who), welcome);
  c.requests.ask(c, password_check{who, digest}, on_success([who, digest, welcome](completion& done) {
                   auto& env = done.client.env;
                   auto now = env.users()->find(who->name); // The user may have changed during the check.
                   auto is_right = now == who ? done.reply.count == 1 : env.passwords.admits(now.get(), digest);
                   end_login(done.client, done.out, who->name, is_right ? now : nullptr, welcome);
                 }));
  c.requests.in_flight().raise_barrier();
}

void run_quit(call& c) {
  c.reply.ok();
  c.client.closing = true;
}

void run_reset(call& c) {
  c.client.multi.clear();
  c.client.replies = reply_mode::on;
  c.client.stop_listening();
  c.client.info.name.clear();
  c.client.info.resp3 = c.client.info.no_touch = c.client.ignores_limit = false;
  c.client.session.seen() = {};
  c.client.read_from.reset();
  c.client.quorums.reset();
  c.client.log_out();
  c.client.select(c.env.view().starting_bucket());
  c.reply.simple("RESET");
}

result<void> run_auth(call& c) {
  if (c.args.size() > 3)
    return syntax_error();
  auto name = c.args.size() == 3 ? c.args[1] : acl::user_table::default_name;
  if (c.args.size() == 2 && c.env.users()->find(name)->needs_no_password)
    return fail("ERR AUTH <password> called without any password configured for the default user. Are you "
                "sure your configuration is correct?");
  log_in(c, std::string{name}, c.args.back(), [](auto&, writer& out) { out.ok(); });
  return {};
}

void say_hello(client_state& client, writer& out, bool resp3) {
  client.info.resp3 = resp3;
  client.publish();
  out = writer(out.out(), resp3);
  auto is_sentinel = client.info.on_sentinel_port;
  out.map(is_sentinel ? 6 : 7);
  out.bulk("server");
  out.bulk("crema");
  out.bulk("version");
  out.bulk(commands::redis_version); // Clients choose their commands by it.
  out.bulk("proto");
  out.integer(resp3 ? 3 : 2);
  out.bulk("id");
  out.integer(static_cast<int64_t>(client.info.id));
  out.bulk("mode");
  out.bulk(is_sentinel ? "sentinel" : "standalone");
  if (!is_sentinel) {
    out.bulk("role");
    out.bulk("master");
  }
  out.bulk("modules");
  out.array(0);
}

result<void> run_hello(call& c) {
  bool resp3 = c.client.info.resp3;
  if (c.args.size() > 1) {
    if (!protocol::to_integer(c.args[1]))
      return fail("ERR Protocol version is not an integer or out of range");
    if (c.args[1] != "2" && c.args[1] != "3")
      return fail("NOPROTO unsupported protocol version");
    resp3 = c.args[1] == "3";
  }
  std::optional<std::string> name; // Set when all else has been understood.
  size_t login = 0;                // Where the user is named.
  for (size_t i = 2; i < c.args.size(); ++i) {
    auto left = c.args.size() - i - 1;
    if (iequals(c.args[i], "auth") && left >= 2) {
      login = i + 1;
      i += 2;
      continue;
    }
    if (!iequals(c.args[i], "setname") || left < 1)
      return fail("ERR Syntax error in HELLO option '" + std::string(c.args[i].substr(0, 128)) + "'");
    name = c.args[++i];
    CREMA_CHECK(check_client_name(*name));
  }
  auto welcome = [name, resp3](client_state& client, writer& out) {
    client.info.name = name.value_or(client.info.name);
    say_hello(client, out, resp3);
  };
  if (login == 0 && c.client.user() == nullptr && !c.client.info.on_sentinel_port)
    return fail("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH "
                "<user> <pass> option can be used to authenticate the client and select the RESP protocol "
                "version at the same time");
  login > 0 ? log_in(c, std::string{c.args[login]}, c.args[login + 1], welcome) : welcome(c.client, c.reply);
  return {};
}

result<void> run_select(call& c) {
  const auto* bucket = c.env.view().find_bucket(c.args[1]);
  if (c.client.multi.open && bucket != nullptr && bucket->id == c.client.bucket().id)
    return queue_locally(c);
  if (c.client.multi.open)
    return fail("ERR SELECT of another db cannot be a part of a transaction: send it before MULTI or after EXEC");
  auto is_allowed = bucket != nullptr && acl::may_use_bucket(*c.client.user(), *bucket);
  if (!is_allowed && c.client.in_dump_guard) // The keys that follow must not go to the wrong bucket.
    c.client.closing = true;
  if (bucket != nullptr && !is_allowed) {
    c.client.note_denied("bucket", bucket->name, c.client.user()->name);
    return fail(acl::in_words({acl::denial::bucket, bucket->name}));
  }
  if (bucket != nullptr && c.client.tracking.on && !route_of(*bucket).is_atomic())
    return fail("ERR CLIENT TRACKING needs a strong bucket, and this is none: send CLIENT TRACKING OFF first");
  if (bucket != nullptr) {
    c.client.select(*bucket, c.args[1] != bucket->name);
    c.reply.ok();
    return {};
  }
  auto digit = [](char x) { return x >= '0' && x <= '9'; };
  if (std::all_of(c.args[1].begin(), c.args[1].end(), digit) && !c.args[1].empty())
    return fail("ERR DB index is out of range");
  c.reply.error("ERR no such bucket '" + std::string(c.args[1].substr(0, 128)) + "'");
  return {};
}

} // namespace

void add_connection_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("connection", "connection", {
    {"auth", -2, noscript | any_time | fast | no_auth | allow_busy | has_secrets | served_when_drained, {}, run_auth,
     "1.0.0", "Log in: AUTH [user] password"},
    {"hello", -1, noscript | any_time | fast | no_auth | allow_busy | has_secrets, {}, run_hello, "6.0.0",
     "Choose the protocol version"},
    {"quit", -1, noscript | any_time | fast | no_auth | allow_busy | controls_transaction | while_subscribed, {},
     run_quit, "1.0.0", "Close the connection"},
    {"reset", 1, noscript | any_time | fast | no_auth | allow_busy | controls_transaction | while_subscribed, {},
     run_reset, "6.2.0", "Reset the connection"},
    {"select", 2, any_time | fast | queues_itself | sets_up_next, {}, run_select, "1.0.0",
     "Choose a bucket by name or db"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
