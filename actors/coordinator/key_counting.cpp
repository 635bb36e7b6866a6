#include "actors/coordinator/key_counting.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <set>

namespace crema {

namespace {

struct key_total {
  count_query query;
  size_t waiting = 1;
  uint64_t keys = 0;
  std::string error{};

  void add(uint64_t n, const std::string& problem) {
    keys += n;
    if (!problem.empty())
      error = problem;
    if (--waiting == 0)
      query.answer(error.empty() ? std::optional<uint64_t>{keys} : std::nullopt, error);
  }
};

/// Asks the best owner of each partition, and ends one of the waits of `total`. An owner that is lost meanwhile, or
/// whose copy is being filled, is replaced by the next one. @param passed_over the owners that have failed so far.
void count_partitions(listing_port& port, const std::shared_ptr<key_total>& total,
                      const std::vector<partition_id>& partitions, const std::set<node_id>& passed_over) {
  const auto& nodes = port.nodes();
  const auto* bucket = nodes.ring().find_bucket(total->query.bucket);
  if (bucket == nullptr)
    return total->add(0, "no such bucket");
  auto place = [&](node_id node) {
    return std::tuple{bucket->zones.local_r && nodes.distances().is_remote(node),
                      nodes[node].relayed || nodes[node].is_late, nodes.distances().rank(node)};
  };
  std::map<std::pair<node_id, size_t>, count_request> requests;
  for (auto partition : partitions) {
    auto owners = nodes.ring().owners_of(partition, *bucket);
    std::stable_sort(owners.begin(), owners.end(), [&](node_id a, node_id b) { return place(a) < place(b); });
    auto owner = std::find_if(owners.begin(), owners.end(),
                              [&](node_id o) { return nodes[o].usable && !passed_over.contains(o); });
    if (owner == owners.end())
      return total->add(0, fmt::format("NOQUORUM no owner of partition {} is reachable{}", partition,
                                       passed_over.empty() ? "" : " and has a complete copy"));
    auto& request = requests[{*owner, port.request_group(*owner, partition)}];
    request.bucket = bucket->id;
    request.partitions.push_back(partition);
  }
  total->waiting += requests.size();
  for (const auto& [where, request] : requests)
    port.count(where.first, request,
               [&port, total, passed_over, node = where.first, asked = request.partitions](result<uint64_t> keys) {
                 auto is_lost = !port.nodes()[node].usable;
                 if (keys || (!is_lost && keys.error().why != errc::incomplete))
                   return total->add(keys.value_or(0), keys ? "" : keys.error().text);
                 auto failed = passed_over;
                 if (is_lost || asked.size() == 1) {
                   failed.insert(node);
                   return count_partitions(port, total, asked, failed);
                 }
                 // The node may have the only complete copy of some of them, so each half is asked for again.
                 auto middle = asked.begin() + std::ssize(asked) / 2;
                 ++total->waiting;
                 count_partitions(port, total, {asked.begin(), middle}, failed);
                 count_partitions(port, total, {middle, asked.end()}, failed);
               });
  total->add(0, {});
}

} // namespace

void count_keys(listing_port& port, const count_query& query) {
  std::vector<partition_id> all(port.nodes().ring().partitions());
  std::iota(all.begin(), all.end(), partition_id{0});
  count_partitions(port, std::make_shared<key_total>(key_total{query}), all, {});
}

} // namespace crema
