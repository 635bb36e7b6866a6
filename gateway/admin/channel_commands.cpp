// PUBLISH, SUBSCRIBE and their like: messages to whoever listens, at any node. Nobody keeps them.
#include "gateway/dispatch/requester.hpp"

namespace crema::gateway::resp {

namespace {

/// Each channel has a reply of its own.
void write_change(call& c, const std::string* name) {
  c.reply.push(3);
  c.reply.bulk(c.spec.name);
  name != nullptr ? c.reply.bulk(*name) : c.reply.null();
  c.reply.integer(static_cast<int64_t>(c.client.subscriptions()));
}

template <bool Patterns>
void run_subscribe(call& c) {
  for (auto argument = c.args.begin() + 1; argument != c.args.end(); ++argument) {
    std::string name{*argument};
    c.client.subscribe(name, Patterns, true);
    write_change(c, &name);
  }
}

template <bool Patterns>
void run_unsubscribe(call& c) {
  std::vector<std::string> names{c.args.begin() + 1, c.args.end()};
  if (names.empty()) {
    const auto& all = c.client.subscribed(Patterns);
    names = {all.begin(), all.end()};
    if (names.empty())
      return write_change(c, nullptr);
  }
  for (const auto& name : names) {
    c.client.subscribe(name, Patterns, false);
    write_change(c, &name);
  }
}

result<void> run_publish(call& c) {
  CREMA_CHECK(check_value(c.args[2]));
  c.reply.integer(static_cast<int64_t>(c.env.channels.receivers(c.args[1])));
  c.requests.port().send_to_channel(std::string{c.args[1]}, std::string{c.args[2]});
  return {};
}

result<void> pubsub_channels(call& c) {
  if (c.args.size() > 3)
    return wrong_arity(c.spec.name);
  auto names = c.env.channels.channels(c.args.size() == 3 ? c.args[2] : "*");
  c.reply.array(names.size());
  for (const auto& name : names)
    c.reply.bulk(name);
  return {};
}

void pubsub_numpat(call& c) { c.reply.integer(static_cast<int64_t>(c.env.channels.patterns())); }

void pubsub_numsub(call& c) {
  c.reply.array(2 * (c.args.size() - 2));
  for (auto name = c.args.begin() + 2; name != c.args.end(); ++name) {
    c.reply.bulk(*name);
    c.reply.integer(static_cast<int64_t>(c.env.channels.subscribers(*name)));
  }
}

} // namespace

void add_channel_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("pubsub", "", {
    {"publish", 3, pubsub | any_time | fast | barrier | ends_work | first_is_channel | at_exec, {}, run_publish,
     "2.0.0", "Send a message to the subscribers of a channel"},
    {"subscribe", -2, pubsub | noscript | any_time | while_subscribed | names_channels, {}, run_subscribe<false>,
     "2.0.0", "Subscribe to channels"},
    {"psubscribe", -2, pubsub | noscript | any_time | while_subscribed | names_patterns, {}, run_subscribe<true>,
     "2.0.0", "Subscribe to the channels that match patterns"},
    {"unsubscribe", -1, pubsub | noscript | any_time | while_subscribed, {}, run_unsubscribe<false>, "2.0.0",
     "Unsubscribe from channels"},
    {"punsubscribe", -1, pubsub | noscript | any_time | while_subscribed, {}, run_unsubscribe<true>, "2.0.0",
     "Unsubscribe from patterns"},
    {"pubsub", -2, for_operators | container, {}, {}, "2.8.0", "Inspect the subscriptions on this node"},
    {"pubsub|channels", -2, pubsub | any_time | at_exec | for_operators, {}, pubsub_channels, "2.8.0",
     "List the channels that have subscribers [pattern]"},
    {"pubsub|help", 2, any_time | at_exec | for_operators, {}, run_help, "6.2.0", "List the subcommands"},
    {"pubsub|numpat", 2, pubsub | any_time | at_exec | for_operators, {}, pubsub_numpat, "2.8.0",
     "Count the subscribed patterns"},
    {"pubsub|numsub", -2, pubsub | any_time | at_exec | for_operators, {}, pubsub_numsub, "2.8.0",
     "Count the subscribers of channels"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
