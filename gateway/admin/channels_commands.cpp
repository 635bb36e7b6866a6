// PUBLISH, SUBSCRIBE and their like: messages to whoever listens, at any node. Nobody keeps them.
#include "gateway/resp/commands.hpp"

namespace crema::gateway::resp {

namespace {

bool is_about_patterns(const call& c) { return c.spec.name.front() == 'p'; }

/// Each channel has a reply of its own.
void write_change(call& c, const std::string* name) {
  c.reply.push(3);
  c.reply.bulk(c.spec.name);
  name != nullptr ? c.reply.bulk(*name) : c.reply.null();
  c.reply.integer(static_cast<int64_t>(c.self.subscriptions()));
}

} // namespace

void run_subscribe(call& c) {
  for (auto argument = c.args.begin() + 1; argument != c.args.end(); ++argument) {
    std::string name{*argument};
    c.self.listen(name, is_about_patterns(c), true);
    write_change(c, &name);
  }
}

void run_unsubscribe(call& c) {
  std::vector<std::string> names{c.args.begin() + 1, c.args.end()};
  if (names.empty()) {
    const auto& all = c.self.listens_to(is_about_patterns(c));
    names = {all.begin(), all.end()};
    if (names.empty())
      return write_change(c, nullptr);
  }
  for (const auto& name : names) {
    c.self.listen(name, is_about_patterns(c), false);
    write_change(c, &name);
  }
}

void run_publish(call& c) {
  if (!check_value(c, c.args[2]))
    return;
  c.reply.integer(static_cast<int64_t>(c.self.env().channels.receivers(c.args[1])));
  c.self.send_to_channel(std::string{c.args[1]}, std::string{c.args[2]});
}

void pubsub_channels(call& c) {
  if (c.args.size() > 3)
    return wrong_arity(c, c.spec.name);
  auto names = c.self.env().channels.channels(c.args.size() == 3 ? c.args[2] : "*");
  c.reply.array(names.size());
  for (const auto& name : names)
    c.reply.bulk(name);
}

void pubsub_numpat(call& c) { c.reply.integer(static_cast<int64_t>(c.self.env().channels.patterns())); }

void pubsub_numsub(call& c) {
  c.reply.array(2 * (c.args.size() - 2));
  for (auto name = c.args.begin() + 2; name != c.args.end(); ++name) {
    c.reply.bulk(*name);
    c.reply.integer(static_cast<int64_t>(c.self.env().channels.subscribers(*name)));
  }
}

} // namespace crema::gateway::resp
