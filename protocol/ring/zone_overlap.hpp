// Rules R3 and R5 for local quorums, counted zone by zone (docs/internals/sites.md, rule S4).
#pragma once

#include "protocol/ring/ring.hpp"

#include <algorithm>

namespace crema::protocol {

/// True if the chosen owners include one of every local majority. False while the bucket's zones or numbers change, and
/// for causal buckets, whose summaries rely on the stored W.
template <class Chosen>
bool overlaps_each_zone(const ring& now, const bucket& b, const std::vector<node_id>& owners, Chosen is_chosen) {
  if (b.other || b.has_sessions())
    return false;
  std::map<std::string_view, int> lead; // Of the chosen owners over the others.
  for (auto node : owners)
    lead[now.find(node)->zone] += is_chosen(node) ? 1 : -1;
  return std::all_of(lead.begin(), lead.end(), [](const auto& zone) { return zone.second >= 0; });
}

} // namespace crema::protocol
