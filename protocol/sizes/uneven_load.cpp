#include "protocol/sizes/uneven_load.hpp"

#include "base/counted_noun.hpp"
#include "base/text.hpp"
#include "protocol/topology/topology_costs.hpp"

#include <cmath>

namespace crema::protocol {

namespace {

/// A note if partitions of a bucket that was sharded later are not yet where the table wants them. Otherwise empty.
std::string note_on_kept_rows(const ring& known, const bucket& b) {
  auto is_vacated = [&known](node_id x) { return known.is_vacated(x); };
  size_t waiting = 0;
  std::set<std::string> awaited;
  for (auto x = known.kept.lower_bound({b.id, 0}); x != known.kept.end() && x->first.bucket == b.id; ++x) {
    if (any_of(x->second, is_vacated)) // The status of that member explains it.
      continue;
    ++waiting;
    for (auto node : known.owners_of(x->first.partition, copies{b.n}))
      if (!contains(x->second, node))
        awaited.insert(known.find(node)->name);
  }
  if (awaited.empty())
    return {};
  return "bucket " + b.name + " is not spread evenly yet: it moves " + number(waiting, "partition") + " to " +
         joined({awaited.begin(), awaited.end()}) + " as soon as they are up and their disks have room";
}

} // namespace

std::vector<std::string> uneven_load(const ring& known, const cluster_sizes& sizes, bool slots_by_owner) {
  constexpr double requests_per_second_min = 50, fair_shares_max = 1.5;
  double weights = 0;
  for (const auto& m : known.members)
    weights += sizes.requests_by_node.count(m.id) > 0 ? m.weight : 0;
  std::vector<std::string> notes;
  for (const auto& [node, rates] : sizes.requests_by_node)
    for (const auto& [id, rate] : rates) {
      const auto* m = known.find(node);
      const auto* b = known.find_bucket(id);
      if (m == nullptr || b == nullptr || b->in_one_partition || rate < requests_per_second_min)
        continue;
      auto share = rate / sizes.requests_per_second.at(id);
      if (share > 0.5 && share * weights > fair_shares_max * m->weight)
        notes.push_back(m->name + " takes " + std::to_string(std::lround(100 * share)) +
                        " % of the requests to bucket " + b->name +
                        ": unless a backup or an import is the cause, spread the clients over all nodes" +
                        (slots_by_owner ? ", and look for a hot key or hash tag"
                         : b->db == 0   ? ". Cluster-aware clients need `CONFIG SET cluster-clients owners`"
                                        : ""));
    }
  return notes;
}

std::vector<std::string> uneven_data(const ring& known, const cluster_sizes& sizes) {
  constexpr uint64_t bytes_min = uint64_t{16} << 20;
  auto owned = bytes_owned(known, sizes.bytes);
  auto fullness = [&owned](const member& m) { return owned[m.id] / m.weight; };
  const member* emptiest = nullptr;
  for (const auto& m : known.members)
    if (m.state == member_state::full && (emptiest == nullptr || fullness(m) < fullness(*emptiest)))
      emptiest = &m;
  std::vector<std::string> notes;
  for (const auto& b : known.buckets) {
    if (auto note = b.predecessor && !known.job ? note_on_kept_rows(known, b) : ""; !note.empty())
      notes.push_back(std::move(note));
    auto size = sizes.buckets.find(b.id);
    if (!b.in_one_partition || known.job || known.sharding || emptiest == nullptr || size == sizes.buckets.end())
      continue;
    auto partition = b.partition_of({}, known.partitions());
    const auto& owner = *known.find(known.owners[partition].front());
    auto bytes = size->second.bytes;
    if (bytes >= bytes_min && 2 * bytes > owned[owner.id] && fullness(owner) > 2 * fullness(*emptiest) &&
        !known.owns(emptiest->id, partition, b))
      notes.push_back("bucket " + b.name + " has " + bytes_in_words(bytes) + " in one partition, so " + owner.name +
                      " is much fuller than " + emptiest->name + ": `crema ctl bucket shard " + std::to_string(b.db) +
                      "` spreads it over all nodes");
  }
  return notes;
}

} // namespace crema::protocol
