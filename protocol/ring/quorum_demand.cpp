#include "protocol/ring/quorum_demand.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

/// Null for a node that is no member.
const std::string* zone_in_table(const owner_set& owners, node_id node) {
  auto is_old_table = owners.in.joint() != owners.is_beside;
  if (is_old_table && owners.in.job)
    for (const auto& m : owners.in.job->members_before)
      if (m.id == node)
        return &m.zone;
  const auto* m = owners.in.find(node);
  return m != nullptr ? &m->zone : nullptr;
}

zone_demand majority_in_own_zone(const owner_set& owners) {
  const auto* here = zone_in_table(owners, owners.coordinator);
  uint32_t remote = 0, local = 0;
  for (size_t i = 0; i < owners.nodes.size(); ++i) {
    const auto* there = zone_in_table(owners, owners.nodes[i]);
    if (here != nullptr && there != nullptr && *here == *there)
      ++local;
    else
      remote |= 1U << i;
  }
  if (local == 0)
    return {0, static_cast<uint32_t>(owners.nodes.size() / 2 + 1)};
  return {remote, local / 2 + 1};
}

quorum_demand demand_of_levels(const owner_set& owners, quorum_level any, quorum_level of_owners, uint32_t usual,
                               uint32_t usual_owners, bool is_usually_local) {
  auto n = static_cast<uint32_t>(owners.nodes.size());
  auto is_local = any.is_local() || (any.is_default() && is_usually_local);
  auto zone = is_local || of_owners.is_local() ? majority_in_own_zone(owners) : zone_demand{};
  quorum_demand x;
  auto of_any = is_local ? zone.required : any.resolve(n, std::min(usual, n)).value_or(n);
  x.required_owners =
      of_owners.is_local() ? zone.required : of_owners.resolve(n, std::min(usual_owners, of_any)).value_or(n);
  x.required = std::max(of_any, x.required_owners);
  if (zone.remote != 0)
    x.zone = {zone.remote, owners.of.sloppy && !of_owners.is_local() ? 0 : zone.required, x.required == zone.required};
  return x;
}

} // namespace

quorum_demand read_demand(const owner_set& owners, quorum_level r, quorum_level pr) {
  auto numbers = owners.is_beside ? owners.of.beside() : owners.of.present();
  return demand_of_levels(owners, r, pr, numbers.r, owners.of.pr, numbers.zones.local_r);
}

quorum_demand write_demand(const owner_set& owners, quorum_level w, quorum_level pw) {
  auto numbers = owners.is_beside ? owners.of.beside() : owners.of.present();
  return demand_of_levels(owners, w, pw, numbers.w, owners.of.pw, numbers.zones.local_w);
}

std::optional<read_levels> read_levels_within_write(const owner_set& owners, read_levels read, quorum_level w,
                                                    quorum_level pw) {
  auto of_read = read_demand(owners, read.r, read.pr), of_write = write_demand(owners, w, pw);
  auto takes_w = read.r.is_default() && !w.is_default() &&
                 (of_write.required < of_read.required || of_write.zone.remote != of_read.zone.remote);
  auto takes_pw = read.pr.is_default() && !pw.is_default() && of_write.required_owners < of_read.required_owners;
  if (!takes_w && !takes_pw)
    return std::nullopt;
  return read_levels{takes_w ? w : read.r, takes_pw ? pw : read.pr};
}

} // namespace crema::protocol
