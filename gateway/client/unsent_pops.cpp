#include "gateway/client/unsent_pops.hpp"

#include "commands/pops.hpp"
#include "commands/script_pops.hpp"
#include "protocol/modes/strong/request.hpp"

#include <algorithm>

namespace crema::gateway::resp {

void unsent_pops::on_reply(uint64_t sequence, const client_reply& reply) {
  auto found = all_.find(sequence);
  if (found == all_.end() || found->second.reply)
    return;
  auto& kept = found->second.reply.emplace();
  if (reply.status != errc::ok || reply.values.empty())
    return;
  const auto& encoded = reply.values.front().value;
  protocol::byte_reader in{encoded};
  if (!found->second.what.commands.empty() ||
      protocol::strong::read_reply_head(in, 0).what == commands::reply::kind::published)
    kept = encoded;
}

void unsent_pops::on_output(uint64_t sequence, uint64_t end) {
  if (auto found = all_.find(sequence); found != all_.end())
    found->second.end = end;
}

void unsent_pops::on_sent(uint64_t offset) {
  while (has_reply_before(offset))
    all_.erase(all_.begin());
}

bool unsent_pops::awaits_reply() const {
  return std::any_of(all_.begin(), all_.end(), [](const auto& x) { return !x.second.reply; });
}

size_t unsent_pops::reply_bytes() const {
  size_t bytes = 0;
  for (const auto& [sequence, x] : all_)
    bytes += x.reply ? x.reply->size() : 0;
  return bytes;
}

bool unsent_pops::awaits_script(uint64_t sequence) const {
  auto found = all_.find(sequence);
  return found != all_.end() && found->second.what.has_script && !found->second.reply;
}

bool unsent_pops::has_script() const {
  return std::any_of(all_.begin(), all_.end(), [](const auto& x) { return x.second.what.has_script; });
}

std::vector<std::pair<vnode_id, commands::arguments>> unsent_pops::take_put_backs() {
  std::vector<std::pair<vnode_id, commands::arguments>> put_backs;
  for (const auto& [sequence, x] : std::exchange(all_, {})) {
    auto replies = protocol::strong::decode_reply(x.reply.value_or("")).value_or(commands::reply{});
    if (!x.what.is_transaction)
      replies = commands::reply::array_of(std::move(replies));
    for (size_t i = 0; i < replies.items.size(); ++i) {
      for (auto& of_script : commands::put_backs_of_script(replies.items[i]))
        put_backs.emplace_back(x.what.where, std::move(of_script));
      if (i >= x.what.commands.size() || x.what.commands[i].empty())
        continue;
      if (auto back = commands::put_back_command(x.what.commands[i], replies.items[i]); !back.empty())
        put_backs.emplace_back(x.what.where, std::move(back));
    }
  }
  decltype(put_backs) parts;
  for (; !put_backs.empty(); put_backs.pop_back())
    for (auto& part : commands::split_put_back(std::move(put_backs.back().second)))
      parts.emplace_back(put_backs.back().first, std::move(part));
  return parts;
}

} // namespace crema::gateway::resp
