#include "protocol/topology/topology_progress.hpp"

#include "protocol/planted.hpp"
#include "protocol/ring/quorum_overlap.hpp"
#include "protocol/topology/change_wait.hpp"
#include "protocol/topology/topology_plan.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <variant>

namespace crema::protocol {

namespace {

const node_progress& progress_of(const topology_state& state, node_id node) {
  static const node_progress nothing;
  auto found = state.progress.find(node);
  return found != state.progress.end() ? found->second : nothing;
}

/// A member that runs with another data directory than the one that it is known by lost its disk, or is heard for the
/// first time. It has no vote before it is known by the new one (docs/internals/membership.md, "Agreement").
std::optional<topology_step> new_directory(const ring& now, const topology_state& state) {
  if (now.epoch == 1)
    return std::nullopt; // Nobody's is named, and nobody's needs to be.
  for (const auto& m : now.members) {
    auto found = state.directories.find(m.id);
    if (found == state.directories.end() || found->second == 0 || found->second == m.directory)
      continue;
    topology_step step{now, m.name + " has a new data directory"};
    ++step.next.epoch;
    for (auto& x : step.next.members)
      if (x.id == m.id)
        x.directory = found->second;
    drop_roles(step.next, m.id);
    return step;
  }
  return std::nullopt;
}

std::optional<topology_step> step_to(or_refused<ring> next, std::string why) {
  auto* ring = std::get_if<protocol::ring>(&next);
  return ring != nullptr ? std::optional{topology_step{std::move(*ring), std::move(why)}} : std::nullopt;
}

} // namespace

bool may_be_read_from_former(const ring& now, partition_id partition, const bucket& bucket,
                             const std::function<uint64_t(node_id)>& epoch_of) {
  if (now.joint() ? now.joint(partition, bucket) : now.former.empty())
    return false;
  auto former = now.also_written(partition, bucket);
  return !overlaps_quorums(now, bucket, bucket.beside(), quorum_kind::read, former, [&](node_id node) {
    const auto* m = now.find(node);
    auto is_gone =
        m != nullptr && (m->state == member_state::gone || (planted(bug::vacated_counts_as_gone) && m->is_vacated()));
    return is_gone || epoch_of(node) >= now.since_of(partition) ? witness::full : witness::absent;
  });
}

kept_rows unsettled_rows(const ring& now, const topology_state& state) {
  auto epoch_of = [&state](node_id node) { return progress_of(state, node).epoch; };
  kept_rows rows;
  for (const auto& bucket : now.buckets)
    for (uint32_t i = 0; i < now.partitions() && !bucket.has_primaries(); ++i)
      if (auto partition = static_cast<partition_id>(i); may_be_read_from_former(now, partition, bucket, epoch_of))
        rows.emplace(vnode_id{bucket.id, partition}, now.also_written(partition, bucket));
  return rows;
}

bool known_to_majority(const ring& now, const std::function<uint64_t(node_id)>& epoch_of) {
  size_t voters = 0, know = 0;
  for (const auto& m : now.members)
    if (m.votes()) {
      ++voters;
      know += epoch_of(m.id) >= now.epoch ? 1 : 0;
    }
  return 2 * know > voters;
}

std::optional<topology_step> next_step(const ring& now, const topology_state& state) {
  if (auto step = new_directory(now, state))
    return step;
  if (now.joint() && !wait_of_change(now, state))
    return step_to(complete_change(now), "all new owners have what they are to own");
  if (is_settling(now) && (planted(bug::settled_early) || !wait_of_change(now, state)))
    return step_to(settle_change(now), "nobody reads from former owners any more");
  return std::nullopt;
}

bool is_settling(const ring& now) {
  auto departs = [](const member& m) { return m.departs(); };
  return !now.joint() && (!now.former.empty() || any_of(now.members, departs));
}

std::string waits_for(const ring& now, const topology_state& state) {
  return wait_of_change(now, state).value_or(change_wait{}).what;
}

} // namespace crema::protocol
