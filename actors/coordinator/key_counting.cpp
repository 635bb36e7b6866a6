#include "actors/coordinator/key_counting.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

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

/// Asks the best owner of each partition, and ends one of the waits of `total`. The partitions of a node that is lost
/// meanwhile are asked for again, up to `tries` times.
void count_partitions(listing_port& port, const std::shared_ptr<key_total>& total,
                      const std::vector<partition_id>& partitions, int tries) {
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
    auto owner = std::find_if(owners.begin(), owners.end(), [&](node_id o) { return nodes[o].usable; });
    if (owner == owners.end())
      return total->add(0, fmt::format("NOQUORUM no owner of partition {} is reachable", partition));
    auto& request = requests[{*owner, port.request_group(*owner, partition)}];
    request.bucket = bucket->id;
    request.partitions.push_back(partition);
  }
  total->waiting += requests.size();
  for (const auto& [where, request] : requests)
    port.count(
        where.first, request,
        [&port, total, tries, node = where.first, asked = request.partitions](uint64_t keys, const std::string& error) {
          auto is_lost = !error.empty() && !port.nodes()[node].usable;
          is_lost&& tries > 1 ? count_partitions(port, total, asked, tries - 1) : total->add(keys, error);
        });
  total->add(0, {});
}

} // namespace

void count_keys(listing_port& port, const count_query& query) {
  constexpr int tries_max = 4;
  std::vector<partition_id> all(port.nodes().ring().partitions());
  std::iota(all.begin(), all.end(), partition_id{0});
  count_partitions(port, std::make_shared<key_total>(key_total{query}), all, tries_max);
}

} // namespace crema
