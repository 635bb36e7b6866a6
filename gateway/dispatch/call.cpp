#include "gateway/dispatch/call.hpp"

#include "gateway/dispatch/listing.hpp"
#include "gateway/dispatch/route.hpp"

#include <algorithm>

namespace crema::gateway::resp {

namespace {

struct no_keys final : commands::stored_keys {
  std::optional<commands::entry> read(const std::string& /*key*/) override { return std::nullopt; }
};

/// Runs a data command that uses no key. A RESP2 subscriber gets the reply in the shape of a message.
result<void> run_locally(call& c) {
  no_keys none;
  commands::keyspace keys{none, c.env.now_ms()};
  CREMA_TRY(auto answer, (*c.spec.run.data)({c.args.begin(), c.args.end()}, keys));
  if (c.client.subscriptions() > 0 && !c.reply.resp3()) {
    auto payload = answer.what == commands::reply::kind::bulk ? std::move(answer) : commands::reply::bulk("");
    answer = commands::reply::array({commands::reply::bulk("pong"), std::move(payload)});
  }
  write_reply(c.reply, answer);
  return {};
}

result<void> run_handler(call& c) {
  const auto& run = c.spec.run;
  if (run.data != nullptr && c.spec.takes_keys())
    return c.client.via().run(c);
  if (run.data != nullptr)
    return run.data->as_listing != nullptr ? list_keys(c) : run_locally(c);
  if (run.may_fail != nullptr)
    return run.may_fail(c);
  if (run.replies == nullptr)
    return unknown_subcommand(c);
  run.replies(c);
  return {};
}

} // namespace

void execute(call& c) {
  if (auto done = run_handler(c); !done)
    c.reply.error(done.error().text);
}

unexpected unknown_subcommand(const call& c) {
  return fail("ERR unknown subcommand '" + std::string(c.args[1].substr(0, 128)) + "'." +
              (c.spec.has(flag::container) ? " Try " + to_upper(c.spec.name) + " HELP." : ""));
}

void run_help(call& c) {
  auto all = subcommands_of(find_command(c.args.front()));
  c.reply.array(all.size());
  for (const auto* x : all) {
    auto name = to_upper(x->name);
    std::replace(name.begin(), name.end(), '|', ' ');
    c.reply.simple(name + ": " + std::string(x->summary));
  }
}

void write_reply(writer& out, const commands::reply& x) {
  switch (x.what) {
  case commands::reply::kind::nil:
    return out.null();
  case commands::reply::kind::status:
    return out.simple(x.text);
  case commands::reply::kind::error:
    return out.error(x.text);
  case commands::reply::kind::integer:
    return out.integer(x.number);
  case commands::reply::kind::bulk:
    return out.bulk(x.text);
  case commands::reply::kind::real:
    return out.real(x.text);
  case commands::reply::kind::big_number:
    return out.big_number(x.text);
  case commands::reply::kind::verbatim: {
    std::string_view text{x.text};
    return out.verbatim(text.substr(std::min<size_t>(4, text.size())), text.substr(0, 3));
  }
  case commands::reply::kind::published:
    return write_reply(out, x.items.front());
  case commands::reply::kind::array:
    out.array(x.items.size());
    break;
  case commands::reply::kind::set:
    out.set(x.items.size());
    break;
  case commands::reply::kind::map:
    out.map(x.items.size() / 2);
  }
  for (const auto& item : x.items)
    write_reply(out, item);
}

} // namespace crema::gateway::resp
