#include "commands/scripting/script_keys.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace crema {

using commands::arguments;
using commands::entry;
using commands::reply;

namespace {

constexpr size_t message_overhead_bytes = 400;
constexpr std::string_view denied =
    "NOPERM No permissions to access a key: this user may not use all keys, so the script must declare it in KEYS";

commands::keyspace_options options_of_script(commands::keyspace& all) {
  commands::keyspace_options options{all.options().collections, all.options().events, all.random_below(UINT64_MAX),
                                     true};
  options.space = all.options().space;
  return options;
}

bool is_publish(const arguments& args) { return iequals(args.front(), "publish") || iequals(args.front(), "spublish"); }

reply refuse_to_write() { return reply::error("ERR Write commands are not allowed from read-only scripts."); }
reply wrong_arity_in_script() { return reply::error("ERR Wrong number of args calling Redis command from script"); }

} // namespace

script_keys::script_keys(commands::keyspace& all, bool read_only, const script_name_check& is_client_command,
                         const script_channels& channels)
    : all_(all), changes_(*this, all.now_ms(), options_of_script(all)), read_only_(read_only),
      is_client_command_(is_client_command), channels_(channels) {}

reply script_keys::run(const arguments& args) {
  const auto* command = commands::data_commands().find_for(args);
  if (command == nullptr)
    return run_without_keys(args);
  if (!command->accepts(args.size()))
    return wrong_arity_in_script();
  if (command->has(commands::flag::noscript))
    return reply::error("ERR This Redis command is not allowed from script");
  if (auto permitted = check_permission(*command, args); !permitted)
    return reply::error(std::move(permitted.error().text));
  auto writes = command->has(commands::flag::write);
  if (writes && read_only_)
    return refuse_to_write();
  has_read_ = has_read_ || command->has(commands::flag::readonly);
  auto answer = commands::run(*command, args, changes_);
  if (writes) // As in Redis. So a worker's script can take a job and record that it has.
    allow_oom();
  return answer;
}

result<void> script_keys::check_not_denied(std::string_view command) const {
  if (std::find(denied_.begin(), denied_.end(), command) == denied_.end())
    return {};
  if (command == "flushall") // Only `crema serve` denies it by name. A user's rights arrive as refuse_all_keys().
    return fail("ERR FLUSHALL cannot empty other dbs from a script: use FLUSHDB, or send FLUSHALL as a command");
  return fail("NOPERM this user has no permissions to run the '" + std::string{command} + "' command");
}

/// During an upgrade the client's node does not say which commands the user lacks.
result<void> script_keys::check_pubsub(const arguments& args) const {
  if (all_.options().collections == commands::collection_support::refused)
    return commands::unfinished_upgrade("pubsub");
  return args.size() > 1 ? check_not_denied("pubsub|" + to_lower(args[1].substr(0, 16))) : result<void>{};
}

result<void> script_keys::check_permission(const commands::data_command& command, const arguments& args) {
  CREMA_CHECK(check_not_denied(command.name));
  if (command.run.as_listing != nullptr) {
    all_wanted_ = true;
    if (all_refused_)
      return fail("NOPERM a script may call '" + std::string{command.name} +
                  "' only if its user may list and flush all keys");
  }
  auto strays = allowed_ && command.has(commands::flag::reads_by_pattern) &&
                commands::sorts_by_pattern({args.begin(), args.end()});
  command.for_each_key(args, [&](size_t i, unsigned /*use*/) { strays = strays || !is_allowed(args[i]); });
  if (strays)
    return fail(std::string{denied});
  return {};
}

std::optional<bool> script_keys::permits(const arguments& args) {
  if (const auto* command = commands::data_commands().find_for(args))
    return command->accepts(args.size()) && check_permission(*command, args);
  if (is_publish(args)) // The client's node checks the channel later.
    return true;
  if (channels_ && iequals(args.front(), "pubsub"))
    return check_pubsub(args).has_value();
  return is_client_command_ && is_client_command_(args.front(), false) ? std::optional{false} : std::nullopt;
}

reply script_keys::run_without_keys(const arguments& args) {
  if (is_publish(args))
    return args.size() == 3 ? publish(args) : wrong_arity_in_script();
  if (channels_ && iequals(args.front(), "pubsub"))
    return commands::to_reply(check_pubsub(args).map([&] { return channels_(args); }));
  if (is_client_command_ && is_client_command_(args.front(), true))
    return reply::error("ERR This Redis command is not allowed from script");
  return reply::error("ERR Unknown Redis command called from script: '" + args.front().substr(0, 128) + "'");
}

/// The client's node sends the message when the script has been committed. An older one knows no sharded channels.
reply script_keys::publish(const arguments& args) {
  if (read_only_)
    return refuse_to_write();
  auto is_sharded = iequals(args.front(), "spublish");
  if (is_sharded && all_.options().collections == commands::collection_support::refused)
    return commands::to_reply(commands::unfinished_upgrade("spublish"));
  auto receivers = channels_ ? channels_(args) : reply::integer(0);
  if (receivers.what == reply::kind::error)
    return receivers;
  published_.push_back(is_sharded ? reply::status(args[1]) : reply::bulk(args[1]));
  published_.push_back(reply::bulk(args[2]));
  published_bytes_ += message_overhead_bytes + args[1].size() + args[2].size();
  return receivers;
}

reply script_keys::keep(reply result) {
  all_.absorb(changes_);
  if (all_.options().for_tracker && !has_read_)
    published_.resize(published_.size() + 2);
  if (published_.empty())
    return result;
  published_.insert(published_.begin(), std::move(result));
  return {reply::kind::published, 0, {}, std::move(published_)};
}

std::optional<entry> script_keys::read(const std::string& key) {
  const auto* x = all_.find(key);
  return x != nullptr ? std::optional{*x} : std::nullopt;
}

} // namespace crema
