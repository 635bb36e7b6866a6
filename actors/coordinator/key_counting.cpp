#include "actors/coordinator/key_counting.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

namespace {

struct key_total {
  std::function<void(std::optional<uint64_t>, std::string)> answer;
  size_t waiting = 0;
  uint64_t keys = 0;
  std::string error{};

  void add(uint64_t n, const std::string& problem) {
    keys += n;
    if (!problem.empty())
      error = problem;
    if (--waiting == 0)
      answer(error.empty() ? std::optional<uint64_t>{keys} : std::nullopt, error);
  }
};

} // namespace

void count_keys(listing_port& port, const count_query& query) {
  const auto& nodes = port.nodes();
  const auto* bucket = nodes.ring().find_bucket(query.bucket);
  if (bucket == nullptr)
    return query.answer(std::nullopt, "no such bucket");
  auto place = [&](node_id node) {
    return std::tuple{bucket->zones.local_r && nodes.distances().is_remote(node),
                      nodes[node].relayed || nodes[node].is_late, nodes.distances().rank(node)};
  };
  std::map<std::pair<node_id, size_t>, count_request> requests;
  for (uint32_t p = 0; p < nodes.ring().partitions(); ++p) {
    auto partition = static_cast<partition_id>(p);
    auto owners = nodes.ring().owners_of(partition, *bucket);
    std::stable_sort(owners.begin(), owners.end(), [&](node_id a, node_id b) { return place(a) < place(b); });
    auto owner = std::find_if(owners.begin(), owners.end(), [&](node_id o) { return nodes[o].usable; });
    if (owner == owners.end())
      return query.answer(std::nullopt, fmt::format("NOQUORUM no owner of partition {} is reachable", p));
    auto& request = requests[{*owner, port.request_group(*owner, partition)}];
    request.bucket = query.bucket;
    request.partitions.push_back(partition);
  }
  auto total = std::make_shared<key_total>(key_total{query.answer, requests.size()});
  for (const auto& [where, request] : requests)
    port.count(where.first, request, [total](uint64_t keys, const std::string& error) { total->add(keys, error); });
}

} // namespace crema
