#include "gateway/sentinel/events.hpp"

#include "gateway/sentinel/topology.hpp"

#include <fmt/format.h>
#include <spdlog/logger.h>

#include <utility>

namespace crema::gateway::resp {

namespace {

constexpr const char* switch_channel = "+switch-master";

/// Libraries remember a node's role until they reconnect, and some send no writes to a replica.
void close_clients_of_replica(environment& env) {
  std::vector<uint64_t> ids;
  for (const auto& x : env.clients.all())
    if (x.info.saw_replica_role)
      ids.push_back(x.info.id);
  env.clients.kill(ids);
  env.hooks.close_clients(ids);
}

} // namespace

void sentinel_events::on_change(const sentinel_state& state) {
  sentinel_topology now{env_, state};
  auto names = known_master_names(env_, state);
  // Applications that subscribe to "*" hear nothing of Sentinel in a cluster where no client uses it.
  auto is_used = !names.empty() || state.usage.seen || env_.channels.own_subscribers(switch_channel) > 0;
  auto to = is_used ? published::ports::both : published::ports::sentinel;
  if (names.empty())
    names.emplace_back(usual_master_name);
  auto publish = [this, to](const char* channel, std::string text) {
    env_.hooks.tell_listeners(std::make_shared<const published>(published{channel, std::move(text), false, to}));
  };
  const auto* old = master_;
  auto was_down = std::exchange(is_down_, now.master == nullptr);
  master_ = now.master != nullptr ? now.master : old;
  if (old == nullptr)
    return;
  auto is_switch = old->id != master_->id;
  if (is_switch && now.is_master())
    close_clients_of_replica(env_);
  for (const auto& name : names) {
    if (!was_down && (is_down_ || is_switch))
      publish("+sdown", fmt::format("master {} {} {}", name, old->host, old->resp_port));
    if (is_switch)
      publish(switch_channel,
              fmt::format("{} {} {} {} {}", name, old->host, old->resp_port, master_->host, master_->resp_port));
    else if (was_down && !is_down_)
      publish("-sdown", fmt::format("master {} {} {}", name, old->host, old->resp_port));
  }
  if (is_switch && is_used)
    env_.opts().log->info("Sentinel clients are sent to {} instead of {}", master_->name, old->name);
}

} // namespace crema::gateway::resp
