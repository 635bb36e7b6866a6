#include "gateway/context/node_status.hpp"

#include "base/containers.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "config/tls/credentials.hpp"
#include "gateway/context/environment.hpp"
#include "gateway/context/event_log.hpp"
#include "gateway/context/verdict.hpp"

#include <fmt/format.h>

#include <utility>

namespace crema::gateway {

namespace {

/// Takes the lists of tls::peer_trust out of the members. @returns the first refusal in words, or nothing.
std::string take_tls_conflict(nlohmann::json& members) {
  std::map<std::string, tls::peer_trust> all;
  for (auto& m : members) {
    all[config::text_in(m, "name")] = {config::texts_in(m, "tls_chain"), config::texts_in(m, "tls_trusted")};
    m.erase("tls_chain");
    m.erase("tls_trusted");
  }
  for (const auto& [name, x] : all)
    for (const auto& [other_name, other] : all)
      if (x.refuses(other))
        return fmt::format("{} does not trust the authority of {}'s certificate, so their next link would fail", name,
                           other_name);
  return {};
}

} // namespace

std::string own_troubles(const resp::environment& env) {
  constexpr int64_t hour_s = 3600;
  auto troubles = nlohmann::json::object();
  if (env.counters.connected >= env.max_clients)
    troubles["at_maxclients"] = true;
  // Whole hours, because peers are sent each new text.
  if (auto end = env.facts().certificate_ends(), left_s = end - static_cast<int64_t>(env.now_ms() / 1000);
      end != 0 && left_s < tls::renew_before_s)
    troubles["certificate_left_ms"] = std::max<int64_t>(left_s < hour_s ? left_s : left_s / hour_s * hour_s, 0) * 1000;
  if (env.facts().has_unusable_tls_files())
    troubles["unusable_tls_files"] = true;
  if (auto trust = env.facts().tls_trust(); !trust.chain.empty() || !trust.trusted.empty())
    troubles.update({{"tls_chain", trust.chain}, {"tls_trusted", trust.trusted}});
  if (auto names = env.facts().slow_peers(); !names.empty())
    troubles["slow_peers"] = names;
  return json_text(troubles);
}

std::function<std::string(std::string)> status_completer(resp::environment& env) {
  nlohmann::json own{{"recent_failures", env.vitals.recent_failures(env)}};
  auto now_us = env.steady_us();
  if (auto mode = env.pause.mode_at(now_us); mode != resp::pause_mode::none)
    own.update({{"clients_paused", mode == resp::pause_mode::all ? "all commands" : "writes"},
                {"clients_paused_ms", env.pause.left_us(now_us) / 1000}});
  for (const auto& b : env.view().buckets)
    if (!env.busy.empty() && !env.busy.busy_text(b.id, now_us).empty())
      own["busy_scripts"].push_back(b.name);
  std::map<std::string, std::string> troubles;
  for (const auto& node : env.view().nodes)
    troubles[node.name] =
        node.id == env.opts().self ? own_troubles(env) : env.vitals.board.details_of(node.id).troubles;
  return [events = env.opts().events, own = std::move(own), troubles = std::move(troubles)](std::string status) {
    status = events->with_backup(std::move(status));
    auto tree = parse_json(status);
    if (!tree.is_object() || !tree.contains("members"))
      return status;
    tree.update(own);
    for (auto& m : tree["members"])
      if (auto told = parse_json(value_or(troubles, config::text_in(m, "name"), {}));
          told.is_object() && config::text_in(m, "state") == "up")
        m.update(told);
    auto tls_obstacle = take_tls_conflict(tree["members"]);
    if (!tls_obstacle.empty())
      tree["tls_conflict"] = tls_obstacle;
    for (const auto& m : config::list_in(tree, "members"))
      if (m.contains("unusable_tls_files"))
        tls_obstacle = config::text_in(m, "name") + " could not start again, because it cannot use its new TLS files";
      else if (config::field_in(m, "certificate_left_ms") == 0)
        tls_obstacle = config::text_in(m, "name") + " could not start again, because its certificate has expired";
    if (!tls_obstacle.empty() && tree.contains("stop_check"))
      tree["stop_check"]["cluster"] = tls_obstacle;
    tree["verdict"] = verdict_of(tree);
    return json_text(tree);
  };
}

} // namespace crema::gateway
