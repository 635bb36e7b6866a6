#include "protocol/modes/strong/blocking/wait_orders.hpp"

#include "protocol/modes/strong/primary/internal_commands.hpp"

namespace crema::protocol::strong {

using order_kind = wait_order::kind;

std::string encode_wait_order(const wait_order& x, const arguments& command) {
  auto poller = std::to_string(x.ticket.poller), client = std::to_string(x.ticket.client);
  if (x.what == order_kind::poll)
    return encode_command({internal::name::await, poller, x.generation});
  if (x.what == order_kind::cancel) {
    arguments args{internal::name::unblock, poller, client};
    for (auto other : x.more_clients)
      args.push_back(std::to_string(other));
    return encode_command(std::vector<std::string_view>(args.begin(), args.end()));
  }
  return encode(request{{{internal::name::block, poller, client, std::to_string(x.ticket.order)}, command}, false, {}});
}

std::optional<wait_order> decode_wait_order(const request& x) {
  const auto* row = x.transaction || x.commands.empty() ? nullptr : internal::find(x.commands[0][0]);
  if (row == nullptr || x.commands[0].size() < row->arguments_min)
    return std::nullopt;
  const auto& args = x.commands[0];
  auto number = [&args](size_t i) { return commands::parse_cursor(args[i]).value_or(0); };
  if (args[0] == internal::name::block && x.commands.size() == 2)
    return wait_order{order_kind::attempt, {number(3), number(1), number(2)}};
  if (args[0] == internal::name::await)
    return wait_order{order_kind::poll, {0, number(1), 0}, args[2]};
  if (args[0] != internal::name::unblock)
    return std::nullopt;
  wait_order cancel{order_kind::cancel, {0, number(1), number(2)}};
  for (size_t i = 3; i < args.size(); ++i)
    cancel.more_clients.push_back(number(i));
  return cancel;
}

reply wait_registration::to_reply() const {
  auto words = reply::array({});
  for (const auto& word : command)
    words.items.push_back(reply::bulk(word));
  auto all = reply::array_of(reply::count(order), reply::count(timeout_ms), reply::bulk(generation), std::move(words));
  if (!elsewhere.empty())
    all.items.push_back(reply::array({}));
  for (const auto& [partition, its_generation] : elsewhere)
    all.items.back().items.push_back(reply::array_of(reply::count(partition), reply::bulk(its_generation)));
  return all;
}

std::optional<wait_registration> wait_registration::from_reply(const reply& x) {
  if (x.items.size() < 4 || x.items[3].items.empty())
    return std::nullopt;
  wait_registration found{
      static_cast<uint64_t>(x.items[0].number), static_cast<uint64_t>(x.items[1].number), x.items[2].text, {}};
  for (const auto& word : x.items[3].items)
    found.command.push_back(word.text);
  if (x.items.size() > 4)
    for (const auto& other : x.items[4].items)
      if (other.items.size() == 2)
        found.elsewhere.emplace_back(static_cast<partition_id>(other.items[0].number), other.items[1].text);
  return found;
}

} // namespace crema::protocol::strong
