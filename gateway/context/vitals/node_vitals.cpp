#include "gateway/context/vitals/node_vitals.hpp"

#include "base/text.hpp"
#include "gateway/context/environment.hpp"
#include "gateway/context/node_status.hpp"

#include <algorithm>
#include <ctime>
#include <fstream>
#include <utility>

#include <unistd.h>

namespace crema::gateway::resp {

namespace {

constexpr uint64_t million = 1'000'000;

std::string address_of_page(const environment& env) {
  const auto& o = env.opts();
  const auto* self = first_where(env.view().nodes, [&o](const auto& x) { return x.id == o.self; });
  if (!o.serves_http || o.http.port == 0 || self == nullptr)
    return {};
  return address_text(o.http.host == "0.0.0.0" || o.http.host == "::" ? self->host : o.http.host, o.http.port);
}

/// The newest slow requests, and the slowest older ones. The slow log has the commands of Redis clients, and the traces
/// have the requests over HTTP.
std::vector<shared_slow_request> notable_slow_requests(const diagnostic_logs& logs) {
  constexpr size_t newest = 10, slowest = 5, count_max = 1000, text_max = 200;
  std::vector<shared_slow_request> all;
  for (const auto& x : logs.slow.newest(count_max))
    all.push_back({x.ended_s, x.micros, joined(x.arguments, " ").substr(0, text_max),
                   x.client_name.empty() ? x.client : x.client_name.substr(0, text_max)});
  for (const auto& x : logs.traces.last(count_max, "SLOW", [](const auto& t) { return t.client == "HTTP"; }))
    all.push_back({x->ended_ms / 1000, x->micros, joined(x->arguments, " ").substr(0, text_max), x->client});
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.ended_s > b.ended_s; });
  std::ranges::stable_sort(all | std::views::drop(newest), std::greater{}, &shared_slow_request::micros);
  all.resize(std::min(all.size(), newest + slowest));
  return all;
}

} // namespace

uint64_t resident_bytes() {
  std::ifstream statm("/proc/self/statm");
  uint64_t total = 0, resident = 0;
  statm >> total >> resident;
  return resident * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

void node_vitals::count_http(bucket_id bucket, std::string_view key, uint64_t micros, uint64_t now_us) {
  http_.took.at(protocol::duration_class::of(micros)).add(1);
  if (auto weight = http_sampler_.weight_of_next(now_us); weight > 0)
    keys.add(bucket, key, weight);
}

node_vitals::totals node_vitals::totals_of(const environment& env) const {
  totals x;
  x.at_us = env.steady_us();
  x.cpu_us = static_cast<uint64_t>(std::clock()) * million / CLOCKS_PER_SEC;
  for (const auto& kind : env.logs.traces.kinds())
    x.failures += kind.kind == "SLOW" || kind.kind == "ERR" ? 0 : kind.count;
  auto& took = x.requests.took;
  std::transform(http_.took.begin(), http_.took.end(), took.begin(), [](const counter& c) { return c.get(); });
  for (const auto& spec : every_command())
    if (spec.is_about_data() || spec.has(flag::runs_script | flag::ends_transaction)) {
      auto one = env.stats.total_of(spec);
      std::transform(took.begin(), took.end(), one.took.begin(), took.begin(), std::plus{});
    }
  return x;
}

std::string node_vitals::on_tick(const environment& env) {
  if (last_ && env.steady_us() < last_->at_us + vitals_board::period_s * million)
    return {};
  auto now = totals_of(env);
  auto before = std::exchange(last_, now);
  auto machine = env.facts().take_readings();
  if (!before) { // The first sample also has the requests from before this tick.
    last_ = totals{now.at_us, now.cpu_us, 0, {}};
    return {};
  }
  auto elapsed_us = now.at_us - before->at_us, now_s = env.cluster_ms() / 1000;
  auto& period = now.requests;
  std::transform(period.took.begin(), period.took.end(), before->requests.took.begin(), period.took.begin(),
                 std::minus{});
  vital_sample x;
  auto set = [&x](vital_sample::field field, uint64_t number) {
    x.numbers.at(field) = static_cast<uint32_t>(std::min<uint64_t>(number, UINT32_MAX));
  };
  set(vital_sample::time_s, now_s);
  set(vital_sample::period_ms, elapsed_us / 1000);
  set(vital_sample::requests, period.timed());
  set(vital_sample::failures, now.failures - std::min(now.failures, before->failures)); // KV.TRACE can reset them.
  set(vital_sample::p99_us, period.timed() > 0 ? period.percentile(99) : 0);
  set(vital_sample::cpu_permille, (now.cpu_us - before->cpu_us) * 1000 / elapsed_us);
  set(vital_sample::memory_mb, resident_bytes() / million);
  set(vital_sample::disk_free_mb, machine.disk_room / million);
  set(vital_sample::sync_ms, machine.sync_ms);
  set(vital_sample::round_trip_us, machine.round_trip_us);
  auto note = board.add_own(env.opts().self, x,
                            {address_of_page(env), notable_slow_requests(env.logs),
                             keys.end_period(static_cast<double>(elapsed_us) / million), own_troubles(env)});
  std::set<node_id> members{env.opts().self};
  for (const auto& node : env.view().nodes)
    members.insert(node.id);
  board.trim(members, now_s);
  return note;
}

uint64_t node_vitals::recent_failures(const environment& env) const {
  constexpr uint64_t minute_s = 60;
  uint64_t sum = 0;
  for (const auto& x : board.samples_of(env.opts().self, env.cluster_ms() / 1000 - minute_s))
    sum += x.numbers[vital_sample::failures];
  return sum;
}

} // namespace crema::gateway::resp
