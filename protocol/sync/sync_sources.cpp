// The choice among the peers from which a vnode can be copied or caught up. It has no effect on whom a copy must meet
// before it is complete (docs/internals/sites.md, rule S1).
#include "protocol/sync/sync_planner.hpp"

#include <algorithm>

namespace crema::protocol {

void sync_planner::synced(vnode_id vnode, node_id from) {
  if (auto v = own_.find(vnode); v != own_.end()) {
    v->second.failures_past = v->second.failures;
    v->second.synced_rank = distances_.rank(from);
  }
}

/// Just after a start, the first peer to report need not be the nearest one.
bool sync_planner::expects_nearer_source(vnode_id vnode, uint32_t rank) const {
  if (!is_starting_)
    return false;
  auto owners = owners_of(vnode);
  return std::any_of(owners.begin(), owners.end(), [&](node_id owner) {
    return owner != self_ && distances_.rank(owner) < rank && mirrored(owner, vnode) == nullptr;
  });
}

/// Equally near sources share the load. When each of them has failed, all take turns, because a source may be damaged.
std::vector<node_id> sync_planner::nearest_first(const own_vnode& v, std::vector<node_id> sources,
                                                 std::optional<uint32_t> beyond_rank) const {
  if (sources.empty())
    return sources;
  auto place = [&](node_id node) {
    auto rank = distances_.rank(node);
    return std::tuple{ring_->is_vacated(node), beyond_rank && rank <= *beyond_rank, rank};
  };
  auto is_before = [&](node_id a, node_id b) { return place(a) < place(b); };
  std::stable_sort(sources.begin(), sources.end(), is_before);
  if (expects_nearer_source(v.note.id, distances_.rank(sources.front())))
    return {};
  auto end = std::upper_bound(sources.begin(), sources.end(), sources.front(), is_before);
  if (v.failures >= v.failures_past + static_cast<size_t>(end - sources.begin()))
    end = sources.end();
  auto turn = v.turn(static_cast<size_t>(end - sources.begin()));
  std::rotate(sources.begin(), sources.begin() + static_cast<std::ptrdiff_t>(turn), end);
  return sources;
}

/// A vacated member with a hung disk is still linked, and would never send its pages.
void sync_planner::plan_refill(const own_vnode& v, std::vector<node_id> sources, bool behind, sync_plan& out) const {
  auto is_vacated = [this](node_id x) { return ring_->is_vacated(x); };
  if (!std::all_of(sources.begin(), sources.end(), is_vacated))
    sources.erase(std::remove_if(sources.begin(), sources.end(), is_vacated), sources.end());
  if (auto ordered = nearest_first(v, std::move(sources), std::nullopt); !ordered.empty())
    out.refills.push_back({v.note.id, ordered.front(), behind});
}

} // namespace crema::protocol
