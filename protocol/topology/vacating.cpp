#include "protocol/topology/vacating.hpp"

#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "protocol/planted.hpp"
#include "protocol/ring/zone_copies.hpp"
#include "protocol/topology/topology_epoch.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "protocol/topology/vacant_places.hpp"
#include "protocol/topology/vnode_moves.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol {

namespace {

constexpr const char* words_of_late_moves = "move the copies that had to wait";

std::string verb_of(const std::string& words) { return words.substr(0, words.find(' ')); }

bool is_step_of_vacating(const std::string& words) {
  return verb_of(words) == "vacate" || verb_of(words) == "return" || words == words_of_late_moves;
}

/// A joining member that is up counts, because it gets its vote in the same change.
bool has_enough_voters(const ring& x, const attendance& seen) {
  constexpr std::ptrdiff_t voters_min = 3;
  return voters_min <= count_if(x.members, [&seen](const member& m) {
           return m.votes() ? !m.departs() : m.stays() && !seen.absent_for.contains(m.id);
         });
}

std::string in_whole_seconds(std::chrono::nanoseconds x) {
  return std::to_string(std::chrono::ceil<std::chrono::seconds>(x).count()) + " s";
}

/// The plan that vacates some members, and moves all copies that can move.
struct vacating_attempt {
  std::set<node_id> members{};
  std::string obstacle{};                 ///< Empty: there is none.
  std::optional<topology_step> step{};    ///< None if it would change nothing.
  std::map<node_id, std::string> stuck{}; ///< As in vnode_moves.
  size_t stuck_copies = 0;                ///< Those that stay with absent members.
  std::multiset<node_id> relieved{};      ///< As in vnode_moves.
};

class vacating_planner {
public:
  vacating_planner(const ring& now, const vacating_facts& facts) : now_(now), facts_(facts) {}

  vacating_outlook run() {
    for (const auto& m : now_.members)
      m.is_vacated() ? note_vacated(m) : note_absence(m);
    if (!facts_.seen.has_majority)
      return std::move(out_);
    review_votes();
    admit_new_disks();
    auto due = with_most_of(overdue_, has_open_moves(now_) ? attempt({}, {}) : vacating_attempt{});
    note_outcome(due, with_most_of(awaited_, due));
    if (!out_.step)
      out_.step = std::move(due.step);
    if (!returned_.empty())
      give_shares();
    if (!out_.step && !returned_.empty() && out_.is_blocked)
      if (auto helped = attempt({}, returned_); helped.step && helped.stuck_copies < due.stuck_copies)
        out_.step = std::move(helped.step);
    return std::move(out_);
  }

private:
  bool is_absent(node_id node) const { return facts_.seen.absent_for.contains(node); }
  std::chrono::nanoseconds time_left(node_id absent) const { return facts_.after - facts_.seen.absent_for.at(absent); }
  bool is_overdue(node_id node) const {
    return is_absent(node) && facts_.after.count() > 0 && time_left(node).count() <= 0;
  }

  void note_absence(const member& m) {
    if (!m.stays() || !is_absent(m.id) || facts_.after.count() == 0)
      return;
    if (!facts_.seen.has_majority)
      out_.notes[m.id] = "is not vacated: this node reaches no majority";
    else if (facts_.seen.in_outage.contains(m.id))
      out_.notes[m.id] =
          "is not vacated: zone \"" + m.zone + "\" has lost most of its nodes, and the outage of a site moves nothing";
    else if (facts_.seen.absent_for.at(m.id).count() > 0) // A node that has just started has heard nobody yet.
      (is_overdue(m.id) ? overdue_ : awaited_).push_back(m.id);
  }

  void note_vacated(const member& m) {
    auto fit = facts_.seen.fit_for.find(m.id);
    if (fit == facts_.seen.fit_for.end())
      out_.notes[m.id] = "is vacated, and gets a share again once it is up and fit";
    else if (auto left = std::max(facts_.after, vacate_after_min) - fit->second; left.count() > 0)
      out_.notes[m.id] = "is vacated, and gets a share again in " + in_whole_seconds(left);
    else
      returned_.insert(m.id);
  }

  /// @param soon includes the members that are not due yet.
  void note_outcome(const vacating_attempt& due, const vacating_attempt& soon) {
    for (auto node : soon.members) {
      auto& note = out_.notes[node];
      if (is_overdue(node) && facts_.lacks_votes) {
        note = "is not vacated: too few members can vote. One with a new disk may need `crema ctl force-epoch`";
        continue;
      }
      note = is_overdue(node) ? "is about to be vacated" : "will be vacated in " + in_whole_seconds(time_left(node));
      if (auto stuck = soon.stuck.find(node); stuck != soon.stuck.end())
        note += ", except for the copies that cannot move: " + stuck->second;
    }
    out_.is_blocked = due.members.size() < overdue_.size();
    for (const auto& [node, why] : due.stuck)
      if (now_.is_vacated(node) && is_absent(node)) {
        out_.notes[node] = std::string{is_being_vacated(now_, node) ? "is being" : "is"} +
                           " vacated, except for the copies that cannot move: " + why + ". Start it, or remove it";
        out_.is_blocked = true;
      }
  }

  /// The vote of a vacated member depends on nothing but its own presence.
  void review_votes() {
    for (size_t i = 0; i < now_.members.size() && !out_.step && facts_.too_old_for_parts.empty(); ++i) {
      const auto& m = now_.members[i];
      auto has_left = is_overdue(m.id) && !facts_.seen.in_outage.contains(m.id);
      if (!m.is_vacated() || !(m.votes() ? has_left : facts_.seen.fit_for.contains(m.id) && m.directory != 0))
        continue;
      auto after = now_;
      after.members[i].state = m.votes() ? member_state::vacated : member_state::returned;
      if (!m.votes() || has_enough_voters(after, facts_.seen))
        out_.step = {as_next_epoch(now_, std::move(after)), m.name + (m.votes() ? " loses its vote" : " votes again")};
    }
  }

  /// Epoch 1 names no data directories, so a member that has lost its disk has no vote until the cluster leaves it. A
  /// later vacating may need that vote.
  void admit_new_disks() {
    if (facts_.with_new_disks.empty())
      return;
    auto after = now_;
    learn_directories(after.members, facts_.plan.directories);
    after.origin = after.origin != 0 ? after.origin : facts_.plan.origin;
    if (all_of(after.members, [](const member& m) { return m.directory != 0; }))
      out_.step = {as_next_epoch(now_, std::move(after)),
                   now_.find(*facts_.with_new_disks.begin())->name + " has a new data directory"};
  }

  /// A member that is back does not wait out its time if the copies would otherwise leave its zone.
  std::set<node_id> stand_ins_for(const std::set<node_id>& absent) const {
    std::set<std::string> left, kept;
    for (const auto& m : now_.members)
      if (absent.contains(m.id))
        left.insert(m.zone);
      else if (m.stays() && !is_absent(m.id))
        kept.insert(m.zone);
    auto all = returned_;
    for (const auto& m : now_.members)
      if (m.is_vacated() && facts_.seen.fit_for.contains(m.id) && left.count(m.zone) > kept.count(m.zone))
        all.insert(m.id);
    return all;
  }

  /// Adds all candidates to the attempt, or else one by one, those that have been absent longest first. A member keeps
  /// its state and its vote if none of its copies can move, unless vacating it lets other copies move (rule V3).
  vacating_attempt with_most_of(std::vector<node_id> candidates, vacating_attempt best) {
    auto adopts = [&](const std::vector<node_id>& more, bool may_only_help) {
      auto all = best.members;
      all.insert(more.begin(), more.end());
      auto tried = attempt(all, stand_ins_for(all));
      auto helps = may_only_help && tried.relieved.size() > best.relieved.size();
      for (auto node : more)
        if (!helps && tried.stuck.contains(node) && !tried.relieved.contains(node))
          tried.obstacle = tried.stuck.at(node);
      if (tried.obstacle.empty()) {
        best = std::move(tried);
        return true;
      }
      if (more.size() == 1)
        out_.notes[more.front()] = "is not vacated: " + tried.obstacle;
      return false;
    };
    std::stable_sort(candidates.begin(), candidates.end(),
                     [this](node_id a, node_id b) { return time_left(a) < time_left(b); });
    if (candidates.size() > 1 && adopts(candidates, false))
      return best;
    std::vector<node_id> left;
    for (auto node : candidates)
      if (!adopts({node}, true))
        left.push_back(node);
    if (left.size() > 1)
      adopts(left, true);
    return best;
  }

  /// @param stand_ins members that have returned, and take places in the same plan because the others may be too few.
  vacating_attempt attempt(const std::set<node_id>& absent, const std::set<node_id>& stand_ins) const {
    auto after = now_;
    std::vector<std::string> words;
    for (auto& m : after.members)
      if (absent.contains(m.id) || stand_ins.contains(m.id)) {
        words.push_back(m.is_vacated() ? to_words(return_node{m.name}) : "vacate " + m.name);
        m.state = m.is_vacated() ? member_state::full : member_state::vacated;
      }
    learn_directories(after.members, facts_.plan.directories);
    auto unsettled = unsettled_rows(after, facts_.plan.state);
    vacating_attempt result{absent, obstacle_in_members(after, !absent.empty())};
    if (result.obstacle.empty() && !can_settle_later(unsettled))
      result.obstacle = "the last change waits " + waits_for(after, facts_.plan.state);
    if (!result.obstacle.empty())
      return result;
    after.unsettled = std::move(unsettled);
    if (!now_.joint()) {
      after.former.clear();
      for (auto& b : after.buckets)
        b.other.reset();
      after.job = topology_job{now_.epoch + 1, {}, false, now_.members, now_.groups};
    }
    auto given = facts_for_moves(after, absent);
    auto table = fill_vacant_places(after, given.room, facts_.plan.bytes, stand_ins);
    auto moves = choose_moves(after, table, std::move(given), facts_.plan.bytes);
    result.obstacle = obstacle_in_moves(table, moves);
    for (const auto& [vnode, row] : moves.kept)
      result.stuck_copies += static_cast<size_t>(count_if(row, [this](node_id x) { return is_absent(x); }));
    result.stuck = std::move(moves.stuck);
    result.relieved = std::move(moves.relieved);
    if (!result.obstacle.empty() || (absent.empty() && moves.kept == (now_.joint() ? now_.kept_beside : now_.kept)))
      return result;
    after.next = std::move(table);
    after.kept_beside = std::move(moves.kept);
    if (words.empty())
      words.emplace_back(words_of_late_moves);
    for (const auto& x : words)
      if (std::count(after.job->changes.begin(), after.job->changes.end(), x) == 0)
        after.job->changes.push_back(x);
    after.origin = after.origin != 0 ? after.origin : facts_.plan.origin;
    result.step = {as_next_epoch(now_, std::move(after)), joined(words)};
    return result;
  }

  move_facts facts_for_moves(const ring& after, const std::set<node_id>& absent) const {
    move_facts given;
    given.has_ordered_moves = now_.joint() && has_change_of_operator(now_);
    for (const auto& m : after.members) {
      auto is_away = m.is_vacated() ? !facts_.seen.fit_for.contains(m.id) : is_absent(m.id);
      if (is_away)
        given.absent.insert(m.id);
      if (absent.contains(m.id) || is_overdue(m.id) || (is_away && m.state == member_state::vacated))
        given.long_absent.insert(m.id);
      if (m.stays() && facts_.seen.fit_for.contains(m.id))
        given.room[m.id] = room_of(m.id);
    }
    given.full = facts_.full;
    for (const auto& [node, vnodes] : facts_.plan.doubts.incomplete)
      if (auto reported = facts_.reported_in.find(node); reported != facts_.reported_in.end())
        for (auto vnode : vnodes)
          if (reported->second >= now_.since_of(vnode.partition)) // An older report may be about other owners.
            given.incomplete[node].insert(vnode);
    for (auto vnode : facts_.plan.doubts.uncounted)
      if (auto primary = now_.roles.at(vnode).primary; facts_.plan.doubts.damaged.contains(primary))
        given.incomplete[primary].insert(vnode);
    return given;
  }

  uint64_t room_of(node_id node) const { return value_or(facts_.plan.room, node, UINT64_MAX); }

  std::string obstacle_in_members(const ring& after, bool takes_votes) const {
    if (takes_votes && !has_enough_voters(after, facts_.seen))
      return "fewer than three voters would remain";
    if (!facts_.too_old.empty())
      return facts_.too_old;
    if (now_.job && (now_.job->paused || planted(bug::vacating_not_replanned)))
      return "an operator has paused the change that is under way";
    for (const auto& m : after.members)
      if (m.votes() && m.directory == 0)
        return m.name + " was never started";
    return {};
  }

  /// The next change keeps the former owners of these vnodes, but not the numbers or zones under which they served.
  bool can_settle_later(const kept_rows& unsettled) const {
    return all_of(unsettled, [this](const auto& x) {
      const auto& b = *now_.find_bucket(x.first.bucket);
      return facts_.too_old_for_parts.empty() && !b.other &&
             !(b.counts_per_zone() && now_.job && moves_between_zones(now_.job->members_before, now_.members));
    });
  }

  std::string obstacle_in_moves(const ring_table& table, const vnode_moves& moves) const {
    if (any_of(table, [](const auto& row) { return row.empty(); }))
      return "it is the last node of its group";
    if (!moves.kept.empty() && !facts_.too_old_for_parts.empty())
      return moves.first_exception + ", and " + facts_.too_old_for_parts;
    return {};
  }

  void give_shares() {
    std::vector<topology_change> changes;
    std::string why = now_.job || out_.step ? "another change is under way" : "";
    for (const auto& m : now_.members)
      if (m.stays() && !facts_.seen.fit_for.contains(m.id))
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
      if ((gets[x.to] += x.bytes) >= room_of(x.to))
        return "the disk of " + now_.find(x.to)->name + " has too little room";
    plan.after.kept_beside = now_.kept; // These move when choose_moves() finds that they can.
    out_.step = {as_next_epoch(now_, std::move(plan.after)),
                 joined(changes, ", ", [](const auto& x) { return to_words(x); })};
    return {};
  }

  const ring& now_;
  const vacating_facts& facts_;
  std::vector<node_id> overdue_, awaited_; // Absent members that are due to be vacated, and that will be.
  std::set<node_id> returned_;             // Vacated members that are due to get a share.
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
  return now.owners == next.owners && now.kept == next.kept &&
         std::equal(now.members.begin(), now.members.end(), next.members.begin(), next.members.end(), keeps_member) &&
         std::equal(now.buckets.begin(), now.buckets.end(), next.buckets.begin(), next.buckets.end(), keeps_bucket);
}

} // namespace

bool has_change_of_operator(const ring& now) {
  auto is_automatic = [&now](const std::string& words) {
    return is_step_of_vacating(words) || (verb_of(words) == "join" && is_served(now));
  };
  return now.job && !all_of(now.job->changes, is_automatic);
}

bool has_open_moves(const ring& now) {
  return now.joint() ? !now.kept_beside.empty() || !now.kept.empty() || any_of(now.job->changes, is_step_of_vacating)
                     : !now.kept.empty();
}

std::chrono::seconds vacate_after(const ring& now, std::chrono::seconds configured) {
  auto stored = parse_whole<uint32_t>(now.settings.text_of(setting::vacate_after));
  return stored ? std::chrono::seconds{*stored} : configured;
}

bool may_plan_vacating(const ring& now, const vacating_facts& facts) {
  return has_open_moves(now) || !facts.with_new_disks.empty() || any_of(now.members, [&facts](const member& m) {
           auto is_missed = facts.after.count() > 0 && facts.seen.absent_for.contains(m.id) && (m.stays() || m.votes());
           return is_missed || (m.is_vacated() && facts.seen.fit_for.contains(m.id));
         });
}

vacating_outlook plan_vacating(const ring& now, const vacating_facts& facts) {
  auto outlook = vacating_planner{now, facts}.run();
  assert(!outlook.step || discards_nothing(now, outlook.step->next));
  return outlook;
}

} // namespace crema::protocol
