#include "protocol/topology/expulsion.hpp"

#include "base/text.hpp"
#include "protocol/topology/topology_epoch.hpp"

#include <utility>

namespace crema::protocol {

std::optional<topology_step> plan_expulsion(const ring& now, const std::function<bool(node_id)>& is_reachable) {
  auto is_due = [&](const member& m) {
    return m.state == member_state::gone && m.expelled == 0 && !is_reachable(m.id);
  };
  if (!now.joint() || (now.job && now.job->paused) || none_of(now.members, is_due))
    return std::nullopt;
  auto after = now;
  std::vector<std::string> names;
  for (auto& m : after.members)
    if (is_due(m)) {
      m.expelled = now.epoch + 1;
      names.push_back(m.name);
    }
  return topology_step{as_next_epoch(now, std::move(after)),
                       "the removal of " + joined(names) +
                           " is final, because a full disk needs the space of tombstones"};
}

bool keeps_expulsions(const ring& now, const ring& next) {
  return all_of(next.members, [&now](const member& m) {
    return !now.is_expelled(m.id) || (m.expelled != 0 && m.state == member_state::gone);
  });
}

} // namespace crema::protocol
