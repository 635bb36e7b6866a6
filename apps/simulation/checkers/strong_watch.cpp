#include "apps/simulation/checkers/strong_watch.hpp"

#include "apps/simulation/checkers/stored_pages.hpp"
#include "apps/simulation/checkers/stored_vnodes.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/request.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace crema::simulation {

namespace {

bool has_lost_disk(const fault_log& faults, size_t node) {
  return any_of(faults.losses, [node](const auto& x) { return x.node == node && x.whole_disk; });
}

std::string name_of(const world& w, vnode_id vnode) {
  return fmt::format("{} partition {}", find_bucket(w.cluster(), vnode.bucket)->name, vnode.partition);
}

/// The positions in the logs on each node's disk, read when they are first needed.
class stored_logs {
public:
  explicit stored_logs(const world& w) : w_(w) {}
  const protocol::dot_clock& of(size_t node, vnode_id vnode) {
    auto [logs, is_new] = by_node_.try_emplace(node);
    if (is_new)
      for (auto& x : vnodes_of(*w_.store(node)))
        logs->second[x.id] = std::move(x.clock);
    return logs->second[vnode];
  }
  /// True from an injected loss of log entries until the node's next start has dealt with it.
  bool is_spoiled(size_t node, vnode_id vnode) const {
    return records_of(*w_.store(node))[vnode].losses.log_resumes.has_value();
  }

private:
  const world& w_;
  std::map<size_t, std::map<vnode_id, protocol::dot_clock>> by_node_;
};

/// The entries of one term have consecutive numbers.
bool has_gap(const protocol::dot_clock& log) {
  auto runs = log.ranges();
  auto same_term = [](const auto& a, const auto& b) { return a.replica == b.replica; };
  return std::adjacent_find(runs.begin(), runs.end(), same_term) != runs.end();
}

} // namespace

void check_logs(world& w, const fault_log& faults) {
  constexpr std::chrono::seconds watched_for{5}; // After a change of the ring.
  const auto& ring = w.newest_ring();
  if (w.now() > w.rings().back().since + watched_for)
    return;
  stored_logs logs{w};
  for (const auto& [vnode, roles] : ring.roles) {
    for (auto id : roles.in_sync)
      if (has_gap(logs.of(w.index_of(id), vnode)) && !logs.is_spoiled(w.index_of(id), vnode))
        w.report({"logs have no gaps",
                  fmt::format("{}: {} is in sync, and lacks entries", name_of(w, vnode), ring.find(id)->name),
                  w.now()});
    if (roles.deposed.empty() || ring.find_bucket(vnode.bucket)->durability != durability::fsync)
      continue;
    const auto& primary = logs.of(w.index_of(roles.primary), vnode);
    if (primary.highest(roles.term) == 0 || logs.is_spoiled(w.index_of(roles.primary), vnode))
      continue;
    for (auto id : roles.in_sync)
      for (const auto& x : logs.of(w.index_of(id), vnode).ranges())
        if (auto last = primary.highest(x.replica);
            x.replica < roles.term && last > 0 && last < x.last && !has_lost_disk(faults, w.index_of(id)))
          w.report({"old tails are dropped first",
                    fmt::format("{}: the primary writes, and {} still has entry {} of term {}", name_of(w, vnode),
                                ring.find(id)->name, x.last, x.replica),
                    w.now()});
  }
}

void check_copies(world& w, const fault_log& faults, bucket_id bucket, const std::string& key,
                  const std::string& element) {
  vnode_id vnode{bucket, find_bucket(w.cluster(), bucket)->partition_of(key, w.cluster().partitions)};
  auto now = place_in(w.newest_ring(), bucket, key); // It differs once the bucket has been sharded.
  auto wanted = SIZE_MAX;
  for (const auto& known : w.rings())
    wanted = std::min(wanted, protocol::min_in_sync(*known.ring, place_in(*known.ring, bucket, key)));
  size_t copies = 0;
  for (size_t n = 0; n < w.nodes() && copies < wanted; ++n) {
    auto has_crashed =
        any_of(faults.losses, [&](const auto& x) { return x.node == n && x.at + std::chrono::seconds{30} > w.now(); });
    auto stored = stored_string(*w.store(n), vnode, key) + (now != vnode ? stored_string(*w.store(n), now, key) : "");
    copies += has_crashed || stored.contains(element + ",") ? 1 : 0;
  }
  if (copies < wanted)
    w.report({"min_in_sync holds",
              fmt::format("{} of {} is acknowledged, and on {} disks instead of {}", element, name_of(w, vnode), copies,
                          wanted),
              w.now()});
}

void check_expiry_is_stored(world& w, bucket_id bucket, const std::string& key, expiry_ms deadline) {
  const auto& ring = w.newest_ring();
  auto vnode = place_in(ring, bucket, key);
  auto still_awaits = [&](node_id id) {
    auto node = w.index_of(id);
    return node < w.nodes() && w.running(node) && stored_next_deadline(*w.store(node), vnode, key) == deadline;
  };
  const auto& roles = ring.roles.at(vnode);
  if (!roles.unsure() && !roles.in_sync.empty() && all_of(roles.in_sync, still_awaits))
    w.report({"expired fields stay expired",
              fmt::format("a field of {} was seen expired, and no owner has stored that", key), w.now()});
}

std::optional<sim_time> may_forget_from(const world& w, const fault_log& faults, bucket_id bucket) {
  if (find_bucket(w.cluster(), bucket)->durability == durability::fsync)
    return std::nullopt;
  constexpr std::chrono::minutes doubted_for{4}; // Longer than a node stays away.
  for (auto loss = faults.losses.begin(); loss != faults.losses.end(); ++loss) {
    std::set<size_t> crashed; // An owner that has crashed earlier may not have caught up since.
    for (auto x = faults.losses.begin(); x != loss + 1; ++x)
      if (x->at + doubted_for > loss->at)
        crashed.insert(x->node);
    auto has_crashed = [&](node_id id) { return crashed.contains(w.index_of(id)); };
    const auto& rings = w.rings();
    for (auto known = rings.begin(); known != rings.end(); ++known) {
      if (known + 1 != rings.end() && (known + 1)->since < loss->tail_from)
        continue;
      for (const auto& [vnode, roles] : known->ring->roles)
        if (vnode.bucket == place_in(*known->ring, bucket, {}).bucket && known->since < loss->at + doubted_for &&
            all_of(roles.in_sync, has_crashed))
          return loss->at;
    }
  }
  return std::nullopt;
}

std::string unhealthy_partition(const world& w) {
  const auto& ring = w.newest_ring();
  for (const auto& b : ring.buckets) {
    if (!b.has_primaries())
      continue;
    auto found = protocol::condition_of(ring, b, [](node_id) { return true; });
    if (!found.without_quorum.empty())
      return name_of(w, {b.id, static_cast<partition_id>(found.without_quorum.front())}) + " has no primary";
    if (!found.lagging.empty())
      return fmt::format("{} is not in sync with all of {}", ring.find(found.lagging.begin()->first)->name, b.name);
  }
  return {};
}

void ask_every_primary(world& w, size_t node) {
  for (const auto& [vnode, roles] : w.newest_ring().roles) {
    client_request r;
    r.what = client_request::kind::run;
    r.bucket = vnode.bucket;
    r.partition = vnode.partition;
    r.key = "-";
    r.value = protocol::strong::encode({{protocol::strong::internal::copies()}, false, {}});
    auto fail = [&w, name = name_of(w, vnode)](const std::string& why) {
      w.report({"serves again after faults", fmt::format("{}: {}", name, why), w.now()});
    };
    auto answered = [fail](const client_reply& reply) { reply.status == errc::ok ? void() : fail(reply.error); };
    if (!w.submit(node, std::move(r), answered, [fail] { fail("the connection was lost"); }))
      fail("the node does not run");
  }
}

} // namespace crema::simulation
