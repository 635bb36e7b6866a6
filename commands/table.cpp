#include "commands/table.hpp"

#include "base/error_words.hpp"
#include "commands/convergence.hpp"
#include "commands/key_uses.hpp"

namespace crema::commands {

uint64_t handler::implied_flags(const command_spec& spec) const {
  if (as_listing != nullptr)
    return flag::barrier | flag::may_be_slow;
  if (spec.has(flag::blocking))
    return flag::barrier;
  auto suits_quorums =
      as_put != nullptr || spec.has(flag::puts_pairs | flag::removes | flag::expiry_only | flag::checks_absence);
  return (spec.has(flag::write) && !suits_quorums ? uint64_t{flag::strong_only} : 0) |
         (can_converge(spec, *this) ? uint64_t{flag::converges} : 0);
}

result<reply> handler::operator()(const arguments& args, keyspace& keys) const {
  auto& meter = keys.meter();
  for (const auto& word : args)
    meter.charge(50 + word.size() / 4);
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
         {add_bitfield_commands,     add_bitmap_commands,      add_dump_commands,        add_expiry_commands,
          add_geo_commands,          add_hash_commands,        add_hash_expiry_commands, add_hyperloglog_commands,
          add_key_commands,          add_list_commands,        add_listing_commands,     add_object_commands,
          add_set_commands,          add_sort_commands,        add_stream_commands,      add_stream_group_commands,
          add_stream_info_commands,  add_stream_read_commands, add_string_commands,      add_zset_commands,
          add_zset_combine_commands, add_zset_range_commands})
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
  const auto* command = args.empty() ? nullptr : data_commands().find_for(args);
  if (command == nullptr)
    return reply::error("ERR unknown command '" + (args.empty() ? "" : args.front()) + "'");
  if (!command->accepts(args.size()))
    return to_reply(wrong_arity(command->name));
  return run(*command, args, keys);
}

reply run(const data_command& command, const arguments& args, keyspace& keys) {
  if (command.has(flag::needs_upgrade) && keys.options().collections == collection_support::refused)
    return to_reply(unfinished_upgrade(command.name));
  if (keys.options().is_over_budget && command.has(flag::denyoom) && !keys.may_use_reserve)
    return reply::error(over_budget_error);
  auto usable = keys.may_use_reserve ? free_space::reserve : free_space::enough;
  if (keys.options().space > usable && command.adds_data())
    throw out_of_space{{"OOM " + std::string{in_words(errc::no_space)}}};
  auto outcome = command.run(args, keys);
  if (auto* uses = keys.options().uses)
    uses->on_command(command, args, keys);
  return to_reply(std::move(outcome));
}

unexpected unfinished_upgrade(std::string_view command, const std::string& members) {
  return fail("ERR '" + std::string{command} + "' is not available while " + (members.empty() ? "a member" : members) +
              " runs an older release: finish the upgrade");
}

result<reply> refuse_subcommand(const arguments& args, keyspace& /*keys*/) {
  return unknown_subcommand(args[0], args[1]);
}

result<reply> list_subcommands(const arguments& args, keyspace& /*keys*/) {
  auto lines = reply::array({});
  for (const auto& x : data_commands().rows())
    if (x.name.starts_with(to_lower(args[0]) + '|'))
      lines.items.push_back(reply::status(x.help_line()));
  return lines;
}

} // namespace crema::commands
