#include "protocol/link/awaited_members.hpp"

#include "protocol/planted.hpp"

#include <algorithm>
#include <iterator>

namespace crema::protocol {

void awaited_members::await(node_id node, monotonic now) {
  if (!planted(bug::newcomers_down))
    until_.emplace(node, now + patience);
}

void awaited_members::begin(const ring& first, node_id self, monotonic now) {
  for (const auto& m : first.members)
    if (m.state == member_state::joining && m.id != self)
      await(m.id, now);
}

void awaited_members::on_ring(const ring& older, const ring& newer, monotonic now) {
  std::erase_if(until_, [&](const auto& x) { return newer.find(x.first) == nullptr; });
  for (const auto& m : newer.members)
    if (older.find(m.id) == nullptr)
      await(m.id, now);
}

std::vector<node_id> awaited_members::give_up(monotonic now) {
  std::vector<node_id> late;
  for (auto x = until_.begin(); x != until_.end();) {
    if (x->second > now) {
      ++x;
      continue;
    }
    late.push_back(x->first);
    x = until_.erase(x);
  }
  return late;
}

std::vector<node_id> awaited_members::among(const std::vector<node_id>& nodes) const {
  std::vector<node_id> result;
  if (!until_.empty()) // As it mostly is.
    std::copy_if(nodes.begin(), nodes.end(), std::back_inserter(result), [this](node_id x) { return include(x); });
  return result;
}

} // namespace crema::protocol
