#include "gateway/dispatch/call.hpp"

#include "gateway/client/route.hpp"
#include "gateway/dispatch/actions.hpp"
#include "gateway/dispatch/listing.hpp"

namespace crema::gateway::resp {

namespace {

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

void completion::write_steps(reply_steps steps) {
  if (!steps.write_next(out.out()))
    command.rest = std::make_unique<reply_steps>(std::move(steps));
}

void completion::write_encoded() {
  if (text().size() <= reply_steps::step_bytes / 4) // Small items grow in translation.
    return write_encoded_reply(out, text());
  auto encoded = std::make_shared<const std::string>(std::move(reply.values.front().value));
  reply_steps steps;
  add_encoded_replies(steps, out.resp3(), encoded, *encoded);
  write_steps(std::move(steps));
}

result<void> run_locally(call& c) {
  commands::stored_keys none;
  commands::keyspace_options options;
  options.for_subscriber = c.client.subscriptions() > 0 && !c.reply.resp3();
  commands::keyspace keys{none, c.env.now_ms(), options};
  CREMA_TRY(auto answer, (*c.spec.run.data)({c.args.begin(), c.args.end()}, keys));
  write_reply(c.reply, answer);
  return {};
}

void execute(call& c) {
  auto start = c.reply.out().size();
  if (auto done = run_handler(c); !done)
    c.reply.error(done.error().text);
  else if (!c.spec.takes_keys())
    record_action(c, c.asked ? std::string_view{} : std::string_view{c.reply.out()}.substr(start));
}

unexpected unknown_subcommand(const call& c) {
  return fail("ERR unknown subcommand '" + std::string(c.args[1].substr(0, 128)) + "'." +
              (c.spec.has(flag::container) ? " Try " + to_upper(c.spec.name) + " HELP." : ""));
}

void run_help(call& c) {
  auto all = subcommands_of(find_command(c.args.front()));
  c.reply.array(all.size());
  for (const auto* x : all)
    c.reply.simple(x->help_line());
}

} // namespace crema::gateway::resp
