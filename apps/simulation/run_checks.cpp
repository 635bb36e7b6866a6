#include "apps/simulation/run_checks.hpp"

#include <algorithm>

namespace crema::simulation {

bool run_checks::check(const checkers_fn& checkers) {
  auto found = findings_of(checkers);
  // The first that happened is the one to look at; what has no time of its own was found now.
  for (auto& v : found)
    if (v.at == sim_time{})
      v.at = world_.now();
  std::stable_sort(found.begin(), found.end(), [](const auto& a, const auto& b) { return a.at < b.at; });
  for (auto& v : found)
    world_.report(std::move(v));
  return found.empty();
}

findings run_checks::findings_of(const checkers_fn& checkers) const {
  auto e = evidence_now();
  findings found;
  model m{e, found};
  checkers(e, m, found);
  return found;
}

evidence run_checks::evidence_now() const {
  using by_vnode = std::map<vnode_id, std::vector<world::ownership>>;
  auto ownerships = [this, known = by_vnode{}](bucket_id b, const std::string& key) mutable {
    auto [x, is_new] = known.try_emplace({b, protocol::partition_of(key, world_.cluster().partitions)});
    if (is_new)
      x->second = world_.ownerships(b, key);
    return x->second;
  };
  return {world_.cluster(),
          history_,
          world_.writes(),
          world_.closed(),
          faults_.log(),
          [this](bucket_id b, const std::string& key) { return world_.owners(b, key); },
          ownerships,
          [this](size_t node, bucket_id b, bool there, sim_time from, sim_time to) {
            return world_.knew_bucket(node, b, there, from, to) && was_agreed(b, there, from, to);
          }};
}

std::vector<std::shared_ptr<storage::store>> run_checks::all_stores() const {
  std::vector<std::shared_ptr<storage::store>> result;
  result.reserve(world_.nodes());
  for (size_t n = 0; n < world_.nodes(); ++n)
    result.push_back(world_.member(n) ? world_.store(n) : nullptr);
  return result;
}

void run_checks::stores(const evidence& e, const model& m, findings& out) const {
  for (size_t n = 0; n < world_.nodes(); ++n)
    if (auto store = world_.store(n))
      check_store(e, m, n, *store, out);
}

void run_checks::clocks(const evidence& e, findings& out) const {
  for (size_t n = 0; n < world_.nodes(); ++n)
    check_clocks(e, n, *world_.store(n), out);
}

bool run_checks::was_agreed(bucket_id bucket, bool there, sim_time from, sim_time to) const {
  auto agrees = true;
  for (const auto& x : world_.rings())
    if (x.since <= to)
      agrees = (agrees || x.since <= from) && (x.ring->find_bucket(bucket) != nullptr) == there;
  return agrees;
}

} // namespace crema::simulation
