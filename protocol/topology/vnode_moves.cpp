#include "protocol/topology/vnode_moves.hpp"

#include "protocol/ring/quorum_overlap.hpp"
#include "protocol/ring/zone_copies.hpp"
#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_draft.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol {

namespace {

using owner_row = std::vector<node_id>;

bool have_same_nodes(const owner_row& a, const owner_row& b) {
  return std::is_permutation(a.begin(), a.end(), b.begin(), b.end());
}

/// The choice for one vnode. Obstacles are phrases that follow the name of the bucket.
class vnode_choice {
public:
  vnode_choice(const ring& x, const bucket& b, partition_id partition, const move_facts& facts, uint64_t size)
      : ring_(x), bucket_(b), partition_(partition), facts_(facts), size_(size), numbers_(numbers_to_be(x, b)),
        owners_(x.owners_of(partition, b)), running_(owners_to_be(x, {b.id, partition})) {
    auto departs = [&x](node_id node) { return x.find(node)->departs(); };
    auto is_vacated = [&x](node_id node) { return x.is_vacated(node); };
    auto zones_of = [&](const owner_row& row) { return owners_by_zone(row, numbers_.n, x.members); };
    must_move_ = (x.joint() && b.other) ||
                 (numbers_.zones.n_per_zone != 0 && zones_of(owners_) != zones_of(running_)) ||
                 any_of(owners_, departs) ||
                 (facts.has_ordered_moves && !have_same_nodes(owners_, running_) && none_of(owners_, is_vacated));
  }

  /// The owners that the vnode has or is moving to.
  const owner_row& running() const { return running_; }
  bool is_newcomer(node_id node) const { return !contains(owners_, node) && !contains(running_, node); }

  /// @returns the next owners, and the obstacle unless they are the `wanted` ones.
  std::pair<owner_row, std::string> choose(const owner_row& wanted) const {
    if (auto row = absent_new_owners())
      return {*row, lack_of_copies};
    auto why = awaits_room(wanted) ? "has a partition that waits for room" : obstacle_to(wanted);
    if (why.empty())
      return {wanted, why};
    auto refilled = with_takers(wanted, why);
    auto obstacle = obstacle_to(refilled);
    if (obstacle.empty())
      return {refilled, why};
    return {must_move_ || obstacle_to(running_).empty() ? running_ : owners_, obstacle};
  }

private:
  static constexpr const char* lack_of_copies = "has no other copy of a partition";

  /// The room of a disk does not yet show the data that a sharding job or a move under way will bring. So a partition
  /// that was placed by room (shard_placement.hpp) follows the table only when neither is running.
  bool awaits_room(const owner_row& wanted) const {
    const auto& kept = ring_.joint() ? ring_.kept_beside : ring_.kept;
    return bucket_.predecessor && (bucket_.stage == bucket_stage::filling || ring_.joint()) &&
           kept.contains({bucket_.id, partition_}) && !have_same_nodes(running_, wanted);
  }

  /// A strong partition drops its old owners before the change is complete. If its new ones are all absent then, it can
  /// neither go back nor on. @returns those owners in that case.
  std::optional<owner_row> absent_new_owners() const {
    auto roles = ring_.roles.find({bucket_.id, partition_});
    if (roles == ring_.roles.end())
      return std::nullopt;
    owner_row row{roles->second.in_sync.begin(), roles->second.in_sync.end()};
    auto is_kept_away = [this](node_id x) { return facts_.absent.contains(x) && !ring_.find(x)->departs(); };
    if (row.size() != running_.size() || have_same_nodes(row, owners_) || !all_of(row, is_kept_away))
      return std::nullopt;
    return have_same_nodes(row, running_) ? running_ : row;
  }

  std::string obstacle_to(const owner_row& row) const {
    if (!must_move_ && have_same_nodes(row, owners_))
      return {};
    if (ring_.unsettled.contains({bucket_.id, partition_}))
      return "has a partition whose former owners have not learned of its last move";
    auto is_under_way = have_same_nodes(row, running_);
    if (must_move_ && is_under_way)
      return {};
    if (row.size() < running_.size())
      return "has too few other nodes to hold all copies";
    if (numbers_.zones.n_per_zone != 0 &&
        owners_by_zone(row, numbers_.n, ring_.members) != owners_by_zone(running_, numbers_.n, ring_.members))
      return "must keep its copies in each zone";
    for (auto node : row)
      if (is_newcomer(node) ? !has_room(node) : is_lost_next_owner(node))
        return "finds no node that is up and has room";
    if (must_move_)
      return {};
    const auto& away = is_under_way ? facts_.long_absent : facts_.absent;
    auto is_live = [&away](node_id x) { return !away.contains(x); };
    auto roles = ring_.roles.find({bucket_.id, partition_}); // A next owner may already be the primary.
    if (none_of(owners_, is_live) && (roles == ring_.roles.end() || !is_live(roles->second.primary)))
      return lack_of_copies;
    return bucket_.has_primaries() ? obstacle_in_roles(row, is_live, is_under_way) : obstacle_in_quorums(is_live);
  }

  bool has_room(node_id node) const {
    auto room = facts_.room.find(node);
    return room != facts_.room.end() && room->second > size_;
  }

  bool is_incomplete(node_id node) const {
    auto lacks = facts_.incomplete.find(node);
    return lacks != facts_.incomplete.end() && lacks->second.contains({bucket_.id, partition_});
  }

  /// True if a full disk keeps the node from getting its copy.
  bool is_shut_out(node_id node) const {
    auto roles = ring_.roles.find({bucket_.id, partition_});
    return facts_.full.contains(node) && (roles == ring_.roles.end() || !roles->second.in_sync.contains(node));
  }

  bool is_lost_next_owner(node_id node) const {
    return !contains(owners_, node) &&
           (ring_.is_vacated(node) || (!must_move_ && (facts_.long_absent.contains(node) || is_shut_out(node))));
  }

  template <class Live>
  std::string obstacle_in_roles(const owner_row& row, Live is_live, bool is_under_way) const {
    auto roles = ring_.roles.find({bucket_.id, partition_});
    auto has_primary = [&](const strong::partition_roles& x) {
      auto will_be_sure = is_under_way && all_of(owners_, is_live) && !has_lost_last_copy(ring_, x);
      return is_live(x.primary) && (!x.unsure() || will_be_sure);
    };
    if (roles != ring_.roles.end() && !has_primary(roles->second))
      return "has a partition without a primary";
    if (roles != ring_.roles.end() && roles->second.in_sync.size() == 1 && is_incomplete(roles->second.primary))
      return "has a partition that has lost keys to damage";
    // A primary drops a replica that is in sync only when all next owners are.
    auto can_sync = [&](node_id x) { return is_live(x) && !is_shut_out(x); };
    auto is_dropped = [&](node_id x) { return can_sync(x) && !contains(row, x); };
    if (any_of(owners_, is_dropped) && !all_of(row, can_sync))
      return "would give up a replica while another one is down";
    return {};
  }

  template <class Live>
  std::string obstacle_in_quorums(Live is_live) const {
    auto is_sound = [&](node_id x) { return is_live(x) && !is_incomplete(x); };
    auto reader = [&](node_id x) { return is_live(x) ? witness::full : witness::absent; };
    auto source = [&](node_id x) { return is_live(x) && !is_sound(x) ? witness::partial : reader(x); };
    auto suffice = any_of(owners_, is_sound) &&
                   overlaps_quorums(ring_, bucket_, bucket_.present(), quorum_kind::read, owners_, reader) &&
                   overlaps_quorums(ring_, bucket_, bucket_.present(), quorum_kind::write, owners_, source);
    return suffice ? "" : "has too few owners up to move a partition without stale reads";
  }

  /// The running row with other members in place of those that are vacated, or lost before they got their copy.
  /// @param why is set if a place finds no taker.
  owner_row with_takers(const owner_row& wanted, std::string& why) const {
    auto row = running_;
    for (auto& holder : row) {
      if (!ring_.is_vacated(holder) && !is_lost_next_owner(holder))
        continue;
      std::vector<node_id> takers;
      for (const auto& entry : facts_.room)
        if (!contains(row, entry.first) && may_replace(ring_, numbers_, *ring_.find(entry.first), *ring_.find(holder)))
          takers.push_back(entry.first);
      auto merit = [&](node_id x) {
        // The last part spreads the partitions over equal takers.
        return std::tuple{has_room(x), stands_apart(ring_, row, holder, x), contains(wanted, x),
                          (to_index(x) + partition_) % ring_.members.size()};
      };
      auto best = std::max_element(takers.begin(), takers.end(), [&](auto a, auto b) { return merit(a) < merit(b); });
      if (best == takers.end())
        why = lack_of_takers(*ring_.find(holder));
      else if (!has_room(*best))
        why = "finds too little room on the disks of the other nodes";
      else
        holder = *best;
    }
    return row;
  }

  std::string lack_of_takers(const member& holder) const {
    if (numbers_.zones.n_per_zone != 0)
      return "has n_per_zone, and zone \"" + holder.zone + "\" has no other node up for its copies";
    return ring_.groups.empty() ? "has too few other nodes up to hold all copies"
                                : "has no spare node up in the member's group";
  }

  const ring& ring_;
  const bucket& bucket_;
  partition_id partition_;
  const move_facts& facts_;
  uint64_t size_;
  quorums numbers_;
  owner_row owners_, running_;
  bool must_move_ = false; // The job under way cannot end with the present owners.
};

void choose_move(const ring& x, const bucket& b, partition_id partition, owner_row wanted, uint64_t size,
                 move_facts& facts, vnode_moves& out) {
  wanted.resize(std::min<size_t>(wanted.size(), numbers_to_be(x, b).n));
  vnode_choice choice{x, b, partition, facts, size};
  auto [row, obstacle] = choice.choose(wanted);
  assert(row.size() >= std::min(choice.running().size(), x.owners_of(partition, b).size()));
  for (auto node : row)
    if (x.is_vacated(node))
      out.stuck.try_emplace(node, "bucket " + b.name + " " + obstacle);
    else if (choice.is_newcomer(node) && !facts.absent.contains(node))
      facts.room.at(node) -= size;
  for (auto node : choice.running())
    if (x.is_vacated(node) && !contains(row, node))
      out.relieved.insert(node);
  if (have_same_nodes(row, wanted))
    return;
  if (out.kept.empty())
    out.first_exception = "bucket " + b.name + " " + obstacle;
  out.kept.emplace(vnode_id{b.id, partition}, std::move(row));
}

} // namespace

vnode_moves choose_moves(const ring& x, const ring_table& table, move_facts facts, const bytes_by_vnode& bytes) {
  vnode_moves out;
  for (const auto* all : {&x.buckets, &x.hidden})
    for (const auto& b : *all)
      for (auto partition : partitions_in_use(x, b))
        choose_move(x, b, partition, table[partition], value_or(bytes, {b.id, partition}, 0), facts, out);
  return out;
}

bool may_replace(const ring& x, const quorums& numbers, const member& taker, const member& holder) {
  return (numbers.zones.n_per_zone == 0 || taker.zone == holder.zone) && x.group_of(taker.id) == x.group_of(holder.id);
}

std::pair<bool, bool> stands_apart(const ring& x, const owner_row& row, node_id holder, node_id taker) {
  auto lacks = [&](std::string member::* what) {
    return none_of(row, [&](node_id n) { return n != holder && x.find(n)->*what == x.find(taker)->*what; });
  };
  return {lacks(&member::host), lacks(&member::zone)};
}

} // namespace crema::protocol
