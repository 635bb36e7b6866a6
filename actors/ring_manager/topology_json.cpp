#include "actors/ring_manager/ring_manager.hpp"
#include "config/bucket_settings.hpp"
#include "protocol/sizes/bucket_budget.hpp"
#include "protocol/topology/sharding_job.hpp"
#include "protocol/topology/topology_copies.hpp"

#include <fmt/format.h>

namespace crema {

namespace {

const char* to_string(protocol::member_state state) {
  switch (state) {
  case protocol::member_state::full:
    return "member";
  case protocol::member_state::joining:
    return "joining";
  case protocol::member_state::leaving:
    return "leaving";
  case protocol::member_state::gone:
    return "gone";
  case protocol::member_state::vacated:
  case protocol::member_state::returned:
    return "vacated";
  }
  return "?";
}

std::string name_of(const protocol::ring& ring, node_id id) {
  const auto* m = ring.find(id);
  return m != nullptr ? m->name : "?";
}

const char* phase_of(const protocol::ring& ring) {
  return ring.joint() ? "moving" : !ring.former.empty() ? "settling" : "stable";
}

/// Names of owners, by partition.
nlohmann::json table_json(const protocol::ring& ring, const protocol::ring_table& table) {
  auto rows = nlohmann::json::array();
  for (const auto& owners : table) {
    auto row = nlohmann::json::array();
    for (auto o : owners)
      row.push_back(name_of(ring, o));
    rows.push_back(std::move(row));
  }
  return rows;
}

nlohmann::json job_json(const protocol::ring& ring, const protocol::topology_state& state,
                        const protocol::bytes_by_vnode& bytes, const protocol::move_pace& pace) {
  if (!ring.job)
    return nullptr;
  auto all = protocol::progress_of(ring, state, bytes);
  auto left = pace.time_left();
  return {{"id", ring.job->id},
          {"changes", ring.job->changes},
          {"paused", ring.job->paused},
          {"vnodes_to_get", all.to_get},
          {"vnodes_got", all.got},
          {"vnodes_to_hand_over", all.former},
          {"bytes_to_get", all.bytes_to_get},
          {"bytes_got", all.bytes_got},
          {"vnodes_per_second", pace.vnodes_per_second()},
          {"ms_left", left ? nlohmann::json(left->count()) : nlohmann::json(nullptr)},
          {"waits_for", protocol::waits_for(ring, state)}};
}

protocol::node_usage usage_of(const std::map<node_id, protocol::node_usage>& usage, node_id node) {
  auto found = usage.find(node);
  return found != usage.end() ? found->second : protocol::node_usage{};
}

/// Also counts the partitions that a member owns only through kept rows (protocol::kept_rows).
void count_kept(const protocol::kept_rows& kept, const protocol::ring_table& table, std::map<node_id, size_t>& counts) {
  std::set<std::pair<partition_id, node_id>> seen;
  for (const auto& [vnode, row] : kept)
    for (auto node : row)
      if (const auto& common = table[vnode.partition]; std::count(common.begin(), common.end(), node) == 0)
        counts[node] += seen.emplace(vnode.partition, node).second ? 1 : 0;
}

nlohmann::json kept_json(const protocol::ring& ring) {
  auto rows = nlohmann::json::array();
  for (const auto& [vnode, row] : ring.kept)
    if (const auto& b = *ring.find_bucket(vnode.bucket); b.stage == protocol::bucket_stage::serving)
      rows.push_back({{"bucket", b.name}, {"partition", vnode.partition}, {"owners", table_json(ring, {row}).at(0)}});
  return rows;
}

/// Says how the buckets differ after a plan, as in "set bucket shop: keep_changes_s from 3600 to its default".
std::vector<std::string> bucket_changes(const protocol::ring& now, const protocol::ring& after) {
  std::vector<std::string> changes;
  for (const auto& b : now.buckets)
    if (after.find_bucket(b.id) == nullptr)
      changes.push_back("drop bucket " + b.name);
  for (const auto& b : after.buckets) {
    const auto* before = now.find_bucket(b.id);
    if (before == nullptr) {
      changes.push_back(fmt::format("create bucket {} with db {}", b.name, b.db));
      continue;
    }
    auto from = config::definition_of(*before), to = config::definition_of(b), both = from;
    both.update(to);
    for (const auto& field : both.items()) {
      auto value_in = [&field](const nlohmann::json& x) {
        return x.contains(field.key()) ? x.at(field.key()).dump() : "its default";
      };
      if (value_in(from) != value_in(to))
        changes.push_back(
            fmt::format("set bucket {}: {} from {} to {}", b.name, field.key(), value_in(from), value_in(to)));
    }
  }
  return changes;
}

} // namespace

nlohmann::json to_json(const protocol::bucket& b, bool joint) {
  nlohmann::json result{
      {"name", b.name}, {"db", b.db}, {"mode", protocol::word_of(b.mode)}, {"conflict", protocol::word_of(b.conflict)}};
  result.update(config::shown_settings(b));
  result.update(config::quorums_json(b.present()));
  if (b.has_primaries()) {
    result["transactions"] = config::transactions_of(b);
    if (auto least = b.min_in_sync_of(joint ? b.beside().n : b.n); least != 0)
      result["min_in_sync"] = least;
  }
  if (b.predecessor)
    result.update({{"partitions", b.shards}, {"was_one_partition", true}});
  if (b.other && joint)
    result["next"] = config::quorums_json(*b.other);
  return result;
}

void add_sharding(nlohmann::json& topology, const protocol::ring& ring, const protocol::cluster_sizes& sizes) {
  topology["sharding"] = nullptr;
  if (!ring.sharding)
    return;
  const auto& job = *ring.sharding;
  const auto& target = *ring.find_bucket(job.target);
  auto size_of = [&sizes](bucket_id id) {
    return sizes.buckets.contains(id) ? sizes.buckets.at(id) : protocol::bucket_size{};
  };
  auto all = size_of(job.source), copied = size_of(job.target);
  topology["sharding"] = {{"id", job.id},         {"bucket", target.name},
                          {"db", target.db},      {"partitions", target.shards},
                          {"paused", job.paused}, {"failed", job.has_failed},
                          {"keys", all.keys},     {"keys_copied", std::min(copied.keys, all.keys)},
                          {"bytes", all.bytes},   {"bytes_copied", std::min(copied.bytes, all.bytes)},
                          {"note", job.note}};
  if (ring.job)
    return;
  topology["job"] = {{"id", job.id},
                     {"changes", nlohmann::json::array({to_words(protocol::shard_bucket{target.name})})},
                     {"paused", job.paused},
                     {"vnodes_to_get", 0},
                     {"vnodes_got", 0},
                     {"vnodes_to_hand_over", 0},
                     {"bytes_to_get", all.bytes},
                     {"bytes_got", std::min(copied.bytes, all.bytes)},
                     {"vnodes_per_second", 0},
                     {"ms_left", nullptr},
                     {"waits_for", job.has_failed ? "`crema ctl resume` or `cancel`, because " + job.note
                                   : job.paused   ? "paused"
                                                  : ""}};
}

nlohmann::json error_json(const std::string& why) { return {{"error", why}}; }

std::string describe(const protocol::ring& ring) {
  std::string changes;
  if (ring.job)
    for (const auto& c : ring.job->changes)
      changes += (changes.empty() ? ": " : ", ") + c;
  return fmt::format("{} members, {} buckets, {}{}{}", ring.members.size(), ring.buckets.size(), phase_of(ring),
                     changes, ring.job && ring.job->paused ? " (paused)" : "");
}

nlohmann::json to_json(const protocol::ring& ring, const protocol::topology_state& state,
                       const config::cluster_config& config, const std::map<node_id, protocol::node_usage>& usage,
                       const protocol::bytes_by_vnode& bytes, const protocol::move_pace& pace) {
  auto members = nlohmann::json::array();
  std::map<node_id, size_t> owns, is_to_own;
  auto owners = protocol::owners_in_use(ring), next = protocol::next_in_use(ring);
  for (const auto& row : protocol::rows_in_use(ring, owners))
    for (auto o : row)
      ++owns[o];
  for (const auto& row : protocol::rows_in_use(ring, next))
    for (auto o : row)
      ++is_to_own[o];
  count_kept(ring.kept, owners, owns);
  if (ring.joint())
    count_kept(ring.kept_beside, next, is_to_own);
  auto epoch_of = [&state](node_id node) {
    auto x = state.progress.find(node);
    return x != state.progress.end() ? x->second.epoch : 0;
  };
  for (const auto& m : ring.members) {
    members.push_back({{"name", m.name},
                       {"state", to_string(m.state)},
                       {"host", m.host},
                       {"peer_port", m.peer_port},
                       {"resp_port", m.resp_port},
                       {"zone", m.zone},
                       {"weight", m.weight},
                       {"partitions", owns[m.id]},
                       {"partitions_next", ring.joint() ? is_to_own[m.id] : owns[m.id]},
                       {"stored", usage_of(usage, m.id).stored},
                       {"disk_free", usage_of(usage, m.id).disk_free},
                       {"epoch", epoch_of(m.id)}});
  }
  auto buckets = nlohmann::json::array();
  for (const auto& b : protocol::listed_buckets(ring)) {
    buckets.push_back(to_json(b, ring.joint()));
    if (auto budget = protocol::budget_of(b, ring.settings); budget.is_shared)
      buckets.back()["shared_budget"] = config::budget_json(budget.bytes, budget.policy);
  }
  auto groups = nlohmann::json::array();
  for (const auto& g : ring.groups) {
    auto nodes = nlohmann::json::array();
    for (auto n : g.nodes)
      nodes.push_back(name_of(ring, n));
    groups.push_back({{"name", g.name}, {"nodes", std::move(nodes)}});
  }
  return {{"cluster", config.cluster},
          {"epoch", ring.epoch},
          {"majority_knows", protocol::known_to_majority(ring, epoch_of)},
          {"phase", phase_of(ring)},
          {"secret_file", config.peers.secret_file},
          {"members", std::move(members)},
          {"groups", std::move(groups)},
          {"owners", table_json(ring, owners)},
          {"next", table_json(ring, next)},
          {"kept", kept_json(ring)},
          {"partitions_in_use", protocol::partitions_in_use(ring)},
          {"job", job_json(ring, state, bytes, pace)},
          {"buckets", std::move(buckets)}};
}

nlohmann::json to_json(const protocol::topology_plan& plan, const protocol::ring& now,
                       const std::map<node_id, protocol::node_usage>& usage, uint64_t bytes_per_second) {
  auto transfers = nlohmann::json::array();
  uint64_t bytes = 0;
  std::map<node_id, uint64_t> gets;
  for (const auto& t : plan.transfers) {
    transfers.push_back({{"from", name_of(plan.after, t.from)},
                         {"to", name_of(plan.after, t.to)},
                         {"partitions", t.partitions},
                         {"bytes", t.bytes}});
    bytes += t.bytes;
    gets[t.to] += t.bytes;
  }
  auto seconds = protocol::time_to_copy(plan.transfers, bytes_per_second);
  auto nodes = nlohmann::json::array();
  for (const auto& n : plan.nodes) // A node may be in only one of the two rings.
    nodes.push_back({{"name", name_of(plan.after.find(n.id) != nullptr ? plan.after : now, n.id)},
                     {"before", n.before},
                     {"after", n.after},
                     {"stored", usage_of(usage, n.id).stored},
                     {"bytes_to_get", gets[n.id]},
                     {"disk_free", usage_of(usage, n.id).disk_free}});
  nlohmann::json changes = plan.after.job ? plan.after.job->changes : std::vector<std::string>{};
  if (plan.after.sharding && !now.sharding)
    changes.push_back(to_words(protocol::shard_bucket{now.find_bucket(plan.after.sharding->source)->name}));
  return {{"epoch", now.epoch},
          {"next_epoch", plan.after.epoch},
          {"changes", std::move(changes)},
          {"bucket_changes", bucket_changes(now, plan.after)},
          {"transfers", std::move(transfers)},
          {"bytes", bytes},
          {"bytes_per_second_max", bytes_per_second},
          {"seconds", seconds ? nlohmann::json(seconds->count()) : nlohmann::json(nullptr)},
          {"moved", plan.moved},
          {"added", plan.added},
          {"added_at_least", plan.added_at_least},
          {"lost", plan.lost},
          {"at_risk", plan.at_risk},
          {"buckets_at_risk", plan.buckets_at_risk},
          {"nodes", std::move(nodes)},
          {"warnings", plan.warnings}};
}

} // namespace crema
