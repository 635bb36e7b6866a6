#include "protocol/topology/vacating.hpp"

#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "protocol/ring/vacated_owners.hpp"
#include "protocol/ring/zone_overlap.hpp"
#include "protocol/topology/topology_epoch.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "protocol/topology/vacant_places.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol {

namespace {

bool has_change_of_operator(const ring& now) {
  auto is_automatic = [&now](const std::string& words) {
    auto verb = words.substr(0, words.find(' '));
    return verb == "vacate" || verb == "return" || (verb == "join" && is_served(now));
  };
  return std::any_of(now.members.begin(), now.members.end(), [](const member& m) { return m.departs(); }) ||
         (now.job && (now.job->paused || !std::all_of(now.job->changes.begin(), now.job->changes.end(), is_automatic)));
}

std::string in_whole_seconds(std::chrono::nanoseconds x) {
  return std::to_string(std::chrono::ceil<std::chrono::seconds>(x).count()) + " s";
}

class vacating_planner {
public:
  vacating_planner(const ring& now, const vacating_facts& facts) : now_(now), facts_(facts) {}

  vacating_outlook run() {
    for (const auto& m : now_.members)
      m.is_vacated() ? note_vacated(m) : note_absence(m);
    if (!overdue_.empty())
      vacate_some();
    if (!out_.step && !returned_.empty())
      give_shares();
    return std::move(out_);
  }

private:
  bool is_absent(node_id node) const { return facts_.seen.absent_for.count(node) > 0; }

  void note_absence(const member& m) {
    if (!m.stays() || !is_absent(m.id) || facts_.after.count() == 0)
      return;
    auto left = facts_.after - facts_.seen.absent_for.at(m.id);
    if (!facts_.seen.outage.empty())
      out_.notes[m.id] = "is not vacated: " + facts_.seen.outage;
    else if (left.count() > 0)
      out_.notes[m.id] = "will be vacated in " + in_whole_seconds(left);
    else
      overdue_.insert(m.id);
  }

  void note_vacated(const member& m) {
    if (is_absent(m.id) && is_being_vacated(now_, m.id))
      for (const auto& b : now_.buckets)
        if (auto why = b.has_primaries() ? "" : obstacle_in_bucket(now_, b); !why.empty()) {
          out_.notes[m.id] =
              "is being vacated, but bucket " + b.name + why + ": start the absent members, or remove them";
          out_.is_blocked = true;
          return;
        }
    auto fit = facts_.seen.fit_for.find(m.id);
    if (fit == facts_.seen.fit_for.end())
      out_.notes[m.id] = "is vacated, and gets a share again once it is up and fit";
    else if (auto left = std::max(facts_.after, vacate_after_min) - fit->second; left.count() > 0)
      out_.notes[m.id] = "is vacated, and gets a share again in " + in_whole_seconds(left);
    else
      returned_.insert(m.id);
  }

  /// Tries all overdue members together, and then each alone, because a guard may concern only one of them.
  void vacate_some() {
    auto planned = vacate(overdue_);
    for (auto node : overdue_) {
      if (overdue_.size() > 1 && std::holds_alternative<refused>(planned))
        planned = vacate({node});
      const auto* no = std::get_if<refused>(&planned);
      out_.notes[node] = no != nullptr ? "is not vacated: " + no->why : "is about to be vacated";
    }
    out_.is_blocked = std::holds_alternative<refused>(planned);
    if (!out_.is_blocked)
      out_.step = std::get<topology_step>(std::move(planned));
  }

  /// Members that have returned take places in the same plan, because the others may be too few.
  or_refused<topology_step> vacate(const std::set<node_id>& absent) const {
    auto after = now_;
    std::vector<std::string> words;
    for (auto& m : after.members)
      if (absent.count(m.id) > 0 || returned_.count(m.id) > 0) {
        words.push_back(m.is_vacated() ? to_words(return_node{m.name}) : "vacate " + m.name);
        m.state = m.is_vacated() ? member_state::full : member_state::vacated;
      }
    learn_directories(after.members, facts_.plan.directories);
    if (auto why = obstacle_in_members(after); !why.empty())
      return refused{why};
    auto table = fill_vacant_places(now_, absent, takers_in(after), facts_.plan.bytes);
    if (const auto* no = std::get_if<refused>(&table))
      return *no;
    if (!now_.joint()) {
      after.former.clear();
      for (auto& b : after.buckets)
        b.other.reset();
      after.job = topology_job{now_.epoch + 1, {}, false, now_.members, now_.groups};
    }
    after.next = std::get<ring_table>(std::move(table));
    for (const auto& b : after.buckets)
      if (auto why = obstacle_in_bucket(after, b); !why.empty())
        return refused{"bucket " + b.name + why};
    for (const auto& x : words)
      if (std::count(after.job->changes.begin(), after.job->changes.end(), x) == 0)
        after.job->changes.push_back(x);
    after.origin = after.origin != 0 ? after.origin : facts_.plan.origin;
    return topology_step{as_next_epoch(now_, std::move(after)), joined(words)};
  }

  std::map<node_id, uint64_t> takers_in(const ring& after) const {
    std::map<node_id, uint64_t> takers;
    for (const auto& m : after.members)
      if (m.stays() && facts_.seen.fit_for.count(m.id) > 0)
        takers[m.id] = room_of(m.id);
    return takers;
  }

  uint64_t room_of(node_id node) const { return facts_.room.count(node) > 0 ? facts_.room.at(node) : UINT64_MAX; }

  std::string obstacle_in_members(const ring& after) const {
    constexpr std::ptrdiff_t voters_min = 3;
    if (!facts_.too_old.empty())
      return facts_.too_old;
    if (has_change_of_operator(now_) || (planted(bug::vacating_not_replanned) && now_.job))
      return "a change by an operator is under way, or is paused";
    if (may_be_read_from_former(after, facts_.plan.state))
      return "the last change waits " + waits_for(after, facts_.plan.state);
    // A joining member that is up counts, because it gets its vote in this change.
    auto will_vote = [this](const member& m) { return m.votes() || (m.stays() && !is_absent(m.id)); };
    if (std::count_if(after.members.begin(), after.members.end(), will_vote) < voters_min)
      return "fewer than three voters would remain";
    for (const auto& m : after.members)
      if (m.votes() && m.directory == 0)
        return m.name + " was never started";
    return {};
  }

  std::string obstacle_in_bucket(const ring& after, const bucket& b) const {
    auto is_live = [this](node_id x) { return !is_absent(x); };
    for (uint32_t i = 0; i < after.partitions(); ++i) {
      auto partition = static_cast<partition_id>(i);
      if (b.has_primaries()) {
        auto roles = after.roles.find({b.id, partition});
        if (roles != after.roles.end() && (roles->second.unsure() || !is_live(roles->second.primary)))
          return " has a partition without a primary";
      } else if (!after.also_written(partition, b).empty()) {
        auto owners = after.owners_of(partition, b.n);
        size_t live = 0, excused = 0;
        for (auto node : owners)
          is_live(node) ? ++live : excused += is_excused(after, node, b, b.present(), owners.size()) ? 1 : 0;
        auto overlaps = [&](uint32_t quorum, bool is_local) {
          return live + quorum > owners.size() || (is_local && overlaps_each_zone(after, b, owners, is_live));
        };
        if (live == 0 ||
            (live + excused < owners.size() && !(overlaps(b.r, b.zones.local_r) && overlaps(b.w, b.zones.local_w))))
          return " has too few owners up to move a partition without stale reads";
      }
    }
    return {};
  }

  void give_shares() {
    std::vector<topology_change> changes;
    std::string why = now_.job ? "another change is under way" : "";
    for (const auto& m : now_.members)
      if (m.stays() && facts_.seen.fit_for.count(m.id) == 0)
        why = m.name + " is down, unfit or drained"; // A new table could give places to it.
    const auto& progress = facts_.plan.state.progress;
    for (auto node : returned_)
      if (auto x = progress.find(node); x != progress.end() && x->second.epoch == now_.epoch && x->second.former == 0)
        changes.emplace_back(return_node{now_.find(node)->name});
    if (why.empty())
      why = changes.empty() ? "it hands over its writes" : plan_return(changes);
    for (auto node : returned_)
      out_.notes[node] = why.empty() ? "is about to get a share again" : "is back, and waits for a share: " + why;
  }

  /// @returns the reason if there is no plan.
  std::string plan_return(const std::vector<topology_change>& changes) {
    auto planned = plan_topology(now_, changes, facts_.plan);
    if (const auto* no = std::get_if<refused>(&planned))
      return no->why;
    auto& plan = std::get<topology_plan>(planned);
    std::map<node_id, uint64_t> gets;
    for (const auto& x : plan.transfers)
      if ((gets[x.to] += x.bytes) > room_of(x.to))
        return "the disk of " + now_.find(x.to)->name + " has too little room";
    out_.step = {std::move(plan.after), joined(changes, ", ", [](const auto& x) { return to_words(x); })};
    return {};
  }

  const ring& now_;
  const vacating_facts& facts_;
  std::set<node_id> overdue_, returned_;
  vacating_outlook out_;
};

/// Rules V1 and V2.
[[maybe_unused]] bool discards_nothing(const ring& now, const ring& next) {
  auto keeps_member = [](const member& a, const member& b) {
    return a.id == b.id && a.departs() == b.departs() && (a.directory == 0 || a.directory == b.directory);
  };
  auto keeps_bucket = [](const bucket& a, const bucket& b) {
    return a.present() == b.present() && a.min_in_sync == b.min_in_sync;
  };
  return now.owners == next.owners &&
         std::equal(now.members.begin(), now.members.end(), next.members.begin(), next.members.end(), keeps_member) &&
         std::equal(now.buckets.begin(), now.buckets.end(), next.buckets.begin(), next.buckets.end(), keeps_bucket);
}

} // namespace

std::chrono::seconds vacate_after(const ring& now, std::chrono::seconds configured) {
  auto stored = parse_whole<uint32_t>(now.settings.text_of(setting::vacate_after));
  return stored ? std::chrono::seconds{*stored} : configured;
}

vacating_outlook plan_vacating(const ring& now, const vacating_facts& facts) {
  auto outlook = vacating_planner{now, facts}.run();
  assert(!outlook.step || discards_nothing(now, outlook.step->next));
  return outlook;
}

} // namespace crema::protocol
