#include "protocol/topology/shard_placement.hpp"

#include "base/counted_noun.hpp"
#include "base/text.hpp"
#include "protocol/topology/topology_costs.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "protocol/topology/vnode_moves.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol {

namespace {

class shard_placer {
public:
  shard_placer(const ring& x, const planning& given)
      : ring_(x), target_(*x.find_bucket(x.sharding->target)), given_(given) {
    auto bytes = value_or(given.bytes, strong_vnodes(x, *x.find_bucket(x.sharding->source)).front(), 0);
    size_ = (bytes + bytes / 10) / target_.shards; // Partitions differ in size.
    for (auto vnode : strong_vnodes(x, target_))
      for (auto node : owners_to_be(x, vnode))
        shares_[node] += size_;
    for (auto [node, share] : shares_)
      if (room_of(node) <= share)
        tight_.insert(node);
      else
        taken_[node] = share;
  }

  or_refused<shard_placement> run() {
    shard_placement result;
    for (auto vnode : strong_vnodes(ring_, target_)) {
      auto even = owners_to_be(ring_, vnode), row = even;
      for (auto& holder : row)
        if (tight_.contains(holder))
          holder = give_place(row, holder);
      if (!std::is_permutation(row.begin(), row.end(), even.begin()))
        result.kept.emplace(vnode, std::move(row));
    }
    if (!lacking_nodes_.empty())
      return refusal();
    assert(all_of(taken_, [this](const auto& x) { return x.second < room_of(x.first); }));
    if (!result.kept.empty())
      result.warnings = warnings_about(result.kept);
    return result;
  }

private:
  using owner_row = std::vector<node_id>;

  uint64_t room_of(node_id node) const { return value_or(given_.room, node, UINT64_MAX); }
  uint64_t room_left(node_id node) const { return room_of(node) - value_or(taken_, node, 0); }
  uint64_t whole_copy() const { return size_ * target_.shards; }
  bool is_like(node_id node, node_id holder) const {
    return may_replace(ring_, target_.present(), *ring_.find(node), *ring_.find(holder));
  }
  /// The room of an absent member is not known.
  bool can_stand_in(const member& m, node_id holder) const {
    return m.stays() && given_.state.directories.contains(m.id) && is_like(m.id, holder);
  }

  /// @returns the owner for the place of `holder`, which may keep it.
  node_id give_place(const owner_row& row, node_id holder) {
    auto merit = [&](node_id x) {
      return std::tuple{room_left(x) > size_, stands_apart(ring_, row, holder, x), room_left(x)};
    };
    auto best = holder;
    for (const auto& m : ring_.members)
      if (can_stand_in(m, holder) && !contains(row, m.id) && merit(m.id) > merit(best))
        best = m.id;
    if (room_left(best) > size_)
      taken_[best] += size_;
    else
      note_lacking_nodes(row, holder);
    return best;
  }

  /// A place always finds a taker if as many members have room for the whole copy as the row has such places.
  void note_lacking_nodes(const owner_row& row, node_id holder) {
    auto places = static_cast<size_t>(count_if(row, [&](node_id x) { return is_like(x, holder); }));
    if (is_served(ring_) && row.size() == ring_.members.size()) // Each admission then adds a copy.
      places = std::max<size_t>(places, served_copies);
    auto is_roomy = [&](const member& m) { return can_stand_in(m, holder) && room_of(m.id) > whole_copy(); };
    std::string where;
    if (const auto* group = ring_.group_of(holder))
      where += " in group \"" + group->name + "\"";
    if (target_.zones.n_per_zone != 0)
      where += " in zone \"" + ring_.find(holder)->zone + "\"";
    lacking_nodes_[where] = places - static_cast<size_t>(count_if(ring_.members, is_roomy));
  }

  std::string names_of_tight() const {
    return joined(tight_, ", ", [this](node_id x) { return ring_.find(x)->name; });
  }

  refused refusal() const {
    auto worst = *std::max_element(tight_.begin(), tight_.end(),
                                   [this](node_id a, node_id b) { return shares_.at(a) < shares_.at(b); });
    auto share = bytes_in_words(shares_.at(worst));
    auto steps = "after more disk space or fewer keys have made room for " + share + " on " + names_of_tight();
    if (target_.n != whole_group)
      steps = "after adding " +
              joined(lacking_nodes_, " and ", [](const auto& x) { return number(x.second, "node") + x.first; }) +
              " with room for a further " + bytes_in_words(whole_copy()) + " each, or " + steps;
    return {to_words(shard_bucket{target_.name}) + ": " + ring_.find(worst)->name + " needs about " + share +
            " for its share of a second copy, its disk " +
            (room_of(worst) == 0 ? "is nearly full" : "has room for " + bytes_in_words(room_of(worst))) +
            ", and the other nodes that are up cannot take that share. Room is the free space beyond twice the reserve "
            "of a disk, or beyond a tenth of its data (allowed: " +
            steps + ")"};
  }

  std::vector<std::string> warnings_about(const kept_rows& kept) const {
    std::vector<std::string> all{"there is no room for a share of the second copy on " + names_of_tight() +
                                 ", so other nodes take it. The partitions are spread evenly after the switch, as "
                                 "soon as there is room"};
    for (auto [what, word] : {std::pair{&member::host, "hosts"}, std::pair{&member::zone, "zones"}}) {
      auto spread_of = [this, what = what](const owner_row& row) {
        std::set<std::string_view> distinct;
        for (auto node : row)
          distinct.insert(ring_.find(node)->*what);
        return distinct.size();
      };
      if (any_of(kept, [&](const auto& x) { return spread_of(x.second) < spread_of(owners_to_be(ring_, x.first)); }))
        all.push_back(std::string{"until then, the copies of some partitions are spread over fewer "} + word);
    }
    return all;
  }

  const ring& ring_;
  const bucket& target_;
  const planning& given_;
  uint64_t size_ = 0;                           // The bytes of one partition.
  std::map<node_id, uint64_t> shares_, taken_;  // The bytes that the table gives a member, and those that it gets.
  std::set<node_id> tight_;                     // The members without room for their share.
  std::map<std::string, size_t> lacking_nodes_; // By their group and zone, in words.
};

} // namespace

or_refused<shard_placement> place_shards(const ring& x, const planning& given) { return shard_placer{x, given}.run(); }

} // namespace crema::protocol
