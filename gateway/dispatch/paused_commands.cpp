#include "gateway/dispatch/paused_commands.hpp"

#include "commands/script_call.hpp"
#include "gateway/context/function_store.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"

#include <algorithm>

namespace crema::gateway::resp {

namespace {

/// A script whose first line has this word in any other place than its flags does not run at all.
bool declares_no_writes(std::string_view script) {
  return script.starts_with("#!") && script.substr(0, script.find('\n')).contains(commands::script_flags.front());
}

/// A script or function that does not exist counts as writing, because it may be loaded before it runs.
bool script_may_write(environment& env, const command& spec, std::string_view script) {
  if (spec.has(flag::readonly))
    return false;
  if (spec.name == "fcall") {
    auto settings = env.settings();
    auto function = find_function(*settings, script);
    return !function || function->writes;
  }
  auto cached = spec.name == "evalsha" ? env.scripts.find(to_lower(script)) : nullptr;
  return !declares_no_writes(cached ? *cached : script);
}

/// Includes the commands that Redis may replicate although they are no writes.
bool counts_as_write(const command& spec) {
  return spec.has(flag::write | flag::first_is_channel) || spec.name == "pfcount";
}

bool is_queued_write(const argument_views& args) {
  if (args.empty() || args.front() == protocol::strong::internal::name::describe) // An error, or MEMORY USAGE.
    return false;
  if (auto script = commands::script_call_of(args.front()))
    return !script->read_only && !declares_no_writes(args[1]);
  const auto* spec = find_command(args);
  return spec == nullptr || counts_as_write(*spec);
}

bool has_queued_write(const transaction& multi) {
  for (size_t i = 0; i < multi.commands.size(); ++i)
    if (is_queued_write(multi.commands.args(i)))
      return true;
  return std::any_of(multi.own.begin(), multi.own.end(),
                     [](const auto& x) { return is_queued_write({x.args.begin(), x.args.end()}); });
}

} // namespace

bool is_held_by_pause(pause_mode mode, const client_state& client, const command& spec, const argument_views& args) {
  if (client.user() == nullptr || client.info.on_sentinel_port)
    return false;
  if (mode == pause_mode::all) // Unlike in Redis, an operator can still log in, see the pause and end it.
    return !spec.has(flag::no_auth) && spec.name != "client|unpause" && spec.name != "kv.status" &&
           spec.name != "config|get";
  if (spec.has(flag::runs_script))
    return script_may_write(client.env, spec, args[1]);
  return spec.has(flag::ends_transaction) ? has_queued_write(client.multi) : counts_as_write(spec);
}

} // namespace crema::gateway::resp
