#include "gateway/context/node_status.hpp"

#include "config/json_text.hpp"
#include "config/tls/credentials.hpp"
#include "gateway/context/environment.hpp"
#include "gateway/context/event_log.hpp"
#include "gateway/context/verdict.hpp"

#include <utility>

namespace crema::gateway {

std::function<std::string(std::string)> status_completer(resp::environment& env) {
  nlohmann::json own{{"recent_failures", env.vitals.recent_failures(env)}};
  auto now_us = env.steady_us();
  if (auto mode = env.pause.mode_at(now_us); mode != resp::pause_mode::none)
    own.update({{"clients_paused", mode == resp::pause_mode::all ? "all commands" : "writes"},
                {"clients_paused_ms", env.pause.left_us(now_us) / 1000}});
  for (const auto& b : env.view().buckets)
    if (!env.busy.empty() && !env.busy.busy_text(b.id, now_us).empty())
      own["busy_scripts"].push_back(b.name);
  if (env.counters.connected >= env.max_clients)
    own["at_maxclients"] = true;
  if (auto end = env.facts().certificate_ends(), left_s = end - static_cast<int64_t>(env.now_ms() / 1000);
      end != 0 && left_s < tls::renew_before_s)
    own["certificate_left_ms"] = static_cast<uint64_t>(std::max<int64_t>(left_s, 0)) * 1000;
  return [events = env.opts().events, own = std::move(own)](std::string status) {
    status = events->with_backup(std::move(status));
    auto tree = parse_json(status);
    if (!tree.is_object() || !tree.contains("members"))
      return status;
    tree.update(own);
    tree["verdict"] = verdict_of(tree);
    return json_text(tree);
  };
}

} // namespace crema::gateway
