// The reads that a primary or a backup answers from committed data, without a place among the waiting requests.
#include "actors/modes/strong/request_budgets.hpp"
#include "actors/modes/strong/request_scheduler.hpp"

namespace crema {

using protocol::strong::client_command;

namespace {

/// Calls `read(budget)`. A read that would take long is left to the primary's ordinary path.
/// @param loads receives the loads of the records that it lacks.
template <class Read>
std::optional<protocol::strong::reply> unless_long(held_partition& x, storage::pending_loads& loads, const Read& read) {
  committed_read_budget budget{x.store};
  std::optional<protocol::strong::reply> reply;
  try {
    reply = read(budget);
  } catch (const script_runner::too_long&) {
  } catch (const strong_store::not_loaded& record) {
    loads.add(record.loads);
  }
  loads.add(budget.loads);
  return reply;
}

} // namespace

bool request_scheduler::answer_at_once(size_t source, const replica_op& op, const answer_fn& answer) {
  auto* x = held_.find(op.vnode());
  if (x == nullptr || x->primary() == nullptr || op.what != replica_op::kind::run)
    return false;
  auto what = protocol::strong::decode_request(op.data);
  storage::pending_loads loads;
  return what && read_committed({{source, op.request, op.from}, op.request_id(), std::move(*what)}, *x,
                                context_.env().own_time(), answer, loads);
}

bool request_scheduler::read_committed(const client_command& command, held_partition& x, lease_instant now,
                                       const answer_fn& answer, storage::pending_loads& loads) {
  if (!read_only(command.what) || !has_time(now))
    return false;
  auto reply = unless_long(x, loads, [&](auto& budget) {
    return x.primary()->read_committed(command.what, wall_time_of(context_.env()), now, budget);
  });
  if (!reply || x.store.has_failed())
    return false;
  ++ran_;
  held_.origins[x.id.bucket].count(command.from.node, now);
  answer(command.from.source, answer_of(*x.primary(), {command.from, protocol::strong::encode(*reply)}, now));
  return true;
}

void request_scheduler::follower_read(size_t source, const replica_op& op, held_partition& x, const answer_fn& answer) {
  auto request = protocol::strong::decode_request(op.data);
  storage::pending_loads loads;
  auto reply = unless_long(x, loads, [&](auto& budget) {
    return request ? x.partition->follower_read(*request, op.committed(), wall_time_of(context_.env()), budget)
                   : std::nullopt;
  });
  if (!reply || x.store.has_failed())
    return context_.refuse(source, op, errc::behind, "only the primary can tell", answer);
  ++follower_reads_;
  replica_answer a;
  a.request = op.request;
  a.what = replica_answer::kind::ran;
  a.data = protocol::strong::encode(*reply);
  answer(source, std::move(a));
}

} // namespace crema
