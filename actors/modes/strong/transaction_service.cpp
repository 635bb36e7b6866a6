#include "actors/modes/strong/transaction_service.hpp"

#include "actors/modes/strong/request_budgets.hpp"

namespace crema {

namespace {

/// Has no limit, and lets the shard answer reads between the slices of its long_turn.
class turn_budget final : public protocol::strong::request_budget {
  void on_work(uint64_t units) override {
    if (auto* slices = pause_scope::current)
      slices->charge(units);
  }
};

void tell_pace(protocol::strong::round_pace& pace, const protocol::strong::transaction_message& m, lease_instant now) {
  using kind = protocol::strong::transaction_message::kind;
  if (m.what == kind::commit)
    pace.on_resolution(now);
  else if (m.what == kind::prepare || m.what == kind::confirm || m.locks.whole_partition || m.awaits_commit())
    pace.on_awaited();
}

} // namespace

void transaction_service::receive(held_partition& x, const protocol::strong::log_message& m) {
  auto decoded = protocol::strong::transaction_in(m);
  if (!decoded)
    return context_.env().log->error("a message for partition {} does not decode", m.vnode.partition);
  auto now = context_.env().own_time();
  tell_pace(held_.pace, *decoded, now);
  x.primary()->on_transaction(std::move(*decoded), now);
}

void transaction_service::send(held_partition& x) {
  constexpr protocol::tunable<size_t> inline_bytes_max{size_t{1} << 20, 20, 400};
  if (!x.primary()->has_transactions() || x.store.has_failed())
    return;
  for (auto& m : x.primary()->take_transactions(context_.env().own_time())) {
    vnode_id to{x.id.bucket, m.receiver()};
    if (m.data.size() > inline_bytes_max())
      large_.emplace_back(to, std::move(m));
    else
      send_to_primary(context_, to, to_log_message(std::move(m)));
  }
}

void transaction_service::send_large_messages() {
  for (auto& [to, m] : std::exchange(large_, {}))
    send_to_primary(context_, to, to_log_message(std::move(m)));
}

bool transaction_service::can_step(const held_partition& x, bool in_turn) const {
  if (!x.primary()->has_transaction_work() || !x.primary()->may_begin(context_.env().own_time()))
    return false;
  auto found = delayed_.find(x.id);
  if (found == delayed_.end())
    return true;
  const auto& [loading, loads, needs_turn] = found->second;
  return needs_turn ? in_turn : loading.have_ended();
}

void transaction_service::step(held_partition& x, bool in_turn) {
  constexpr unsigned loads_max = 12; // Each try starts from the beginning.
  const auto& env = context_.env();
  auto run = [&](protocol::strong::request_budget&& budget) {
    x.primary()->step_transactions(wall_time_of(env), env.own_time(), budget);
    held_.unsealed_units += x.primary()->open().empty() ? 0 : budget.spent();
  };
  held_.wake(x);
  x.follow_budget(env);
  try {
    auto found = delayed_.find(x.id);
    auto is_long = in_turn && found != delayed_.end() && found->second.needs_turn;
    is_long ? run(turn_budget{}) : run(inline_budget{x.store});
    delayed_.erase(x.id);
  } catch (const script_runner::too_long&) {
    delayed_[x.id].needs_turn = true;
  } catch (const strong_store::not_loaded& record) {
    auto& own = delayed_[x.id];
    own.loading = record.loads;
    own.needs_turn = ++own.loads >= loads_max;
  }
}

void transaction_service::on_time() {
  for (auto next = delayed_.begin(); next != delayed_.end();) {
    const auto* x = held_.find(next->first);
    auto is_due = x != nullptr && x->primary() != nullptr && x->primary()->has_transaction_work() &&
                  x->primary()->may_begin(context_.env().own_time());
    next = is_due ? std::next(next) : delayed_.erase(next);
  }
}

std::optional<lease_instant> transaction_service::next_group_due() const {
  std::optional<lease_instant> first;
  for (const auto* x : held_.busy)
    if (const auto* primary = x->primary(); primary != nullptr && primary->home().groups().has_pauses())
      if (auto due = primary->home().groups().next_due(); due && (!first || due < first))
        first = due;
  return first;
}

void transaction_service::add(const protocol::strong::partition_tally& x) {
  transactions_ += x.transactions + x.grouped;
  grouped_ += x.grouped;
  restarts_ += x.restarts;
  lock_waits_ += x.lock_waits;
}

void transaction_service::count(std::map<std::string, uint64_t>& counters) const {
  protocol::strong::lock_counts locks;
  uint64_t attempts = 0, commit_records = 0;
  auto now = context_.env().own_time();
  for (const auto& [id, x] : held_.all)
    if (auto* primary = x->primary()) {
      primary->locks().count(locks, now);
      attempts += primary->driver().attempts();
      commit_records += primary->driver().commit_records();
    }
  counters["strong_lock_holders"] += locks.holders;
  counters["strong_lock_waiters"] += locks.waiters;
  counters["strong_prepared"] += locks.prepared;
  counters["strong_locks_in_doubt"] += locks.in_doubt;
  counters["strong_attempts"] += attempts;
  counters["strong_commit_records"] += commit_records;
  counters["strong_transactions"] += transactions_;
  counters["strong_transaction_restarts"] += restarts_;
  counters["strong_grouped_requests"] += grouped_;
  counters["strong_lock_waits"] += lock_waits_;
}

} // namespace crema
