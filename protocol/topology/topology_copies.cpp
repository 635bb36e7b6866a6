#include "protocol/topology/topology_copies.hpp"

#include "protocol/topology/topology_draft.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

bool is_among(const std::vector<node_id>& row, uint32_t first, node_id node) {
  auto end = row.begin() + static_cast<std::ptrdiff_t>(std::min<size_t>(first, row.size()));
  return std::find(row.begin(), end, node) != end;
}

} // namespace

std::vector<bucket_places> places_of(const ring& now, const std::vector<bucket>& drafted) {
  std::vector<bucket_places> places;
  for (const auto& b : drafted)
    if (const auto* before = now.find_bucket(b.id); before != nullptr)
      places.push_back({before->n, b.n});
  return places;
}

std::vector<bucket_places> places_of(const ring& joint) {
  std::vector<bucket_places> places;
  for (const auto& b : joint.buckets)
    places.push_back({b.n, numbers_to_be(joint, b).n});
  return places;
}

uint32_t widest(const std::vector<bucket_places>& places) {
  uint32_t width = 0;
  for (const auto& b : places)
    width = std::max(width, b.now);
  return width;
}

std::vector<partition_copy> copies_to_make(const ring_table& from, const ring_table& to,
                                           const std::vector<bucket_places>& places) {
  std::vector<partition_copy> result;
  for (size_t p = 0; p < to.size(); ++p)
    for (auto node : to[p]) {
      auto gets = [&](const bucket_places& b) {
        return is_among(to[p], b.then, node) && !is_among(from[p], b.now, node);
      };
      if (auto count = std::count_if(places.begin(), places.end(), gets); count > 0)
        result.push_back({p, node, static_cast<uint32_t>(count)});
    }
  return result;
}

ring_table in_use(ring_table table, uint32_t width) {
  for (auto& row : table)
    if (width > 0 && row.size() > width)
      row.resize(width);
  return table;
}

ring_table owners_in_use(const ring& x) { return in_use(x.owners, widest(places_of(x))); }

ring_table next_in_use(const ring& x) {
  uint32_t width = 0;
  for (const auto& b : places_of(x))
    width = std::max(width, b.then);
  return in_use(x.next, width);
}

bool gains_partitions(const ring& x, node_id node) {
  auto is_in = [node](const auto& row) { return std::find(row.begin(), row.end(), node) != row.end(); };
  for (size_t p = 0; p < x.next.size(); ++p)
    if (is_in(x.next[p]) && !is_in(x.owners[p]))
      return true;
  return false;
}

} // namespace crema::protocol
