// A worker passes the messages of channels to those of its connections that have subscribed.
#include "gateway/client/channel_message.hpp"
#include "gateway/resp/client_socket.hpp"
#include "gateway/resp/worker.hpp"

#include <algorithm>
#include <set>

namespace crema::gateway::resp {

void worker::listen(connection& who, subscription kind, const std::string& name, bool on) {
  auto& all = (who.info().on_sentinel_port ? sentinel_listeners_ : listeners_)[kind];
  auto* s = static_cast<client_socket*>(&who);
  auto& listeners = all[name];
  if (on)
    listeners.push_back(s);
  else
    listeners.erase(std::find(listeners.begin(), listeners.end(), s));
  if (listeners.empty())
    all.erase(name);
  has_listeners_ = std::any_of(listeners_.all.begin(), listeners_.all.end(), [](const auto& x) { return !x.empty(); });
}

void worker::send_to_channel(std::string channel, std::string text, bool sharded) {
  env_.hooks.tell_listeners(std::make_shared<const published>(published{channel, text, sharded}));
  auto unsubscribed = env_.channels.unsubscribed_peers(channel, sharded);
  backend_.publish(std::move(channel), std::move(text), sharded, std::move(unsubscribed));
}

void worker::tell_listeners(const std::shared_ptr<const published>& x) {
  if (x->to != published::ports::sentinel && has_listeners_) {
    undelivered_.add(x);
    post([this] { pass_on(*undelivered_.take_first(), listeners_); });
  }
  if (x->to != published::ports::client)
    post([this, x] { pass_on(*x, sentinel_listeners_); });
}

void worker::pass_on(const published& x, const by_subscription<listeners>& to) {
  std::set<client_socket*> told;
  auto tell = [&](const std::vector<client_socket*>& listeners, const std::string* pattern) {
    for (auto* s : listeners) {
      if (s->closing() || undelivered_.is_taken_by(s->info().id))
        continue;
      s->tell([&](writer& out) { write_message(out, x, pattern); });
      told.insert(s);
    }
  };
  const auto& by_name = to[x.sharded ? subscription::shard : subscription::channel];
  if (auto found = by_name.find(x.channel); found != by_name.end())
    tell(found->second, nullptr);
  std::set<client_socket*> dropped; // Their pattern takes too long, and they must not miss a message unnoticed.
  for (const auto& one : to[subscription::pattern]) {
    auto matches = matches_pattern(x, one.first);
    if (!matches)
      dropped.insert(one.second.begin(), one.second.end());
    else if (*matches)
      tell(one.second, &one.first);
  }
  for (auto* s : dropped)
    s->log_drop("one of its patterns takes too long to match");
  told.insert(dropped.begin(), dropped.end());
  for (auto* s : told) {
    s->closing() || dropped.contains(s) ? s->close() : s->pump(); // A subscriber that does not read is not waited for.
    if (s->finished())
      destroy(*s);
  }
}

} // namespace crema::gateway::resp
