// Operator requests to the ring manager: plans, commits and forced epochs.
#include "actors/errors.hpp"
#include "actors/ring_manager/ring_manager_state.hpp"
#include "base/error_words.hpp"
#include "config/json_text.hpp"
#include "protocol/ring/cluster_clients.hpp"
#include "protocol/ring/ring_features.hpp"
#include "protocol/topology/change_wait.hpp"
#include "protocol/topology/split_guards.hpp"
#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_force.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

namespace {

/// The doubts about members according to the last survey, without the reports of those that have gone down since.
protocol::member_doubts doubts_of(const ring_manager_state& st) {
  std::map<node_id, const protocol::size_report*> reports;
  for (const auto& [index, report] : st.sizes->reports())
    if (node_id node{index}; node == st.env->self || st.peers.contains(node))
      reports[node] = &report;
  auto doubts = protocol::doubts_about(st.ring(), st.state, reports);
  doubts.damaged = st.env->shared->condition.damaged_members();
  return doubts;
}

/// An older peer does not tell its reserve, which is then taken to equal this node's.
std::map<node_id, uint64_t> room_of_members(const ring_manager_state& st) {
  const auto& disks = st.env->shared->disks;
  std::map<node_id, uint64_t> room;
  for (const auto& m : st.ring().members)
    if (disks.level_of(m.id) != protocol::disk_level::ample)
      room[m.id] = 0;
    else if (auto used = value_or(st.measured.usage, m.id, {}); used.disk_free != 0)
      room[m.id] = protocol::bytes_until_low(used.disk_free,
                                             used.reserve != 0 ? used.reserve : disks.own_state().reserve, used.stored);
  return room;
}

protocol::planning given(const ring_manager_state& st) {
  protocol::planning result;
  result.origin = st.env->origin;
  result.directories = known_directories(st);
  result.state = st.state;
  result.bytes = known_bytes(st);
  result.wants_copysets = wants_copysets(st);
  result.doubts = doubts_of(st);
  result.room = room_of_members(st);
  return result;
}

uint64_t bytes_per_second_max(const ring_manager_state& st) { return uint64_t{st.env->config.sync.mb_per_s_max} << 20; }

/// The disk usage of the members after a plan, including the candidates that it admits.
std::map<node_id, protocol::node_usage> usage_in(const ring_manager_state& st, const protocol::topology_plan& plan) {
  auto usage = st.measured.usage;
  for (const auto& m : plan.after.members)
    if (auto waits = st.candidates.by_name.find(m.name);
        waits != st.candidates.by_name.end() && st.ring().find(m.id) == nullptr)
      usage[m.id].disk_free = waits->second.disk_free;
  return usage;
}

nlohmann::json show(const ring_manager_state& st, protocol::topology_plan& plan) {
  auto usage = usage_in(st, plan);
  for (auto& warning : protocol::warn_of_room(plan, usage))
    plan.warnings.push_back(std::move(warning));
  for (const auto& m : plan.after.members)
    if (st.env->shared->disks.is_full(m.id) && protocol::gains_partitions(plan.after, m.id))
      plan.warnings.push_back("the disk of " + m.name +
                              " is full: the partitions that it is to get lack that replica until it has room");
  return to_json(plan, st.ring(), usage, bytes_per_second_max(st));
}

/// Completes the new nodes that a plan gives only by name from their join requests. @returns an error, or "".
std::string fill_in(const ring_manager_state& st, std::vector<protocol::topology_change>& changes) {
  std::string error;
  auto fill = [&](protocol::new_node& node) {
    if (!node.host.empty())
      return;
    auto found = st.candidates.by_name.find(node.name);
    if (found == st.candidates.by_name.end()) {
      std::string waiting;
      for (const auto& [name, c] : st.candidates.by_name)
        waiting += (waiting.empty() ? "" : ", ") + name;
      error = fmt::format("no node {} waits at {} {}: start it with `crema node --config FILE --join "
                          "HOST:PORT`, the address of {} (allowed now: {})",
                          node.name, st.env->name, phrase::become_member, st.env->name,
                          waiting.empty() ? "none waits" : waiting);
      return;
    }
    auto named = std::exchange(node, found->second.node);
    if (!named.group.empty())
      node.group = named.group;
    if (!named.zone.empty())
      node.zone = named.zone;
    if (named.weight != 0)
      node.weight = named.weight;
  };
  for (auto& change : changes) {
    if (auto* join = std::get_if<protocol::join_node>(&change))
      fill(join->node);
    else if (auto* replace = std::get_if<protocol::replace_node>(&change))
      fill(replace->by);
  }
  return error;
}

} // namespace

std::string too_old_for(const ring_manager_state& st, const protocol::ring& after) {
  const auto features = protocol::features_of(after);
  for (const auto& x : features)
    if (x.needed_by != nullptr && (x.is_added != nullptr ? x.is_added(st.ring(), after) : !x.is_used(st.ring())))
      if (auto why = too_old_for_settings(st, x.first_version, x.needed_by); !why.empty())
        return why;
  for (const auto& x : features) {
    std::string names;
    for (const auto& [node, peer] : st.peers)
      if (x.words != nullptr && peer.version < x.first_version)
        names += (names.empty() ? "" : ", ") + st.env->name_of(node);
    if (!names.empty())
      return fmt::format("{} runs an older program, which does not know {} (allowed: after it has been upgraded)",
                         names, x.words);
  }
  return "";
}

namespace {

/// Warns of absent or damaged members for which the change would wait, because they have to send or receive data.
void warn_of_absent(const ring_manager_state& st, protocol::topology_plan& plan) {
  protocol::hindered_members hindered;
  auto relayed = st.env->shared->condition.get().relayed; // A connection can stay open long after its link broke.
  for (const auto& m : plan.after.members)
    if (auto waits = st.ring().find(m.id) == nullptr && st.candidates.by_name.contains(m.name);
        m.id != st.env->self && (!st.peers.contains(m.id) || relayed.contains(m.id)) && !waits)
      hindered.absent.insert(m.id);
  hindered.damaged = st.env->shared->condition.damaged_members();
  auto stalling = protocol::members_stalling_jobs(plan.after, {}, hindered);
  for (auto node : hindered.damaged)
    if (stalling.contains(node) && !hindered.absent.contains(node))
      plan.warnings.push_back(plan.after.find(node)->name +
                              " has lost keys to damage: a partition that lacks them does not move until they are "
                              "repaired or salvaged (see incidents in `crema ctl status`)");
  stalling.merge(protocol::absent_former_owners(plan.after, hindered.absent));
  for (const auto& m : plan.after.members)
    if (const auto* before = st.ring().find(m.id);
        m.state == protocol::member_state::gone && before != nullptr && before->state != m.state &&
        (m.id == st.env->self || st.peers.contains(m.id) || relayed.contains(m.id)))
      plan.warnings.push_back(fmt::format(
          "{0} is running, but is given up without handing over its data. `leave {0}` hands it over", m.name));
  for (auto node : hindered.absent) {
    const auto& m = *plan.after.find(node);
    if (relayed.contains(node) && (stalling.contains(node) || m.state == protocol::member_state::leaving))
      plan.warnings.push_back(fmt::format(
          "the link between {} and {} is broken: the change may wait until it is repaired", st.env->name, m.name));
    else if (m.state == protocol::member_state::leaving)
      plan.warnings.push_back(fmt::format("{} cannot be reached from {}: the change is not over before it has handed "
                                          "over what it has. If it is dead for good, say so: remove {}, or replace {} "
                                          "... gone",
                                          m.name, st.env->name, m.name, m.name));
    else if (stalling.contains(node))
      plan.warnings.push_back(fmt::format(
          "{0} cannot be reached from {1}: the change is not over before it {2}. Start it; if it is dead for good, say "
          "so: remove {0}",
          m.name, st.env->name,
          protocol::gains_partitions(plan.after, node) ? "has got what it is to get" : "is back"));
  }
}

/// The names of the members whose data directory is unknown. No vote can be attributed to them.
std::string never_heard(const ring_manager_state& st) {
  auto known = given(st).directories;
  std::string names;
  for (const auto& m : st.ring().members)
    if (m.directory == 0 && !known.contains(m.id))
      names += (names.empty() ? "" : ", ") + m.name;
  return names;
}

} // namespace

std::string not_proposable(const protocol::ring& next, bool alone) {
  std::string names;
  for (const auto& m : next.members)
    if (m.directory == 0 && m.votes())
      names += (names.empty() ? "" : ", ") + m.name;
  if (names.empty())
    return {};
  return fmt::format("{0} was never heard, so a vote of it could not be told from one of another data directory "
                     "(allowed: start it, and commit again; if it will never be there, {1})",
                     names, alone ? "crema ctl force-epoch remove " + names : "plan to remove it in this change");
}

protocol::force_given given_to_force(const ring_manager_state& st) {
  protocol::force_given result;
  result.plan = given(st);
  result.reachable.insert(st.env->self);
  for (const auto& [node, peer] : st.peers)
    if (!st.vacating.watch->has_fallen_silent(node, st.now()))
      result.reachable.insert(node);
  auto failed_lately = st.orders.lacked_majority_within(std::chrono::minutes{5}, st.now());
  for (const auto& m : st.ring().members) {
    auto runs_with = result.plan.directories.find(m.id);
    auto forgot = st.ring().epoch > 1 && runs_with != result.plan.directories.end() && runs_with->second != m.directory;
    if (result.reachable.contains(m.id) && !forgot && !failed_lately) // None counts after a failed attempt.
      result.voting.insert(m.id);
  }
  result.number = [&st](const protocol::ring& draft) { return st.agreed->forced_number(protocol::encode_ring(draft)); };
  return result;
}

namespace {

/// Shows the consequences of going on without a lost majority, or forces that epoch if the operator has confirmed it.
nlohmann::json force(ring_manager_self self, const topology_order& order) {
  auto& st = self->state;
  std::vector<std::string> lost;
  for (const auto& change : order.changes) {
    const auto* removal = std::get_if<protocol::remove_node>(&change);
    if (removal == nullptr)
      return error_json(fmt::format("{}: cannot be forced (allowed: remove)", protocol::to_words(change)));
    lost.push_back(removal->name);
  }
  if (auto why = protocol::objection_to_force(st.ring(), lost, st.env->shared->condition.get().rejecting); !why.empty())
    return error_json(why);
  // A forced epoch that names an outdated directory of a member would leave that member without a vote.
  for (const auto& [node, peer] : st.peers)
    if (st.ring().find(node) != nullptr && !st.state.directories.contains(node))
      return error_json(st.env->name_of(node) + " has just connected and has not yet reported its data directory: try "
                                                "again in a second");
  auto result = protocol::plan_force(st.ring(), lost, given_to_force(st));
  if (auto* no = std::get_if<protocol::refused>(&result))
    return error_json(no->why);
  auto& plan = std::get<protocol::topology_plan>(result);
  if (!order.confirmed) {
    auto shown = show(st, plan);
    shown["forced"] = lost;
    return shown;
  }
  auto epoch = plan.after.epoch;
  if (*order.confirmed != epoch)
    return error_json(fmt::format("what would be done is not what was shown any more (epoch {}, not {}): look at it "
                                  "again",
                                  epoch, *order.confirmed));
  st.env->log->warn("epoch {} is forced, on the word of an operator: {}", epoch, describe(plan.after));
  if (!st.agreed->force(epoch, protocol::encode_ring(plan.after), st))
    return error_json(st.env->name + " cannot write to its disk");
  return {{"epoch", epoch}};
}

/// Answers a commit, and records the changes of its plan unless it has certainly failed.
std::function<void(std::string)> recording_answer(const ring_manager_state& st, const topology_query& query,
                                                  const std::vector<protocol::topology_change>& changes) {
  return [env = st.env, query, changes](std::string outcome) {
    std::string prefix = outcome.contains(phrase::outcome_unknown) ? "outcome unknown: " : "";
    if (!prefix.empty() || !parse_json(outcome).contains("error"))
      for (const auto& change : changes)
        env->record({protocol::event_kind::topology, prefix + protocol::to_words(change), query.order.client_user,
                     query.order.client_address});
    query.answer(std::move(outcome));
  };
}

/// An error if the plan now risks more than it showed: a failover can leave a write only on a member that it removes.
std::string new_risk_of(const ring_manager_state& st, const protocol::pending_plans::proposal& planned) {
  auto gone = protocol::gone_members(planned.after->members);
  if (gone == protocol::gone_members(st.ring().members))
    return {};
  for (const auto& name : protocol::losses_without(st.ring(), gone, doubts_of(st)).buckets)
    if (!planned.buckets_at_risk.contains(name))
      return "nothing was changed: bucket " + name +
             " may now lose acknowledged writes, which the plan did not show (allowed: plan again)";
  return {};
}

/// @param until a proposal that loses its epoch before this time is repeated, as long as its plan stays valid.
void commit_plan(ring_manager_self self, topology_query query, monotonic_time until) {
  auto& st = self->state;
  auto found = st.plans.find(query.order.plan, st.now());
  if (auto* no = std::get_if<protocol::refused>(&found))
    return query.answer(json_text(error_json(no->why)));
  const auto& planned = std::get<protocol::pending_plans::proposal>(found);
  auto& after = *planned.after;
  protocol::learn_directories(after.members, given(st).directories); // Members may have connected since the plan.
  if (auto why = not_proposable(after, !st.agreed->may_vote()); !why.empty()) {
    if (!st.agreed->may_vote())
      st.orders.on_no_majority(st.now());
    return query.answer(json_text(error_json(why)));
  }
  if (auto why = new_risk_of(st, planned); !why.empty())
    return query.answer(json_text(error_json(why)));
  query.order.plan = planned.id;
  auto again = [&st, query, until](const protocol::agreement_outcome& x) {
    using result = protocol::agreement_outcome::result;
    auto is_deferred = (x.what == result::other || x.what == result::busy) && st.now() <= until &&
                       !std::holds_alternative<protocol::refused>(st.plans.find(query.order.plan, st.now()));
    if (is_deferred)
      st.deferred_commits.push_back({query, until});
    return is_deferred;
  };
  propose(self, after, {recording_answer(st, query, planned.changes), "commit", again});
}

} // namespace

protocol::bytes_by_vnode known_bytes(const ring_manager_state& st) {
  return protocol::with_estimates(st.sizes->known()->bytes, st.ring(), st.measured.usage);
}

std::map<node_id, uint64_t> known_directories(const ring_manager_state& st) {
  auto directories = st.directories.first_met;
  for (const auto& [node, directory] : st.state.directories)
    directories[node] = directory;
  return directories;
}

nlohmann::json outcome_json(const ring_manager_state& st, const protocol::agreement_outcome& x) {
  using result = protocol::agreement_outcome::result;
  if (x.what == result::chosen)
    return {{"epoch", x.number}};
  std::string missing;
  for (const auto& m : x.missing)
    missing += fmt::format("{}{} {}", missing.empty() ? ": " : ", ", st.env->name_of(m.node),
                           m.said ? "cannot vote" : "does not answer");
  switch (x.what) {
  case result::other:
    return error_json(fmt::format("another change was made meanwhile (epoch {}): plan again", x.number));
  case result::no_majority:
    if (auto names = never_heard(st); st.ring().epoch == 1 && !names.empty())
      missing +=
          fmt::format("; {0} was never heard, and before the first change members vote only when almost all have "
                      "met: start {0}; if it will never be there, force it: crema "
                      "ctl force-epoch remove {0}",
                      names);
    return error_json(fmt::format("nothing was changed: no majority of the members votes{} (bring them back, try again "
                                  "in some seconds if they have just been started, or see `crema ctl {} --help`)",
                                  missing, phrase::force_epoch));
  case result::unknown:
    return error_json(
        fmt::format("{}, the change may still happen: see `crema ctl status`{}", phrase::outcome_unknown, missing));
  case result::busy:
    return error_json(st.orders.lacked_majority()
                          ? "another change is being agreed on, and finds no majority of the members: try again when "
                            "they are back, or see `crema ctl force-epoch --help`"
                          : "another change is being agreed on: try again");
  case result::disk_failed:
    return error_json(st.env->name + " cannot write to its disk");
  default:
    return error_json("refused: this node's version of the change is not one that follows the present epoch");
  }
}

void retry_commits(ring_manager_self self) {
  for (auto& x : std::exchange(self->state.deferred_commits, {}))
    commit_plan(self, std::move(x.query), x.until);
}

void on_order(ring_manager_self self, topology_query& x) {
  auto& st = self->state;
  auto tell = [&x](const nlohmann::json& json) { x.answer(json_text(json)); };
  auto commit = [&](protocol::or_refused<protocol::ring> next, std::string what) {
    if (auto* no = std::get_if<protocol::refused>(&next))
      return tell(error_json(no->why));
    propose(self, std::get<protocol::ring>(next), {x.answer, std::move(what)});
  };
  using kind = topology_order::kind;
  switch (x.order.what) {
  case kind::show: {
    auto bytes = st.ring().joint() ? known_bytes(st) : protocol::bytes_by_vnode{};
    auto shown = to_json(st.env->shared->addresses.in(st.ring()), st.state, st.env->config, st.measured.usage, bytes,
                         st.measured.pace);
    add_sharding(shown, st.ring(), *st.sizes->known());
    if (auto stall = st.env->shared->condition.get().stall; !stall.empty() && shown["job"].is_object())
      shown["job"]["blocked"] = "the change waits for " + stall;
    shown["node"] = st.env->name;
    shown["cluster_clients"] =
        protocol::cluster_clients_word(protocol::has_slots_by_owner(st.ring().settings, st.env->config.slots_by_owner));
    shown["vacate_after_s"] = protocol::vacate_after(st.ring(), st.env->config.vacate_after).count();
    for (const auto& [node, note] : st.vacating.notes)
      if (const auto* m = st.ring().find(node))
        shown["members"][static_cast<size_t>(m - st.ring().members.data())]["vacating"] = note;
    shown["waiting"] = nlohmann::json::array();
    for (const auto& [name, c] : st.candidates.by_name)
      if (st.ring().find(name) == nullptr && !c.admitted)
        shown["waiting"].push_back({{"name", name}, {"host", c.node.host}, {"peer_port", c.node.peer_port}});
    return tell(shown);
  }
  case kind::plan: {
    if (x.order.changes.empty())
      return tell({{"id", st.plans.add({}, std::nullopt, st.now())}});
    if (auto error = fill_in(st, x.order.changes); !error.empty())
      return tell(error_json(error));
    auto result = protocol::plan_topology(st.ring(), x.order.changes, given(st));
    if (auto* no = std::get_if<protocol::refused>(&result))
      return tell(error_json(no->why));
    if (auto error = too_old_for(st, std::get<protocol::topology_plan>(result).after); !error.empty())
      return tell(error_json(error));
    auto& plan = std::get<protocol::topology_plan>(result);
    warn_of_absent(st, plan);
    auto shown = show(st, plan);
    shown["id"] = st.plans.add(x.order.changes, std::move(plan), st.now());
    return tell(shown);
  }
  case kind::commit:
    return commit_plan(self, x, st.now() + user_order_queue::retry_for);
  case kind::cancel:
    return commit(protocol::cancel_change(st.ring(), x.order.confirmed), "cancel");
  case kind::pause:
    return commit(protocol::pause_change(st.ring(), true, x.order.confirmed), "pause");
  case kind::resume:
    return commit(protocol::pause_change(st.ring(), false, x.order.confirmed), "resume");
  case kind::force:
    return tell(force(self, x.order));
  case kind::users:
    st.user_orders.add({x.order.users, x.answer, st.now() + user_order_queue::retry_for});
    return;
  case kind::confirm:
  case kind::spread:
    return begin_roll_call(st, x);
  case kind::drain:
  case kind::undrain:
    return tell(error_json("not an order for the ring manager")); // The node actor handles these.
  }
}

} // namespace crema
