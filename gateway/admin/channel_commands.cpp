// PUBLISH, SUBSCRIBE and their relatives. Messages go to the nodes that have a subscriber, and are not stored. Every
// node knows the subscriptions of the others, so counting them needs no request.
#include "gateway/acl/rights.hpp"
#include "gateway/client/channel_message.hpp"
#include "gateway/dispatch/peer_step.hpp"

namespace crema::gateway::resp {

namespace {

/// A subscription outlasts its command, so rights that were revoked since the command was queued count.
result<void> check_queued_subscription(const call& c) {
  if (c.client.user() == nullptr)
    return fail("NOAUTH Authentication required.");
  if (auto verdict = acl::judge(*c.client.user(), c.spec, c.args, c.client.bucket()); verdict.why != acl::denial::none)
    return fail(acl::in_words(verdict));
  return {};
}

/// A message must not stand inside the reply to EXEC.
void write_undelivered(call& c, writer& out) {
  if (c.in_exec || c.client.info.on_sentinel_port)
    return;
  for (const auto& x : c.requests.port().take_undelivered(c.client.info.id)) {
    if (c.client.subscribed(x->sharded ? subscription::shard : subscription::channel).contains(x->channel))
      write_message(out, *x, nullptr);
    for (const auto& pattern : c.client.subscribed(subscription::pattern))
      if (matches_pattern(*x, pattern).value_or(false))
        write_message(out, *x, &pattern);
  }
}

/// Each name has a reply of its own. The replies leave when the other nodes know the change.
template <subscription Kind, bool On>
result<void> change_subscriptions(call& c) {
  if (On && c.in_exec)
    CREMA_CHECK(check_queued_subscription(c));
  std::vector<std::string> names{c.args.begin() + 1, c.args.end()};
  if (names.empty())
    names.assign(c.client.subscribed(Kind).begin(), c.client.subscribed(Kind).end());
  std::string replies;
  writer out{replies, c.reply.resp3()};
  write_undelivered(c, out);
  auto confirm = [&](const std::string* name) {
    const auto& info = c.client.info;
    out.push(3);
    out.bulk(c.spec.name);
    name != nullptr ? out.bulk(*name) : out.null();
    out.integer(
        static_cast<int64_t>(Kind == subscription::shard ? info.shard_channels : info.channels + info.patterns));
  };
  for (const auto& name : names) {
    c.client.subscribe(Kind, name, On);
    confirm(&name);
  }
  if (names.empty())
    confirm(nullptr);
  c.pushes = true;
  c.env.peers.share_subscribers();
  ask_peers(c, {}, [replies = std::move(replies)](writer& to, const client_findings&) { to.raw(replies); });
  return {};
}

template <bool Sharded>
result<void> run_publish(call& c) {
  CREMA_CHECK(check_value(c.args[2]));
  auto receivers = c.env.channels.receivers(c.args[1], Sharded);
  if (receivers.what == commands::reply::kind::error)
    return fail(std::move(receivers.text));
  c.reply.integer(receivers.number);
  c.requests.port().send_to_channel(std::string{c.args[1]}, std::string{c.args[2]}, Sharded);
  return {};
}

void run_pubsub(call& c) { write_reply(c.reply, c.env.channels.describe(c.args)); }

} // namespace

void add_channel_commands(command_table& table) {
  using namespace commands::row_terms;
  constexpr auto publishes = pubsub | any_time | fast | barrier | deferrable | ends_work | first_is_channel | at_exec;
  constexpr auto subscribes = pubsub | noscript | any_time | while_subscribed | at_exec;
  constexpr auto inspects = pubsub | any_time | at_exec | for_operators;
  // clang-format off
  table.add("pubsub", "", {
    {"publish", 3, publishes, {}, run_publish<false>, "2.0.0", "Send a message to the subscribers of a channel"},
    {"spublish", 3, publishes, key(1, not_key), run_publish<true>, "7.0.0",
     "Send a message to the subscribers of a sharded channel"},
    {"subscribe", -2, subscribes | names_channels, {}, change_subscriptions<subscription::channel, true>, "2.0.0",
     "Subscribe to channels"},
    {"psubscribe", -2, subscribes | names_patterns, {}, change_subscriptions<subscription::pattern, true>, "2.0.0",
     "Subscribe to the channels that match patterns"},
    {"ssubscribe", -2, subscribes | names_channels, keys_from(1, not_key),
     change_subscriptions<subscription::shard, true>, "7.0.0", "Subscribe to sharded channels"},
    {"unsubscribe", -1, subscribes, {}, change_subscriptions<subscription::channel, false>, "2.0.0",
     "Unsubscribe from channels"},
    {"punsubscribe", -1, subscribes, {}, change_subscriptions<subscription::pattern, false>, "2.0.0",
     "Unsubscribe from patterns"},
    {"sunsubscribe", -1, subscribes, keys_from(1, not_key), change_subscriptions<subscription::shard, false>, "7.0.0",
     "Unsubscribe from sharded channels"},
    {"pubsub", -2, for_operators | container, {}, {}, "2.8.0", "Inspect the subscriptions in the cluster"},
    {"pubsub|channels", -2, inspects, {}, run_pubsub, "2.8.0", "List the channels that have subscribers [pattern]"},
    {"pubsub|help", 2, any_time | at_exec | for_operators, {}, run_help, "6.2.0", "List the subcommands"},
    {"pubsub|numpat", 2, inspects, {}, run_pubsub, "2.8.0", "Count the subscribed patterns"},
    {"pubsub|numsub", -2, inspects, {}, run_pubsub, "2.8.0", "Count the subscribers of channels"},
    {"pubsub|shardchannels", -2, inspects, {}, run_pubsub, "7.0.0",
     "List the sharded channels that have subscribers [pattern]"},
    {"pubsub|shardnumsub", -2, inspects, {}, run_pubsub, "7.0.0", "Count the subscribers of sharded channels"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
