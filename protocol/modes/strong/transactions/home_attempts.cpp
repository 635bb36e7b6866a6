#include "protocol/modes/strong/transactions/home_attempts.hpp"

#include "base/split_mix.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/transactions/participant_data.hpp"
#include "protocol/modes/strong/transactions/request_plan.hpp"

#include <cassert>

namespace crema::protocol::strong {

namespace {

/// Sets a pointer until the end of a scope.
template <class T>
class scoped_pointer {
public:
  scoped_pointer(const T*& pointer, const T& target) : pointer_(pointer) { pointer_ = &target; }
  ~scoped_pointer() { pointer_ = nullptr; }
  scoped_pointer(const scoped_pointer&) = delete;
  scoped_pointer& operator=(const scoped_pointer&) = delete;

private:
  const T*& pointer_;
};

} // namespace

std::optional<execution::outcome> home_attempts::advance(const turn& x) {
  if (auto refusal = has(x.id) ? std::nullopt : refusal_during_upgrade(x))
    return refusal;
  auto& state = state_of(x);
  scoped_pointer running{running_, state};
  if (state.attempt.at == phase::starting)
    start(state, x);
  if (state.attempt.at == phase::fetching && is_ready(x.id))
    run(state, x);
  if (state.attempt.at == phase::fetching)
    state.attempt.records->send();
  return state.attempt.at == phase::voting && is_ready(x.id) ? decide(state, x) : std::nullopt;
}

/// A member that has just joined or started is soon seen, so a request first waits for it.
std::optional<execution::outcome> home_attempts::refusal_during_upgrade(const turn& x) {
  constexpr std::chrono::seconds wait_max{2};
  auto support = keys_.replica.support_of(stored_format::transactions);
  auto is_refused = support == commands::collection_support::refused;
  if (support == commands::collection_support::enabled ||
      (!is_refused && home().formats->at(stored_format::transactions).behind.empty())) {
    doubts_since_.reset();
    return std::nullopt;
  }
  if (!is_refused && x.now < doubts_since_.emplace(doubts_since_.value_or(x.now)) + wait_max)
    return execution::outcome{{}, false, "a member has not been seen with this release"};
  if (x.what.together)
    return execution::outcome{};
  auto strays = has_script(x.what) && !names_other_partitions(x.what, home());
  return execution::outcome{reply::error(strays ? non_local_key_error : cross_slot_error)};
}

home_attempts::request_state& home_attempts::state_of(const turn& x) {
  auto [found, is_new] = requests_.try_emplace(x.id);
  auto& state = found->second;
  if (is_new) {
    auto mixed = x.id.client;
    mixed = next_split_mix(mixed) + x.id.number;
    state.id = x.id;
    state.seed = keys_.replica.next_options().seed ^ next_split_mix(mixed);
    state.attempt.id = driver_.begin({x.wall.ms, x.id});
    by_attempt_[state.attempt.id] = x.id;
  }
  return state;
}

void home_attempts::restart(request_state& state) {
  auto old = std::exchange(state.attempt, {});
  by_attempt_.erase(old.id);
  if (old.records && old.records->has_run())
    state.earlier = std::move(old.records);
  state.attempt.id = driver_.begin_again(old.id);
  by_attempt_[state.attempt.id] = state.id;
}

void home_attempts::give_up(request_id id) {
  if (auto state = requests_.extract(id)) {
    by_attempt_.erase(state.mapped().attempt.id);
    driver_.end(state.mapped().attempt.id);
  }
}

bool home_attempts::give_up_if(const std::function<bool(request_id)>& has_ended) {
  auto before = requests_.size();
  for (auto next = requests_.begin(); next != requests_.end();)
    if (const auto& state = (next++)->second; &state != running_ && has_ended(state.id))
      give_up(state.id);
  return requests_.size() < before;
}

/// An older blocked client needs about as long to claim its offer as a few attempts take. If a request made way without
/// a bound, a crowd of woken clients would mostly repeat attempts.
void home_attempts::start(request_state& state, const turn& x) {
  constexpr unsigned courtesies_max = 4;
  auto plan = request_plan::of(x.what, x.budget);
  record_query blank{x.wall.confirmed ? x.wall.ms : 0, plan.omits_strings};
  if (x.waiter)
    blank.waiter = remote_waiter{state.courtesies < courtesies_max ? x.waiter->ticket : wait_ticket{0}};
  auto records = std::make_shared<fetched_records>(driver_, home(), state.attempt.id,
                                                   plan.only_reads && !state.has_written, std::move(blank));
  auto prefetch = [&](const std::string& key, bool writes) {
    x.budget.charge(commands::stored_read_units);
    records->prefetch(key, writes);
  };
  state.collects_uses = keys_.replica.records_uses() && !plan.uses_all_keys;
  for (size_t i = 0; i < plan.keys.size(); ++i) {
    const auto& key = plan.keys[i];
    prefetch(key, plan.writes[i]);
    if (keys_.replica.records_uses() && plan.uses_all_keys)
      records->reply_to(home().partition_of(key), internal::used(key));
  }
  for (const auto& key : plan.watched) {
    prefetch(key, false);
    records->reply_to(home().partition_of(key), internal::watch({key}));
  }
  if (auto earlier = state.earlier)
    earlier->for_each_used_key(prefetch);
  if (records->id() != state.attempt.id) // It has ended during a pause.
    return;
  state.attempt.records = std::move(records);
  state.attempt.at = phase::fetching;
}

void home_attempts::run(request_state& state, const turn& x) {
  constexpr std::chrono::milliseconds long_run{20};
  auto records = state.attempt.records;
  auto wait = [&] { return suspend(*records, x.budget); };
  auto was_blocked = x.waiter && x.waiter->ticket.order != wait_ticket::newcomer;
  auto draft =
      attempt_execution{keys_, x.wall, x.budget, {*records, state.pace, wait, state.seed, state.collects_uses}}.draft(
          x.what, x.full, x.is_over_budget, was_blocked);
  if (x.budget.duration() > long_run)
    state.pace.on_long_run();
  if (!draft || records != state.attempt.records)
    return;
  if (draft->done.changed && records->is_shared()) {
    state.has_written = true;
    return restart(state);
  }
  x.budget.close();
  if (!records->upgrade(draft->changes))
    return restart(state);
  take_draft(state, std::move(*draft), x);
}

/// The other requests of home wait behind a suspended run, and one of them may hold the lock that it needs. So the run
/// ends after a tick or two without an answer.
bool home_attempts::is_suspended() const {
  return awaited_ != nullptr && awaited_->id() == running_->attempt.id && !awaited_->is_complete() &&
         suspended_ticks_ < 2;
}

bool home_attempts::suspend(fetched_records& records, request_budget& budget) {
  if (records.id() != running_->attempt.id)
    return false;
  records.send();
  scoped_pointer awaited{awaited_, records};
  for (suspended_ticks_ = 0; is_suspended();)
    if (!budget.suspend())
      return false;
  return records.is_complete() && records.id() == running_->attempt.id;
}

void home_attempts::take_draft(request_state& state, attempt_draft draft, const turn& x) {
  auto& attempt = state.attempt;
  if (planted(bug::waiter_registers_late) && x.waiter && draft.done.blocked && !draft.done.changed) {
    restart(state);
    attempt.records = std::make_shared<fetched_records>(driver_, home(), attempt.id, true, record_query{});
  }
  attempt.done = std::move(draft.done);
  attempt.report = std::move(draft.report);
  for (auto& [at, part] : draft.changes)
    attempt.changes[at] = encode(std::move(part));
  attempt.error = refusal_of_changes(attempt.changes[home().partition], x.full, false);
  if (!attempt.error.empty() || !attempt.done.refusal.empty()) {
    attempt.at = phase::voting;
    return;
  }
  attempt.at = phase::registering;
  for (const auto& [at, command] : draft.uses)
    attempt.records->reply_to(at, command);
  if (x.waiter && attempt.done.blocked)
    register_waiter(attempt, *x.waiter);
  attempt.records->send();
  if (attempt.records->is_complete())
    call_for_votes(attempt);
}

void home_attempts::register_waiter(attempt_state& attempt, remote_waiter waiter) {
  auto& wait = attempt.done.blocked.value();
  if (waiter.ticket.order == wait_ticket::newcomer)
    waiter.ticket.order = std::max(attempt.records->next_order(), keys_.waits.next_order());
  if (!wait.retry_args.empty())
    waiter.command = std::move(wait.retry_args);
  attempt.registration = {waiter.ticket.order, wait.timeout_ms, {}, waiter.command};
  std::map<partition_id, std::vector<std::string>> keys{{home().partition, {}}};
  for (const auto& key : wait.keys)
    keys[home().partition_of(key)].push_back(key);
  for (auto& [at, own] : keys) {
    waiter.wait = commands::blocked_on{std::move(own), 0, wait.interest, wait.ends_on_removal};
    attempt.records->enter(at, waiter);
  }
}

void home_attempts::call_for_votes(attempt_state& attempt) {
  attempt.at = phase::voting;
  for (const auto& [at, generation] : attempt.records->participants()) {
    if (at == home().partition) {
      attempt.registration.generation = generation;
      continue;
    }
    if (!generation.empty())
      attempt.registration.elsewhere.emplace_back(at, generation);
    if (attempt.done.changed)
      driver_.prepare(attempt.id, at, std::move(attempt.changes[at]));
    else if (!planted(bug::grants_not_confirmed))
      driver_.confirm(attempt.id, at);
    else
      continue;
    ++attempt.votes_missing;
  }
}

void home_attempts::on_answer(const transaction_message& m) {
  auto found = by_attempt_.find(m.attempt);
  if (found == by_attempt_.end())
    return;
  auto& state = requests_.at(found->second);
  auto& attempt = state.attempt;
  if (m.what == transaction_message::kind::vote) {
    assert(attempt.at == phase::voting && attempt.votes_missing > 0);
    --attempt.votes_missing;
  } else if (m.what == transaction_message::kind::refused) {
    attempt.error = m.data.get();
  } else if (m.what == transaction_message::kind::unavailable) {
    attempt.done = {{}, false, m.data.get()};
  } else if (m.what != transaction_message::kind::granted) {
    restart(state);
  } else if (!attempt.records->on_granted(m.participant, m.data.get())) {
    ++state.courtesies;
    restart(state);
  } else if (attempt.at == phase::registering && attempt.records->is_complete()) {
    call_for_votes(attempt);
  }
  if (&state != running_ && is_ready(state.id))
    released_.push_back(state.id);
}

std::optional<execution::outcome> home_attempts::decide(request_state& state, const turn& x) {
  auto& attempt = state.attempt;
  auto id = attempt.id;
  constexpr uint64_t units_per_byte = 30; // So large changes are applied in slices.
  x.budget.charge(units_per_byte * attempt.changes[home().partition].size());
  if (attempt.id != id)
    return std::nullopt;
  x.budget.close();
  auto done = std::move(attempt.done);
  if (!attempt.error.empty()) {
    done = {x.what.together ? reply{} : reply::error(attempt.error)};
  } else if (auto lack = done.changed ? lack_of_copies(keys_.replica.place) : ""; !lack.empty()) {
    done = {{}, false, std::move(lack)};
  } else if (done.changed && !driver_.commit(id)) {
    restart(state);
    return std::nullopt;
  } else if (done.refusal.empty()) {
    if (attempt.report)
      keys_.reports.on_attempt(std::move(*attempt.report), done.changed);
    apply_changes(keys_, attempt.changes[home().partition], x.wall);
    if (x.waiter && done.blocked)
      done.told = attempt.registration.to_reply();
  }
  attempt.records->free_keys();
  give_up(x.id);
  return done;
}

bool home_attempts::is_ready(request_id id) const {
  auto found = requests_.find(id);
  if (found == requests_.end())
    return true;
  const auto& x = found->second.attempt;
  return x.at == phase::starting || (x.at == phase::fetching && x.records->is_complete()) ||
         (x.at == phase::voting && (x.votes_missing == 0 || !x.error.empty() || !x.done.refusal.empty()));
}

std::optional<attempt_id> home_attempts::attempt_of(request_id id) const {
  auto found = requests_.find(id);
  return found != requests_.end() ? std::optional{found->second.attempt.id} : std::nullopt;
}

} // namespace crema::protocol::strong
