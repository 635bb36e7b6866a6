#include "gateway/metrics.hpp"

#include "gateway/wire/command_table.hpp"

#include <limits>

namespace crema::gateway {

namespace {

using prometheus::MetricFamily;
using prometheus::MetricType;

/// Commands by how long they took. Each is a dozen lines for each bucket, so only those of applications that have been
/// called are here.
MetricFamily command_seconds(const resp::environment& env) {
  using resp::coarse_duration;
  MetricFamily family{
      "crema_command_seconds", "From when a command was begun until its reply was there", MetricType::Histogram, {}};
  for (const auto& [of, counts] : env.stats.all_times()) {
    const auto& spec = resp::every_command()[of.second];
    if (spec.has(commands::flag::for_operators))
      continue;
    auto& metric = family.metric.emplace_back();
    metric.label = {{"command", std::string(spec.name)}};
    if (!of.first.empty())
      metric.label.push_back({"bucket", of.first});
    uint64_t seen = 0;
    for (size_t i = 0; i < counts.took.size(); ++i) {
      seen += counts.took[i];
      auto bound = i < coarse_duration::bounds ? static_cast<double>(coarse_duration::bound(i)) / 1e6
                                               : std::numeric_limits<double>::infinity();
      metric.histogram.bucket.push_back({seen, bound});
    }
    metric.histogram.sample_count = seen;
    metric.histogram.sample_sum = static_cast<double>(counts.micros) / 1e6;
  }
  return family;
}

/// Error replies by command and by their first word.
MetricFamily errors_by_kind(const resp::environment& env) {
  MetricFamily family{"crema_errors_total", "Error replies, by their first word", MetricType::Counter, {}};
  for (const auto& [of, count] : env.stats.all_errors()) {
    auto& metric = family.metric.emplace_back();
    metric.label = {{"kind", of.first}};
    if (!of.second.empty())
      metric.label.push_back({"command", std::string(of.second)});
    metric.counter.value = static_cast<double>(count);
  }
  return family;
}

} // namespace

MetricFamily single_metric(std::string name, const char* help, MetricType type, double value) {
  prometheus::ClientMetric metric;
  (type == MetricType::Counter ? metric.counter.value : metric.gauge.value) = value;
  return {std::move(name), help, type, {std::move(metric)}};
}

std::vector<MetricFamily> collect_metrics(resp::environment& env) {
  using resp::statistics;
  std::vector<MetricFamily> all;
  auto add = [&all](const char* name, const char* help, uint64_t value, MetricType type = MetricType::Counter) {
    all.push_back(single_metric(name, help, type, static_cast<double>(value)));
  };
  add("crema_clients_connected", "RESP connections", env.counters.connected, MetricType::Gauge);
  add("crema_clients_blocked", "Clients that wait in a blocking command", env.counters.blocked, MetricType::Gauge);
  add("crema_clients_tracking", "Clients that get invalidations", env.tracking.clients, MetricType::Gauge);
  add("crema_tracked_keys", "Keys that these clients may have cached", env.tracking.keys, MetricType::Gauge);
  add("crema_clients_max", "So many may connect", env.max_clients, MetricType::Gauge);
  add("crema_clients_accepted_total", "RESP connections accepted so far", env.counters.accepted);
  add("crema_clients_rejected_total", "RESP connections beyond max_clients", env.counters.rejected);
  add("crema_clients_too_slow_total", "Subscribers and other clients that were disconnected for unread messages",
      env.stats.total(&statistics::slow_clients));
  add("crema_commands_total", "Commands received", env.stats.total(&statistics::commands));
  add("crema_command_errors_total", "Error replies", env.stats.total(&statistics::errors));
  add("crema_keyspace_hits_total", "Reads that returned something", env.stats.total(&statistics::found));
  add("crema_keyspace_misses_total", "Reads that returned nothing", env.stats.total(&statistics::missing));
  add("crema_key_requests_total", "Requests for one key", env.stats.total(&statistics::requests));
  add("crema_request_batches_total", "Batches of requests", env.stats.total(&statistics::batches));
  add("crema_session_requests_total", "Requests in causal buckets", env.stats.total(&statistics::session_requests));
  add("crema_session_bytes_total", "What these told of what their sessions have seen",
      env.stats.total(&statistics::session_bytes));
  add("crema_session_tokens_total", "Tokens that clients were given", env.counters.tokens);
  add("crema_session_token_bytes_total", "Their lengths", env.counters.token_bytes);
  add("crema_client_bytes_in_total", "Bytes read from clients", env.stats.total(&statistics::bytes_in));
  add("crema_client_bytes_out_total", "Bytes written to clients", env.stats.total(&statistics::bytes_out));
  add("crema_certificate_end_timestamp_seconds", "When the certificate or an authority above it ends; 0 without TLS",
      static_cast<uint64_t>(env.facts().certificate_ends()), MetricType::Gauge);
  all.push_back(command_seconds(env));
  all.push_back(errors_by_kind(env));
  return all;
}

} // namespace crema::gateway
