#include "gateway/context/environment.hpp"

#include "gateway/context/event_log.hpp"
#include "protocol/health/node_condition.hpp"

#include <spdlog/logger.h>

#include <algorithm>
#include <cassert>

namespace crema::gateway::resp {

namespace {

uint64_t wall_clock_ms(const options& opts) {
  using namespace std::chrono;
  if (opts.wall_clock_ms)
    return opts.wall_clock_ms();
  return static_cast<uint64_t>(duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count());
}

} // namespace

environment::environment(options opts)
    : stats(opts.threads), logs(opts), cursors(opts), started_ms(wall_clock_ms(opts)), max_clients(opts.max_clients),
      opts_(std::move(opts)) {
  assert(!opts_.cluster_now.buckets.empty() && opts_.threads > 0);
  if (!opts_.events)
    opts_.events = std::make_shared<event_log>(opts_.node, std::make_shared<spdlog::logger>(""),
                                               [this] { return now_ms() * 1000; });
  clients.give_ids_after(to_index(opts_.self) * client_ids_per_node);
  auto begin_with = [](auto& setting, const std::optional<int64_t>& given) {
    if (given)
      setting = static_cast<decltype(setting.load())>(*given);
  };
  begin_with(logs.slow.slower_than_us, opts_.slowlog_slower_than_us);
  begin_with(logs.slow.entries_max, opts_.slowlog_entries_max);
  begin_with(logs.spikes.threshold_ms, opts_.latency_threshold_ms);
  begin_with(tracking.keys_max, opts_.tracking_keys_max);
  begin_with(idle_timeout_s, opts_.idle_timeout_s);
  set_view(opts_.cluster_now);
  protocol::node_condition first;
  first.starting = opts_.starting;
  set_condition(first);
}

void environment::set_view(cluster_view view) {
  auto epoch = view.epoch;
  {
    std::lock_guard lock(mutex_);
    const auto* old = views_.empty() ? nullptr : views_.back().get();
    auto is_dropped = [&view](const protocol::bucket& x) { return view.find_bucket(x.id) == nullptr; };
    if (old != nullptr && std::any_of(old->buckets.begin(), old->buckets.end(), is_dropped))
      hooks.tell_trackers(
          std::make_shared<const tracking_news>(tracking_news{{protocol::key_change::of_everything()}}));
    set_users(std::exchange(view.stored, {}), epoch);
    settings_.store(std::exchange(view.settings, cluster_view{}.settings));
    if (old == nullptr || old->buckets != view.buckets || old->nodes != view.nodes || old->groups != view.groups ||
        old->owners != view.owners || old->whole_owners != view.whole_owners) {
      views_.push_back(std::make_unique<const cluster_view>(std::move(view)));
      view_.store(views_.back().get(), std::memory_order_release);
    }
  }
  news->heard(epoch);
}

/// @pre mutex_ is held.
void environment::set_users(acl::stored_users stored, uint64_t epoch) {
  using gap = acl::user_table::gap;
  auto has_skipped = epoch_ + 1 < epoch;
  auto has_known_nothing =
      std::exchange(epoch_, epoch) <= 1 && has_skipped; // As on an empty disk, with the file's ring.
  auto known = users();
  if (known && known->stored() == stored)
    return;
  has_users_ = !stored.empty();
  auto missed = !ready() || has_known_nothing ? gap::start : has_skipped ? gap::epochs : gap::none;
  auto next = known ? known->successor(std::move(stored), missed)
                    : acl::user_table{std::move(stored), opts_.recovery_password, opts_.disabled};
  users_.store(std::make_shared<const acl::user_table>(std::move(next)));
  users_version_.fetch_add(1, std::memory_order_release);
  hooks.follow_users();
}

std::string environment::setting(const std::string& name) const { return std::string{settings()->text_of(name)}; }

bool environment::cluster_enabled() const {
  auto stored = setting(protocol::setting::cluster_enabled);
  return stored.empty() ? opts_.cluster_enabled : stored != "no";
}

uint64_t environment::now_ms() const { return wall_clock_ms(opts_); }

uint64_t environment::steady_us() const {
  using namespace std::chrono;
  if (opts_.steady_us)
    return opts_.steady_us();
  return static_cast<uint64_t>(duration_cast<microseconds>(steady_clock::now().time_since_epoch()).count());
}

bool environment::take_place() {
  auto taken = counters.connected.load(std::memory_order_relaxed);
  while (taken < max_clients)
    if (counters.connected.compare_exchange_weak(taken, taken + 1, std::memory_order_relaxed))
      return true;
  return false;
}

void environment::set_condition(const protocol::node_condition& condition) {
  condition_.store(std::make_shared<const protocol::node_condition>(condition));
  ready_ = !condition.starting;
  drained_ = condition.refuses_clients();
}

std::string environment::not_ready() const {
  auto now = condition();
  if (!now->fault.why.empty())
    return "ERR unfit: " + now->fault.why;
  return now->starting ? "ERR starting" : "";
}

std::string environment::not_ready_for(std::string_view name_or_db) const {
  const auto* bucket = view().find_bucket(name_or_db);
  if (bucket == nullptr)
    return "ERR no such bucket '" + std::string(name_or_db.substr(0, 128)) + "'";
  if (drained())
    return drained_text();
  if (auto why = not_ready(); !why.empty())
    return why;
  auto now = condition();
  auto cure = now->unserved.find(bucket->id);
  if (cure == now->unserved.end())
    return now->unwritable.contains(bucket->id) ? "BUSY " + now->unwritable.at(bucket->id) : "";
  return "NOQUORUM this node reaches too few members to serve the bucket" +
         (cure->second.empty() ? "" : ", which waits for " + cure->second);
}

std::string environment::drained_text() const {
  auto now = condition();
  return "DRAINED " + opts_.node + " takes no requests now" +
         (now->fault.why.empty() ? ": " : ", because " + now->fault.why + ": ") +
         (!now->others.empty() ? "ask " + now->others
          : now->leaves        ? "it is leaving the cluster, so ask another node"
                               : "and no other node is known that does");
}

} // namespace crema::gateway::resp
