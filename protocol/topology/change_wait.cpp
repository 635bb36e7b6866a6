#include "protocol/topology/change_wait.hpp"

#include "base/text.hpp"
#include "protocol/ring/quorum_overlap.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "protocol/topology/vacating.hpp"

#include <algorithm>
#include <iterator>

namespace crema::protocol {

namespace {

class wait_finder {
public:
  wait_finder(const ring& now, const topology_state& state, const hindered_members& hindered)
      : now_(now), state_(state), hindered_(hindered) {}

  /// Looks at all conditions, so that one that only takes time does not hide one that needs an operator.
  std::optional<change_wait> run() {
    if (now_.joint() && now_.job && now_.job->paused)
      return change_wait{"paused", {}};
    if (now_.joint()) {
      await_copies();
      await_roles(without_left_out(next_owners_out_of_sync(now_)), "partitions of strong buckets to be copied to ");
      await_absent_owners();
    } else if (is_settling(now_)) {
      await_former_owners();
      await_leaving_members();
      await_primaries();
    }
    return found_.what.empty() ? std::nullopt : std::optional{std::move(found_)};
  }

  /// The present owners of a joint change that are away, and without which it cannot settle (R5).
  std::set<node_id> owners_needed_to_settle(const std::function<bool(node_id)>& is_away) const {
    auto is_missed = [&](node_id x) { return is_away(x) && !is_gone(x); };
    std::set<node_id> missed;
    for_each_leaderless([&](const bucket& b, partition_id partition) {
      auto owners = now_.owners_of(partition, b);
      if (!now_.also_written(partition, b).empty() &&
          !overlaps_quorums(now_, b, b.present(), quorum_kind::read, owners,
                            [&](node_id x) { return is_missed(x) ? witness::absent : witness::full; }))
        std::ranges::copy_if(owners, std::inserter(missed, missed.end()), is_missed);
    });
    return missed;
  }

private:
  node_progress progress_of(node_id node) const { return value_or(state_.progress, node, {}); }
  bool is_gone(node_id node) const {
    const auto* m = now_.find(node);
    return m == nullptr || m->state == member_state::gone;
  }
  bool is_absent(node_id node) const { return hindered_.absent.contains(node); }
  std::string names_of(const std::set<node_id>& nodes) const {
    return joined(nodes, ", ", [this](node_id x) { return now_.find(x) != nullptr ? now_.find(x)->name : "?"; });
  }
  /// Leaves out the vnodes that take no part in a joint change.
  template <class Visit>
  void for_each_leaderless(Visit visit) const {
    for (const auto& b : now_.buckets)
      for (uint32_t p = 0; p < now_.partitions() && !b.has_primaries(); ++p)
        if (now_.joint(static_cast<partition_id>(p), b) == now_.joint())
          visit(b, static_cast<partition_id>(p));
  }

  void wait(std::string what) {
    if (found_.what.empty())
      found_.what = std::move(what);
  }
  void need(node_id node, const std::set<node_id>& unable) {
    if (unable.contains(node) && !is_gone(node))
      found_.stalled_by.insert(node);
  }
  template <class Nodes>
  void need_all(const Nodes& nodes) {
    for (auto node : nodes)
      need(node, hindered_.absent);
  }
  void need_as_receiver(node_id node) {
    need(node, hindered_.absent);
    need(node, hindered_.without_room);
  }

  bool cannot_give(node_id node) const { return is_absent(node) || hindered_.damaged.contains(node); }
  template <class Nodes>
  void need_as_sources(const Nodes& nodes) {
    need_all(nodes);
    for (auto node : nodes)
      need(node, hindered_.damaged);
  }

  /// Rule R3: whether a copy can become complete with the owners that can give theirs.
  bool can_meet_enough(const bucket& b, const std::vector<node_id>& owners) const {
    return overlaps_quorums(now_, b, b.present(), quorum_kind::write, owners, [this](node_id x) {
      return is_gone(x) ? witness::partial : cannot_give(x) ? witness::absent : witness::full;
    });
  }

  void await_copies() {
    std::set<node_id> waiting;
    for_each_leaderless([&](const bucket& b, partition_id partition) {
      for (auto node : now_.also_written(partition, b)) {
        auto is_new = !now_.owns(node, partition, b);
        auto told = progress_of(node);
        if (!(is_new || b.owners_must_meet()) || (told.epoch == now_.epoch && told.got == told.to_get))
          continue;
        waiting.insert(node);
        is_new ? need_as_receiver(node) : need(node, hindered_.absent);
        if (auto owners = now_.owners_of(partition, b); !can_meet_enough(b, owners))
          need_as_sources(owners);
      }
    });
    if (!waiting.empty())
      wait("to be copied to " + names_of(waiting));
  }

  /// Primaries leave out owners whose disks are full, and present owners whose disks limp. A vacating waits for full
  /// ones, because it gives up its moves to them.
  owners_by_vnode without_left_out(owners_by_vnode lagging) const {
    auto full = state_.full;
    full.insert(hindered_.without_room.begin(), hindered_.without_room.end());
    if (full.empty() && state_.limping.empty())
      return lagging;
    auto skips_full = !has_open_moves(now_);
    for (auto& [vnode, nodes] : lagging) {
      const auto* roles = find_value(now_.roles, vnode);
      if (roles == nullptr || roles->unsure())
        continue;
      auto skip = [&](const auto& is_left_out) {
        if (!strong::move_needs_all_owners(owners_to_be(now_, vnode), min_in_sync(now_, vnode), is_left_out))
          std::erase_if(nodes, is_left_out);
      };
      auto is_full = [&](node_id x) { return skips_full && full.contains(x); };
      skip(is_full);
      if (const auto& b = *now_.find_bucket(vnode.bucket); b.durability == durability::fsync)
        skip([&](node_id x) {
          return is_full(x) ||
                 (state_.limping.contains(x) && !roles->in_sync.contains(x) && now_.owns(x, vnode.partition, b));
        });
    }
    std::erase_if(lagging, [&](const auto& x) { return x.second.empty(); });
    return lagging;
  }

  /// @param lagging the owners that have to get in sync. @param usually is followed by their names.
  void await_roles(const owners_by_vnode& lagging, const std::string& usually) {
    std::set<node_id> waiting;
    for (const auto& [vnode, nodes] : lagging) {
      for (auto node : nodes) {
        waiting.insert(node);
        need_as_receiver(node);
        need(node, hindered_.slow);
      }
      auto roles = now_.roles.find(vnode);
      if (roles == now_.roles.end())
        continue;
      for (auto node : nodes) // A log is not relayed.
        if (auto ends = {node, roles->second.primary}; contains(ends, hindered_.observer))
          for (auto end : ends)
            need(end, hindered_.unlinked);
      const auto& in_sync = roles->second.in_sync;
      if (roles->second.unsure())
        need_all(now_.holders_of(vnode.partition, *now_.find_bucket(vnode.bucket)));
      else if (all_of(in_sync, [this](node_id x) { return cannot_give(x) || is_gone(x); }))
        need_as_sources(in_sync);
    }
    if (lagging.empty())
      return;
    for (const auto& b : now_.buckets)
      if (auto node = lost_last_copy(now_, b.id))
        wait(cure_of_lost_copy(now_, names_of({*node})));
    if (any_of(now_.roles, [](const auto& x) { return x.second.unsure(); }))
      wait("all owners of a strong partition to say where their logs end: start those that are down, or remove them");
    wait(usually + (waiting.empty() ? "their new owners" : names_of(waiting)));
  }

  /// A change that nobody has ordered stays joint while it would give a partition to an absent member, or could not
  /// settle (R5). If those members stay away, a vacating gives up the moves that need them.
  void await_absent_owners() {
    if (has_change_of_operator(now_))
      return;
    auto is_away = [this](node_id x) { return !is_gone(x) && (is_absent(x) || state_.may_be_vacated.contains(x)); };
    auto missed = owners_needed_to_settle(is_away);
    for_each_leaderless([&](const bucket& b, partition_id partition) {
      for (auto node : now_.also_written(partition, b))
        if (is_away(node) && !now_.owns(node, partition, b))
          missed.insert(node);
    });
    need_all(missed);
    if (!missed.empty())
      wait("to be heard by " + names_of(missed));
  }

  /// Rule R5. A member that is not absent will know the epoch soon.
  void await_former_owners() {
    auto known = [this](node_id x) { return progress_of(x).epoch; };
    auto known_soon = [this](node_id x) { return is_absent(x) ? progress_of(x).epoch : now_.epoch; };
    std::set<node_id> unaware;
    auto waits = false;
    for_each_leaderless([&](const bucket& b, partition_id partition) {
      if (!may_be_read_from_former(now_, partition, b, known))
        return;
      waits = true;
      auto is_stalled = may_be_read_from_former(now_, partition, b, known_soon);
      for (auto node : now_.also_written(partition, b))
        if (known(node) < now_.since_of(partition) && !is_gone(node)) {
          unaware.insert(node);
          if (is_stalled)
            need(node, hindered_.absent);
        }
    });
    if (waits)
      wait("to be heard by " + names_of(unaware));
  }

  /// Rule R6: a leaving member keeps a vnode until all of its owners have it.
  void await_leaving_members() {
    std::set<node_id> leaving;
    for (const auto& m : now_.members)
      if (auto told = progress_of(m.id);
          m.state == member_state::leaving && (told.epoch != now_.epoch || told.former > 0))
        leaving.insert(m.id);
    if (leaving.empty())
      return;
    wait("what the new owners lack, from " + names_of(leaving));
    need_all(leaving);
    auto hands_over = [&](node_id x) { return leaving.contains(x) && !is_absent(x) && progress_of(x).former > 0; };
    if (none_of(leaving, hands_over))
      return;
    for_each_leaderless([&](const bucket& b, partition_id partition) {
      auto former = now_.also_written(partition, b);
      if (b.sloppy || now_.former.empty() || any_of(former, hands_over))
        for (auto owner : now_.owners_of(partition, b))
          need_as_receiver(owner);
    });
  }

  /// A primary drops former owners only when all new ones are in sync.
  void await_primaries() {
    owners_by_vnode lagging;
    for (const auto& [vnode, roles] : now_.roles) {
      auto listed = owners_to_be(now_, vnode);
      std::set<node_id> owners{listed.begin(), listed.end()};
      if (std::includes(owners.begin(), owners.end(), roles.in_sync.begin(), roles.in_sync.end()))
        continue;
      for (auto node : roles.in_sync)
        owners.erase(node);
      lagging[vnode] = std::move(owners);
    }
    await_roles(lagging, "primaries of strong buckets to move to ");
  }

  const ring& now_;
  const topology_state& state_;
  const hindered_members& hindered_;
  change_wait found_;
};

} // namespace

std::optional<change_wait> wait_of_change(const ring& now, const topology_state& state,
                                          const hindered_members& hindered) {
  return wait_finder{now, state, hindered}.run();
}

std::set<node_id> absent_former_owners(const ring& now, const std::set<node_id>& absent) {
  if (!now.joint())
    return {};
  return wait_finder{now, {}, {}}.owners_needed_to_settle([&absent](node_id x) { return absent.contains(x); });
}

/// A sharding job writes to every partition of its target, and ends with a commit of its source.
std::set<node_id> members_stalling_jobs(const ring& now, const topology_state& state,
                                        const hindered_members& hindered) {
  auto stalling = wait_of_change(now, state, hindered).value_or(change_wait{}).stalled_by;
  if (!now.sharding || now.sharding->paused)
    return stalling;
  auto is_able = [&hindered](node_id x) { return !hindered.absent.contains(x) && !hindered.slow.contains(x); };
  for (auto id : {now.sharding->source, now.sharding->target})
    stalling.merge(condition_of(now, *now.find_bucket(id), is_able).awaited);
  return stalling;
}

} // namespace crema::protocol
