#include "protocol/modes/strong/checks/replica_vote.hpp"

namespace crema::protocol::strong {

replica_verdict judge_replicas(const std::map<node_id, replica_content>& replicas,
                               const std::optional<partition_counts>& logged) {
  auto has_no_vote = [&](const replica_content& x) {
    return any_of(replicas, [&](const auto& other) {
      const auto& better = other.second.counts;
      return logged && x.counts && better && !logged->is_short_of(*better) &&
             better->shortfall(*logged) < x.counts->shortfall(*logged);
    });
  };
  replica_verdict verdict;
  std::map<uint64_t, std::set<node_id>> votes;
  for (const auto& replica : replicas) {
    const auto& x = replica.second;
    if (has_no_vote(x))
      verdict.damaged.insert(replica.first);
    else if (x.digest)
      votes[*x.digest].insert(replica.first);
  }
  for (const auto& vote : votes)
    if (2 * vote.second.size() > replicas.size() - verdict.damaged.size())
      verdict.sound = vote.second;
  if (verdict.sound.empty())
    return verdict;
  // Older releases may all be short, so they alone do not outvote a replica that matches the counts.
  auto is_counted = any_of(verdict.sound, [&](node_id node) { return replicas.at(node).counts.has_value(); });
  for (const auto& [node, x] : replicas)
    if (x.digest && !verdict.sound.contains(node) && (is_counted || !logged || !(x.counts == logged)))
      verdict.damaged.insert(node);
  return verdict;
}

} // namespace crema::protocol::strong
