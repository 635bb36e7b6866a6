#include "gateway/gateway.hpp"

#include "gateway/context/protected_mode.hpp"
#include "gateway/http/server.hpp"
#include "gateway/metrics.hpp"
#include "gateway/resp/server.hpp"
#include "gateway/sentinel/events.hpp"
#include "protocol/health/node_condition.hpp"

#include <prometheus/registry.h>
#include <prometheus/text_serializer.h>
#include <spdlog/spdlog.h>

namespace crema::gateway {

namespace {

options with_defaults(options opts) {
  opts.threads = opts.loops.empty() ? std::max(opts.threads, 1U) : static_cast<uint32_t>(opts.loops.size());
  if (auto& buckets = opts.cluster_now.buckets; buckets.empty())
    buckets.emplace_back().name = "default";
  if (opts.log == nullptr)
    opts.log = spdlog::default_logger();
  lead_to_loopback(opts, opts.cluster_now);
  return opts;
}

std::string metrics_page(resp::environment& env, const std::string& status_json) {
  std::vector<prometheus::MetricFamily> all;
  if (env.opts().metrics)
    all = env.opts().metrics->Collect();
  for (auto& x : collect_metrics(env))
    all.push_back(std::move(x));
  for (auto& x : node_metrics(status_json))
    all.push_back(std::move(x));
  return prometheus::TextSerializer().Serialize(all);
}

} // namespace

struct gateway::implementation {
  implementation(options opts, client_backend& backend)
      : env(with_defaults(std::move(opts))), clients(env, backend),
        web(env, backend, {[this](const std::string& json) { return metrics_page(env, json); }}) {}

  resp::environment env;
  resp::server clients;
  http::server web;
  resp::sentinel_events events{env};
};

gateway::gateway(options opts, client_backend& backend)
    : implementation_(std::make_unique<implementation>(std::move(opts), backend)) {}

gateway::~gateway() { stop(); }

std::optional<std::string> gateway::start() {
  const auto& http = implementation_->env.opts().http;
  if (auto failure =
          implementation_->env.opts().serves_http ? implementation_->web.start(http.host, http.port) : std::nullopt)
    return "HTTP: " + *failure;
  if (auto failure = implementation_->clients.start()) {
    implementation_->web.stop();
    return "RESP: " + *failure;
  }
  warn_of_open_door(implementation_->env);
  implementation_->env.opts().sentinel->watch([&own = *implementation_](const sentinel_state& state) {
    own.events.on_change(state);
    if (own.env.cut_off.exchange(state.sends_clients_away()) != state.sends_clients_away())
      own.clients.drained();
  });
  return {};
}

void gateway::stop() {
  implementation_->env.opts().sentinel->watch(nullptr);
  implementation_->clients.stop();
  implementation_->env.passwords.stop(); // Its answers would find nobody.
  implementation_->env.ring_edits.stop();
  implementation_->env.acl_loads.stop();
  implementation_->env.long_reads.stop();
  implementation_->web.stop();
}

void gateway::set_view(cluster_view view) {
  lead_to_loopback(implementation_->env.opts(), view);
  implementation_->env.set_view(std::move(view));
}

void gateway::await_revoked_writes(const std::function<void()>& then) {
  implementation_->clients.await_revoked_writes(then);
}

client_exchange& gateway::exchange() { return implementation_->env.peers; }

void gateway::set_condition(const protocol::node_condition& condition) {
  auto& own = *implementation_;
  auto before = own.env.condition();
  if (before->standing != condition.standing && condition.standing == protocol::node_standing::majority)
    own.clients.returned();
  own.env.set_condition(condition);
  if (before->starting && !condition.starting)
    own.clients.ready();
  auto steps_aside = condition.fault.steps_aside && !before->fault.steps_aside;
  if (steps_aside || before->refuses_clients() != condition.refuses_clients())
    own.clients.drained();
  // A primary that has handed over may be unable to announce its last changes (change_announcer::before_ring).
  if (steps_aside || (before->fault.why.empty() && !condition.fault.why.empty()))
    own.env.peers.announce({protocol::key_change::of_everything()});
}

uint16_t gateway::resp_port() const { return implementation_->clients.port(); }
uint16_t gateway::http_port() const { return implementation_->web.port(); }
size_t gateway::clients() const { return implementation_->env.counters.connected; }
resp::slot_readers& gateway::cluster_clients() { return implementation_->env.cluster_clients; }

options make_options(const config::cluster_config& cluster, const config::node_config& self) {
  options opts;
  opts.cluster = cluster.cluster;
  opts.node = self.name;
  opts.resp = {self.listening().host, self.listening().resp_port};
  opts.sentinel_port = {self.listening().sentinel_port, self.sentinel_port, self.sentinel_is_optional};
  opts.suspect_after = cluster.peers.suspect_after;
  opts.cluster_enabled = cluster.cluster_enabled.value_or(true);
  opts.vacate_after_s = cluster.vacate_after.count();
  opts.slots_by_owner = cluster.slots_by_owner;
  opts.http = {self.http_host, self.http_port};
  opts.http_names = cluster.http.names;
  opts.threads = cluster.limits.gateway_threads;
  opts.max_clients = cluster.limits.max_clients;
  opts.backlog_ms = cluster.limits.backlog_ms;
  opts.protected_mode = cluster.protected_mode;
  opts.partitions = cluster.partitions;
  opts.cluster_now.buckets = cluster.buckets;
  for (const auto& n : cluster.nodes)
    opts.cluster_now.nodes.push_back({n.name, n.host, n.resp_port});
  return opts;
}

} // namespace crema::gateway
