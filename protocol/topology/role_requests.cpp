#include "protocol/topology/role_requests.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace crema::protocol {

namespace {

/// The roles that a request changes. Null: they have changed since it was made.
const strong::partition_roles* roles_before(const ring& known, vnode_id vnode, const strong::partition_roles& next) {
  auto found = known.roles.find(vnode);
  return found != known.roles.end() && found->second.since == next.since ? &found->second : nullptr;
}

bool is_takeover(const strong::partition_roles& before, const strong::partition_roles& next) {
  return next.primary != before.primary && next.deposed.contains(before.primary);
}

/// An owner that hands over, or whose partition has moved to other nodes, is no suspect.
std::vector<node_id> suspects_in(const ring& known, vnode_id vnode, const strong::partition_roles& before,
                                 const strong::partition_roles& next) {
  if (is_takeover(before, next))
    return {before.primary};
  std::vector<node_id> nodes;
  for (auto node : owners_to_be(known, vnode))
    if (node != before.primary && before.in_sync.count(node) > next.in_sync.count(node))
      nodes.push_back(node);
  return nodes;
}

} // namespace

std::set<node_id> suspects_of(const ring& known, const roles_by_vnode& requested) {
  std::set<node_id> nodes;
  for (const auto& [vnode, next] : requested)
    if (const auto* before = roles_before(known, vnode, next))
      for (auto node : suspects_in(known, vnode, *before, next))
        nodes.insert(node);
  return nodes;
}

void role_requests::on_ring(ring_ptr known, monotonic now) {
  ring_ = std::move(known);
  missed_.clear();
  missed_until_.reset();
  for (const auto& [vnode, x] : changes_)
    expect_again(vnode, x.roles, now);
  for (const auto& [vnode, offers] : takeovers_)
    expect_again(vnode, offers.begin()->second.roles, now);
  clear();
}

void role_requests::add(uint64_t epoch, const roles_by_vnode& requested, monotonic now) {
  for (const auto& [vnode, next] : requested) {
    const auto* before = roles_before(*ring_, vnode, next);
    if (before == nullptr || epoch != ring_->epoch) {
      expect_again(vnode, next, now);
      continue;
    }
    auto takes_over = is_takeover(*before, next);
    (takes_over ? takeovers_[vnode][next.primary] : changes_[vnode]) = {next, now};
    for (auto node : suspects_in(*ring_, vnode, *before, next))
      note(takes_over ? deposed_ : dropped_, node, now);
  }
}

roles_by_vnode role_requests::take(monotonic now) {
  roles_by_vnode chosen;
  if (expects_more(now))
    return chosen;
  for (const auto& [vnode, x] : changes_)
    if (now < x.heard + kept)
      chosen[vnode] = x.roles;
  if (!takeovers_.empty())
    choose_successors(chosen, now);
  clear();
  return chosen;
}

void role_requests::note(removals& kind, node_id node, monotonic now) const {
  if (kind.nodes.empty())
    kind.awaited_until = now + wait_max_;
  kind.nodes.insert(node);
}

void role_requests::expect_again(vnode_id vnode, const strong::partition_roles& missed, monotonic now) {
  if (roles_before(*ring_, vnode, missed) == nullptr)
    return;
  missed_.insert(vnode);
  missed_until_ = missed_until_.value_or(now + wait_max_);
}

bool role_requests::expects_more(monotonic now) const {
  auto lacks_request = [this](vnode_id vnode) { return changes_.count(vnode) + takeovers_.count(vnode) == 0; };
  if (now < missed_until_.value_or(now) && any_of(missed_, lacks_request))
    return true;
  if (now >= std::max(dropped_.awaited_until, deposed_.awaited_until))
    return false;
  auto is_awaited = [now](const removals& kind, node_id node) {
    return now < kind.awaited_until && kind.nodes.contains(node);
  };
  auto can_ask = [this](node_id node) { return dropped_.nodes.count(node) + deposed_.nodes.count(node) == 0; };
  auto has_offered = [this](vnode_id vnode, node_id node) {
    auto offers = takeovers_.find(vnode);
    return offers != takeovers_.end() && offers->second.contains(node);
  };
  for (const auto& [vnode, x] : ring_->roles)
    for (auto node : x.in_sync)
      if ((is_awaited(dropped_, node) && can_ask(x.primary) && lacks_request(vnode)) ||
          (is_awaited(deposed_, x.primary) && can_ask(node) && !has_offered(vnode, node)))
        return true;
  return false;
}

/// Each partition goes to a candidate in its primary_zone if one has offered, and to the one that leads the fewest
/// partitions of its bucket, and then of all buckets. Later passes correct the choices that were made before the others
/// were known. A takeover replaces the primary's own request, which might drop all backups that it cannot reach.
void role_requests::choose_successors(roles_by_vnode& chosen, monotonic now) const {
  constexpr int passes = 3;
  std::map<std::pair<bucket_id, node_id>, int> in_bucket;
  std::map<node_id, int> in_all;
  auto count = [&](vnode_id vnode, int step) {
    auto next = chosen.find(vnode);
    auto primary = (next != chosen.end() ? next->second : ring_->roles.at(vnode)).primary;
    in_bucket[{vnode.bucket, primary}] += step;
    in_all[primary] += step;
  };
  for (const auto& [vnode, x] : ring_->roles)
    count(vnode, 1);
  for (int pass = 0; pass < passes; ++pass)
    for (const auto& [vnode, offers] : takeovers_) {
      count(vnode, -1);
      std::optional<std::tuple<bool, int, int>> least;
      for (const auto& [node, x] : offers)
        if (std::tuple load{!is_in_primary_zone(*ring_, vnode.bucket, node), in_bucket[{vnode.bucket, node}],
                            in_all[node]};
            now < x.heard + kept && (!least || load < *least)) {
          least = load;
          chosen[vnode] = x.roles;
        }
      count(vnode, 1);
    }
}

void role_requests::clear() {
  changes_.clear();
  takeovers_.clear();
  dropped_ = {};
  deposed_ = {};
}

} // namespace crema::protocol
