#include "protocol/ring/even_leaders.hpp"

#include <set>

namespace crema::protocol {

namespace {

/// Each move lowers the sum of load² / weight over the nodes, so the moves end.
class leader_balance {
public:
  leader_balance(const ring_table& candidates, const std::map<node_id, uint32_t>& weights) : candidates_(candidates) {
    for (const auto& [node, weight] : weights)
      nodes_[node].weight = weight;
    for (size_t p = 0; p < candidates.size(); ++p)
      assign(p, candidates[p].front());
  }

  /// Moves one partition's worth of load away from the busiest node that can shed it. @returns false if none can.
  bool improve() {
    std::set<std::pair<double, node_id>> busiest_first;
    for (const auto& [node, x] : nodes_)
      busiest_first.emplace(-x.cost_of(x.load), node);
    predecessors reached; // A node that cannot relieve a busier one cannot relieve the next either.
    return any_of(busiest_first, [&](const auto& x) { return relieve(x.second, reached); });
  }

  const std::vector<node_id>& leaders() const { return leaders_; }

private:
  using predecessors = std::map<node_id, node_id>;
  struct share {
    uint32_t weight = 1, load = 0;
    std::map<node_id, std::set<size_t>> movable; // The partitions that the node leads, by their candidates.

    /// The amount that the node's nth partition adds to the sum.
    double cost_of(uint32_t nth) const { return (2.0 * nth - 1) / weight; }
  };

  /// Searches breadth first for the least busy node that a chain reaches.
  bool relieve(node_id source, predecessors& reached) {
    if (!reached.emplace(source, source).second)
      return false;
    auto sink = source;
    auto least = nodes_.at(source).cost_of(nodes_.at(source).load);
    std::vector<node_id> queue{source};
    for (size_t i = 0; i < queue.size(); ++i) {
      const auto& x = nodes_.at(queue[i]);
      if (auto cost = x.cost_of(x.load + 1); cost < least) {
        least = cost;
        sink = queue[i];
      }
      for (const auto& [next, partitions] : x.movable)
        if (!partitions.empty() && reached.emplace(next, queue[i]).second)
          queue.push_back(next);
    }
    for (auto node = sink; node != source; node = reached.at(node)) {
      auto partition = *nodes_.at(reached.at(node)).movable.at(node).begin();
      release(partition);
      assign(partition, node);
    }
    return sink != source;
  }

  void assign(size_t partition, node_id node) {
    leaders_[partition] = node;
    auto& x = nodes_.at(node);
    ++x.load;
    for (auto candidate : candidates_[partition])
      x.movable[candidate].insert(partition);
  }

  void release(size_t partition) {
    auto& x = nodes_.at(leaders_[partition]);
    --x.load;
    for (auto candidate : candidates_[partition])
      x.movable[candidate].erase(partition);
  }

  const ring_table& candidates_;
  std::vector<node_id> leaders_ = std::vector<node_id>(candidates_.size());
  std::map<node_id, share> nodes_;
};

} // namespace

std::vector<node_id> even_leaders(const ring_table& candidates, const std::map<node_id, uint32_t>& weights) {
  leader_balance balance{candidates, weights};
  while (balance.improve()) {
  }
  return balance.leaders();
}

} // namespace crema::protocol
