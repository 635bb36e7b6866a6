#include "protocol/modes/strong/primary.hpp"

#include "protocol/modes/strong/awaited_notes.hpp"
#include "protocol/modes/strong/committed_reads.hpp"
#include "protocol/modes/strong/expiry_sweep.hpp"
#include "protocol/modes/strong/internal_commands.hpp"

#include <iterator>
#include <utility>

namespace crema::protocol::strong {

primary::primary(replica_parts& replica, bool is_inherited, monotonic others_read, monotonic now)
    : replica_(replica), is_inherited_(is_inherited),
      leader_(replica.self, replica.leases, replica.copy, replica.store, now, others_read, replica.settings.limits,
              replica.settings.window),
      keys_(replica), retention_(replica, leader_, keys_.open, now),
      has_unknown_changes_(!replica.place.roles.deposed.empty()) {}

bool primary::run(asker from, uint64_t client, uint64_t number, const request& x, wall_time wall, monotonic now,
                  request_budget& budget) {
  if (!runs_at_once(now)) {
    if (early_.size() < early_max())
      early_.push_back({from, client, number, x, now});
    else
      at_once_.push_back({from, why_requests_wait(), true});
    return false;
  }
  auto changed = run_request(from, client, number, x, now, wall, now, budget);
  run_released(wall, now);
  return changed;
}

bool primary::run_request(asker from, uint64_t client, uint64_t number, const request& x, monotonic came,
                          wall_time wall, monotonic now, request_budget& budget) {
  if (const auto* again = retention_.find(client, number)) {
    writes_.add(again->at, {from, retention_.text_of(client, *again)});
    return false;
  }
  if (auto order = decode_wait_order(x))
    return run_wait_order(*order, {from, client, number, x, came}, wall, now, budget);
  if (is_awaited(number) && internal::begins_with(x, internal::name::outcome)) {
    keys_.waits.drop_parked(client, number);
    return conclude(from, client, number, {internal::not_run_reply()}, wall, now);
  }
  return conclude(from, client, number, execution{keys_, wall, budget}.run(x, leader_.full_disks(now)), wall, now);
}

bool primary::run_wait_order(const wait_order& order, const kept_request& x, wall_time wall, monotonic now,
                             request_budget& budget) {
  auto& waits = keys_.waits;
  if (order.what == wait_order::kind::poll) {
    waits.poll(order, x.from, now);
  } else if (order.what == wait_order::kind::cancel) {
    waits.leave(order.ticket);
    at_once_.push_back({x.from, encode(reply::ok())});
  } else if (!waits.park(order.ticket, x)) {
    const auto& command = x.what.commands.back();
    auto was_blocked = order.ticket.order != wait_ticket::newcomer;
    auto done = execution{keys_, wall, budget}.run({{command}, false, {}}, leader_.full_disks(now), was_blocked);
    done.told = reply::array_of(std::move(done.told));
    if (done.blocked)
      done.told = waits.enter(order.ticket, command, std::move(*done.blocked), x.from.node, now).to_reply();
    else if (done.refusal.empty())
      waits.leave(order.ticket);
    return conclude(x.from, x.client, x.number, std::move(done), wall, now);
  }
  make_offers(nullptr, wall, now);
  return false;
}

/// Queues the answer to a request that was executed. @returns whether the request has changed something.
bool primary::conclude(asker from, uint64_t client, uint64_t number, execution::outcome done, wall_time wall,
                       monotonic now) {
  if (!done.refusal.empty()) {
    at_once_.push_back({from, std::move(done.refusal), true});
    return false;
  }
  answer told{from, encode(done.told)};
  if (!done.changed) {
    reads_.add(keys_.open.newest(), std::move(told));
    make_offers(nullptr, wall, now);
    return false;
  }
  ++replica_.tally.changes;
  retention_.keep({client, number, told.reply}, now);
  if (!make_offers(&told, wall, now))
    writes_.add(keys_.open.at(), std::move(told));
  return true;
}

/// @returns whether the writer's answer is held.
bool primary::make_offers(answer* writer, wall_time wall, monotonic now) {
  if (keys_.waits.empty())
    return false;
  request_budget budget;
  execution trial{keys_, wall, budget};
  return keys_.waits.make_offers([&] { return keyspace{trial, wall.ms, replica_.next_options()}; }, writer, now);
}

void primary::run_released(wall_time wall, monotonic now) {
  if (keys_.waits.empty())
    return;
  while (auto x = keys_.waits.take_released())
    if (request_budget budget; now < x->came + early_kept())
      run_request(x->from, x->client, x->number, x->what, x->came, wall, now, budget);
    else
      at_once_.push_back({x->from, "older blocked clients are still being served", true});
  for (auto& x : keys_.waits.take_writers(now))
    writes_.add(keys_.open.newest(), std::move(x));
}

void primary::run_early(wall_time wall, monotonic now) {
  auto overdue = early_.begin();
  for (; overdue != early_.end() && now >= overdue->came + early_kept(); ++overdue)
    at_once_.push_back({overdue->from, why_requests_wait(), true});
  early_.erase(early_.begin(), overdue);
  if (early_.empty() || !may_begin(now))
    return;
  for (auto& x : std::exchange(early_, {})) {
    request_budget budget;
    run(x.from, x.client, x.number, x.what, wall, now, budget);
  }
}

std::optional<reply> primary::read_committed(const request& x, wall_time wall, monotonic now, request_budget& budget) {
  return read_only(x) && may_begin(now) ? read_at(replica_, x, leader_.committed(), wall, budget) : std::nullopt;
}

bool primary::seal_entry() {
  auto sealed = keys_.open.take();
  if (!sealed)
    return false;
  replica_.copy.append(*sealed);
  sealed_ = std::move(sealed);
  return true;
}

void primary::on_written(monotonic now, const log_leader::send_fn& send) {
  if (sealed_)
    leader_.send_entry(std::move(*sealed_), now, send);
  sealed_.reset();
}

void primary::clean(wall_time wall) {
  if (!serves())
    return;
  keys_.open.pages().on_tick();
  sweep_expired(replica_, &keys_, wall);
}

void primary::serve_waiters(wall_time wall, monotonic now) {
  if (keys_.waits.empty())
    return;
  keys_.waits.on_time(now);
  if (!runs_at_once(now))
    return;
  make_offers(nullptr, wall, now);
  run_released(wall, now);
}

void primary::on_time(wall_time wall, monotonic now, const log_leader::send_fn& send) {
  leader_.update(now);
  run_early(wall, now);
  retention_.on_time(serves(), now, send);
  keys_.views.on_time(now);
}

void primary::on_link(node_id node, bool linked, monotonic now) {
  leader_.on_link(node, linked, now);
  if (!linked)
    keys_.waits.on_unlinked(node);
}

std::vector<answer> primary::take_answers(monotonic now) {
  std::vector<answer> all;
  writes_.take(leader_.committed(), all);
  // Writes that were under way when their backups were dropped are committed, so that reads go on. Their replies are
  // kept, and given to a repetition of the request once enough owners have the entry.
  if (auto why = lack_of_copies(replica_.place); !why.empty())
    for (auto& x : all)
      x = {x.to, "the write has run, but " + why, true, true};
  for (auto some : {std::exchange(at_once_, {}), keys_.waits.take_answers()})
    std::move(some.begin(), some.end(), std::back_inserter(all));
  auto may_read = (reads_.empty() && (early_.empty() || !serves())) || leader_.may_read(now);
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
