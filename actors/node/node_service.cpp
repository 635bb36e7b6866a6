#include "actors/node/node_state.hpp"
#include "config/json_text.hpp"
#include "messages/sentinel_board.hpp"
#include "protocol/topology/split_guards.hpp"

#include <nlohmann/json.hpp>

namespace crema {

namespace {

protocol::node_facts facts_of(const node_state& st) {
  auto board = st.env->shared->condition.get();
  protocol::node_facts facts;
  facts.self = st.env->self;
  facts.starting = st.options.ready != nullptr;
  facts.founding = st.begins;
  facts.fault = std::move(board.fault);
  facts.directories = std::move(board.directories);
  facts.avoided_by = std::move(board.slow.avoided_by);
  facts.pausing = std::move(board.slow.pausing);
  facts.has_slow_links = !board.slow.links.empty();
  facts.exhausted = st.env->shared->disks.exhausted_members();
  facts.damaged = st.env->shared->condition.damaged_members();
  facts.up = {facts.self};
  if (st.drained)
    facts.drained = {facts.self};
  for (const auto& [node, peer] : st.peers) {
    if (peer.takes_requests())
      facts.up.insert(node);
    else
      facts.down[node] = peer.why;
    if (peer.drained)
      facts.drained.insert(node);
    if (!peer.unfit.empty())
      facts.unfit_peers[node] = peer.unfit;
  }
  return facts;
}

void tell_who_is_up(node_state& st) {
  std::set<std::string> names{st.env->name};
  for (const auto& [node, peer] : st.peers)
    if (peer.up)
      names.insert(st.env->name_of(node));
  if (std::exchange(st.up, names) != names && st.options.up)
    st.options.up(std::move(names));
}

} // namespace

std::string with_rejections(const node_state& st, std::string text) {
  auto is_up = [&st](node_id x) { return st.facts.up.contains(x); };
  return protocol::with_rejections(std::move(text), *st.ring, is_up, st.env->shared->condition.get().rejecting);
}

void note_since(node_self self, std::map<node_id, protocol::monotonic>& since,
                const std::function<bool(node_id)>& holds) {
  std::erase_if(since, [&holds](const auto& x) { return !holds(x.first); });
  for (const auto& m : self->state.ring->members)
    if (holds(m.id))
      since.try_emplace(m.id, self->clock().now().time_since_epoch());
}

void update_condition(node_self self) {
  auto& st = self->state;
  st.facts = facts_of(st);
  note_since(self, st.unfit_since, [&st](node_id x) { return !st.facts.fault_of(x).empty(); });
  auto before = std::exchange(st.condition, protocol::assess(*st.ring, st.facts));
  st.condition.strong_outage = with_rejections(st, st.condition.strong_outage);
  for (auto& [bucket, cure] : st.condition.unserved)
    cure = with_rejections(st, cure);
  for (auto bucket : st.tombstones.load.refusing)
    st.condition.unwritable[bucket] = st.tombstones.warning;
  auto set_standing = [&st](sentinel_state& x) { x.choice.set_standing(st.condition.standing); };
  auto& sentinel = st.env->shared.write().sentinel;
  auto has_new_ticket = sentinel && sentinel->change(set_standing);
  if (has_new_ticket || before.drained != st.drained || before.fault.why != st.condition.fault.why)
    self->send(st.gossiper, own_drain{st.drained}); // The gossiper then sends its heartbeats at once.
  if (st.options.condition)
    st.options.condition(st.condition);
  tell_who_is_up(st);
}

void set_drained(node_self self, bool drained) {
  auto& st = self->state;
  if (std::exchange(st.drained, drained) != drained)
    st.env->log->info(drained ? "drained: clients are sent to others" : "takes requests of clients again");
  for (const auto& replica : st.replicas) // Others are to be primaries.
    self->send(replica, own_drain{drained});
  update_condition(self);
}

/// It stops when others say that enough of them know it (on_hello): until then it may have to tell them. Who was
/// about to become a member had no vote, and has nothing to tell; nor has one whose name another node has by now, since
/// that took a majority that knew.
void no_member_any_more(node_self self) {
  auto& st = self->state;
  auto why = fmt::format("{} is no member of the cluster any more (epoch {})", st.env->name, st.ring->epoch);
  const auto* was = st.ring->find_removed(st.env->name);
  if (was == nullptr || was->id != st.env->self || st.ring->find(st.env->name) != nullptr) {
    if (st.options.removed)
      st.options.removed(why);
    return;
  }
  if (!std::exchange(st.left, true))
    st.env->log->warn("{}; this process stops when a majority of the members knows that", why);
  set_drained(self, true);
}

void on_drain(node_self self, const topology_query& query) {
  auto& st = self->state;
  auto drain = query.order.what == topology_order::kind::drain;
  auto others = st.condition.others;
  nlohmann::json told{{"node", st.env->name}, {"drained", drain}, {"others", others}};
  if (st.left)
    told = {{"error", st.env->name + " is no member of the cluster any more (allowed: drain and undrain members)"}};
  else if (drain && others.empty())
    told = {{"error", fmt::format("{} is the only node that takes requests, as far as it knows (allowed: as soon as "
                                  "another one is up, and not drained)",
                                  st.env->name)}};
  else
    set_drained(self, drain);
  query.answer(json_text(told));
}

void become_ready(node_self self, bool at_last) {
  const auto& st = self->state;
  auto all_up = all_of(st.peers, [&st](const auto& each) { return each.second.up || st.ring->is_vacated(each.first); });
  auto whole = all_up && st.incomplete && st.incomplete->count == 0;
  auto serves = st.waited && st.incomplete && st.incomplete->beginning == 0; // With those that are there.
  if (!whole && !serves && !at_last)
    return;
  if (auto ready = std::exchange(self->state.options.ready, nullptr)) {
    update_condition(self);
    ready();
  }
}

} // namespace crema
