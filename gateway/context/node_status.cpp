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

/// Removes a list that only the members' comparison needs from the status. @returns that list.
std::vector<std::string> take_texts(nlohmann::json& member, const char* field) {
  auto texts = config::texts_in(member, field);
  member.erase(field);
  return texts;
}

/// Takes the lists of tls::peer_trust out of the members. @returns the first refusal in words, or nothing.
std::string take_tls_conflict(nlohmann::json& members) {
  std::map<std::string, tls::peer_trust> all;
  for (auto& m : members)
    all[config::text_in(m, "name")] = {take_texts(m, "tls_chain"), take_texts(m, "tls_trusted")};
  for (const auto& [name, x] : all)
    for (const auto& [other_name, other] : all)
      if (x.refuses(other))
        return fmt::format("{} does not trust the authority of {}'s certificate, so their next link would fail", name,
                           other_name);
  return {};
}

/// The same for the lists of config::secret_state.
std::string take_secret_conflict(nlohmann::json& members) {
  std::map<std::string, config::secret_state> all;
  for (auto& m : members)
    all[config::text_in(m, "name")] = {take_texts(m, "secrets_running"), take_texts(m, "secrets_next")};
  for (const auto& [name, x] : all)
    for (const auto& [other_name, other] : all)
      if (name != other_name && x.next != x.running && !x.would_link_with(other))
        return fmt::format("a restart would cut {} off from {}: each must know the first secret of the other, and the "
                           "secret file of {} has changed",
                           name, other_name, name);
  return {};
}

/// Fails the stop check if a member could not start or link again with the files that it has now.
void note_obstacles_to_restart(nlohmann::json& status) {
  std::string obstacle;
  auto note = [&](const char* field, const std::string& conflict) {
    if (!conflict.empty())
      status[field] = obstacle = conflict;
  };
  note("tls_conflict", take_tls_conflict(status["members"]));
  note("secret_conflict", take_secret_conflict(status["members"]));
  for (const auto& m : config::list_in(status, "members")) {
    std::string_view cause = m.contains("unusable_tls_files")                  ? "it cannot use its new TLS files"
                             : m.contains("unusable_secret_file")              ? "it cannot use its secret file"
                             : config::field_in(m, "certificate_left_ms") == 0 ? "its certificate has expired"
                                                                               : "";
    if (!cause.empty())
      obstacle = fmt::format("{} could not start again, because {}", config::text_in(m, "name"), cause);
  }
  if (!obstacle.empty() && status.contains("stop_check"))
    status["stop_check"]["cluster"] = obstacle;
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
  auto secret = env.facts().secret();
  if (secret.is_unusable)
    troubles["unusable_secret_file"] = true;
  if (!secret.running.empty())
    troubles.update({{"secrets_running", secret.running}, {"secrets_next", secret.next}});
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
    note_obstacles_to_restart(tree);
    tree["verdict"] = verdict_of(tree);
    return json_text(tree);
  };
}

} // namespace crema::gateway
