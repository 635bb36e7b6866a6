#include "protocol/modes/strong/transactions/commit_driver.hpp"

#include "protocol/modes/strong/transactions/participant.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::strong {

commit_driver::commit_driver(primary_keys& keys, const participant& own, transaction_outbox& out)
    : keys_(keys), own_(own), out_(out) {
  for (const auto& [name, record] : keys.replica.copy.transactions().by_name())
    if (record.is_commit) {
      decisions_[record.attempt] = {name, record.participants};
      unannounced_.emplace_back(keys.replica.copy.last(), record.attempt);
    }
}

attempt_id commit_driver::add(attempt_age age) {
  auto& replica = keys_.replica;
  attempt_id id{replica.settings.partition, replica.place.roles.term, ++replica.attempt_ids};
  attempts_[id].age = age;
  return id;
}

attempt_id commit_driver::begin(attempt_age age) {
  ++keys_.replica.tally.transactions;
  return add(age);
}

attempt_id commit_driver::begin_again(attempt_id old) {
  ++keys_.replica.tally.restarts;
  auto& before = attempts_.at(old);
  auto yielded = std::move(before.yielded);
  auto id = add(before.age);
  attempts_.at(id).past = before.past;
  end(old);
  if (yielded) {
    transaction_message m{message_kind::lock, id, yielded->first};
    m.locks = std::move(yielded->second);
    m.holds_nothing = true;
    call(std::move(m), {});
    attempts_.at(id).is_queued = true;
  }
  return id;
}

void commit_driver::queue_next(attempt_id id, partition_id at, lock_set locks) {
  attempts_.at(id).yielded.emplace(at, std::move(locks));
}

bool commit_driver::upgrade_at_home(attempt_id id, const std::vector<std::string_view>& changed) {
  auto& x = attempts_.at(id);
  lock_set contended{keys_.locks.upgrade({x.age, id}, changed)};
  if (contended.empty())
    return true;
  on_failed_upgrade(x, contended);
  queue_next(id, id.home, std::move(contended));
  return false;
}

void commit_driver::on_failed_upgrade(running_attempt& x, const lock_set& contended) {
  x.past.failed_upgrades += x.yielded ? 0 : 1;
  for (const auto& key : contended.keys)
    contended_.add(key);
}

void commit_driver::lock(attempt_id id, partition_id at, lock_set locks, std::string query) {
  transaction_message m{message_kind::lock, id, at};
  m.locks = std::move(locks);
  call(std::move(m), std::move(query));
  attempts_.at(id).callees.at(at).must_vote = at != id.home;
}

void commit_driver::prepare(attempt_id id, partition_id at, std::string changes) {
  call({message_kind::prepare, id, at}, std::move(changes));
}

void commit_driver::confirm(attempt_id id, partition_id at) {
  auto& x = attempts_.at(id);
  if (x.unconfirmed.empty())
    for (auto other : x.uncommitted)
      call({message_kind::lock, id, other}, {});
  x.unconfirmed.push_back(at);
  confirm_if_committed(id, x);
}

void commit_driver::confirm_if_committed(attempt_id id, running_attempt& x) {
  if (x.uncommitted.empty())
    for (auto at : std::exchange(x.unconfirmed, {}))
      call({message_kind::confirm, id, at}, {});
}

void commit_driver::call(transaction_message m, std::string data) {
  auto& x = attempts_.at(m.attempt);
  auto& to = x.callees[m.participant];
  assert(!to.is_prepared);
  m.age = x.age;
  m.asks_if_committed = !planted(bug::confirmed_before_commit);
  m.sequence = ++to.sequence;
  m.data = std::move(data);
  to.calls.push_back(std::move(m));
  if (to.calls.size() == 1 && !x.is_queued)
    send_first(to);
}

void commit_driver::send_first(callee& to) {
  if (to.calls.empty())
    return;
  out_.emplace_back(to.calls.front()).grant = to.grant;
  to.sent.reset();
  to.may_hold = true;
}

bool commit_driver::commit(attempt_id id) {
  auto& callees = attempts_.at(id).callees;
  if (auto own = callees.find(id.home); own != callees.end() && !own_.holds(id, own->second.grant))
    return false;
  std::set<partition_id> prepared;
  for (auto& [at, x] : callees) {
    assert(x.is_prepared || !x.must_vote);
    if (x.is_prepared) {
      prepared.insert(at);
      x.may_hold = false;
    }
  }
  end(id);
  if (!prepared.empty())
    log_decision(id, prepared);
  return true;
}

void commit_driver::log_decision(attempt_id id, const std::set<partition_id>& participants) {
  decisions_[id] = {keys_.open.add_record(encode_transaction_record({id, true, {}, participants})), participants};
  unannounced_.emplace_back(planted(bug::decision_uncommitted) ? position{} : keys_.open.at(), id);
}

/// A former primary may have an uncommitted commit record on its disk. After a power failure its log would be the
/// longest, unless an entry of this term was synced. A commit record without participants serves as that entry.
bool commit_driver::has_fenced_earlier_terms() {
  if (has_synced_entry_ || planted(bug::abort_before_term))
    return true;
  attempt_id fence{keys_.replica.settings.partition, keys_.replica.place.roles.term, 0};
  if (!decisions_.contains(fence) && !keys_.open.is_flushing())
    log_decision(fence, {});
  return false;
}

void commit_driver::end(attempt_id id) {
  if (auto ended = attempts_.extract(id))
    for (const auto& [at, x] : ended.mapped().callees)
      if (x.may_hold)
        out_.push_back({message_kind::abort, id, at});
}

void commit_driver::on_message(transaction_message m, lease_instant now) {
  if (m.what == message_kind::ask)
    return on_ask(m, now);
  if (auto x = attempts_.find(m.attempt); x != attempts_.end())
    return on_answer(x->second, std::move(m));
  auto decided = decisions_.find(m.attempt);
  if (m.what != message_kind::resolved || decided == decisions_.end())
    return;
  decided->second.unresolved.erase(m.participant);
  if (!decided->second.unresolved.empty())
    return;
  if (resolved_.empty())
    resolved_since_ = now;
  resolved_.push_back(std::move(decided->second.record_name));
  decisions_.erase(decided);
}

void commit_driver::on_answer(running_attempt& x, transaction_message m) {
  auto found = x.callees.find(m.participant);
  if (found == x.callees.end() || !found->second.is_awaited() || found->second.calls.front().sequence != m.sequence)
    return;
  auto& from = found->second;
  auto asked = from.calls.front().what;
  if (!m.can_answer(asked))
    return;
  from.calls.pop_front();
  from.heard.reset();
  from.silent.reset();
  from.busy.reset();
  if (m.what == message_kind::granted) {
    from.grant = m.grant;
    if (m.is_uncommitted)
      x.uncommitted.insert(m.participant);
    else
      x.uncommitted.erase(m.participant);
    if (!x.unconfirmed.empty()) // This was a call of confirm(), which the attempt does not know of.
      return confirm_if_committed(m.attempt, x);
  } else if (m.what == message_kind::vote) {
    from.may_hold = from.is_prepared = asked == message_kind::prepare;
  } else {
    from.calls.clear();
    if (m.what == message_kind::yield && asked == message_kind::prepare)
      on_failed_upgrade(x, m.locks);
    if (m.what == message_kind::yield)
      x.yielded.emplace(m.participant, m.locks);
  }
  if (m.what == message_kind::granted && std::exchange(x.is_queued, false)) {
    for (auto& other : x.callees)
      send_first(other.second);
  } else {
    send_first(from);
    answers_.push_back(std::move(m));
  }
}

bool commit_driver::is_long(attempt_id id) const {
  const auto& pause = own_.pause();
  return pause && pause->attempt == id;
}

/// A queued attempt holds nothing, but its place in the line keeps younger ones from the other keys that it wants.
std::optional<partition_id> commit_driver::busy_for(attempt_id id, const running_attempt& x) const {
  const auto& pause = own_.pause();
  auto is_held_up = pause && !is_long(id) && (!pause->attempt || x.past.needs_slices);
  if (is_held_up && !x.is_queued && !planted(bug::paused_home_keeps_locks))
    return id.home;
  for (const auto& [at, to] : x.callees)
    if (to.busy)
      return to.busy;
  return std::nullopt;
}

/// The timeouts double with each withdrawal, so that neither slow partitions nor a series of long requests can starve a
/// request. They also grow with the work that would be lost, or two long requests would abort each other for ever.
void commit_driver::withdraw_if_stalled(attempt_id id, running_attempt& x, lease_instant now) {
  constexpr tunable_time silence_timeout{std::chrono::milliseconds{500}, 20, 400};
  constexpr tunable_time stall_timeout{std::chrono::milliseconds{100}, 5, 100};
  constexpr unsigned doublings_max = 12;
  if (x.yielded)
    return;
  auto factor = 1 << std::min(x.past.withdrawals, doublings_max);
  auto since = std::exchange(x.stalled_since, std::nullopt).value_or(now);
  auto is_overdue = now >= since + (factor - 1) * stall_timeout() + 2 * x.past.longest_run;
  if (auto busy = busy_for(id, x)) {
    x.stalled_since = since;
    if (is_overdue)
      return withdraw(id, x, *busy, {});
  }
  for (const auto& [at, to] : x.callees) {
    if (x.is_queued || !to.is_awaited() || to.calls.front().what != message_kind::lock)
      continue;
    if (to.silent)
      x.stalled_since = since;
    auto timeout = (to.sequence > 1 ? 4 : 1) * factor * silence_timeout(); // Later calls have more work to lose.
    if ((to.silent && is_overdue) || now >= to.heard.value_or(now) + timeout)
      return withdraw(id, x, at, to.calls.front().locks);
  }
}

/// The locks stay until home takes the answer. If the attempt commits before that, the answer has no effect.
void commit_driver::withdraw(attempt_id id, running_attempt& x, partition_id awaited, lock_set locks) {
  assert(!decisions_.contains(id));
  ++x.past.withdrawals;
  x.yielded.emplace(awaited, std::move(locks));
  answers_.emplace_back(transaction_message{message_kind::restart, id, awaited}).busy = awaited;
}

/// A deposed primary does not know the attempts of its successors.
void commit_driver::on_ask(const transaction_message& m, lease_instant now) {
  if (m.attempt.term > keys_.replica.place.roles.term)
    return;
  transaction_message told{message_kind::abort, m.attempt, m.participant};
  if (auto decided = decisions_.find(m.attempt); decided != decisions_.end()) {
    told.what = decided->second.is_committed ? message_kind::commit : message_kind::running;
    told.silent = m.attempt.home; // Its commit has not come in time.
    if (planted(bug::withdraws_after_decision) && (!decided->second.is_committed || own_.pause()))
      told.what = message_kind::abort;
  } else if (auto x = attempts_.find(m.attempt); x != attempts_.end() && !planted(bug::aborted_attempt_runs)) {
    if (auto& from = x->second.callees[m.participant]; from.is_awaited()) {
      from.heard = now;
      from.silent = m.silent;
      // A sender without a lease may be deposed, and its successor needs the call.
      if (from.calls.front().sequence == m.sequence && m.silent != m.participant)
        from.sent = now;
      from.busy = from.calls.front().sequence == m.sequence ? m.busy : std::nullopt;
      if (from.busy)
        withdraw_if_stalled(m.attempt, x->second, now);
    }
    told.what = message_kind::running;
    told.silent = silent_for(m.attempt, now);
    if (is_long(m.attempt))
      told.busy = m.attempt.home;
  } else if (m.attempt.term < keys_.replica.place.roles.term && !has_fenced_earlier_terms()) {
    return;
  }
  out_.push_back(std::move(told));
}

/// An entry also counts as committed when its backups have been dropped. Participants then wait for a second copy, so
/// that the loss of one disk cannot split a transaction.
void commit_driver::on_committed(position committed) {
  const auto& place = keys_.replica.place;
  if (place.roles.in_sync.size() == 1 && place.min_in_sync > 1)
    return;
  for (; !unannounced_.empty() && unannounced_.front().first <= committed; unannounced_.pop_front())
    if (auto x = decisions_.find(unannounced_.front().second); x != decisions_.end()) {
      x->second.is_committed = true;
      has_synced_entry_ = has_synced_entry_ || x->first.term == place.roles.term;
      announce(x->first, x->second);
      if (x->second.unresolved.empty())
        resolved_.push_back(std::move(decisions_.extract(x).mapped().record_name));
    }
}

void commit_driver::announce(attempt_id id, const decision& x) {
  assert(x.is_committed);
  for (auto at : x.unresolved)
    out_.push_back({message_kind::commit, id, at});
}

void commit_driver::on_time(lease_instant now) {
  constexpr tunable_time forgotten_after{std::chrono::seconds{1}, 1, 200}; // Mostly another entry comes first.
  auto is_due = [now](std::optional<lease_instant>& sent, size_t bytes) {
    sent = sent.value_or(now);
    return now >= *sent + resend_after() + travel_time_of(bytes);
  };
  for (auto& x : attempts_) {
    if (const auto& pause = own_.pause(); pause && pause->attempt == x.first)
      x.second.past.longest_run = std::max<std::chrono::nanoseconds>(x.second.past.longest_run, now - pause->began);
    withdraw_if_stalled(x.first, x.second, now);
    for (auto& [at, to] : x.second.callees)
      if (to.is_awaited()) {
        to.heard = to.heard.value_or(now);
        if (is_due(to.sent, to.calls.front().data.size()))
          send_first(to);
      }
  }
  for (auto& [id, x] : decisions_)
    if (x.is_committed && is_due(x.sent, 0)) {
      x.sent = now;
      announce(id, x);
    }
  if (now >= resolved_since_ + forgotten_after())
    forget_resolved();
}

void commit_driver::forget_resolved() {
  if (!resolved_.empty() && !keys_.open.is_flushing())
    for (auto& name : std::exchange(resolved_, {}))
      keys_.open.remove_record(std::move(name));
}

std::optional<partition_id> commit_driver::awaited_by(attempt_id id) const {
  if (auto x = attempts_.find(id); x != attempts_.end())
    for (const auto& [at, to] : x->second.callees)
      if (to.is_awaited())
        return at;
  return std::nullopt;
}

std::optional<partition_id> commit_driver::silent_for(attempt_id id, lease_instant now) const {
  if (auto x = attempts_.find(id); x != attempts_.end())
    for (const auto& [at, to] : x->second.callees) {
      auto bytes = to.calls.empty() ? 0 : to.calls.front().data.size(); // A primary is silent while it logs them.
      if (to.heard && now >= *to.heard + participant::silent_after + travel_time_of(bytes))
        return at;
      if (to.silent)
        return to.silent;
    }
  return std::nullopt;
}

} // namespace crema::protocol::strong
