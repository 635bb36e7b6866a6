#include "gateway/sentinel/events.hpp"

#include "gateway/sentinel/topology.hpp"

#include <fmt/format.h>
#include <spdlog/logger.h>

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

namespace {

constexpr const char* switch_channel = "+switch-master";

/// The channels and patterns to which client libraries subscribe.
bool is_sentinel_event(std::string_view name) {
  static const auto events = split("+switch-master switch-master +sdown -sdown [-+]sdown +odown -odown [-+]odown "
                                   "+slave +sentinel +slave-reconf-done +replica-reconf-done +convert-to-slave "
                                   "+failover-end +reset-master +reboot");
  return std::find(events.begin(), events.end(), name) != events.end();
}

} // namespace

void sentinel_events::on_change(const sentinel_state& state) {
  sentinel_topology now{env_, state};
  auto names = known_master_names(env_, state);
  // Applications that subscribe to "*" hear nothing of Sentinel in a cluster where no client uses it.
  if (names.empty() && (state.usage.seen || env_.channels.own_subscribers(switch_channel) > 0))
    names.emplace_back(usual_master_name);
  auto publish = [this](const char* channel, std::string text) {
    env_.tell_listeners(std::make_shared<const published>(published{channel, std::move(text)}));
  };
  const auto* old = master_;
  auto was_down = std::exchange(is_down_, now.master == nullptr);
  master_ = now.master != nullptr ? now.master : old;
  if (old == nullptr)
    return;
  auto is_switch = old->id != master_->id;
  for (const auto& name : names) {
    if (!was_down && (is_down_ || is_switch))
      publish("+sdown", fmt::format("master {} {} {}", name, old->host, old->resp_port));
    if (is_switch)
      publish(switch_channel,
              fmt::format("{} {} {} {} {}", name, old->host, old->resp_port, master_->host, master_->resp_port));
    else if (was_down && !is_down_)
      publish("-sdown", fmt::format("master {} {} {}", name, old->host, old->resp_port));
  }
  if (is_switch && !names.empty())
    env_.opts().log->info("Sentinel clients are sent to {} instead of {}", master_->name, old->name);
}

bool is_open_to_sentinel_clients(const call& c) {
  constexpr size_t name_bytes_max = 256;
  auto name = c.spec.name;
  if (name == "client|setname" || name == "client|setinfo")
    return c.args.back().size() <= name_bytes_max;
  if (name == "subscribe" || name == "psubscribe" || name == "unsubscribe" || name == "punsubscribe")
    return std::all_of(c.args.begin() + 1, c.args.end(), is_sentinel_event);
  return name == "ping" && c.client.subscriptions() > 0;
}

} // namespace crema::gateway::resp
