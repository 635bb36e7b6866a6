// What a client hears without having asked: messages of channels, and what others do (MONITOR).
#include "gateway/acl/rights.hpp"
#include "gateway/resp/commands.hpp"
#include "gateway/resp/conversation.hpp"

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

void conversation::tell(const std::function<void(writer& out)>& write) {
  follow_view();
  if (closing_)
    return;
  scratch_.clear();
  writer out(queue_.empty() ? out_ : scratch_, info_.resp3);
  write(out);
  if (!queue_.empty())
    put_behind_others();
  closing_ = closing_ || out_.size() - sent_ + bytes_ready_ > unasked_bytes_max;
}

bool conversation::may_hear_on() const {
  auto may = [this](const std::vector<std::string_view>& args) {
    return acl::judge(*user_, *find_named(args.front()), args, bucket_->name).why == acl::denial::none;
  };
  auto may_all = [&may](std::string_view command, const auto& names) {
    return std::all_of(names.begin(), names.end(), [&](const auto& name) { return may({command, name}); });
  };
  return (!watches_ || may({"monitor"})) && may_all("subscribe", channels_) && may_all("psubscribe", patterns_);
}

void conversation::watch_commands(bool on) {
  if (std::exchange(watches_, on) == on)
    return;
  on ? ++env_.monitors : --env_.monitors;
  port_.watch_commands(*this, on);
}

void conversation::listen(const std::string& name, bool is_pattern, bool on) {
  auto& known = is_pattern ? patterns_ : channels_;
  if (on ? !known.insert(name).second : known.erase(name) == 0)
    return;
  on ? env_.channels.add(name, is_pattern) : env_.channels.remove(name, is_pattern);
  port_.listen(*this, name, is_pattern, on);
  info_.channels = channels_.size();
  info_.patterns = patterns_.size();
  publish();
}

void conversation::listen_no_more() {
  for (auto is_pattern : {false, true})
    for (const auto& name : std::set<std::string>(is_pattern ? patterns_ : channels_))
      listen(name, is_pattern, false);
}

/// In RESP2 a reply could not be told from a message.
bool conversation::may_run_while_listening(call& c) {
  if (info_.resp3 || subscriptions() == 0 || c.spec.run == run_subscribe || c.spec.run == run_unsubscribe ||
      c.spec.run == run_ping || c.spec.run == run_quit || c.spec.run == run_reset)
    return true;
  c.reply.error("ERR Can't execute '" + std::string(c.spec.name) +
                "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
  return false;
}

} // namespace crema::gateway::resp
