#include "apps/ctl/status_brief.hpp"

#include "apps/ctl/ctl_client.hpp"
#include "apps/ctl/status_table.hpp"
#include "base/text.hpp"
#include "protocol/partition_ranges.hpp"
#include "protocol/topology/topology_costs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace crema::cli {

namespace {

using nlohmann::json;

/// Columns that only say something where members differ in them.
void leave_out_equal_columns(json& members) {
  for (const char* name : {"zone", "weight", "epoch", "message_version", "release"}) {
    auto same = all_of(members, [&](const json& m) {
      return m.is_object() && m.value(name, json{}) == members.front().value(name, json{});
    });
    for (auto& m : members)
      if (same)
        m.erase(name);
  }
}

bool lags(const json& peer) { return number_in(peer, "it_lacks") > 0 || number_in(peer, "we_lack") > 0; }

json with_sizes_in_words(json bucket) {
  if (bucket.contains("keys")) {
    std::string about = text_in(bucket, "exact") == "true" ? "" : "~";
    bucket["keys"] = about + text_in(bucket, "keys");
    bucket["bytes"] = about + protocol::bytes_in_words(number_in(bucket, "bytes"));
  }
  if (auto bytes = number_in(bucket, "maxmemory"); bytes > 0)
    bucket["maxmemory"] = protocol::bytes_in_words(bytes) + (bucket.contains("maxmemory_shared") ? " (shared)" : "");
  if (auto told = field_in(bucket, "requests_per_second"); told.is_number()) {
    auto rate = told.get<double>();
    bucket["requests/s"] = fmt::format("{:.{}f}", rate, rate > 0 && rate < 10 ? 1 : 0);
  }
  if (auto nodes = field_in(bucket, "primaries").size(); nodes > 1)
    bucket["primary"] = fmt::format("{} nodes", nodes);
  if (bucket.contains("copies_live"))
    bucket["live_copies"] = text_in(bucket, "copies_live") + "/" + text_in(bucket, "copies_wanted");
  for (const char* name :
       {"exact", "copies_live", "copies_wanted", "maxmemory_shared", "requests_per_second", "primaries"})
    bucket.erase(name);
  return bucket;
}

/// Replaces the rows of unused dbs by one line. A row stays if the db would refuse requests.
void fold_unused_dbs(json& status) {
  std::set<std::string> names;
  std::vector<uint32_t> dbs;
  auto buckets = json::array(), strong = json::array();
  for (auto& b : list_in(status, "buckets")) {
    if (b.contains("unused")) {
      names.insert(text_in(b, "name"));
      dbs.push_back(static_cast<uint32_t>(number_in(b, "db")));
      continue;
    }
    for (const char* name :
         {"keep_changes_s", "keep_changes_bytes", "ordered_pipelines", "partition", "read_repair", "was_one_partition"})
      b.erase(name);
    buckets.push_back(std::move(b));
  }
  for (auto& x : list_in(status, "strong"))
    if (names.count(text_in(x, "bucket")) == 0 || !text_in(x, "without_quorum").empty() ||
        !text_in(x, "read_only").empty())
      strong.push_back(std::move(x));
  status["buckets"] = std::move(buckets);
  status["strong"] = std::move(strong);
  std::sort(dbs.begin(), dbs.end());
  if (!dbs.empty())
    status["unused dbs"] = protocol::ranges(dbs);
}

/// Adds a line if this node has taken part in transactions across partitions.
void summarize_transactions(json& status) {
  auto count = [counters = field_in(status, "counters")](const char* name) { return number_in(counters, name); };
  if (count("strong_transactions") + count("strong_attempts") + count("strong_lock_waits") + count("strong_prepared") ==
      0)
    return;
  status["transactions"] = fmt::format(
      "{} of {} requests crossed partitions; now {} run, {} wait for locks, {} are prepared and {} in doubt",
      count("strong_transactions"), count("strong_requests"), count("strong_attempts"), count("strong_lock_waiters"),
      count("strong_prepared"), count("strong_locks_in_doubt"));
}

} // namespace

void show_sizes(json& status) {
  if (!status.contains("partitions_in_use")) // The node is of an older release.
    return;
  status["partitions"] = number_in(status, "partitions_in_use");
  status.erase("partitions_in_use");
  auto buckets = list_in(status, "buckets"), members = list_in(status, "members");
  std::transform(buckets.begin(), buckets.end(), buckets.begin(), with_sizes_in_words);
  uint64_t total = 0;
  for (const auto& m : members)
    total += number_in(m, "bytes");
  for (auto& m : members) {
    if (total > 0)
      m["share"] = fmt::format("{} %", (100 * number_in(m, "bytes") + total / 2) / total);
    if (m.contains("bytes"))
      m["bytes"] = protocol::bytes_in_words(number_in(m, "bytes"));
  }
  status["buckets"] = buckets;
  status["members"] = members;
}

void show_sites(json& status) {
  auto zones = list_in(status, "zones");
  status.erase("zones");
  for (auto& zone : zones)
    if (zones.size() > 1 && zone.is_object()) {
      zone["lag"] = format_duration(number_in(zone, "lag_ms"));
      zone.erase("lag_ms");
      status["zones"].push_back(zone);
    }
  auto notes = json::array();
  if (auto members = status.find("members"); members != status.end() && members->is_array())
    for (auto& m : *members)
      if (m.is_object()) {
        if (m.contains("vacating"))
          notes.push_back(text_in(m, "name") + " " + text_in(m, "vacating"));
        m.erase("vacating");
        m.erase("vacated"); // The column `state` says it.
      }
  if (!notes.empty())
    status["vacating"] = std::move(notes);
}

void drop_unused_settings(json& status) {
  if (auto buckets = status.find("buckets"); buckets != status.end() && buckets->is_array())
    for (auto& bucket : *buckets)
      if (bucket.is_object() && text_in(bucket, "mode") == "strong")
        for (const char* name : {"r", "w", "conflict", "quorum", "read_repair"})
          bucket.erase(name);
}

void drop_repetitions(json& status) {
  if (status.contains("cause"))
    for (const char* name : {"blocked", "safety"})
      status.erase(name);
  auto said = text_in(status, "cause") + text_in(status, "blocked");
  std::vector<std::pair<json, std::vector<std::string>>> groups; // A row, and the buckets that have it.
  for (auto& x : list_in(status, "strong")) {
    auto name = text_in(x, "bucket"), cure = text_in(x, "waits_for");
    if (!cure.empty()) {
      x.erase("bucket");
      if (said.find(cure) != std::string::npos)
        x["waits_for"] = "see above";
      for (const char* field : {"without_quorum", "read_only"})
        if (number_in(x, "partitions") == 1 && !text_in(x, field).empty())
          x[field] = "all";
    }
    auto same = std::find_if(groups.begin(), groups.end(), [&x](const auto& group) { return group.first == x; });
    (same != groups.end() ? *same : groups.emplace_back(x, std::vector<std::string>{})).second.push_back(name);
  }
  status.erase("strong");
  for (auto& [x, names] : groups) {
    x["bucket"] = names.size() <= 3 ? joined(names) : fmt::format("{} and {} more", names.front(), names.size() - 1);
    status["strong"].push_back(std::move(x));
  }
}

void shorten_status(json& status) {
  if (!status.is_object())
    return;
  summarize_transactions(status);
  for (const char* name :
       {"clock_ahead_ms", "cluster_id", "counters", "founding_id", "incarnation", "lane_links", "lanes", "transport"})
    status.erase(name);
  if (auto members = status.find("members"); members != status.end() && members->is_array() && !members->empty()) {
    for (auto& m : *members)
      if (m.is_object()) // What a node tells may be anything.
        for (const char* name : {"peer_port", "disk", "slow"})
          m.erase(name);
    leave_out_equal_columns(*members);
  }
  fold_unused_dbs(status);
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
