#include "protocol/sizes/byte_balance.hpp"

#include "base/tunable.hpp"
#include "protocol/ring/table_sections.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace crema::protocol {

namespace {

constexpr tunable<uint64_t> large_partition_bytes_min{uint64_t{256} << 10, 1, 200};
// These three bound the work, whatever the number of partitions.
constexpr size_t large_partitions_max = 64, light_partners_max = 256, balance_passes_max = 8;
constexpr double tolerated_gap = 0.1;

class byte_balance {
public:
  byte_balance(const ring& now, ring_table next, const topology_draft& draft, const bytes_by_vnode& bytes,
               bool has_copysets)
      : table_(std::move(next)), trades_rows_(has_copysets || !draft.groups.empty()), partitions_(table_.size()) {
    for (size_t p = 0; p < table_.size(); ++p) {
      partitions_[p].by_position.resize(draft.members.size());
      partitions_[p].section = end_of_section(now, p);
    }
    for (const auto& b : places_of(now, draft.buckets))
      for (auto x = bytes.lower_bound({b.bucket, 0}); x != bytes.end() && x->first.bucket == b.bucket; ++x)
        add(now, x->first, b.then, static_cast<double>(x->second));
    double weights = 0;
    for (const auto& m : draft.members)
      if (m.stays()) {
        disks_[m.id].owner = &m;
        weights += m.weight;
      }
    for (size_t p = 0; p < table_.size(); ++p)
      charge(p, table_[p], 1);
    for (const auto& [id, x] : disks_)
      mean_ += x.bytes / weights;
  }

  ring_table run() {
    std::vector<size_t> order(table_.size());
    std::iota(order.begin(), order.end(), 0);
    std::stable_sort(order.begin(), order.end(), [this](size_t a, size_t b) { return size_of(a) > size_of(b); });
    auto least =
        std::max({2 * size_of(order[order.size() / 2]), mean_ / 100, static_cast<double>(large_partition_bytes_min())});
    std::vector<size_t> large, partners;
    for (size_t i = 0; i < order.size(); ++i) {
      auto is_large = i < large_partitions_max && size_of(order[i]) > least;
      if (is_large)
        large.push_back(order[i]);
      if (is_large || i + light_partners_max >= order.size() || partitions_[order[i]].section < order.size())
        partners.push_back(order[i]);
    }
    auto traded = true;
    for (size_t pass = 0; pass < balance_passes_max && std::exchange(traded, false); ++pass)
      for (auto p : large)
        traded = make_best_trade(p, partners) || traded;
    return std::move(table_);
  }

private:
  using row = std::vector<node_id>;
  struct partition_bytes {
    std::vector<double> by_position; ///< A bucket with a smaller N is only at the first positions of a row.
    std::map<node_id, double> held;  ///< The bytes that a node has, or is getting already.
    uint32_t section = 0;            ///< Trades stay within a section of the table, which keeps its balance.
  };
  struct disk {
    const member* owner = nullptr;
    double bytes = 0;
  };
  struct trade {
    size_t partner = 0;
    row ours, theirs;
  };

  void add(const ring& now, vnode_id vnode, uint32_t n, double bytes) {
    auto& x = partitions_[vnode.partition];
    for (size_t i = 0; i < n && i < x.by_position.size(); ++i)
      x.by_position[i] += bytes;
    for (auto node : now.holders_of(vnode.partition, *now.find_bucket(vnode.bucket)))
      x.held[node] += bytes;
  }

  double size_of(size_t p) const { return partitions_[p].by_position.front(); }

  /// Adds the partition to the disks of `owners`, or with a `sign` of -1 removes it. @returns the change of the cost.
  double charge(size_t p, const row& owners, double sign) {
    const auto& x = partitions_[p];
    double cost = 0;
    for (size_t i = 0; i < owners.size() && x.by_position[i] > 0; ++i) {
      auto& target = disks_.at(owners[i]);
      auto copied = std::max(0.0, x.by_position[i] - value_or(x.held, owners[i], 0));
      auto added = sign * x.by_position[i];
      cost += added * (2 * target.bytes + added) / target.owner->weight + sign * 2 * tolerated_gap * mean_ * copied;
      target.bytes += added;
    }
    return cost;
  }

  /// Swaps the rows of `x` with those of the table, so a second call undoes it. @returns the change of the cost.
  double apply(size_t p, trade& x) {
    double cost = 0;
    for (auto [partition, owners] : {std::pair{p, &x.ours}, std::pair{x.partner, &x.theirs}}) {
      cost += charge(partition, table_[partition], -1);
      table_[partition].swap(*owners);
      cost += charge(partition, table_[partition], 1);
    }
    return cost;
  }

  /// Exchanges the two owners at `position` throughout both rows. @returns false if that changes their shares.
  static bool exchange_owners(trade& x, size_t position) {
    auto a = x.ours[position], b = x.theirs[position];
    for (size_t i = 0; i < x.ours.size(); ++i) {
      if ((x.ours[i] == b) != (x.theirs[i] == a))
        return false;
      if (i == position || x.ours[i] == b)
        std::swap(x.ours[i], x.theirs[i]);
    }
    return a != b;
  }

  /// For each owner, the number of owners before it that share its host, and that share its zone.
  std::vector<size_t> crowding_of(const row& owners) const {
    std::vector<size_t> counts;
    for (auto domain : {&member::host, &member::zone}) {
      std::map<std::string_view, size_t> seen;
      for (auto node : owners)
        counts.push_back(seen[disks_.at(node).owner->*domain]++);
    }
    return counts;
  }

  bool keeps_spread(size_t p, const trade& x) const {
    return trades_rows_ ||
           (crowding_of(x.ours) == crowding_of(table_[p]) && crowding_of(x.theirs) == crowding_of(table_[x.partner]));
  }

  bool may_trade(size_t a, size_t b) const { return a != b && partitions_[a].section == partitions_[b].section; }

  bool make_best_trade(size_t p, const std::vector<size_t>& partners) {
    auto best_cost = -1e-6 * mean_ * size_of(p); // Rounding errors are no gain.
    trade best, x;
    for (auto partner : partners)
      for (size_t i = 0; may_trade(p, partner) && i < (trades_rows_ ? 1 : table_[p].size()); ++i) {
        x.partner = partner;
        x.ours = table_[trades_rows_ ? partner : p];
        x.theirs = table_[trades_rows_ ? p : partner];
        if (!trades_rows_ && !exchange_owners(x, i))
          continue;
        auto cost = apply(p, x);
        apply(p, x);
        if (cost < best_cost && keeps_spread(p, x)) {
          best_cost = cost;
          best = x;
        }
      }
    if (best.ours.empty())
      return false;
    apply(p, best);
    return true;
  }

  ring_table table_;
  bool trades_rows_;
  std::vector<partition_bytes> partitions_;
  std::map<node_id, disk> disks_;
  double mean_ = 0; // Bytes per unit of weight.
};

} // namespace

ring_table balance_bytes(const ring& now, ring_table next, const topology_draft& draft, const bytes_by_vnode& bytes,
                         bool has_copysets) {
  return byte_balance{now, std::move(next), draft, bytes, has_copysets}.run();
}

} // namespace crema::protocol
