#include "apps/ctl/status_brief.hpp"

#include "apps/ctl/ctl_client.hpp"
#include "apps/ctl/status_table.hpp"
#include "base/text.hpp"
#include "protocol/partition_ranges.hpp"
#include "protocol/topology/topology_costs.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::cli {

namespace {

using nlohmann::json;

constexpr uint64_t usual_lag_ms = 2000;

json only(const json& fields, std::initializer_list<const char*> names) {
  auto row = json::object();
  for (const char* name : names)
    if (fields.contains(name))
      row[name] = fields[name];
  return row;
}

/// The verdict has the causes. Some columns say something only if the members differ in them.
json brief_members(std::vector<json> members) {
  for (auto& m : members) {
    m["address"] = address_text(text_in(m, "host"), static_cast<unsigned>(number_in(m, "resp_port")));
    if (m.contains("down_ms") && m.contains("avoids_this_node"))
      m["state"] = "leaves this node out";
    else if (m.contains("down_ms") && m.contains("via"))
      m["state"] = "no direct link";
    else if (m.contains("down_ms") && m.contains("primaries")) // The ring names it until the failover.
      m["primaries"] = 0;
    if (m.contains("slow"))
      m["state"] = text_in(m, "state") + ", slow";
    m = only(m, {"name", "state", "zone", "weight", "bytes", "share", "address", "partitions", "primaries",
                 "copies_to_fill", "drained", "vacated", "vacating", "release", "message_version"});
  }
  auto heard = members;
  std::erase_if(heard,
                [](const json& m) { return !text_in(m, "state").starts_with("up") || text_in(m, "release").empty(); });
  for (const std::string name : {"zone", "weight", "message_version", "release"}) {
    const auto& known = name == "zone" || name == "weight" ? members : heard;
    if (all_of(known, [&](const json& m) { return m.value(name, json{}) == known.front().value(name, json{}); }))
      for (auto& m : members)
        m.erase(name);
  }
  return members;
}

/// Writes on their way to a peer that is heard are no lag.
bool lags(const json& peer) {
  constexpr uint64_t usual_writes_max = 1000;
  auto writes = number_in(peer, "it_lacks") + number_in(peer, "we_lack");
  return writes > (field_in(peer, "heard_ms_ago").is_null() || number_in(peer, "heard_ms_ago") > usual_lag_ms
                       ? 0
                       : usual_writes_max);
}

/// `crema ctl bucket list` has all settings.
json brief_bucket(const json& b) {
  auto row = only(b, {"name", "db", "mode", "keys", "bytes", "requests/s", "primary", "live_copies"});
  if (b.contains("maxmemory") || b.contains("maxmemory_policy"))
    row["maxmemory"] = text_in(b, "maxmemory") + " " + text_in(b, "maxmemory_policy");
  row["rules"] = text_in(b, "mode") != "strong"
                     ? fmt::format("R={} W={} {}", text_in(b, "r"), text_in(b, "w"), text_in(b, "conflict"))
                 : text_in(b, "transactions") == "bucket" ? "one partition"
                                                          : "sharded";
  return row;
}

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
  for (const char* name : {"exact", "copies_live", "copies_wanted", "maxmemory_shared", "requests_per_second",
                           "primaries", "zones_without_quorum"})
    bucket.erase(name);
  return bucket;
}

/// Replaces the rows of unused dbs by one line.
void fold_unused_dbs(json& status) {
  std::vector<uint32_t> dbs;
  auto buckets = json::array();
  for (const auto& b : list_in(status, "buckets"))
    if (b.contains("unused"))
      dbs.push_back(static_cast<uint32_t>(number_in(b, "db")));
    else
      buckets.push_back(brief_bucket(b));
  status["buckets"] = std::move(buckets);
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
  if (auto used = number_in(status, "partitions_in_use"), all = number_in(status, "partitions"); used < all)
    status["partitions"] = fmt::format("{} of {} in use", used, all);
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

json brief_status(json status) {
  if (!status.is_object())
    return status;
  summarize_transactions(status);
  if (status.contains("cause") || text_in(status, "safety") == text_in(status, "slow"))
    status.erase("safety");
  for (const char* name :
       {"clock_ahead_ms", "cluster_id", "counters", "founding_id", "incarnation", "lane_links", "lanes", "transport"})
    status.erase(name);
  for (const char* in_verdict : {"blocked",
                                 "cause",
                                 "disks",
                                 "out_of_memory",
                                 "paused",
                                 "placement",
                                 "recent_failures",
                                 "settings",
                                 "slow",
                                 "slow_links",
                                 "steps_aside",
                                 "strong",
                                 "clients_paused",
                                 "clients_paused_ms",
                                 "certificate_left_ms",
                                 "unusable_tls_files",
                                 "busy_scripts",
                                 "at_maxclients",
                                 "tls_conflict",
                                 "secret_conflict",
                                 "tombstones",
                                 "uneven_data",
                                 "uneven_load",
                                 "unfit",
                                 "vacating",
                                 "zone_risks"})
    status.erase(in_verdict);
  status["members"] = brief_members(list_in(status, "members"));
  fold_unused_dbs(status);
  auto incidents = list_in(status, "incidents"), peers = list_in(status, "sync");
  for (auto& x : incidents)
    x.erase("damage");
  status["incidents"] = incidents;
  std::erase_if(peers, [](const json& peer) { return !lags(peer); });
  for (auto& peer : peers)
    if (field_in(peer, "heard_ms_ago").is_null())
      peer["heard_ms_ago"] = "never";
  status["sync"] = peers;
  if (auto sessions = status.find("sessions");
      sessions != status.end() &&
      (text_in(*sessions, "lacking").empty() || number_in(*sessions, "oldest_unsettled_ms") < usual_lag_ms))
    status.erase(sessions);
  for (auto part = status.begin(); part != status.end();)
    part = part->is_structured() && part->empty() ? status.erase(part) : std::next(part);
  return status;
}

} // namespace crema::cli
