// Of a worker: messages of channels, to its connections that listen.
#include "base/glob.hpp"
#include "gateway/resp/client_socket.hpp"
#include "gateway/resp/worker.hpp"

#include <algorithm>
#include <set>

namespace crema::gateway::resp {

void worker::listen(connection& who, const std::string& name, bool is_pattern, bool on) {
  auto& all = is_pattern ? patterns_ : channels_;
  auto* s = static_cast<client_socket*>(&who);
  auto& listeners = all[name];
  if (on)
    listeners.push_back(s);
  else
    listeners.erase(std::find(listeners.begin(), listeners.end(), s));
  if (listeners.empty())
    all.erase(name);
  has_listeners_ = !channels_.empty() || !patterns_.empty();
}

void worker::send_to_channel(std::string channel, std::string text) {
  env_.tell_listeners(std::make_shared<const published>(published{channel, text}));
  backend_.publish(std::move(channel), std::move(text));
}

void worker::tell_listeners(const std::shared_ptr<const published>& x) {
  if (has_listeners_)
    post([this, x] { pass_on(*x); });
}

void worker::pass_on(const published& x) {
  std::set<client_socket*> told;
  auto tell = [&](const std::vector<client_socket*>& listeners, const std::string* pattern) {
    for (auto* s : listeners) {
      if (s->closing())
        continue;
      s->tell([&](writer& out) {
        out.push(pattern != nullptr ? 4 : 3);
        out.bulk(pattern != nullptr ? "pmessage" : "message");
        if (pattern != nullptr)
          out.bulk(*pattern);
        out.bulk(x.channel);
        out.bulk(x.text);
      });
      told.insert(s);
    }
  };
  if (auto found = channels_.find(x.channel); found != channels_.end())
    tell(found->second, nullptr);
  for (const auto& [pattern, listeners] : patterns_)
    if (protocol::glob_matches(pattern, x.channel, false))
      tell(listeners, &pattern);
  for (auto* s : told) {
    s->closing() ? s->close() : s->pump(); // Who does not read is not waited for.
    if (s->finished())
      destroy(*s);
  }
}

} // namespace crema::gateway::resp
