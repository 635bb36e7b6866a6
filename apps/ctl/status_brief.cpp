#include "apps/ctl/status_brief.hpp"

#include "apps/ctl/ctl_client.hpp"

#include <algorithm>

namespace crema::cli {

namespace {

using nlohmann::json;

/// Columns that only say something where members differ in them.
void leave_out_equal_columns(json& members) {
  for (const char* name : {"zone", "weight", "epoch", "message_version", "release"}) {
    auto same = std::all_of(members.begin(), members.end(), [&](const json& m) {
      return m.is_object() && m.value(name, json{}) == members.front().value(name, json{});
    });
    for (auto& m : members)
      if (same)
        m.erase(name);
  }
}

bool lags(const json& peer) { return number_in(peer, "it_lacks") > 0 || number_in(peer, "we_lack") > 0; }

} // namespace

void drop_unused_settings(json& status) {
  if (auto buckets = status.find("buckets"); buckets != status.end() && buckets->is_array())
    for (auto& bucket : *buckets)
      if (bucket.is_object() && text_in(bucket, "mode") == "strong")
        for (const char* name : {"r", "w", "conflict", "quorum", "read_repair"})
          bucket.erase(name);
}

void shorten_status(json& status) {
  if (!status.is_object())
    return;
  for (const char* name :
       {"clock_ahead_ms", "cluster_id", "counters", "founding_id", "incarnation", "lane_links", "lanes", "transport"})
    status.erase(name);
  if (auto members = status.find("members"); members != status.end() && members->is_array() && !members->empty()) {
    for (auto& m : *members)
      if (m.is_object()) // What a node tells may be anything.
        for (const char* name : {"peer_port", "disk"})
          m.erase(name);
    leave_out_equal_columns(*members);
  }
  auto behind = json::array();
  for (auto& peer : list_in(status, "sync"))
    if (lags(peer))
      behind.push_back(std::move(peer));
  status["sync"] = std::move(behind);
  if (auto sessions = status.find("sessions"); sessions != status.end() && text_in(*sessions, "lacking").empty())
    status.erase(sessions);
  for (auto part = status.begin(); part != status.end();)
    part = part->is_structured() && part->empty() ? status.erase(part) : std::next(part);
}

} // namespace crema::cli
