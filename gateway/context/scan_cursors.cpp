#include "gateway/context/scan_cursors.hpp"

#include <xxhash.h>

#include <algorithm>

namespace crema::gateway::resp {

scan_cursors::scan_cursors(const options& opts) : self_(opts.self), journal_(opts.cursor_file, opts.log) {
  for (const auto& x : journal_.load())
    put(unused_.at(rank_of(x.cursor)), x);
}

std::vector<node_id> scan_cursors::holders(uint64_t cursor, const cluster_view& view) {
  constexpr size_t copies = 3;
  std::set<std::pair<uint64_t, node_id>> by_distance;
  for (const auto& node : view.nodes)
    if (auto distance = (to_index(node.id) - (cursor >> issuer_shift)) % issuers; distance == 0 || !node.is_vacated)
      by_distance.emplace(distance, node.id);
  std::vector<node_id> nearest;
  for (const auto& [distance, node] : by_distance)
    if (distance == 0 || nearest.size() < copies)
      nearest.push_back(node);
  return nearest;
}

uint64_t scan_cursors::rank_after(uint64_t previous) {
  return previous == 0 ? 0 : std::min(std::max<uint64_t>(rank_of(previous), 1) + (lacks(previous) ? 1 : 0), ranks - 1);
}

uint64_t scan_cursors::issue(vnode_id where, const std::string& after, uint64_t previous, scan_pace pace) {
  constexpr size_t unshared_max = 32;
  auto beginning = uint64_t{where.partition} << name_bits;
  if (after.empty())
    return beginning;
  cursor_place x{0, where.bucket, after, pace};
  auto is_same = [&x](const cursor_place& y) {
    return y.bucket == x.bucket && y.after == x.after && y.pace.encode() == x.pace.encode();
  };
  auto rank = rank_after(previous);
  std::lock_guard lock{mutex_};
  for (auto hash = XXH3_64bits_withSeed(after.data(), after.size(), where.bucket + pace.encode());; ++hash) {
    x.cursor =
        beginning | (to_index(self_) % issuers) << issuer_shift | rank << hash_bits | hash % (uint64_t{1} << hash_bits);
    auto taken = positions_.find(x.cursor);
    if (taken == positions_.end() ? names_key(x.cursor) : is_same(*taken->second.at))
      break;
  }
  journal_.add(x);
  if (unshared_.size() == unshared_max)
    unshared_.pop_front();
  unshared_.push_back(x.cursor);
  auto known = positions_.find(x.cursor);
  auto waiting = known != positions_.end() ? known->second.waiting_scans : 0;
  put(unused_.at(rank), std::move(x));
  positions_.at(unshared_.back()).waiting_scans = waiting + 1;
  return unshared_.back();
}

void scan_cursors::learn(const cursor_place& x) {
  std::lock_guard lock{mutex_};
  put(others_, x);
}

std::optional<cursor_place> scan_cursors::find(uint64_t cursor) {
  std::lock_guard lock{mutex_};
  auto found = positions_.find(cursor);
  if (found == positions_.end())
    return std::nullopt;
  if (found->second.waiting_scans > 1) {
    --found->second.waiting_scans;
    return *found->second.at;
  }
  put(others_, *found->second.at);
  return others_.places.back();
}

bool scan_cursors::lacks(uint64_t cursor) {
  std::lock_guard lock{mutex_};
  return names_key(cursor) && !positions_.contains(cursor);
}

scan_place scan_cursors::place_of(uint64_t cursor, bucket_id bucket) {
  auto place = find(cursor);
  return place && place->bucket == bucket ? scan_place{std::move(place->after), place->pace} : scan_place{};
}

std::vector<cursor_place> scan_cursors::take_unshared() {
  std::lock_guard lock{mutex_};
  std::vector<cursor_place> all;
  for (auto cursor : unshared_)
    if (auto found = positions_.find(cursor); found != positions_.end() && found->second.in != &others_)
      all.push_back(*found->second.at);
  unshared_.clear();
  return all;
}

void scan_cursors::put(line& to, cursor_place x) {
  erase(x.cursor);
  while (to.places.size() >= kept_max || to.bytes > bytes_max)
    erase(to.places.front().cursor);
  to.bytes += x.after.size();
  auto at = to.places.insert(to.places.end(), std::move(x));
  positions_.emplace(at->cursor, position{&to, at});
}

void scan_cursors::erase(uint64_t cursor) {
  if (auto found = positions_.extract(cursor)) {
    const auto& x = found.mapped();
    x.in->bytes -= x.at->after.size();
    x.in->places.erase(x.at);
  }
}

} // namespace crema::gateway::resp
