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
    for (const auto& b : places_) {
      widths_.insert(b.then);
      width_ = std::max(width_, b.then);
    }
    table_ = now.joint() ? now.next : now.owners;
    if (now.groups.empty())
      table_ = in_use(std::move(table_), width_);
    for (size_t p = 0; p < table_.size(); ++p)
      for (size_t i = 0; i < std::min<size_t>(width_, table_[p].size()); ++i)
        ++loads_for(p)[table_[p][i]];
  }

  ring_table run(const std::set<node_id>& returning) {
    auto is_vacated = [this](node_id x) { return now_.is_vacated(x); };
    for (size_t p = 0; p < table_.size(); ++p) {
      auto& row = table_[p];
      for (auto node : returning)
        add_zone(p, node);
      for (size_t i = 0; i < std::min<size_t>(width_, row.size()); ++i)
        if (is_vacated(row[i]))
          fill(p, i);
      std::erase_if(row, is_vacated);
    }
    return std::move(table_);
  }

private:
  /// Unused partitions are balanced apart from the others, so that they do not distort the shares of the data.
  std::map<node_id, uint32_t>& loads_for(size_t p) {
    return loads_.at(std::binary_search(used_.begin(), used_.end(), p) ? 1 : 0);
  }

  /// The number of hosts or zones among the first `n` owners, if `taker` had this place.
  size_t spread_with(size_t p, size_t place, node_id taker, size_t n, std::string member::* what) const {
    std::set<std::string_view> distinct;
    for (size_t i = 0; i < std::min(n, table_[p].size()); ++i)
      distinct.insert(now_.find(i == place ? taker : table_[p][i])->*what);
    return distinct.size();
  }

  bool keeps_spread(size_t p, size_t place, node_id taker) const {
    return all_of(widths_, [&](uint32_t n) {
      return place >= n || spread_with(p, place, taker, n, &member::zone) >=
                               spread_with(p, place, table_[p][place], n, &member::zone);
    });
  }

  /// Rule S2.
  bool keeps_counts(size_t p, size_t place, node_id taker) const {
    return now_.find(taker)->zone == now_.find(table_[p][place])->zone || none_of(now_.buckets, [&](const bucket& b) {
             auto x = numbers_to_be(now_, b);
             return place < x.n && x.zones.n_per_zone != 0;
           });
  }

  uint64_t bytes_of(size_t p, size_t place) const {
    partition_copy copy{p, {}, {}};
    for (const auto& b : places_)
      if (b.has(p) && place < b.then)
        copy.buckets.push_back(b.bucket);
    return copy.bytes(bytes_);
  }

  void give(size_t p, size_t place, node_id taker) {
    auto& row = table_[p];
    --loads_for(p)[row[place]];
    row.erase(std::remove(row.begin(), row.end(), taker), row.end());
    row[place] = taker;
    ++loads_for(p)[taker];
    room_[taker] -= std::min(bytes_of(p, place), room_[taker]);
  }

  /// The taker replaces one of the owners that share a zone: a vacated one, or else the most loaded.
  void add_zone(size_t p, node_id taker) {
    const auto& row = table_[p];
    if (now_.group_of(taker) != now_.group_of(row.empty() ? taker : row.front()))
      return;
    std::optional<size_t> best;
    auto burden = [&](size_t i) { return std::pair{now_.is_vacated(row[i]), loads_for(p)[row[i]]}; };
    for (size_t i = 0; i < std::min<size_t>(width_, row.size()); ++i) {
      auto spread = [&](node_id x, std::string member::* what) { return spread_with(p, i, x, width_, what); };
      if (spread(taker, &member::zone) > spread(row[i], &member::zone) &&
          spread(taker, &member::host) >= spread(row[i], &member::host) && keeps_spread(p, i, taker) &&
          keeps_counts(p, i, taker) && room_[taker] > bytes_of(p, i) && (!best || burden(i) > burden(*best)))
        best = i;
    }
    if (best)
      give(p, *best, taker);
  }

  void fill(size_t p, size_t place) {
    const auto& row = table_[p];
    auto size = bytes_of(p, place);
    auto& loads = loads_for(p);
    std::vector<std::pair<std::tuple<bool, bool, bool, size_t, size_t, double>, node_id>> takers;
    for (const auto& m : now_.members) {
      auto at = static_cast<size_t>(std::find(row.begin(), row.end(), m.id) - row.begin());
      // A group's row also has its spare nodes.
      if (m.stays() && (now_.groups.empty() ? at == row.size() : at >= width_ && at < row.size()))
        takers.push_back({{keeps_counts(p, place, m.id), room_[m.id] > size, keeps_spread(p, place, m.id),
                           spread_with(p, place, m.id, width_, &member::host),
                           spread_with(p, place, m.id, width_, &member::zone), m.weight / (loads[m.id] + 1.0)},
                          m.id});
    }
    if (takers.empty())
      return;
    auto has_less_merit = [](const auto& a, const auto& b) { return a.first < b.first; };
    give(p, place, std::max_element(takers.begin(), takers.end(), has_less_merit)->second);
  }

  const ring& now_;
  std::map<node_id, uint64_t> room_;
  const bytes_by_vnode& bytes_;
  std::vector<partition_id> used_;
  std::vector<bucket_places> places_;
  std::set<uint32_t> widths_;
  uint32_t width_ = 0;
  ring_table table_;
  std::array<std::map<node_id, uint32_t>, 2> loads_;
};

} // namespace

ring_table fill_vacant_places(const ring& x, std::map<node_id, uint64_t> room, const bytes_by_vnode& bytes,
                              const std::set<node_id>& returning) {
  return place_filler{x, std::move(room), bytes}.run(returning);
}

} // namespace crema::protocol
