#include "protocol/topology/joint_founding.hpp"

#include "base/containers.hpp"
#include "base/text.hpp"

#include <algorithm>
#include <cassert>
#include <set>
#include <utility>

namespace crema::protocol {

namespace {

/// Empty if a founder would load all the data that the nodes have.
std::string why_data_is_ambiguous(const std::map<std::string, newcomer>& nodes) {
  std::vector<std::string> holders;
  std::set<std::string> digests;
  auto can_found = false;
  for (const auto& [name, node] : nodes)
    if (node.has_files) {
      holders.push_back(name);
      digests.insert(node.data);
      can_found = can_found || node.state == newcomer::kind::empty;
    }
  if (digests.size() > 1)
    return "the files of Redis on " + joined(holders, ", ") +
           " hold different data. Keep those of one node, such as the former master. On the others, move dump.rdb and "
           "the append-only files away, and restart";
  if (!holders.empty() && !can_found)
    return holders.front() +
           " has files of Redis, but was joining a cluster that is gone. To load them, delete node/ in its --dir";
  return {};
}

} // namespace

std::string joint_founding::why_incomplete(uint64_t own_incarnation, const std::vector<sighting>& round,
                                           nodes_by_name& nodes) const {
  std::set<std::string> settled_places;
  auto has_self = false;
  for (const auto& x : round) {
    if (!x.node)
      continue;
    settled_places.insert(x.place);
    has_self = has_self || x.node->incarnation == own_incarnation;
    if (nodes.emplace(x.node->name, *x.node).first->second.incarnation != x.node->incarnation)
      return "two nodes are called " + x.node->name + ": give each its own --advertise or --name";
  }
  std::vector<std::string> failures;
  for (const auto& x : round)
    if (settled_places.insert(x.place).second)
      failures.push_back(x.failure);
  if (!failures.empty())
    return joined(failures, "; ");
  if (!has_self)
    return "the listed nodes have no cluster yet, and this node is not among them";
  for (const auto& [name, node] : nodes)
    if (node.state == newcomer::kind::returning)
      return name + " belongs to a cluster that exists. To found a new one, stop that cluster and empty every --dir";
  if (nodes.size() < nodes_min_)
    return "found " + std::to_string(nodes.size()) + " of " + std::to_string(nodes_min_) + " nodes";
  return why_data_is_ambiguous(nodes);
}

std::optional<std::string> joint_founding::on_round(uint64_t own_incarnation, const std::vector<sighting>& round) {
  auto agreed_before = std::exchange(agreed_, {});
  view_.clear();
  founders_ = 0;
  nodes_by_name nodes;
  if (auto why = why_incomplete(own_incarnation, round, nodes); !why.empty())
    return why;
  view_ = joined(nodes, ", ", [](const auto& x) { return x.first; });
  founders_ = nodes.size();
  for (const auto& [name, node] : nodes)
    if (node.incarnation != own_incarnation && node.view != view_)
      return name + " has not found the same nodes yet. All need the same --join";
  auto rank = [](const auto& x) { return std::pair{x.second.state == newcomer::kind::empty, x.second.has_files}; };
  auto founder =
      std::max_element(nodes.begin(), nodes.end(), [&rank](const auto& a, const auto& b) { return rank(a) < rank(b); });
  if (founder->second.state != newcomer::kind::empty)
    return "all nodes were joining a cluster that is gone. To found a new one, empty the --dir of one of them";
  assert(all_of(nodes,
                [&founder](const auto& x) { return !x.second.has_files || x.second.data == founder->second.data; }));
  if (founder->second.incarnation == own_incarnation)
    for (const auto& [name, node] : nodes)
      agreed_.push_back(node.incarnation);
  // The answers of one round are from different moments. Two equal rounds show that all were true between them.
  if (!agreed_.empty() && agreed_ == agreed_before)
    return std::nullopt;
  return "all nodes are new, and " + founder->first + " is about to found the cluster";
}

} // namespace crema::protocol
