#include "gateway/admin/redirection.hpp"

#include "protocol/health/node_condition.hpp"
#include "protocol/ring/slot.hpp"

#include <fmt/format.h>

#include <optional>

namespace crema::gateway::resp {

namespace {

/// The key or channel that gives the slot of a redirection. Ordinary subscriptions have no slot in Redis, and work at a
/// drained node unless it `leaves`.
std::optional<std::string_view> routing_key(const command& spec, const argument_views& args, bool leaves) {
  if (!spec.accepts(args.size()))
    return std::nullopt;
  if (spec.has(flag::first_is_channel) || spec.name == "ssubscribe" ||
      (leaves && spec.has(flag::names_channels | flag::names_patterns)))
    return args[1];
  std::optional<std::string_view> first;
  spec.for_each_key(args, [&](size_t i, unsigned) { first = first.value_or(args[i]); });
  return first;
}

} // namespace

bool redirection::is_cluster_client() const {
  return client_.bucket().id == client_.view().default_bucket().id && !client_.info.on_sentinel_port &&
         client_.env.cluster_enabled() && client_.env.cluster_clients.has(client_.info);
}

/// A plain client can have the origin of a cluster client. So an older connection is still served and then closed, and
/// the client is redirected when it returns. Only node-redis would fail the commands that it sends in that moment.
bool redirection::applies() const {
  return (client_.info.late || client_.info.library.starts_with("node-redis")) && is_cluster_client();
}

/// Health checks must fail. They name no library, and may come from a proxy through which the slots were read.
bool redirection::is_exempt(const command& spec) const {
  return client_.replies != reply_mode::on || spec.name == "kv.ready" ||
         (spec.name == "ping" && client_.info.library.empty());
}

redirection::verdict redirection::judge(const command& spec, const argument_views& args) {
  const auto& env = client_.env;
  if (client_.info.on_sentinel_port || is_exempt(spec) || !env.cluster_enabled())
    return {};
  auto asks_for_slots = spec.group == "cluster" && !spec.is_about_data();
  if (asks_for_slots || (spec.name == "hello" && env.cluster_clients.has_host_of(client_.info)))
    return {action::serve};
  auto condition = env.condition();
  // A node that leaves refuses pops on every connection.
  auto is_refused_pop = spec.has(flag::pops) && condition->leaves && is_cluster_client();
  if (!applies() && !is_refused_pop)
    return {};
  if (auto key = routing_key(spec, args, condition->leaves))
    return move_slot_of(*key);
  if (spec.name == "select" && spec.accepts(args.size()) &&
      env.view().find_bucket(args[1]) != &env.view().default_bucket())
    return {};
  // Clients cannot follow MOVED without a key. MULTI and COMMAND GETKEYS lead to a command with keys, and so does the
  // ECHO with which phpredis checks a pooled connection.
  auto is_unable = condition->fault.steps_aside || condition->leaves;
  auto precedes_keys = spec.has(flag::controls_transaction) || spec.name.starts_with("command") || spec.name == "echo";
  return {is_unable && !precedes_keys ? action::hang_up : action::serve};
}

redirection::verdict redirection::move_slot_of(std::string_view key) {
  const auto& env = client_.env;
  if (auto now = env.condition(); std::exchange(slots_for_, now) != now)
    slots_ = std::make_unique<const served_slots>(find_served_slots(env));
  auto slot = protocol::slot_of(key);
  const auto* master = slots_->master_of(slot);
  if (master == nullptr || master->name == env.opts().node || slots_for_->shunned.contains(master->id))
    return {};
  has_moved_ = true;
  return {action::move, fmt::format("MOVED {} {}:{}", slot, master->host, master->resp_port)};
}

/// A cluster client does not come back after MOVED, and a plain one has to look for another node. A subscriber can be
/// redirected only when it reconnects.
bool redirection::keeps_idle() const {
  return !has_moved_ && applies() && !(client_.info.is_subscriber() && client_.env.condition()->leaves);
}

} // namespace crema::gateway::resp
