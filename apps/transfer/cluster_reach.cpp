#include "apps/transfer/cluster_reach.hpp"

#include "apps/ctl/member_task.hpp"
#include "apps/transfer/interrupt.hpp"
#include "base/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <thread>

namespace crema::cli {

namespace {

constexpr std::chrono::milliseconds between_polls{200};

bool is_up(const nlohmann::json& member) { return text_in(member, "state") == "up"; }

/// A node that has just started or returned counts members as down that are about to link.
bool may_gain_by_waiting(const nlohmann::json& status) {
  const auto& buckets = list_in(status, "buckets");
  return !members_down(status).empty() && any_of(buckets, [](const auto& b) { return text_in(b, "mode") != "strong"; });
}

bool quorums_meet(const nlohmann::json& bucket, const nlohmann::json& status) {
  auto n = number_in(bucket, "n"), r = number_in(bucket, "r"), w = number_in(bucket, "w"); // 0 for "local" or "group".
  auto has_fallbacks = text_in(bucket, "quorum") == "sloppy" && config::size_in(status, "members") > n;
  return n > 0 && r + w > n && !has_fallbacks;
}

/// Waits until all owners have what any member has now. @returns why they may not.
std::string reach_sync_point(const nlohmann::json& status, std::chrono::milliseconds patience) {
  if (auto down = members_down(status); !down.empty())
    return joined(down) + " cannot be reached";
  auto end = std::chrono::steady_clock::now() + patience;
  auto refusal_of = [](const member_task& m) { return m.name() + " makes no sync point: " + m.error(); };
  member_tasks members;
  for (const auto& m : members_in(status))
    if (!members.emplace_back(m, std::vector<std::string>{"KV.SYNCPOINT"}).error().empty())
      return refusal_of(members.back());
  if (const auto* lost =
          await_sync_points(members, [end] { return !interrupted() && std::chrono::steady_clock::now() < end; }))
    return refusal_of(*lost);
  auto late = std::find_if(members.begin(), members.end(), is_syncing);
  return late != members.end() ? "some owners lack writes of " + late->name() : "";
}

} // namespace

std::vector<std::string> members_down(const nlohmann::json& status) {
  std::vector<std::string> names;
  for (const auto& m : list_in(status, "members"))
    if (!is_up(m))
      names.push_back(text_in(m, "name"));
  return names;
}

/// Each change needs a majority, so half of the members include one that knows of it.
std::string why_outdated(const nlohmann::json& status) {
  size_t voters = 0, up = 0;
  auto newest = number_in(status, "epoch");
  for (const auto& m : list_in(status, "members")) {
    voters += is_vacated_and_down(m) ? 0 : 1;
    up += is_up(m) ? 1 : 0;
    newest = std::max(newest, is_up(m) ? number_in(m, "epoch") : 0);
  }
  auto node = text_in(status, "node");
  if (2 * up < voters)
    return fmt::format("{} cannot reach {}, so it may not know the newest buckets, users and settings", node,
                       joined(members_down(status)));
  return newest > number_in(status, "epoch") ? node + " has not learned the newest buckets, users and settings" : "";
}

std::optional<nlohmann::json> current_status(pipeline& nodes) {
  using clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds linking{2};
  auto outdated_at = clock::now();
  for (auto end = outdated_at + nodes.patience();; std::this_thread::sleep_for(between_polls)) {
    auto status = nodes.ask_status();
    if (!status)
      return std::nullopt;
    auto is_outdated = !why_outdated(*status).empty();
    outdated_at = is_outdated ? clock::now() : outdated_at;
    auto waits = is_outdated || (clock::now() < outdated_at + linking && may_gain_by_waiting(*status));
    if (!waits || interrupted() || clock::now() > end) {
      if (is_outdated)
        nodes.shorten_patience(patience_after_gap);
      nodes.learn(*status);
      return status;
    }
    if (is_outdated && !nodes.move_on())
      return std::nullopt;
  }
}

bool wait_until_served(pipeline& nodes, const std::string& bucket) {
  auto is_stalled = [&bucket](const nlohmann::json& x) {
    return text_in(x, "bucket") == bucket && !text_in(x, "without_quorum").empty();
  };
  for (auto end = std::chrono::steady_clock::now() + nodes.patience();; std::this_thread::sleep_for(between_polls)) {
    auto status = nodes.ask_status().value_or(nlohmann::json::object()); // The next request reports a failure.
    const auto& strong = list_in(status, "strong");
    if (interrupted() || none_of(strong, is_stalled))
      return true;
    auto has_given_up = nodes.patience() <= patience_after_gap && !why_outdated(status).empty();
    if (has_given_up || std::chrono::steady_clock::now() > end)
      return false;
  }
}

std::optional<coverage> prepare_quorum_reads(pipeline& nodes, const std::string& bucket) {
  auto status = nodes.ask_status();
  if (!status)
    return std::nullopt;
  auto down = members_down(*status);
  coverage found{{down.begin(), down.end()}, {}, {}};
  for (const auto& b : list_in(*status, "buckets"))
    if (text_in(b, "name") == bucket && quorums_meet(b, *status))
      return found;
  if (auto why = reach_sync_point(*status, nodes.patience()); !why.empty())
    found.gap = "its read quorum may miss writes, because " + why +
                " (reading all owners needs nodes of this release, and the rights to KV.SCAN and KV.READFROM)";
  return found;
}

} // namespace crema::cli
