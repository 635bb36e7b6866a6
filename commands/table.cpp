#include "commands/table.hpp"

namespace crema::commands {

uint64_t handler::implied_flags(const command_spec& spec) const {
  if (as_listing != nullptr)
    return flag::barrier | flag::may_be_slow;
  auto suits_quorums = as_put != nullptr || spec.has(flag::puts_pairs | flag::removes | flag::expiry_only);
  return spec.has(flag::write) && !suits_quorums ? uint64_t{flag::strong_only} : 0;
}

result<reply> handler::operator()(const arguments& args, keyspace& keys) const {
  if (on_keys != nullptr)
    return on_keys(args, keys);
  if (as_put != nullptr) {
    CREMA_TRY(auto options, as_put({args, 2}, keys.now_ms()));
    return run_put(args[1], options, keys);
  }
  CREMA_TRY(auto options, as_listing({args, 1}));
  return run_listing(args[0], options, keys);
}

const data_table& data_commands() {
  static const auto table = [] {
    data_table all;
    for (auto add :
         {add_bitmap_commands, add_expiry_commands, add_key_commands, add_listing_commands, add_string_commands})
      add(all);
    all.seal();
    return all;
  }();
  return table;
}

reply to_reply(result<reply>&& outcome) {
  return outcome ? std::move(*outcome) : reply::error(std::move(outcome.error().text));
}

reply run(const arguments& args, keyspace& keys) {
  const auto* command = args.empty() ? nullptr : data_commands().find(args.front());
  if (command == nullptr)
    return reply::error("ERR unknown command '" + (args.empty() ? "" : args.front()) + "'");
  if (!command->accepts(args.size()))
    return to_reply(wrong_arity(command->name));
  return to_reply(command->run(args, keys));
}

} // namespace crema::commands
