// What /metrics tells of the node behind the gateway, out of its status.
#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "gateway/metrics.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace crema::gateway {

namespace {

using prometheus::MetricFamily;
using prometheus::MetricType;

/// Those "counters" that go down as well. All others count what has happened since the start.
bool is_gauge(std::string_view name) {
  constexpr std::string_view gauges[] = {"agreement_blocked",
                                         "agreement_without_vote",
                                         "strong_partitions_with_waiters",
                                         "cache_bytes",
                                         "dots_behind",
                                         "epoch",
                                         "in_flight",
                                         "oldest_difference_ms",
                                         "repairs_waiting",
                                         "strong_attempts",
                                         "strong_commit_records",
                                         "strong_lock_holders",
                                         "strong_lock_waiters",
                                         "strong_locks_in_doubt",
                                         "strong_owners_lagging",
                                         "strong_partitions",
                                         "strong_partitions_read_only",
                                         "strong_partitions_without_quorum",
                                         "strong_prepared",
                                         "strong_primaries",
                                         "sync_bytes_per_s_max",
                                         "syncs_running",
                                         "time_unconfirmed",
                                         "unfit",
                                         "members_slow",
                                         "members_vacated",
                                         "vacating_blocked",
                                         "links_too_slow",
                                         "vnodes",
                                         "vnodes_incomplete",
                                         "waiting"};
  auto begins_with = [name](std::string_view text) { return name.starts_with(text); };
  return begins_with("hint_") || begins_with("change_") || begins_with("disk_") || begins_with("tombstone_") ||
         std::find(std::begin(gauges), std::end(gauges), name) != std::end(gauges);
}

MetricFamily gauge_of(const char* name, const char* help, double value) {
  return single_metric(name, help, MetricType::Gauge, value);
}

void add_member_metrics(const nlohmann::json& status, std::vector<MetricFamily>& all) {
  if (auto ahead = status.find("clock_ahead_ms"); ahead != status.end() && ahead->is_number())
    all.push_back(gauge_of("crema_clock_ahead_seconds",
                           "The clock of this host is ahead of the time that the members agree on",
                           ahead->get<double>() / 1000));
  auto members = status.find("members");
  if (members == status.end() || !members->is_array())
    return;
  auto up = std::count_if(members->begin(), members->end(),
                          [](const auto& x) { return x.is_object() && x.value("state", nlohmann::json{}) == "up"; });
  all.push_back(gauge_of("crema_members", "Members of the cluster", static_cast<double>(members->size())));
  all.push_back(gauge_of("crema_members_up", "Members that are up, as this node sees it", static_cast<double>(up)));
  auto expected = std::count_if(members->begin(), members->end(), [](const auto& x) {
    return !x.contains("vacated") || config::text_in(x, "state") == "up";
  });
  all.push_back(gauge_of("crema_members_expected", "Members other than those that are vacated and down",
                         static_cast<double>(expected)));
}

void add_zone_metrics(const nlohmann::json& status, std::vector<MetricFamily>& all) {
  MetricFamily lag{
      "crema_zone_lag_seconds", "For how long an owner in the zone has been behind", MetricType::Gauge, {}};
  for (const auto& zone : config::list_in(status, "zones")) {
    auto& metric = lag.metric.emplace_back();
    metric.label = {{"zone", config::text_in(zone, "name")}};
    metric.gauge.value = static_cast<double>(config::number_in(zone, "lag_ms")) / 1000;
  }
  if (lag.metric.empty())
    return;
  all.push_back(std::move(lag));
  all.push_back(gauge_of("crema_zone_risks", "Zones whose loss would take the majority or a bucket's quorum",
                         static_cast<double>(config::size_in(status, "zone_risks"))));
}

/// One value for each member, because a damaged or restarting node serves no metrics itself.
void add_incident_metrics(const nlohmann::json& status, std::vector<MetricFamily>& all) {
  using config::number_in, config::text_in;
  MetricFamily damaged{"crema_member_damaged", "1 if the member has recorded damage", MetricType::Gauge, {}};
  MetricFamily repairs{"crema_member_repairs", "Automatic repairs in the last 24 hours", MetricType::Gauge, {}};
  MetricFamily restarts{"crema_member_restarts", "Repeated restarts in the last hour", MetricType::Gauge, {}};
  std::map<std::string, nlohmann::json> incidents;
  for (const auto& x : config::list_in(status, "incidents"))
    incidents[text_in(x, "name")] = x;
  for (const auto& m : config::list_in(status, "members")) {
    auto name = text_in(m, "name");
    auto add = [&name](MetricFamily& family, uint64_t value) {
      auto& metric = family.metric.emplace_back();
      metric.label = {{"member", name}};
      metric.gauge.value = static_cast<double>(value);
    };
    add(damaged, text_in(incidents[name], "damage").empty() ? 0 : 1);
    add(repairs, number_in(incidents[name], "repairs_24h"));
    add(restarts, number_in(incidents[name], "restarts_1h"));
  }
  if (!damaged.metric.empty())
    all.insert(all.end(), {damaged, repairs, restarts});
}

/// The flags exist without a backup too, so that alerts need no special case.
void add_backup_metrics(const nlohmann::json& status, std::vector<MetricFamily>& all) {
  const auto& backup = config::field_in(status, "backup");
  auto flag = [&backup](const char* name) { return config::field_in(backup, name) == true ? 1 : 0; };
  all.push_back(gauge_of("crema_backup_late", "1 if the last complete backup is older than expected", flag("late")));
  all.push_back(gauge_of("crema_backup_failed", "1 if the last backup has failed or is partial", flag("failed")));
  all.push_back(gauge_of("crema_backup_excepted", "1 if the last backup is complete with an exception",
                         backup.contains("except") ? 1 : 0));
  if (backup.contains("age_ms"))
    all.push_back(gauge_of("crema_backup_age_seconds", "The time since the last complete backup",
                           static_cast<double>(config::number_in(backup, "age_ms")) / 1000));
}

/// One value for each other member.
void add_sync_metrics(const nlohmann::json& status, std::vector<MetricFamily>& all) {
  auto found = status.find("sync");
  if (found == status.end() || !found->is_array())
    return;
  struct field {
    const char *name, *help, *key;
    double unit;
  };
  constexpr field fields[] = {
      {"crema_sync_heard_seconds", "So long ago the peer told what it has", "heard_ms_ago", 0.001},
      {"crema_sync_we_lack_writes", "Writes that the peer has and this node lacks", "we_lack", 1},
      {"crema_sync_it_lacks_writes", "Writes that the peer is not known to have, of those it should", "it_lacks", 1},
  };
  for (const auto& f : fields) {
    MetricFamily family{f.name, f.help, MetricType::Gauge, {}};
    for (const auto& peer : *found) {
      if (!peer.is_object() || !peer.contains(f.key) || !peer[f.key].is_number())
        continue;
      prometheus::ClientMetric metric;
      metric.label = {{"peer", peer.value("peer", "")}};
      metric.gauge.value = peer[f.key].get<double>() * f.unit;
      family.metric.push_back(std::move(metric));
    }
    if (!family.metric.empty())
      all.push_back(std::move(family));
  }
}

/// These describe the whole cluster, so every node reports about the same values.
void add_size_metrics(const nlohmann::json& status, std::vector<MetricFamily>& all) {
  using config::field_in, config::text_in;
  using labels = std::vector<prometheus::ClientMetric::Label>;
  MetricFamily keys{"crema_bucket_keys", "Keys in the bucket", MetricType::Gauge, {}};
  MetricFamily bytes{"crema_bucket_bytes", "One copy of the bucket, before compression", MetricType::Gauge, {}};
  MetricFamily budget{
      "crema_bucket_maxmemory_bytes", "The budget that the bucket has or shares", MetricType::Gauge, {}};
  MetricFamily rate{"crema_bucket_requests_per_second", "Recent requests at all nodes", MetricType::Gauge, {}};
  MetricFamily led{"crema_bucket_primary_partitions", "Partitions that have this primary", MetricType::Gauge, {}};
  MetricFamily owned{"crema_member_bytes", "The copies that the member owns", MetricType::Gauge, {}};
  auto add = [](MetricFamily& family, const labels& names, const nlohmann::json& value) {
    if (!value.is_number())
      return;
    auto& metric = family.metric.emplace_back();
    metric.label = names;
    metric.gauge.value = value.get<double>();
  };
  for (const auto& b : config::list_in(status, "buckets")) {
    if (b.contains("unused"))
      continue;
    labels names{{"bucket", text_in(b, "name")}, {"db", text_in(b, "db")}};
    add(keys, names, field_in(b, "keys"));
    add(bytes, names, field_in(b, "bytes"));
    add(budget, names, field_in(b, "maxmemory"));
    add(rate, names, field_in(b, "requests_per_second"));
    for (const auto& [node, partitions] : field_in(b, "primaries").items())
      add(led, {names[0], names[1], {"primary", node}}, partitions);
  }
  for (const auto& m : config::list_in(status, "members"))
    add(owned, {{"member", text_in(m, "name")}}, field_in(m, "bytes"));
  for (auto* family : {&keys, &bytes, &budget, &rate, &led, &owned})
    if (!family->metric.empty())
      all.push_back(std::move(*family));
}

} // namespace

std::vector<MetricFamily> node_metrics(const std::string& status_json) {
  std::vector<MetricFamily> all;
  auto status = parse_json(status_json);
  if (!status.is_object() || !status.contains("counters") || !status["counters"].is_object())
    return all;
  for (const auto& [name, value] : status["counters"].items()) {
    if (!value.is_number())
      continue;
    auto type = is_gauge(name) ? MetricType::Gauge : MetricType::Counter;
    all.push_back(
        single_metric("crema_node_" + name, "Of the node's actors, as in /status", type, value.get<double>()));
  }
  add_member_metrics(status, all);
  add_zone_metrics(status, all);
  add_incident_metrics(status, all);
  add_backup_metrics(status, all);
  add_sync_metrics(status, all);
  add_size_metrics(status, all);
  return all;
}

} // namespace crema::gateway
