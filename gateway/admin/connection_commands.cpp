// Commands about the connection itself.
#include "base/whole_number.hpp"
#include "gateway/acl/rights.hpp"
#include "gateway/resp/commands.hpp"

#include <algorithm>
#include <optional>

namespace crema::gateway::resp {

void run_ping(call& c) {
  if (c.args.size() > 2)
    return wrong_arity(c, c.spec.name);
  if (c.self.subscriptions() > 0 && !c.self.resp3()) {
    c.reply.array(2);
    c.reply.bulk("pong");
    return c.reply.bulk(c.args.size() == 2 ? c.args[1] : "");
  }
  c.args.size() == 2 ? c.reply.bulk(c.args[1]) : c.reply.simple("PONG");
}

void run_echo(call& c) { c.reply.bulk(c.args[1]); }

void run_quit(call& c) {
  c.reply.ok();
  c.self.close_after_reply();
}

void run_reset(call& c) {
  c.self.set_multi_refused(false);
  c.self.current_transaction().clear();
  c.self.set_replies(conversation::replies::on);
  c.self.watch_commands(false);
  c.self.listen_no_more();
  set_name(c.self, "");
  c.self.set_resp3(false);
  c.self.session().seen() = {};
  c.self.log_out();
  c.self.select(c.self.env().view().default_bucket());
  c.reply.simple("RESET");
}

void run_auth(call& c) {
  if (c.args.size() > 3)
    return syntax_error(c);
  auto name = c.args.size() == 3 ? c.args[1] : acl::user_table::default_name;
  if (c.args.size() == 2 && c.self.env().view().users->find(name)->needs_no_password)
    return c.reply.error("ERR AUTH <password> called without any password configured for the default user. Are you "
                         "sure your configuration is correct?");
  c.self.log_in(c.reply, name, c.args.back(), [](auto&, writer& out) { out.ok(); });
}

namespace {

void say_hello(conversation& self, writer& out, bool resp3) {
  self.set_resp3(resp3);
  out = writer(out.out(), resp3);
  out.map(7);
  out.bulk("server");
  out.bulk("crema");
  out.bulk("version");
  out.bulk(self.env().opts().version);
  out.bulk("proto");
  out.integer(resp3 ? 3 : 2);
  out.bulk("id");
  out.integer(static_cast<int64_t>(self.info().id));
  out.bulk("mode");
  out.bulk("standalone");
  out.bulk("role");
  out.bulk("master");
  out.bulk("modules");
  out.array(0);
}

} // namespace

void run_hello(call& c) {
  bool resp3 = c.self.resp3();
  if (c.args.size() > 1) {
    if (!protocol::to_integer(c.args[1]))
      return c.reply.error("ERR Protocol version is not an integer or out of range");
    if (c.args[1] != "2" && c.args[1] != "3")
      return c.reply.error("NOPROTO unsupported protocol version");
    resp3 = c.args[1] == "3";
  }
  std::optional<std::string> name; // Set when all else has been understood.
  size_t login = 0;                // Where the user is named.
  for (size_t i = 2; i < c.args.size(); ++i) {
    auto left = c.args.size() - i - 1;
    if (same_word(c.args[i], "auth") && left >= 2) {
      login = i + 1;
      i += 2;
      continue;
    }
    if (!same_word(c.args[i], "setname") || left < 1)
      return c.reply.error("ERR Syntax error in HELLO option '" + std::string(c.args[i].substr(0, 128)) + "'");
    name = c.args[++i];
    if (!check_name(c, *name))
      return;
  }
  auto welcome = [name, resp3](conversation& self, writer& out) {
    if (name)
      set_name(self, *name);
    say_hello(self, out, resp3);
  };
  if (login > 0)
    return c.self.log_in(c.reply, c.args[login], c.args[login + 1], welcome);
  if (c.self.user() == nullptr)
    return c.reply.error("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH "
                         "<user> <pass> option can be used to authenticate the client and select the RESP protocol "
                         "version at the same time");
  welcome(c.self, c.reply);
}

void run_select(call& c) {
  const auto* bucket = c.self.env().view().find_bucket(c.args[1]);
  if (bucket != nullptr && c.self.user() != nullptr && !acl::may_use_bucket(*c.self.user(), bucket->name)) {
    c.self.note_denied("bucket", bucket->name, c.self.user()->name);
    return c.reply.error(acl::in_words({acl::denial::bucket, bucket->name}));
  }
  if (bucket != nullptr) {
    c.self.select(*bucket, c.args[1] != bucket->name);
    return c.reply.ok();
  }
  auto digit = [](char x) { return x >= '0' && x <= '9'; };
  if (std::all_of(c.args[1].begin(), c.args[1].end(), digit) && !c.args[1].empty())
    return c.reply.error("ERR DB index is out of range");
  c.reply.error("ERR no such bucket '" + std::string(c.args[1].substr(0, 128)) + "'");
}

} // namespace crema::gateway::resp
