// The orders that wait for a roll call (protocol/topology/roll_calls.hpp), and the reports for the calls of peers.
#include "actors/ring_manager/ring_manager_state.hpp"
#include "config/json_text.hpp"

namespace crema {

namespace {

using roll_call_wait = ring_manager_state::roll_call_state::wait;

constexpr std::chrono::milliseconds call_again{500};
/// The time in which a peer has to apply a ring.
constexpr std::chrono::seconds apply_patience{5};
/// An unfit peer sends its clients away, and may be unable to store a ring, so it gets less time and fails no order.
constexpr std::chrono::milliseconds unfit_patience{500};

uint64_t applied_epoch(const ring_manager_state& st) { return st.publisher.taken_by(st.root); }

protocol::roll_calls::report own_report(const ring_manager_state& st, uint64_t call) {
  return {call, applied_epoch(st), st.agreed->number() + (st.agreed->half_done() ? 1 : 0), st.directories.own};
}

ring_message roll_call_note(const ring_manager_state& st, ring_note what, uint16_t version, uint64_t call) {
  ring_message x;
  x.version = version;
  x.from = st.env->self;
  x.set(what);
  x.attempt_round = call;
  x.number = st.agreed->number();
  return x;
}

void call_peers(ring_manager_state& st) {
  st.roll_call.called = st.now();
  for (const auto& [node, peer] : st.peers)
    if (peer.version >= first_with_roll_calls)
      st.self->send(peer.ring_manager,
                    roll_call_note(st, ring_note::roll_call, peer.version, st.roll_call.calls.last_call()));
}

/// Reports to a caller, unless it has been told the same. @returns true if the caller waits for nothing more.
bool report_to(ring_manager_state& st, ring_manager_state::roll_call_state::caller& to) {
  auto own = own_report(st, to.call);
  if (std::exchange(to.told, own.applied) != own.applied) {
    auto x = roll_call_note(st, ring_note::roll_report, to.version, own.call);
    x.number = own.applied;
    x.accepted_round = own.accepted;
    x.directory = own.directory;
    st.self->send(to.sender, std::move(x));
  }
  return own.applied >= to.epoch;
}

/// The nodes that an order still waits for. This node is among them until its own clients have the ring.
std::vector<node_id> nodes_yet_to_apply(const ring_manager_state& st, const roll_call_wait& x) {
  std::vector<node_id> behind;
  if (applied_epoch(st) < x.epoch)
    behind.push_back(st.env->self);
  for (const auto& [node, peer] : st.peers) {
    auto state = st.vacating.watch->state_of(node, st.now());
    auto is_awaited = state && (state != protocol::fitness::unfit || st.now() < x.began + unfit_patience);
    if (is_awaited && st.ring().find(node) != nullptr && !st.roll_call.calls.has_applied(node, x.epoch))
      behind.push_back(node);
  }
  return behind;
}

std::optional<nlohmann::json> outcome_of_spread(const ring_manager_state& st, const roll_call_wait& x) {
  auto behind = nodes_yet_to_apply(st, x);
  if (behind.empty())
    return nlohmann::json{{"epoch", x.epoch}};
  if (st.now() < x.began + apply_patience)
    return std::nullopt;
  return error_json("the change is stored, but is not in force yet at " + names_of(st, behind) +
                    ": repeat the command to check again");
}

std::optional<nlohmann::json> outcome_of_confirmation(const ring_manager_state& st, const roll_call_wait& x) {
  const auto& calls = st.roll_call.calls;
  auto epoch = st.agreed->number();
  if (calls.confirms(x.call, epoch, st.agreed->voters()))
    return nlohmann::json{{"epoch", epoch}};
  if (st.now() < x.began + protocol::agreement::options{}.timeout)
    return std::nullopt;
  protocol::agreement_outcome failed{protocol::agreement_outcome::result::no_majority, epoch + 1, {}};
  for (auto node : calls.unconfirmed(x.call, epoch, st.agreed->voters()))
    failed.missing.push_back(
        {node, calls.has_applied(node, 0) ? std::optional{protocol::vote_reply::not_voter} : std::nullopt});
  return outcome_json(st, failed);
}

/// @returns true if the order has been answered.
bool answer_if_done(ring_manager_state& st, const roll_call_wait& x) {
  auto outcome = x.what == topology_order::kind::confirm ? outcome_of_confirmation(st, x) : outcome_of_spread(st, x);
  if (outcome) {
    st.roll_call.calls.end(x.call);
    x.answer(json_text(*outcome));
  }
  return outcome.has_value();
}

} // namespace

void begin_roll_call(ring_manager_state& st, const topology_query& x) {
  auto call = st.roll_call.calls.begin();
  st.roll_call.calls.on_report(st.env->self, own_report(st, call));
  roll_call_wait wait{x.order.what, call, st.agreed->number(), st.now(), x.answer};
  if (answer_if_done(st, wait))
    return;
  st.roll_call.waits.push_back(std::move(wait));
  call_peers(st);
}

void on_roll_call_note(ring_manager_state& st, const ring_message& x) {
  auto sender = caf::actor_cast<caf::actor>(st.self->current_sender());
  if (!sender || !st.peers.contains(x.from))
    return;
  // The report goes to the sending actor, so a later process of that node cannot take it for an answer of its own.
  if (x.is(ring_note::roll_call))
    st.roll_call.callers[x.from] = {std::move(sender), x.version, x.attempt_round, x.number};
  else
    st.roll_call.calls.on_report(x.from, {x.attempt_round, x.number, x.accepted_round, x.directory});
  if (x.number > st.agreed->number())
    st.agreed->heard_number(x.from, x.number, st.now(), st);
}

void note_epoch_of_older_peer(ring_manager_state& st, node_id peer, uint64_t epoch) {
  if (const auto* member = st.ring().find(peer))
    st.roll_call.calls.on_report(peer, {st.roll_call.calls.last_call(), epoch, epoch, member->directory});
}

void advance_roll_calls(ring_manager_state& st) {
  std::erase_if(st.roll_call.callers, [&st](auto& x) { return report_to(st, x.second); });
  auto& waits = st.roll_call.waits;
  std::erase_if(waits, [&st](const auto& x) { return answer_if_done(st, x); });
  if (!waits.empty() && st.now() >= st.roll_call.called + call_again)
    call_peers(st);
}

} // namespace crema
