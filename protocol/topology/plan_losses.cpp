#include "protocol/topology/plan_losses.hpp"

#include "base/counted_noun.hpp"
#include "base/text.hpp"
#include "protocol/partition_ranges.hpp"
#include "protocol/planted.hpp"
#include "protocol/ring/vacated_owners.hpp"
#include "protocol/topology/topology_copies.hpp"

#include <algorithm>
#include <iterator>

namespace crema::protocol {

namespace {

/// The nodes that may have acknowledged a write, and how many of them had to.
struct acknowledgers {
  std::set<node_id> nodes;
  size_t needed = 0;
};

class loss_assessment {
public:
  loss_assessment(const ring& now, const std::set<node_id>& gone, const member_doubts& doubts)
      : now_(now), gone_(gone), doubts_(doubts) {}

  plan_losses run(bool is_forced) {
    auto is_outdated = is_forced && may_be_outdated() && !planted(bug::forced_plan_trusts_its_ring);
    for (const auto& b : now_.buckets)
      assess(b, is_outdated);
    if (is_outdated)
      found_.warnings.emplace_back(
          "every bucket may lose acknowledged writes: a majority may have gone on without the members that are left, "
          "which cannot know what it has written or changed since they last heard of it");
    found_.partitions = static_cast<uint32_t>(partitions_.size());
    return std::move(found_);
  }

private:
  bool is_gone(node_id node) const { return gone_.contains(node); }

  bool is_damaged(node_id node) const { return doubts_.damaged.contains(node); }

  /// A later epoch needs the votes of a majority. It can drop any member from the owners and from the in-sync sets.
  bool may_be_outdated() const {
    size_t voters = 0, unconfirmed = 0;
    for (const auto& m : now_.members)
      if (m.votes()) {
        ++voters;
        unconfirmed += is_gone(m.id) || doubts_.silent.contains(m.id) || doubts_.ahead.contains(m.id) ? 1 : 0;
      }
    return 2 * unconfirmed > voters;
  }

  acknowledgers acknowledgers_of(const bucket& b, partition_id partition) const {
    auto owners = now_.owners_of(partition, b);
    if (b.has_primaries()) {
      auto roles = now_.roles.find({b.id, partition});
      if (roles == now_.roles.end())
        return {};
      auto holders = now_.holders_of(partition, b);
      if (auto nodes = roles->second.in_sync; !roles->second.unsure()) {
        // Damage may have taken keys from all of them, which an outdated replica still has.
        if (all_of(nodes, [this](node_id x) { return is_damaged(x); }))
          std::copy_if(holders.begin(), holders.end(), std::inserter(nodes, nodes.end()),
                       [this](node_id x) { return is_gone(x); });
        return {nodes, nodes.size()};
      }
      // Any holder may have the longest log.
      holders.push_back(roles->second.primary);
      return {{holders.begin(), holders.end()}, 1};
    }
    // A row is short after a forced epoch, whose members took their copies with them.
    auto missing = b.n != whole_group ? b.n - owners.size() : 0;
    acknowledgers x{{owners.begin(), owners.end()}, b.w > missing ? std::min(b.w - missing, owners.size()) : 1};
    for (const auto& m : now_.members) // Fallbacks, and former owners that a vacating did not wait for.
      if (!doubts_.emptied.contains(m.id) && (b.sloppy || is_excused(now_, m.id, b, b.present(), owners.size())))
        x.nodes.insert(m.id);
    return x;
  }

  bool removes_excused_member(const bucket& b, size_t owners) const {
    return any_of(gone_,
                  [&](node_id x) { return !doubts_.emptied.contains(x) && may_hold_last_copy(now_, x, b, owners); });
  }

  /// A fallback that is being refilled has lost its hints too.
  bool confirms(node_id node, const bucket& b, partition_id partition) const {
    if (planted(bug::plan_trusts_survivors))
      return true;
    if (doubts_.silent.contains(node) || is_damaged(node))
      return false;
    auto lacks = doubts_.incomplete.find(node);
    if (lacks == doubts_.incomplete.end())
      return true;
    if (now_.owns(node, partition, b))
      return !lacks->second.contains({b.id, partition});
    auto first = lacks->second.lower_bound({b.id, 0});
    return first == lacks->second.end() || first->bucket != b.id;
  }

  void assess(const bucket& b, bool is_outdated) {
    std::vector<uint32_t> by_gone, by_doubt, by_vacating;
    std::set<node_id> doubted;
    auto loses_any = is_outdated;
    for (auto partition : partitions_in_use(now_, b)) {
      auto owners = now_.owners_of(partition, b);
      if (all_of(owners, [this](node_id x) { return is_gone(x); })) {
        loses_any = true; // The plan counts the partition as lost.
        continue;
      }
      auto x = acknowledgers_of(b, partition);
      size_t gone = 0;
      std::set<node_id> unconfirmed;
      for (auto node : x.nodes)
        if (is_gone(node))
          ++gone;
        else if (!confirms(node, b, partition))
          unconfirmed.insert(node);
      auto is_at_risk = gone > 0 && gone + unconfirmed.size() >= x.needed;
      auto is_unchecked = !is_at_risk && removes_excused_member(b, owners.size());
      if (is_unchecked)
        by_vacating.push_back(partition);
      if (is_at_risk || is_unchecked || is_outdated)
        partitions_.insert(partition);
      if (is_at_risk)
        (gone >= x.needed ? by_gone : by_doubt).push_back(partition);
      if (is_at_risk && gone < x.needed)
        doubted.merge(unconfirmed);
    }
    if (!by_gone.empty())
      warn(b, by_gone, who_is_gone(b) + ": acknowledged writes that only they had are lost");
    if (!by_doubt.empty())
      warn(b, by_doubt,
           "acknowledged writes may be lost, because members that are down, damaged, being refilled or not upgraded "
           "cannot confirm their copies (" +
               joined(doubted, ", ", [this](node_id x) { return now_.find(x)->name; }) + ")");
    if (!by_vacating.empty())
      warn(b, by_vacating,
           "a vacated member has the last copy of acknowledged writes if another owner has lost its disk or keys, "
           "because r + w is not above n");
    if (!loses_any && by_gone.empty() && by_doubt.empty() && by_vacating.empty())
      return;
    found_.buckets.insert(b.name);
    if (b.is_sharded() && now_.stores(stored_formats[stored_format::transactions]))
      found_.warnings.push_back("bucket " + b.name +
                                ": transactions across partitions may remain in part: prepared transactions that a "
                                "lost partition had decided are aborted, even if other partitions have applied them");
  }

  std::string who_is_gone(const bucket& b) const {
    if (b.has_primaries())
      return "all owners that are in sync are gone";
    auto has_vacated = any_of(gone_, [this](node_id x) { return now_.is_vacated(x); });
    return std::to_string(b.w) + " or more of the " + (b.n != whole_group ? std::to_string(b.n) : "group's") +
           " owners are gone" + (b.sloppy ? ", or of their fallbacks" : "") +
           (has_vacated ? ", vacated ones included" : "");
  }

  void warn(const bucket& b, const std::vector<uint32_t>& partitions, const std::string& what) {
    found_.warnings.push_back("bucket " + b.name + ": of " + number(partitions.size(), "partition") + " " + what +
                              ": " + ranges(partitions));
  }

  const ring& now_;
  const std::set<node_id>& gone_;
  const member_doubts& doubts_;
  std::set<partition_id> partitions_;
  plan_losses found_;
};

std::set<vnode_id> owned_but_not_in(const ring& now, node_id node, const std::vector<vnode_id>& complete) {
  std::set<vnode_id> lacking;
  for (const auto& b : now.buckets)
    for (uint32_t p = 0; p < now.partitions() && !b.has_primaries(); ++p)
      if (now.owns(node, static_cast<partition_id>(p), b))
        lacking.insert({b.id, static_cast<partition_id>(p)});
  for (auto vnode : complete)
    lacking.erase(vnode);
  return lacking;
}

} // namespace

member_doubts doubts_about(const ring& now, const topology_state& state,
                           const std::map<node_id, const size_report*>& reports) {
  member_doubts doubts;
  for (const auto& [vnode, roles] : now.roles)
    if (reports.contains(roles.primary))
      doubts.uncounted.insert(vnode);
  for (const auto& m : now.members) {
    auto report = reports.find(m.id);
    auto directory = state.directories.find(m.id);
    if (report == reports.end() ||
        (m.directory != 0 && (directory == state.directories.end() || directory->second != m.directory))) {
      doubts.silent.insert(m.id);
      continue;
    }
    doubts.incomplete[m.id] = owned_but_not_in(now, m.id, report->second->complete);
    for (const auto& size : report->second->vnodes)
      if (auto roles = now.roles.find(size.vnode); roles != now.roles.end() && roles->second.primary == m.id)
        doubts.uncounted.erase(size.vnode);
    if (auto voted = report->second->epoch_voted; voted == 0 || voted > now.epoch)
      doubts.ahead.insert(m.id);
    if (auto told = state.progress.find(m.id); m.is_vacated() && told != state.progress.end() &&
                                               told->second.epoch >= now.last_vacating && told->second.former == 0)
      doubts.emptied.insert(m.id);
  }
  return doubts;
}

plan_losses losses_without(const ring& now, const std::set<node_id>& gone, const member_doubts& doubts,
                           bool is_forced) {
  if (gone.empty() || planted(bug::lost_writes_hidden))
    return {};
  return loss_assessment{now, gone, doubts}.run(is_forced);
}

std::set<node_id> gone_members(const std::vector<member>& members) {
  std::set<node_id> gone;
  for (const auto& m : members)
    if (m.state == member_state::gone)
      gone.insert(m.id);
  return gone;
}

} // namespace crema::protocol
