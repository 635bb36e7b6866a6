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
  scoped_pointer(T*& pointer, T& target) : pointer_(pointer), before_(std::exchange(pointer, &target)) {}
  ~scoped_pointer() { pointer_ = before_; }
  scoped_pointer(const scoped_pointer&) = delete;
  scoped_pointer& operator=(const scoped_pointer&) = delete;

private:
  T*& pointer_;
  T* before_;
};

bool is_woken(const std::optional<remote_waiter>& x) { return x && x->ticket.order != wait_ticket::newcomer; }

} // namespace

std::variant<execution::outcome, wait_reason> home_attempts::advance(const turn& x) {
  if (auto refusal = has(x.id) ? std::nullopt : refusal_during_upgrade(x))
    return std::move(*refusal);
  join_line(x);
  if (!(groups_.leader_of(x.id) == x.id))
    return wait_reason::attempt;
  if (x.waiter && !requests_.contains(x.id) && keys_.waits.has_to_wait(x.waiter->ticket, x.waiter->command, x.id))
    return wait_reason::older_client;
  constexpr auto run_again = wait_reason::sliced_request;
  auto& state = state_of(x);
  const auto& attempt = state.attempt;
  if (x.budget.may_pause() && attempt.at < phase::registering && halve_group(x.id))
    return run_again;
  scoped_pointer running{running_, state};
  if (attempt.at == phase::starting) {
    if (!gather(state, x))
      return run_again;
    start(state, x);
  }
  if (attempt.at == phase::fetching && attempt.is_ready() && !run(state, x))
    return run_again;
  if (attempt.at == phase::fetching)
    attempt.records->send();
  if (!attempt.is_ready())
    return wait_reason::attempt;
  if (auto done = attempt.at == phase::voting ? decide(state, x) : std::nullopt)
    return std::move(*done);
  return run_again;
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

uint64_t home_attempts::next_seed(request_id id) {
  auto mixed = next_split_mix(id.client) + id.number;
  return keys_.replica.next_options().seed ^ next_split_mix(mixed);
}

home_attempts::request_state& home_attempts::state_of(const turn& x) {
  auto [found, is_new] = requests_.try_emplace(x.id);
  auto& state = found->second;
  if (is_new) {
    auto copy = copies_.find(x.id);
    state.id = x.id;
    state.seed = next_seed(x.id);
    state.attempt.id = driver_.begin({copy != copies_.end() ? copy->second->arrived_ms : x.wall.ms, x.id});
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

void home_attempts::end_attempt(request_id id) {
  if (auto state = requests_.extract(id)) {
    by_attempt_.erase(state.mapped().attempt.id);
    driver_.end(state.mapped().attempt.id);
  }
}

void home_attempts::give_up(request_id id) {
  if (groups_.is_in_running_group(id) && !requests_.contains(id) && planted(bug::given_up_member_commits))
    return;
  end_attempt(groups_.is_in_running_group(id) ? groups_.leader_of(id).value_or(id) : id);
  groups_.remove(id);
  copies_.erase(id);
}

bool home_attempts::give_up_if(const std::function<bool(request_id)>& has_ended) {
  std::vector<request_id> ended;
  auto collect = [&](const auto& all) {
    for (const auto& x : all)
      if (!(running_ != nullptr && running_->id == x.first) && has_ended(x.first))
        ended.push_back(x.first);
  };
  collect(requests_);
  collect(copies_);
  for (auto id : ended)
    give_up(id);
  return !ended.empty();
}

/// An older blocked client needs about as long to claim its offer as a few attempts take. If a request made way without
/// a bound, a crowd of woken clients would mostly repeat attempts.
void home_attempts::start(request_state& state, const turn& x) {
  constexpr unsigned courtesies_max = 4;
  request_plan plan;
  plan.add(x.what, x.budget);
  for (const auto& follower : state.followers)
    plan.add(follower->what, x.budget);
  record_query blank{x.wall.confirmed ? x.wall.ms : 0};
  if (x.waiter)
    blank.waiters.push_back({state.courtesies < courtesies_max ? x.waiter->ticket : wait_ticket{0}});
  for (const auto& follower : state.followers)
    if (const auto& waiter = follower->waiter; is_woken(waiter) && state.courtesies < courtesies_max)
      blank.waiters.push_back({waiter.value().ticket});
  auto records = std::make_shared<fetched_records>(driver_, keys_.replica, state.attempt.id,
                                                   plan.only_reads && !state.has_written, std::move(blank));
  auto prefetch = [&](const std::string& key, key_need need) {
    x.budget.charge(commands::stored_read_units);
    records->prefetch(key, need);
  };
  state.collects_uses = keys_.replica.records_uses() && !plan.uses_all_keys;
  auto is_script = has_script(x.what);
  for (size_t i = 0; i < plan.keys.size(); ++i) {
    const auto& key = plan.keys[i];
    plan.needs[i].writes |= is_script && driver_.contended().has(key);
    prefetch(key, plan.needs[i]);
    if (keys_.replica.records_uses() && plan.uses_all_keys)
      records->reply_to(home().partition_of(key), internal::used(key));
  }
  for (const auto& key : plan.watched) {
    prefetch(key, {false, false, true});
    records->reply_to(home().partition_of(key), internal::watch({key}));
  }
  if (auto earlier = state.earlier)
    earlier->for_each_used_key(prefetch);
  else if (!x.budget.may_pause() && any_of(plan.keys, [this](const auto& key) { return recent_.find(key) != nullptr; }))
    prefetch_by_dry_run(state, x, *records);
  if (records->id() != state.attempt.id) // It has ended during a pause.
    return;
  state.attempt.records = std::move(records);
  state.attempt.at = phase::fetching;
}

void home_attempts::prefetch_by_dry_run(const request_state& state, const turn& x, fetched_records& records) {
  fetched_records touched{
      driver_, keys_.replica, records.id(), false, {x.wall.confirmed ? x.wall.ms : 0}}; // Never sent.
  run_pace pace;
  draft_of(state, x, {touched, pace, driver_.contended(), [] { return false; }, {}, false, &recent_});
  touched.for_each_used_key([&](const std::string& key, key_need need) {
    records.prefetch(key, need);
    for (const auto& page : recent_.take(key).pages)
      records.prefetch_page(page);
  });
}

std::optional<attempt_draft> home_attempts::draft_of(const request_state& state, const turn& x,
                                                     attempt_execution::attempt_parts parts) {
  parts.members.push_back({x.what, state.seed});
  for (const auto& follower : state.followers)
    parts.members.push_back({follower->what, follower->seed});
  return attempt_execution{keys_, x.wall, x.budget, std::move(parts)}.draft(x.full, x.is_over_budget,
                                                                            is_woken(x.waiter));
}

bool home_attempts::run(request_state& state, const turn& x) {
  constexpr std::chrono::milliseconds long_run{20};
  auto records = state.attempt.records;
  if (records->first_hindered() <= state.followers.size()) {
    limit_group(x.id, records->first_hindered());
    return false;
  }
  if (!records->has_run() && records->refetch_expired())
    return true;
  auto wait = [&] { return suspend(*records, x.budget); };
  auto draft = draft_of(state, x, {*records, state.pace, driver_.contended(), wait, {}, state.collects_uses});
  state.pace.end_run();
  if (x.budget.duration() > long_run)
    state.pace.on_long_run();
  if (!draft)
    records->prefetch_edges();
  if (!draft || records != state.attempt.records || records->refetch_expired())
    return true;
  if (auto members = draft->members_max) {
    limit_group(x.id, *members);
    return false;
  }
  if (draft->done.front().changed && records->is_shared()) {
    state.has_written = true;
    restart(state);
    return true;
  }
  x.budget.close();
  records->upgrade(draft->changes) ? take_draft(state, std::move(*draft), x) : restart(state);
  return true;
}

/// The other long requests of home wait behind a suspended run, and one of them may hold the lock that it needs. So the
/// run ends after a tick or two without an answer.
bool home_attempts::is_suspended() const {
  return suspended_ != nullptr && suspended_->awaited.id() == running_->attempt.id &&
         !suspended_->awaited.is_complete() && suspended_->ticks < 2;
}

void home_attempts::on_tick() {
  if (suspended_ != nullptr)
    ++suspended_->ticks;
}

void home_attempts::defer(request_id id) {
  if (const auto* state = find_value(requests_, id))
    driver_.defer(state->attempt.id);
}

bool home_attempts::suspend(fetched_records& records, request_budget& budget) {
  if (records.id() != running_->attempt.id)
    return false;
  records.send();
  suspension own{records};
  scoped_pointer suspended{suspended_, own};
  while (is_suspended())
    if (!budget.suspend())
      return false;
  return records.is_complete() && records.id() == running_->attempt.id;
}

void home_attempts::take_draft(request_state& state, attempt_draft draft, const turn& x) {
  auto& attempt = state.attempt;
  if (planted(bug::waiter_registers_late) && x.waiter && draft.done.front().blocked && !draft.done.front().changed) {
    restart(state);
    attempt.records = std::make_shared<fetched_records>(driver_, keys_.replica, attempt.id, true, record_query{});
  }
  report_hot_keys(state, x.what, draft);
  attempt.remembered = attempt.records->to_remember(draft.changes);
  attempt.done = std::move(draft.done);
  attempt.refusal = attempt.done.front().refusal;
  attempt.reports = std::move(draft.reports);
  for (auto& [at, part] : draft.changes)
    attempt.changes[at] = encode(std::move(part));
  attempt.error = refusal_of_changes(attempt.changes[home().partition], x.full, false);
  if (attempt.has_failed()) {
    attempt.at = phase::voting;
    return;
  }
  attempt.at = phase::registering;
  for (const auto& [at, command] : draft.uses)
    attempt.records->reply_to(at, command);
  if (x.waiter)
    register_waiters(state, *x.waiter);
  attempt.records->send();
  if (attempt.records->is_complete())
    call_for_votes(attempt);
}

void home_attempts::register_waiters(request_state& state, const remote_waiter& leader) {
  auto& attempt = state.attempt;
  auto order = attempt.records->next_order();
  for (size_t i = 0; i < attempt.done.size(); ++i)
    if (const auto& wait = attempt.done[i].blocked) {
      auto waiter = i == 0 ? leader : state.followers[i - 1]->waiter.value();
      if (waiter.ticket.order == wait_ticket::newcomer)
        waiter.ticket.order = order = std::max(order + 1, keys_.waits.next_order());
      attempt.blocked.try_emplace(i, std::move(waiter), *wait, *attempt.records);
    }
}

void home_attempts::call_for_votes(attempt_state& attempt) {
  attempt.at = phase::voting;
  for (const auto& [at, generations] : attempt.records->participants()) {
    if (at == home().partition)
      continue;
    if (!attempt.changes.contains(at) && (attempt.records->is_unused(at) || planted(bug::read_participant_excused))) {
      driver_.excuse(attempt.id, at);
      continue;
    }
    if (attempt.done.front().changed)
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
    attempt.refusal = m.data.get();
  } else if (m.what != transaction_message::kind::granted) {
    if (m.what == transaction_message::kind::yield)
      state.yielded = hashes_of_yield(m.locks);
    restart(state);
  } else if (!attempt.records->on_granted(m)) {
    ++state.courtesies;
    restart(state);
  } else if (attempt.at == phase::registering && attempt.records->is_complete()) {
    call_for_votes(attempt);
  }
  if (&state != running_ && attempt.is_ready())
    released_.push_back(state.id);
  if (m.busy && m.busy != home().partition)
    return on_withdrawal(state.id, *m.busy);
  if (m.what != transaction_message::kind::unavailable || state.followers.empty())
    return;
  auto is_refused = [&](const auto& member) { return names_partition(member->what, m.participant, home()); };
  if (is_refused(copies_.at(state.id)) || any_of(state.followers, is_refused))
    on_withdrawal(state.id, m.participant); // Halving would also split the other members.
}

std::optional<execution::outcome> home_attempts::decide(request_state& state, const turn& x) {
  auto& attempt = state.attempt;
  auto id = attempt.id;
  constexpr uint64_t units_per_byte = 30; // So large changes are applied in slices.
  if (state.followers.empty())
    x.budget.charge(units_per_byte * attempt.changes[home().partition].size());
  if (attempt.id != id)
    return std::nullopt;
  x.budget.close();
  auto changes = attempt.done.front().changed;
  if (changes && !attempt.has_failed())
    attempt.refusal = lack_of_copies(keys_.replica.place);
  if (attempt.has_failed() && halve_group(x.id)) // One member may be the cause.
    return std::nullopt;
  execution::outcome done;
  if (attempt.has_failed() && x.what.together) {
    done.told =
        {}; // The connection sends the commands in smaller batches, so only those that are the cause fail or wait.
  } else if (!attempt.error.empty()) {
    done.told = reply::error(attempt.error);
  } else if (!attempt.refusal.empty()) {
    done.refusal = std::move(attempt.refusal);
  } else if (changes && !driver_.commit(id)) {
    restart(state);
    return std::nullopt;
  } else {
    apply(state, x.wall);
    done = std::move(attempt.done.front());
  }
  attempt.records->free_keys();
  groups_.finish(x.id, done.changed ? std::optional{keys_.open.newest()} : std::nullopt);
  give_up(x.id);
  return done;
}

void home_attempts::apply(request_state& state, wall_time wall) {
  auto& attempt = state.attempt;
  assert(attempt.done.size() == state.followers.size() + 1);
  for (auto& report : attempt.reports)
    keys_.reports.on_attempt(std::move(report), attempt.done.front().changed);
  apply_changes(keys_, attempt.changes[home().partition], wall);
  recent_.add(std::move(attempt.remembered));
  for (const auto& [i, member] : attempt.blocked)
    attempt.done[i].told = member.to_reply(*attempt.records);
  for (size_t i = 1; i < attempt.done.size(); ++i) {
    const auto& follower = *state.followers[i - 1];
    assert(groups_.leader_of(follower.id) == state.id); // It has not been given up.
    auto ticket = follower.waiter ? std::optional{follower.waiter->ticket} : std::nullopt;
    served_.push_back({follower.id, follower.from, ticket, std::move(attempt.done[i])});
    copies_.erase(follower.id);
  }
  keys_.replica.tally.grouped += state.followers.size();
}

bool home_attempts::attempt_state::is_ready() const {
  return at == phase::starting || (at == phase::fetching && records->is_complete()) ||
         (at == phase::voting && (votes_missing == 0 || has_failed()));
}

std::optional<attempt_id> home_attempts::attempt_of(request_id id) const {
  auto found = requests_.find(groups_.leader_of(id).value_or(id));
  return found != requests_.end() ? std::optional{found->second.attempt.id} : std::nullopt;
}

} // namespace crema::protocol::strong
