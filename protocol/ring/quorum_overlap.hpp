// Whether some owners of a leaderless partition are enough to stand for all of them. This decides when a copy is
// complete (rule R3), when nobody reads from former owners any more (R5), and whether either can happen. Local quorums
// are counted zone by zone (S4), and vacated owners may be excused (V3). See docs/internals/sites.md.
#pragma once

#include "protocol/ring/vacated_owners.hpp"

namespace crema::protocol {

enum class witness : uint8_t {
  absent,  ///< It may have something that no other owner has.
  partial, ///< It has nothing more to add, but may lack what it once acknowledged.
  full,    ///< It speaks for each quorum that it was part of.
};

enum class quorum_kind : uint8_t { read, write };

/// True if every quorum of this kind has a full witness, or if no owner that matters is absent.
/// @param x the numbers under which `owners` serve. @param witness_of gives the `witness` for an owner.
template <class WitnessOf>
bool overlaps_quorums(const ring& now, const bucket& b, const quorums& x, quorum_kind kind,
                      const std::vector<node_id>& owners, WitnessOf witness_of) {
  size_t full = 0, absent = 0, excused = 0;
  for (auto node : owners) {
    auto is = witness_of(node);
    full += is == witness::full ? 1 : 0;
    absent += is == witness::absent ? 1 : 0;
    excused += is == witness::absent && is_excused(now, node, b, x, owners.size()) ? 1 : 0;
  }
  auto is_read = kind == quorum_kind::read;
  if (absent == 0 || (full > 0 && (absent == excused || full + (is_read ? x.r : x.w) > owners.size())))
    return true;
  // Zones do not count while the bucket changes, nor in causal buckets, whose summaries rely on the stored W.
  if (!(is_read ? x.zones.local_r : x.zones.local_w) || b.other || b.has_sessions())
    return false;
  std::map<std::string_view, int> lead; // Of the full witnesses over the other owners.
  for (auto node : owners)
    lead[now.find(node)->zone] += witness_of(node) == witness::full ? 1 : -1;
  return all_of(lead, [](const auto& zone) { return zone.second >= 0; });
}

} // namespace crema::protocol
