#include "protocol/modes/strong/primary/primary.hpp"

#include "base/error_words.hpp"
#include "protocol/modes/strong/blocking/put_backs.hpp"
#include "protocol/modes/strong/expiry/expiry_sweep.hpp"
#include "protocol/modes/strong/log/logged_names.hpp"
#include "protocol/modes/strong/primary/committed_reads.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/primary/read_ahead.hpp"
#include "protocol/modes/strong/transactions/request_plan.hpp"

#include <cassert>
#include <iterator>
#include <utility>

namespace crema::protocol::strong {

primary::primary(replica_parts& replica, bool is_inherited, lease_instant others_read, lease_instant now)
    : replica_(replica), is_inherited_(is_inherited),
      leader_(replica.self, replica.leases, replica.copy, replica.store, now, others_read, replica.settings.limits),
      keys_(replica), retention_(replica, leader_, keys_.open, now),
      has_unknown_changes_(!replica.place.roles.deposed.empty()) {}

std::optional<wait_reason> primary::try_run(const client_command& x, wall_time wall, lease_instant now,
                                            request_budget& budget) {
  if (!may_begin(now)) {
    replica_.tally.lease_waits += serves() && !keys_.open.is_flushing() && !replica_.is_held ? 1 : 0;
    return wait_reason::lease;
  }
  log_repair(); // Before a backup can ask what has changed.
  std::optional<lock_table::acting_as> intruder;
  if (const auto& pause = participant_.pause(); planted(bug::write_passes_paused_attempt) && pause && pause->attempt)
    intruder.emplace(keys_.locks, *pause->attempt);
  try {
    auto reason = run_unless_locked(x, wall, now, budget);
    if (!keys_.locks.empty())
      participant_.remove_waiter(x.id);
    return reason;
  } catch (const lock_conflict& conflict) {
    participant_.add_waiter(x.id, conflict.needs, wall);
    return wait_reason::lock;
  } catch (const execution::move_is_held&) {
    held_moves_.insert(x.id);
    return wait_reason::move;
  }
}

std::optional<wait_reason> primary::run_unless_locked(const client_command& x, wall_time wall, lease_instant now,
                                                      request_budget& budget) {
  if (answer_from_log(x))
    return std::nullopt;
  if (is_retired()) {
    at_once_.push_back({x.from, std::string{in_words(errc::moved)}, true, false, true});
    return std::nullopt;
  }
  std::optional<wait_reason> reason;
  if (auto order = decode_wait_order(x.what)) {
    reason = run_wait_order(*order, x, wall, now, budget);
    now += budget.duration();
  } else if (auto step = execute(x, x.what, nullptr, wall, now, budget); std::holds_alternative<wait_reason>(step)) {
    reason = std::get<wait_reason>(step);
  } else if (internal::reads_open_snapshot(x.what)) {
    at_once_.push_back({x.from, encode_and_free(std::get<execution::outcome>(std::move(step)).told)});
  } else {
    now += budget.duration(); // Its reply is kept from its end on.
    conclude(x.id, x.from, std::get<execution::outcome>(std::move(step)), wall, now);
  }
  conclude_followers(wall, now);
  release_writers(now);
  return reason;
}

std::variant<execution::outcome, wait_reason> primary::execute(const client_command& x, const request& what,
                                                               const wait_ticket* waiter, wall_time wall,
                                                               lease_instant now, request_budget& budget) {
  try {
    if (replica_.settings.is_whole_bucket() || !(home_.has(x.id) || names_other_partitions(what, replica_.settings)))
      return execute_here(x, what, waiter, wall, now, budget);
  } catch (const crosses_partitions&) {
    participant_.remove_waiter(x.id); // Its attempt would have to yield to it.
  }
  // Home's share of the changes is not known yet, so the next write or the chores make room for it.
  auto may_add =
      !read_only(what) && !is_put_back(what) && (waiter == nullptr || waiter->order == wait_ticket::newcomer);
  auto room = evictor_.make_room_for(may_add ? 1 : 0, wall);
  if (room == room_verdict::wait)
    return wait_reason::eviction;
  auto full = leader_.full_disks(now);
  home_attempts::turn turn{x.id, x.from, what, wall, now, budget, full, room == room_verdict::refuse};
  if (waiter != nullptr)
    turn.waiter = remote_waiter{*waiter, x.from.node, what.commands.back()};
  return home_.advance(turn);
}

std::variant<execution::outcome, wait_reason> primary::execute_here(const client_command& x, const request& what,
                                                                    const wait_ticket* waiter, wall_time wall,
                                                                    lease_instant now, request_budget& budget) {
  if (waiter != nullptr && keys_.waits.has_to_wait(*waiter, what.commands.back(), x.id))
    return wait_reason::older_client;
  auto was_blocked = waiter != nullptr && waiter->order != wait_ticket::newcomer;
  auto room = was_blocked ? room_verdict::run : evictor_.make_room_for(what, wall);
  if (room == room_verdict::wait && waiter == nullptr)
    return wait_reason::eviction;
  if (room == room_verdict::split)
    return execution::outcome{}; // Its gateway then sends the commands one by one.
  read_ahead ahead{budget, replica_.settings, wall, {&what.commands}};
  auto done = execution{keys_, replica_.expiry_time(wall), budget, evictor_.pipeline_bytes_max()}.run(
      what, leader_.full_disks(now), room == room_verdict::refuse, was_blocked);
  if (done.changed && !was_blocked)
    evictor_.after_write(what, wall);
  if (waiter != nullptr && done.blocked) {
    now += budget.duration();
    done.told = keys_.waits.enter(*waiter, what.commands.back(), *done.blocked, x.from.node, now).to_reply();
  }
  return done;
}

bool primary::answer_from_log(const client_command& x) {
  assert(serves());
  const auto* kept = retention_.find(x.id);
  auto is_inquiry = internal::begins_with(x.what, internal::name::outcome);
  if (is_inquiry)
    home_.give_up(x.id);
  if (kept != nullptr)
    writes_.add(kept->at, {x.from, retention_.text_of(x.id.client, *kept)});
  else if (is_inquiry)
    reads_.add(keys_.open.newest(), {x.from, encode(internal::not_run_reply())});
  return kept != nullptr || is_inquiry;
}

std::optional<wait_reason> primary::run_wait_order(const wait_order& order, const client_command& x, wall_time wall,
                                                   lease_instant now, request_budget& budget) {
  auto& waits = keys_.waits;
  const auto& command = x.what.commands.back();
  if (order.what == wait_order::kind::attempt) {
    auto step = execute(x, {{command}, false, {}}, &order.ticket, wall, now, budget);
    if (const auto* reason = std::get_if<wait_reason>(&step))
      return *reason;
    auto& done = std::get<execution::outcome>(step);
    end_wait(order.ticket, done);
    conclude(x.id, x.from, std::move(done), wall, now + budget.duration());
    return std::nullopt;
  }
  if (order.what == wait_order::kind::poll) {
    waits.poll(order, x.from, now);
  } else {
    waits.leave(order.ticket);
    for (auto client : order.more_clients)
      waits.leave({0, order.ticket.poller, client});
    at_once_.push_back({x.from, encode(reply::ok())});
  }
  make_offers(nullptr, wall, now);
  return std::nullopt;
}

void primary::end_wait(const wait_ticket& ticket, execution::outcome& done) {
  if (done.blocked || !done.refusal.empty())
    return;
  done.told = reply::array_of(std::move(done.told));
  keys_.waits.leave(ticket);
}

void primary::conclude_followers(wall_time wall, lease_instant now) {
  for (auto& x : home_.take_served()) {
    if (x.ticket)
      end_wait(*x.ticket, x.done);
    if (planted(bug::group_replies_early))
      at_once_.push_back({x.from, encode(x.done.told)});
    if (planted(bug::one_reply_per_group))
      x.done.changed = false;
    conclude(x.id, x.from, std::move(x.done), wall, now);
    served_.emplace_back(x.id, x.from);
  }
}

/// Queues the answer to a request that was executed.
void primary::conclude(request_id id, asker from, execution::outcome done, wall_time wall, lease_instant now) {
  if (!done.refusal.empty())
    return at_once_.push_back({from, std::move(done.refusal), true});
  answer told{from, encode_and_free(std::move(done.told))};
  told.hot_key = done.hot_key;
  if (!done.changed) {
    reads_.add(keys_.open.newest(), std::move(told));
    make_offers(nullptr, wall, now);
    return;
  }
  ++replica_.tally.changes;
  ++writes_count_;
  retention_.keep({id.client, id.number, told.reply}, now);
  if (!make_offers(&told, wall, now))
    writes_.add(keys_.open.at(), std::move(told));
}

/// @returns whether the writer's answer is held.
bool primary::make_offers(answer* writer, wall_time wall, lease_instant now) {
  if (keys_.waits.empty() || keys_.open.is_flushing())
    return false;
  offer_budget budget;
  execution trial{keys_, wall, budget, execution::role::trial};
  auto scratch = [&] { return keyspace{trial, wall.ms, replica_.next_options()}; };
  return keys_.waits.make_offers(scratch, budget, writer, now);
}

void primary::release_writers(lease_instant now) {
  for (auto& x : keys_.waits.take_writers(now))
    writes_.add(keys_.open.newest(), std::move(x));
}

std::optional<reply> primary::read_committed(const request& x, wall_time wall, lease_instant now,
                                             request_budget& budget) {
  auto may_read = planted(bug::reads_pass_fence) ? may_begin_unless_held(now) : may_begin(now);
  return may_read && read_only(x) && !is_retired() ? read_at(replica_, x, leader_.committed(), wall, budget, versions())
                                                   : std::nullopt;
}

void primary::on_transaction(transaction_message m, lease_instant now) {
  if (!m.is_for_home())
    participant_.on_message(std::move(m), now);
  else if (serves() || planted(bug::abort_before_term))
    driver_.on_message(std::move(m), now);
}

void primary::exchange_transactions(lease_instant now) {
  while (!outbox_.empty())
    for (auto& m : std::exchange(outbox_, {}))
      m.receiver() == replica_.settings.partition ? on_transaction(std::move(m), now)
                                                  : for_others_.push_back(std::move(m));
}

void primary::on_long_request(request_id id, lease_instant began, lease_instant now) {
  constexpr tunable_time short_max{std::chrono::milliseconds{50}, 1, 40};
  if (now < began + short_max())
    return;
  participant_.begin_pause({began, home_.is_running() ? home_.attempt_of(id) : std::nullopt});
  if (home_.is_running())
    home_.on_long_run();
}

void primary::step_transactions(wall_time wall, lease_instant now, request_budget& budget) {
  assert(serves() && !keys_.open.is_flushing()); // A lease may have ended since the caller checked it.
  if (participant_.pause() && !home_.is_running())
    participant_.end_pause();
  exchange_transactions(now);
  if (participant_.step(wall, now, budget))
    make_offers(nullptr, wall, now);
  exchange_transactions(now);
  for (const auto& m : driver_.take_answers())
    home_.on_answer(m);
  home_.release_leaders();
}

transaction_outbox primary::take_transactions(lease_instant now) {
  if (serves()) {
    participant_.on_committed(now);
    driver_.on_committed(leader_.committed());
  }
  home_.on_committed(leader_.committed(), now);
  exchange_transactions(now);
  return std::exchange(for_others_, {});
}

void primary::log_repair() {
  if (serves() && !keys_.open.is_flushing() && std::exchange(replica_.has_unlogged_repair, false) &&
      replica_.settings.changes.is_on()) {
    keys_.open.remove_record(std::string{repair_mark_name});
    keys_.views.note_repair(replica_.copy.last());
  }
}

feed_mark primary::mark(lease_instant now) {
  if (!may_begin(now) || replica_.place.stage != bucket_stage::serving || replica_.is_damaged ||
      replica_.has_unlogged_repair || keys_.open.has_record(std::string{repair_mark_name}))
    return {feed_mark::kind::unreadable};
  const auto& copy = replica_.copy;
  return {feed_mark::kind::source, {},          {},
          leader_.committed(),     copy.last(), prepared_ages_.look(copy.transactions(), now)};
}

copy_source::facts primary::facts_for_copy() const {
  const auto& open = keys_.open;
  return {serves() && !open.is_flushing(), open.pages().has_garbage(),
          open.empty() && replica_.copy.last() <= leader_.committed(), open.counts().total()};
}

/// The flush waits a moment, because it would delay the answers to the requests that have met the switch.
void primary::free_retired_keys(lease_instant now) {
  constexpr tunable_time delay{std::chrono::seconds{2}, 1, 500};
  retired_since_ = retired_since_.value_or(now);
  if (now >= *retired_since_ + delay() && !keys_.open.is_flushing() &&
      !(keys_.open.counts().total() == partition_counts{}))
    keys_.flush();
}

bool primary::is_obsolete(lease_instant now) const {
  return retired_since_ && now >= *retired_since_ + replica_.settings.replies_kept && !retention_.has_awaited_reply();
}

bool primary::seal_entry(copy_source* copy) {
  if (!keys_.open.empty())
    driver_.forget_resolved();
  auto sealed = keys_.open.take();
  if (!sealed)
    return false;
  assert(sealed->at.term == leader_.term());
  if (copy != nullptr)
    copy->on_entry(*sealed, keys_.open.pages());
  versions_.on_entry(*sealed, replica_, leader_.committed());
  replica_.copy.append(*sealed);
  sealed_ = std::move(sealed);
  return true;
}

void primary::on_written(lease_instant now, const log_leader::send_fn& send) {
  if (sealed_)
    leader_.send_entry(std::move(*sealed_), now, send);
  sealed_.reset();
}

void primary::free_garbage() {
  if (serves() && !keys_.open.is_flushing())
    keys_.open.pages().on_tick();
}

bool primary::has_chores() const {
  if (!serves())
    return false;
  if (keys_.open.is_flushing())
    return keys_.open.lacks_purge() && replica_.copy.last() <= leader_.committed();
  if (!keys_.open.counts().is_known())
    return true;
  return !replica_.keeps_keys_still() &&
         ((sweeps_after_ && *sweeps_after_ <= leader_.committed()) || evictor_.has_chores(leader_.committed()));
}

void primary::do_chores(wall_time wall, size_t expired_max, size_t fields_max) {
  auto& open = keys_.open;
  if (open.is_flushing() && has_chores())
    open.purge();
  if (!serves() || open.is_flushing())
    return;
  if (!open.counts().is_known()) {
    open.counts().count_some(replica_.store, replica_.step_records());
    if (open.counts().is_known())
      open.log_counts();
  }
  if (replica_.keeps_keys_still())
    return;
  evictor_.do_chores(wall, leader_.committed());
  if (!sweeps_after_ || *sweeps_after_ <= leader_.committed())
    sweeps_after_ = sweep_expired(replica_, &keys_, wall, expired_max, fields_max, true) ? std::optional{open.newest()}
                                                                                         : std::nullopt;
}

void primary::serve_waiters(wall_time wall, lease_instant now, bool may_change_keys) {
  if (keys_.waits.empty())
    return;
  keys_.waits.on_time(now);
  if (!may_begin(now))
    return;
  if (may_change_keys)
    make_offers(nullptr, wall, now);
  release_writers(now);
}

void primary::on_time(lease_instant now, const log_leader::send_fn& send) {
  leader_.update(now);
  retention_.on_time(serves(), now, send);
  if (is_retired() && serves())
    free_retired_keys(now);
  keys_.views.on_time(now);
  versions_.on_time(now);
  participant_.on_time(now);
  home_.on_tick();
  home_.disband_stalled(now);
  if (serves())
    driver_.on_time(now);
  if (participant_.pause()) // There may be no step for long, and withdrawals must not wait for one.
    for (const auto& m : driver_.take_answers())
      home_.on_answer(m);
}

void primary::on_link(node_id node, bool linked, lease_instant now) {
  leader_.on_link(node, linked, now);
  if (!linked)
    keys_.waits.on_unlinked(node);
}

std::vector<answer> primary::take_answers(lease_instant now) {
  std::vector<answer> all;
  writes_.take(leader_.committed(), all);
  // Writes that were under way when their backups were dropped are committed, so that reads go on. Their replies are
  // kept, and given to a repetition of the request once enough owners have the entry.
  if (auto why = lack_of_copies(replica_.place); !why.empty())
    for (auto& x : all)
      x = {x.to, "the write has run, but " + why, true, true};
  for (auto some : {std::exchange(at_once_, {}), keys_.waits.take_answers()})
    std::move(some.begin(), some.end(), std::back_inserter(all));
  auto may_read = reads_.empty() || leader_.may_read(now);
  if (may_read)
    reads_.take(leader_.committed(), all);
  replica_.tally.lease_waits += !may_read && !waits_for_lease_ ? 1 : 0;
  waits_for_lease_ = !may_read;
  return all;
}

std::vector<commands::key_event> primary::take_events() {
  std::vector<commands::key_event> committed;
  keys_.events.take(leader_.committed(), committed);
  return committed;
}

} // namespace crema::protocol::strong
