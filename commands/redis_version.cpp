#include "commands/redis_version.hpp"

#include "commands/table.hpp"

namespace crema::commands {

namespace {

/// Empty if all options are those of Redis 7.0.
std::string_view newer_option_of(const command_spec& command, const argument_views& args) {
  if (command.name == "zrank" || command.name == "zrevrank")
    return args.size() == 4 && iequals(args[3], "withscore") ? args[3] : "";
  for (size_t i = 3; command.name == "set" && i < args.size(); ++i)
    if (value_condition::named(args[i]))
      return args[i];
  for (size_t i = 3; command.name == "hscan" && i < args.size(); i += 2)
    if (iequals(args[i], "novalues"))
      return args[i];
  if (command.name != "xread")
    return {};
  ptrdiff_t streams = 0;
  command.for_each_key(args, [&streams](size_t /*index*/, unsigned /*use*/) { ++streams; });
  return std::find(args.end() - streams, args.end(), "+") != args.end() ? "+" : "";
}

} // namespace

result<void> check_known_to_redis_7_0(const command_spec& command, const argument_views& args,
                                      const std::string& older_members) {
  if (is_newer_than_redis_7_0(command))
    return unfinished_upgrade(command.name, older_members);
  if (auto option = newer_option_of(command, args); !option.empty())
    return unfinished_upgrade(std::string{command.name} + " ... " + to_lower(option), older_members);
  return {};
}

} // namespace crema::commands
