#include "protocol/topology/vacant_places.hpp"

#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_draft.hpp"

#include <algorithm>
#include <array>

namespace crema::protocol {

namespace {

class place_filler {
public:
  place_filler(const ring& now, std::map<node_id, uint64_t> room, const bytes_by_vnode& bytes)
      : now_(now), room_(std::move(room)), bytes_(bytes), used_(partitions_in_use(now)), places_(places_of(now)) {
    for (const auto& b : places_)
      width_ = std::max(width_, b.then);
    table_ = now.joint() ? now.next : now.owners;
    if (now.groups.empty())
      table_ = in_use(std::move(table_), width_);
    for (size_t p = 0; p < table_.size(); ++p)
      for (size_t i = 0; i < std::min<size_t>(width_, table_[p].size()); ++i)
        ++loads_for(p)[table_[p][i]];
  }

  or_refused<ring_table> without(const std::set<node_id>& absent) {
    auto is_absent = [&absent](node_id x) { return absent.count(x) > 0; };
    for (size_t p = 0; p < table_.size(); ++p) {
      auto& row = table_[p];
      for (size_t i = 0; i < std::min<size_t>(width_, row.size()); ++i)
        if (is_absent(row[i]))
          if (auto why = fill(p, i); !why.empty())
            return refused{why};
      row.erase(std::remove_if(row.begin(), row.end(), is_absent),
                row.end()); // A group's row also has its spare nodes.
    }
    return std::move(table_);
  }

private:
  /// Unused partitions are balanced apart from the others, so that they do not distort the shares of the data.
  std::map<node_id, uint32_t>& loads_for(size_t p) {
    return loads_.at(std::binary_search(used_.begin(), used_.end(), p) ? 1 : 0);
  }

  /// The number of hosts or zones among the first `n` owners, if `taker` had this place.
  size_t spread_with(size_t p, size_t place, node_id taker, size_t n, std::string member::*what) const {
    std::set<std::string_view> distinct;
    for (size_t i = 0; i < std::min(n, table_[p].size()); ++i)
      distinct.insert(now_.find(i == place ? taker : table_[p][i])->*what);
    return distinct.size();
  }

  bool keeps_zones(size_t p, size_t place, node_id taker) const {
    auto holder = table_[p][place];
    auto suits = [&](const bucket& b) {
      auto x = numbers_to_be(now_, b);
      return place >= x.n || (x.zones.n_per_zone == 0 && spread_with(p, place, taker, x.n, &member::zone) >=
                                                             spread_with(p, place, holder, x.n, &member::zone));
    };
    return now_.find(taker)->zone == now_.find(holder)->zone ||
           std::all_of(now_.buckets.begin(), now_.buckets.end(), suits);
  }

  /// @returns the reason why nobody can take the place; empty if somebody has.
  std::string fill(size_t p, size_t place) {
    auto& row = table_[p];
    partition_copy copy{p, {}, {}};
    for (const auto& b : places_)
      if (b.has(p) && place < b.then)
        copy.buckets.push_back(b.bucket);
    auto size = copy.bytes(bytes_);
    std::vector<node_id> takers;
    for (const auto& [node, room] : room_) {
      auto at = static_cast<size_t>(std::find(row.begin(), row.end(), node) - row.begin());
      if (now_.groups.empty() ? at == row.size() : at >= width_ && at < row.size())
        takers.push_back(node);
    }
    auto none_left_that = [&takers](auto suits) {
      takers.erase(std::stable_partition(takers.begin(), takers.end(), suits), takers.end());
      return takers.empty();
    };
    if (takers.empty())
      return now_.groups.empty() ? "too few other nodes are up to hold all copies"
                                 : "its group has no spare node that is up";
    if (none_left_that([&](node_id x) { return keeps_zones(p, place, x); }))
      return "zone \"" + now_.find(row[place])->zone + "\" has no other node for its copies";
    if (none_left_that([&](node_id x) { return room_.at(x) > size; }))
      return "the disks of the other nodes have too little room";
    auto& loads = loads_for(p);
    auto merit = [&](node_id x) {
      return std::tuple{spread_with(p, place, x, width_, &member::host),
                        spread_with(p, place, x, width_, &member::zone), now_.find(x)->weight / (loads[x] + 1.0)};
    };
    auto best = *std::max_element(takers.begin(), takers.end(), [&](auto a, auto b) { return merit(a) < merit(b); });
    row.erase(std::remove(row.begin(), row.end(), best), row.end());
    row[place] = best;
    ++loads[best];
    room_.at(best) -= size;
    return {};
  }

  const ring& now_;
  std::map<node_id, uint64_t> room_;
  const bytes_by_vnode& bytes_;
  std::vector<partition_id> used_;
  std::vector<bucket_places> places_;
  uint32_t width_ = 0;
  ring_table table_;
  std::array<std::map<node_id, uint32_t>, 2> loads_;
};

} // namespace

or_refused<ring_table> fill_vacant_places(const ring& now, const std::set<node_id>& absent,
                                          std::map<node_id, uint64_t> room, const bytes_by_vnode& bytes) {
  return place_filler{now, std::move(room), bytes}.without(absent);
}

} // namespace crema::protocol
