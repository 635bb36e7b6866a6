#include "protocol/modes/strong/transactions/participant.hpp"

#include "protocol/modes/strong/primary/execution.hpp"
#include "protocol/modes/strong/transactions/attempt_payloads.hpp"
#include "protocol/modes/strong/transactions/participant_data.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::strong {

participant::participant(primary_keys& keys, const log_leader& leader, evictor& room, transaction_outbox& out)
    : keys_(keys), leader_(leader), room_(room), out_(out) {
  for (const auto& [name, record] : keys.replica.copy.transactions().by_name()) {
    if (record.is_commit)
      continue;
    auto& x = holders_[record.attempt];
    x.owner.attempt = record.attempt;
    x.record_name = name;
    x.call = {message_kind::prepare, record.attempt, keys.replica.settings.partition};
    auto stored = keys.replica.store.read(name);
    if (std::string_view changes; decode_transaction_record(stored, &changes)) // Otherwise the store has failed.
      x.call.data = std::string{changes};
    if (planted(bug::shared_locks_forgotten))
      keys.locks.inherit(x.owner, {record.locks.keys, record.locks.whole_partition});
    else if (!planted(bug::prepared_locks_forgotten))
      keys.locks.inherit(x.owner, record.locks);
  }
}

// -- Messages from home -----------------------------------------------------------------------------------------------

void participant::on_message(transaction_message m, lease_instant now) {
  if (auto x = holders_.find(m.attempt); x != holders_.end()) {
    x->second.heard = now;
    x->second.silent = m.what == message_kind::running ? m.silent : std::nullopt;
    x->second.is_long = m.busy.has_value();
  }
  if (m.what == message_kind::commit || m.what == message_kind::abort)
    on_decision(m);
  else if (m.what != message_kind::running)
    on_call(std::move(m), now);
}

void participant::on_call(transaction_message m, lease_instant now) {
  auto [found, is_new] = holders_.try_emplace(m.attempt);
  auto& x = found->second;
  if (is_new) {
    x.owner = {m.age, m.attempt};
    x.grant = {keys_.replica.place.roles.term, ++keys_.replica.grant_ids};
    x.heard = x.asked = now;
  }
  if (m.sequence <= x.call.sequence) {
    if (m.sequence == x.call.sequence && x.answer && now >= x.answered + travel_time_of(x.answer->data.size()))
      send_answer(x, *x.answer, now);
    return;
  }
  if (x.is_prepared()) { // By a former primary, whose vote may not have left.
    if (m.what == message_kind::prepare) {
      x.call.sequence = m.sequence;
      votes_.emplace(keys_.open.newest(), x.answer_with(message_kind::vote));
    }
    return;
  }
  if (m.sequence > 1 && m.grant != x.grant && !(m.what == message_kind::prepare && planted(bug::lost_grant_accepted))) {
    out_.push_back({message_kind::restart, m.attempt, m.participant, m.sequence});
    return drop(m.attempt);
  }
  if (x.call.sequence != 0 && !x.answer) // Home sends a call only after the answer to the previous one.
    return;
  x.call = std::move(m);
  x.answer.reset();
  if (x.call.what == message_kind::lock) {
    on_lock(x);
  } else if (x.call.what == message_kind::prepare) {
    make_ready(x);
  } else {
    keys_.locks.release(x.owner);
    votes_.emplace(planted(bug::grant_uncommitted) ? position{} : x.read_upto, x.answer_with(message_kind::vote));
  }
  if (waits_for_pause(x))
    ask(x, x.call.participant, now);
}

void participant::on_lock(holder& x) {
  const auto& locks = x.call.locks;
  std::optional<wait_ticket> last_offer;
  if (locks.after_offers)
    for (const auto& key : locks.upgradable)
      last_offer = std::max(last_offer, keys_.waits.older_offer({}, key));
  if (last_offer)
    after_offer_[*last_offer].emplace_back(x.owner.attempt, x.grant);
  else if (pause_ && x.call.holds_nothing && locks.empty())
    after_pause_.emplace_back(x.owner.attempt, x.grant);
  else
    keys_.locks.request(x.owner, locks, x.call.holds_nothing);
}

void participant::request_locks(const deferred_calls& calls) {
  for (auto [id, grant] : calls)
    if (holds(id, grant)) {
      const auto& x = holders_.at(id);
      keys_.locks.request(x.owner, x.call.locks, x.call.holds_nothing);
    }
}

bool participant::has_claimed_offer() const {
  return any_of(after_offer_, [this](const auto& x) { return !keys_.waits.has_offer(x.first); });
}

void participant::end_pause() {
  pause_.reset();
  request_locks(std::exchange(after_pause_, {}));
}

bool participant::waits_for_pause(const holder& x) const {
  return pause_ && !pause_->attempt && !x.answer && !x.is_prepared() && x.call.what != message_kind::confirm &&
         !x.call.holds_nothing;
}

void participant::on_decision(const transaction_message& m) {
  auto commits = m.what == message_kind::commit;
  if (auto x = holders_.find(m.attempt); x != holders_.end() && x->second.is_prepared()) {
    x->second.commits = x->second.commits.value_or(commits);
    return make_ready(x->second);
  }
  drop(m.attempt);
  if (commits && leader_.ready())
    acknowledge(m.attempt);
}

// -- Work on keys -----------------------------------------------------------------------------------------------------

void participant::make_ready(holder& x) {
  if (!std::exchange(x.is_ready, true))
    ready_.push_back(x.owner.attempt);
}

void participant::on_verdict(const lock_table::verdict& x) {
  if (x.to.is_local())
    return released_.push_back(x.to.age.request);
  auto& own = holders_.at(x.to.attempt);
  assert(own.call.what == message_kind::lock && !own.is_prepared());
  if (!x.is_granted) {
    out_.emplace_back(own.answer_with(message_kind::yield)).locks = std::move(own.call.locks);
    drop(x.to.attempt);
  } else if (own.call.locks.whole_partition && leader_.committed() < keys_.open.newest()) {
    postponed_.add(keys_.open.newest(), {x.to.attempt, own.grant}); // A snapshot would lack the open entry.
  } else if (own.call.awaits_commit() && leader_.committed() < own.read_upto) {
    postponed_.add(own.read_upto, {x.to.attempt, own.grant});
  } else {
    make_ready(own);
  }
}

bool participant::step(wall_time wall, lease_instant now, request_budget& budget) {
  constexpr uint64_t units_per_changed_byte = 30, units_per_lock = 1000;
  for (auto next = after_offer_.begin(); next != after_offer_.end();)
    if (auto offer = next++; !keys_.waits.has_offer(offer->first))
      request_locks(after_offer_.extract(offer).mapped());
  if (keys_.locks.has_verdicts())
    room_.before_grants(wall);
  for (const auto& x : keys_.locks.take_verdicts())
    on_verdict(x);
  keys_.replica.tally.lock_waits += keys_.locks.take_waits();
  if (ready_.empty())
    return false;
  auto& x = holders_.at(ready_.front());
  auto is_query = x.call.what == message_kind::lock;
  if (is_query)
    run_query(x, wall, now, budget);
  else
    budget.charge(x.call.data.size() * units_per_changed_byte + keys_.locks.held_by(x.owner) * units_per_lock);
  budget.close();
  ready_.pop_front();
  x.is_ready = false;
  auto commits = x.commits.value_or(false);
  if (!is_query)
    x.is_prepared() ? resolve(x, wall) : prepare(x, wall, now);
  return commits;
}

void participant::run_query(holder& x, wall_time wall, lease_instant now, request_budget& budget) {
  auto told = x.answer_with(message_kind::granted);
  try {
    lock_table::acting_as asker{keys_.locks, x.owner.attempt};
    if (!x.call.data.empty()) {
      auto time = x.first_query.value_or(wall);
      told.data = answer_query(keys_, x.call.data.get(), time, now, budget);
      told.expired_until_ms = wall.confirmed ? keys_.replica.expiry_time(wall).ms : 0;
      x.first_query = time;
    }
  } catch (lock_conflict& conflict) { // A key has expired, and others share its lock.
    x.call.locks = std::move(conflict.needs);
    return keys_.locks.request(x.owner, x.call.locks, false);
  }
  if (!x.call.awaits_commit())
    x.read_upto = keys_.open.newest();
  told.is_uncommitted = x.call.asks_if_committed && leader_.committed() < x.read_upto;
  send_answer(x, std::move(told), now);
}

void participant::prepare(holder& x, wall_time wall, lease_instant now) {
  assert(x.call.what == message_kind::prepare && !x.is_prepared());
  if (auto why = lack_of_copies(keys_.replica.place); !why.empty()) {
    auto later = x.answer_with(message_kind::unavailable);
    later.data = "in partition " + std::to_string(later.participant) + ", " + why;
    return send_answer(x, std::move(later), now);
  }
  const auto& changes = x.call.data.get();
  auto room = room_.make_room_for(changes.size(), wall);
  if (room == room_verdict::wait)
    return postponed_.add({}, {x.owner.attempt, x.grant});
  auto changed = changed_keys_in(changes);
  if (auto contended = keys_.locks.upgrade(x.owner, changed); !contended.empty()) {
    out_.emplace_back(x.answer_with(message_kind::yield)).locks.keys = std::move(contended);
    return drop(x.owner.attempt);
  }
  auto no = x.answer_with(message_kind::refused);
  no.data = refusal_of_changes(changes, leader_.full_disks(now), room == room_verdict::refuse);
  if (!no.data.empty())
    return send_answer(x, std::move(no), now);
  if (changes.empty() && planted(bug::read_participant_unlocks))
    keys_.locks.release(x.owner);
  transaction_record record{x.owner.attempt, false, keys_.locks.prepare(x.owner, changed)};
  x.record_name = keys_.open.add_record(encode_transaction_record(record, changes));
  votes_.emplace(planted(bug::vote_uncommitted) ? position{} : keys_.open.at(), x.answer_with(message_kind::vote));
}

void participant::resolve(holder& x, wall_time wall) {
  assert(x.is_prepared() && x.commits.has_value());
  keys_.open.remove_record(x.record_name);
  if (x.commits.value_or(false)) {
    lock_table::acting_as writer{keys_.locks, x.owner.attempt};
    apply_changes(keys_, x.call.data.get(), wall);
    acknowledge(x.owner.attempt);
  }
  drop(x.owner.attempt);
}

void participant::drop(attempt_id id) {
  auto x = holders_.find(id);
  if (x == holders_.end())
    return;
  assert(!x->second.is_prepared() || x->second.commits.has_value()); // Only home ends a prepared attempt.
  keys_.locks.release(x->second.owner);
  if (x->second.is_ready)
    ready_.remove(id);
  holders_.erase(x);
}

// -- Messages to home -------------------------------------------------------------------------------------------------

void participant::acknowledge(attempt_id id) {
  votes_.emplace(planted(bug::resolution_uncommitted) ? position{} : keys_.open.newest(),
                 transaction_message{message_kind::resolved, id, keys_.replica.settings.partition});
}

void participant::send_answer(holder& x, transaction_message m, lease_instant now) {
  x.answer = m;
  x.answered = now;
  out_.push_back(std::move(m));
}

void participant::on_committed(lease_instant now) {
  std::vector<std::pair<attempt_id, position>> due;
  if (!postponed_.empty() && !room_.holds_writes())
    postponed_.take(leader_.committed(), due);
  for (auto [id, grant] : due)
    if (holds(id, grant))
      make_ready(holders_.at(id));
  if (votes_.empty() || !(leader_.may_read(now) || planted(bug::confirmed_without_lease)))
    return;
  while (!votes_.empty() && votes_.begin()->first <= leader_.committed())
    send_vote(std::move(votes_.extract(votes_.begin()).mapped()), now);
}

/// An entry also counts as committed when its backups have been dropped. Home must not rely on such a one.
void participant::send_vote(transaction_message m, lease_instant now) {
  auto has_copies = lack_of_copies(keys_.replica.place).empty();
  if (m.what == message_kind::resolved && has_copies)
    return out_.push_back(std::move(m));
  if (m.what == message_kind::resolved || !holds(m.attempt, m.grant))
    return;
  auto& x = holders_.at(m.attempt);
  if (x.is_prepared() && !has_copies)
    m.what = message_kind::restart;
  send_answer(x, std::move(m), now);
  if (!x.is_prepared())
    drop(x.owner.attempt);
}

/// Home is also silent while it encodes large changes. So its locks are kept longer if nobody waits.
void participant::on_time(lease_instant now) {
  constexpr int uncontended_factor = 5;
  auto kept = locks_kept() * (keys_.locks.waiters() > 0 ? 1 : uncontended_factor);
  auto self = keys_.replica.settings.partition;
  std::vector<lock_table::owner> long_holders;
  for (const auto& [id, x] : holders_)
    if (x.is_long)
      long_holders.push_back(x.owner);
  for (auto next = holders_.begin(); next != holders_.end();) {
    auto& [id, x] = *next++;
    auto busy = waits_for_pause(x) ? std::optional{self} : std::nullopt;
    for (const auto& other : long_holders)
      if (keys_.locks.waits_for(x.owner, other))
        busy = other.attempt.home;
    if (!x.is_prepared() && id.home != self && now >= x.heard + kept)
      drop(id);
    else if ((busy || now >= x.asked + ask_after()) && !x.commits)
      ask(x, busy, now);
  }
}

void participant::ask(holder& x, std::optional<partition_id> busy, lease_instant now) {
  x.asked = now;
  auto& m = out_.emplace_back(x.answer_with(message_kind::ask));
  m.sequence = x.answer ? 0 : m.sequence;
  m.silent = leader_.may_read(now) ? wait_of(x.owner, now).silent : keys_.replica.settings.partition;
  m.busy = busy;
}

bool participant::holds(attempt_id id, position grant) const {
  auto x = holders_.find(id);
  return x != holders_.end() && x->second.grant == grant;
}

// -- Requests within the partition ------------------------------------------------------------------------------------

void participant::add_waiter(request_id id, const lock_set& needs, wall_time wall) {
  keys_.locks.request({waiters_.emplace(id, attempt_age{wall.ms, id}).first->second}, needs, true);
}

void participant::remove_waiter(request_id id) {
  if (auto x = waiters_.extract(id))
    keys_.locks.release({x.mapped()});
}

void participant::remove_waiters_if(const std::function<bool(request_id)>& has_ended) {
  for (auto next = waiters_.begin(); next != waiters_.end();)
    if (auto id = (next++)->first; has_ended(id))
      remove_waiter(id);
}

lock_wait participant::wait_of(request_id id, lease_instant now) const {
  auto x = waiters_.find(id);
  return x != waiters_.end() ? wait_of(lock_table::owner{x->second}, now) : lock_wait{};
}

lock_wait participant::wait_of(const lock_table::owner& who, lease_instant now) const {
  lock_wait found;
  for (auto id : keys_.locks.blockers_of(who)) {
    const auto& x = holders_.at(id);
    found = {id.home, x.is_in_doubt(now) ? id.home : x.silent, found.is_paused || (pause_ && pause_->attempt == id)};
    if (found.silent)
      break;
  }
  return found;
}

void participant::count(lock_counts& sum, lease_instant now) const {
  sum.holders += holders_.size();
  sum.waiters += keys_.locks.waiters();
  for (const auto& [id, x] : holders_) {
    sum.prepared += x.is_prepared() ? 1 : 0;
    sum.in_doubt += x.is_prepared() && x.is_in_doubt(now) ? 1 : 0;
  }
}

} // namespace crema::protocol::strong
