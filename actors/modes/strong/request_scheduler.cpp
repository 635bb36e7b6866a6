#include "actors/modes/strong/request_scheduler.hpp"

#include "actors/crash_report.hpp"
#include "actors/modes/strong/request_budgets.hpp"
#include "base/error_words.hpp"
#include "base/prefetch.hpp"
#include "base/printable.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/script_digests.hpp"
#include "protocol/modes/strong/transactions/request_plan.hpp"
#include "storage/cached_store.hpp"

#include <fmt/format.h>

namespace crema {

using protocol::strong::client_command;

namespace {

/// Loads the cached values of a pipeline side by side. The first argument of nearly every command is its key.
void prefetch_keys(storage::cached_store& objects, vnode_id vnode, const protocol::strong::request& what) {
  if (!what.together)
    return;
  std::vector<storage::store::key_ref> keys;
  keys.reserve(what.commands.size());
  for (const auto& args : what.commands)
    if (args.size() > 1)
      keys.push_back({vnode, args[1]});
  objects.prefetch(keys);
}

/// Undoes what functions have stored in their libraries' variables, unless their request has run to its end.
struct library_guard {
  script_runner& scripts;
  uint64_t calls_before = scripts.function_calls();
  bool is_kept = false;

  ~library_guard() {
    if (!is_kept && scripts.function_calls() != calls_before)
      scripts.reset_libraries();
  }
};

/// @returns the size of the request with the text of its scripts; nothing if this node lacks one.
std::optional<size_t> resolve_scripts(protocol::strong::request& what, const replica_op& op, const node_env& env) {
  auto* gateway = env.shared->gateway.load();
  auto bytes = op.data.size();
  auto find = [&](const std::string& digest) {
    auto script = gateway != nullptr ? gateway->find_script(digest) : nullptr;
    bytes += script ? script->size() : 0;
    return script;
  };
  auto cache = [&](const std::string& script) {
    auto may_be_repeated = what.transaction && op.data.size() >= protocol::strong::large_transaction_bytes;
    if (gateway != nullptr && (may_be_repeated || (op.copy_number() > 0 && op.from != env.self)))
      gateway->cache_script(script);
  };
  return protocol::strong::resolve_digests(what, find, cache) ? std::optional{bytes} : std::nullopt;
}

/// A request that uses locks does not wait, because they may be on the keys that have to be evicted.
bool waits_for_other_partitions(const protocol::strong::waiting_request& request, held_partition& x,
                                const shard_context& context) {
  constexpr std::chrono::seconds wait_max{1}; // The partitions that have to evict may be unavailable.
  return x.partition->settings().budget.is_urgent && !request.uses_locks &&
         context.env().shared->budgets.holds_writes(x.id.bucket) &&
         context.env().own_time() < request.received + wait_max && !read_only(request.command.what);
}

script_limits limits_of_scripts(const node_env& env) {
  auto limits = script_limits::until_cancelled();
  limits.now = [&env] { return env.own_time().time_since_epoch(); };
  return limits;
}

/// Advances `last` to the next key of a map that is not empty, and starts again after the last one.
template <class Map>
auto next_after(const Map& all, vnode_id& last) {
  auto next = all.upper_bound(last);
  next = next != all.end() ? next : all.begin();
  last = next->first;
  return next;
}

} // namespace

replica_answer answer_of(protocol::strong::primary& primary, protocol::strong::answer x, lease_instant now) {
  replica_answer a;
  a.request = x.to.request;
  a.data = std::move(x.reply);
  if (x.refused) {
    // Coordinators of all releases ask again after `late`, until their deadline.
    a.status = x.has_moved ? errc::moved : errc::late;
    a.not_run = !x.has_run && !protocol::planted(protocol::bug::refusal_called_unknown);
    return a;
  }
  a.what = replica_answer::kind::ran;
  a.hot_key = x.hot_key;
  if (primary.leader().let_read(x.to.node, now))
    a.set_read_permit(primary.leader().permit_time(), primary.leader().committed());
  return a;
}

request_scheduler::request_scheduler(shard_context context, held_partitions& held)
    : context_(context), held_(held), scripts_(limits_of_scripts(context.env())), sliced_(context.env()) {
  scripts_.know_client_commands([this](std::string_view name, bool is_called) {
    auto* gateway = context_.env().shared->gateway.load();
    return gateway != nullptr && gateway->is_client_command(name, is_called);
  });
  scripts_.know_node_commands([this](const commands::arguments& args) {
    const auto* gateway = context_.env().shared->gateway.load();
    return gateway != nullptr ? gateway->answer_script(args) : commands::reply::integer(0);
  });
  scripts_.on_log([this](int level, const std::string& text) {
    constexpr int warning = 3; // redis.LOG_WARNING; the others are for who looks closely.
    context_.env().log->log(level >= warning ? spdlog::level::warn : spdlog::level::debug, "a script says: {}",
                            printable(text));
  });
}

protocol::strong::reply request_scheduler::run_script(const protocol::strong::arguments& args,
                                                      protocol::strong::keyspace& keys, std::optional<uint64_t> scope) {
  if (inline_since_ && context_.env().own_time() > *inline_since_ + script_limits{}.inline_time_max)
    throw script_runner::too_long{}; // Earlier scripts of this request have used up the time.
  auto result = scripts_.run(args, keys, inline_since_.has_value(), scope);
  if (sliced_thread::is_cancelled())
    throw sliced_thread::cancelled{};
  return result;
}

bool request_scheduler::may_take_long(const replica_op& op) const {
  return protocol::strong::may_take_long(op.data, [this](const commands::script_call& call, std::string_view script) {
    auto is_digest = call.function == protocol::strong::digest_mark;
    auto* gateway = scripts_.has_slow() && is_digest ? context_.env().shared->gateway.load() : nullptr;
    auto text = gateway != nullptr ? gateway->find_script(std::string{script}) : nullptr;
    return scripts_.is_slow(text ? *text : script);
  });
}

void request_scheduler::handle(size_t source, replica_op& op, const answer_fn& answer) {
  auto now = context_.env().own_time();
  if (op.what == replica_op::kind::run && !resent_.admit(op.request_id(), op.copy_number(), now))
    return context_.refuse(source, op, errc::late, "the request has been sent again", answer);
  auto* x = held_.find(op.vnode());
  if (x != nullptr)
    held_.note_event(*x);
  if (op.what == replica_op::kind::follower_read && x != nullptr)
    return has_time(now) ? follower_read(source, op, *x, answer)
                         : context_.refuse(source, op, errc::behind, "it has no time for this read", answer);
  if (x == nullptr || x->primary() == nullptr) {
    const auto& env = context_.env();
    auto is_damaged = x != nullptr && !env.shared->condition.incidents_of(env.self).damage.empty();
    return context_.refuse(source, op, errc::not_owner,
                           fmt::format("{} {} of partition {}{}", env.name, phrase::not_primary, op.partition,
                                       is_damaged ? ", and has lost keys to damage" : ""),
                           answer);
  }
  protocol::prefetch_whole(*x->primary());
  if (op.what == replica_op::kind::probe)
    return answers_.on_probe(source, op, *x, now, answer);
  if (op.what != replica_op::kind::run)
    return context_.refuse(source, op, errc::unknown_version, "strong buckets know no such operation", answer);
  if (op.settled_below != 0)
    x->primary()->settle(op.request_id().client, op.settled_below);
  auto what = protocol::strong::decode_request(op.data);
  if (!what)
    return context_.refuse(source, op, errc::unknown_version, "the commands do not decode", answer);
  auto bytes = resolve_scripts(*what, op, context_.env());
  if (!bytes)
    return context_.refuse(source, op, errc::behind, "it does not have the script", answer);
  client_command command{{source, op.request, op.from}, op.request_id(), std::move(*what)};
  waiting_.drop(command.id);
  if (auto* paused = sliced_.find(x->id); paused != nullptr && paused->request.command.id == command.id) {
    if (!protocol::strong::internal::begins_with(command.what, protocol::strong::internal::name::outcome)) {
      paused->request.command.from = command.from; // The work that was done for the older copy is kept.
      paused->request.heard = now;
      return answers_.report_progress(paused->request);
    }
    sliced_.cancel(x->id);
    release_deferred(x->id);
  }
  prefetch_keys(context_.objects(), x->id, command.what);
  storage::pending_loads loads;
  if (read_committed(command, *x, now, answer, loads))
    return;
  if (loads.empty())
    return admit({x->id, std::move(command), *bytes, now}, *x, now);
  loads_.push_back({command.id, x->id, std::move(loads)});
  wait({x->id, std::move(command), *bytes, now}, wait_reason::record);
}

void request_scheduler::admit(waiting_request request, held_partition& x, lease_instant now) {
  const auto* paused = is_occupied(x.id) ? sliced_.find(x.id) : nullptr;
  auto is_free = paused == nullptr || protocol::planted(protocol::bug::sliced_request_overtaken);
  if (is_free && !waiting_.has_line(x.id) && has_time(now)) {
    attempt(std::move(request), x, context_.on_lane());
    return run_line(x, context_.on_lane());
  }
  if (x.primary()->may_begin(now) && x.primary()->answer_from_log(request.command))
    return held_.wake(x);
  if (paused != nullptr && paused->script && paused->script->is_busy)
    return answers_.refuse(request, errc::busy, long_scripts::busy_text(paused->script->is_function));
  auto follows_lease = is_free && waiting_.has_line(x.id) && waiting_.first(x.id).reason == wait_reason::lease;
  wait(std::move(request), follows_lease ? wait_reason::lease : wait_reason::sliced_request);
}

void request_scheduler::wait(waiting_request request, wait_reason reason) {
  if (request.arrival == 0 && !waiting_.has_room())
    return answers_.refuse(request, errc::late, "too many requests wait for it");
  waiting_.add(std::move(request), reason);
}

bool request_scheduler::has_time(lease_instant now) {
  constexpr std::chrono::milliseconds turn_max{20};
  auto& began = turn_began();
  began = began.value_or(now);
  return now < *began + turn_max;
}

/// A script that arrives off the lane is known to be slow (may_take_long), and is not tried inline. One that has
/// waited for locks is, because only then can it lead a group.
void request_scheduler::attempt(waiting_request request, held_partition& x, bool on_lane) {
  x.follow_budget(context_.env());
  if (waits_for_other_partitions(request, x, context_)) {
    held_.wake(x); // The next flush starts their evictions.
    return wait(std::move(request), wait_reason::eviction);
  }
  const auto& what = request.command.what;
  auto is_second = is_paused(x.id) && !is_occupied(x.id);
  if (!request.needs_slices && (on_lane || is_second || request.uses_locks || what.together || !has_script(what))) {
    auto reason = try_inline(request, x);
    if (request.needs_slices && what.together) // Its gateway then sends the commands one by one.
      return answers_.answer_with(request, {});
    if (request.needs_slices) // Before its first slice, in case the request silences this node after all.
      answers_.report_progress(request);
    if (reason)
      wait(std::move(request), *reason);
    return;
  }
  if (is_second) {
    x.primary()->home().defer(request.command.id);
    return wait(std::move(request), wait_reason::paused_attempt);
  }
  auto has_room = sliced_.has_room(has_script(what)); // Without room, a script may still end in its first slice.
  on_slice(sliced_.start(std::move(request), [this, &x](const client_command& command) {
    sliced_budget budget{x.store, context_.env()};
    return try_run(command, x, budget);
  }));
  auto* paused = sliced_.find(x.id);
  if (paused == nullptr)
    return;
  paused->request.needs_slices = true;
  if (!paused->request.is_announced)
    answers_.report_progress(paused->request);
  if (!has_room)
    wait(sliced_.cancel(x.id), wait_reason::sliced_request);
}

sliced_requests::outcome request_scheduler::try_inline(waiting_request& request, held_partition& x) {
  constexpr unsigned loads_max = 12; // Each attempt starts from the beginning.
  sliced_requests::outcome reason;
  inline_since_ = context_.env().own_time();
  try {
    inline_budget budget{x.store};
    reason = try_run(request.command, x, budget);
  } catch (const script_runner::too_long&) {
    request.needs_slices = !x.primary()->home().halve_group(request.command.id);
    reason = wait_reason::sliced_request;
  } catch (const strong_store::not_loaded& record) {
    request.needs_slices = ++request.loads == loads_max;
    loads_.push_back({request.command.id, x.id, record.loads});
    reason = wait_reason::record;
  }
  inline_since_.reset();
  return reason;
}

sliced_requests::outcome request_scheduler::try_run(const client_command& command, held_partition& x,
                                                    protocol::strong::request_budget& budget) {
  running_request reported{x.id.bucket, command.what};
  auto now = inline_since_ ? *inline_since_ : context_.env().own_time();
  auto& primary = *x.primary();
  held_.wake(x); // Even a request that is given up may have removed an expired key.
  auto writes = primary.writes();
  library_guard libraries{scripts_};
  auto reason = primary.try_run(command, wall_time_of(context_.env()), now, budget);
  libraries.is_kept = !reason;
  auto changed = !reason && primary.writes() != writes; // Others may have written during a pause.
  if (changed) {
    x.follow_budget(context_.env());
    held_.pace.on_write(command.from.node, now);
    held_.unsealed_units += budget.spent();
  } else if (reason != wait_reason::attempt) {
    held_.pace.on_awaited();
  }
  // Monitoring asks every db for its counts, which must not make the db look used.
  auto only_counts = protocol::strong::internal::begins_with(command.what, protocol::strong::internal::name::counts);
  ran_ += reason || only_counts ? 0 : 1;
  // Idle blocked clients must not attract the primary. They poll for ever, and each move makes them register again.
  if (!reason && !only_counts && (changed || !protocol::strong::decode_wait_order(command.what)))
    held_.origins[x.id.bucket].count(command.from.node, now);
  for (const auto& [id, from] : primary.take_served()) {
    waiting_.drop_served(id, from);
    ++ran_;
    if (changed)
      held_.origins[x.id.bucket].count(from.node, now);
  }
  release_attempts(x);
  held_.wake(x);
  return reason;
}

void request_scheduler::release_deferred(vnode_id partition) {
  if (!is_paused(partition))
    waiting_.for_each([&](const waiting_request& x) {
      if (x.partition == partition)
        waiting_.release(x.command.id, wait_reason::paused_attempt);
    });
}

void request_scheduler::on_slice(std::unique_ptr<running> ended) {
  if (ended && ended->waits_for)
    wait(std::move(ended->request), *ended->waits_for);
}

void request_scheduler::release_attempts(held_partition& x) {
  for (auto id : x.primary()->take_released())
    waiting_.release(id, wait_reason::older_client);
  for (auto id : x.primary()->locks().take_released())
    waiting_.release(id, wait_reason::lock);
  for (auto id : x.primary()->home().take_released())
    waiting_.release(id, wait_reason::attempt);
  for (auto id : x.primary()->take_released_moves())
    waiting_.release(id, wait_reason::move);
}

void request_scheduler::on_transaction(held_partition& x, const protocol::strong::log_message& m) {
  transactions_.receive(x, m);
  run_line(x, true);
}

bool request_scheduler::may_step(const held_partition& x, bool in_turn) const {
  return x.primary() != nullptr && transactions_.can_step(x, in_turn) && !is_occupied(x.id);
}

void request_scheduler::step_transactions(held_partition& x, bool in_turn) {
  while (may_step(x, in_turn) && has_time(context_.env().own_time())) {
    transactions_.step(x, in_turn);
    release_attempts(x);
  }
}

bool request_scheduler::may_run_line(held_partition& x, bool on_lane, lease_instant now) const {
  if (!waiting_.has_line(x.id) || is_occupied(x.id))
    return false;
  const auto& first = waiting_.first(x.id);
  if (first.reason == wait_reason::eviction &&
      (x.primary()->holds_writes() || waits_for_other_partitions(first, x, context_)))
    return false;
  return (!first.needs_slices || is_paused(x.id) || (!on_lane && sliced_.has_room(has_script(first.command.what)))) &&
         x.primary()->may_begin(now);
}

void request_scheduler::run_line(held_partition& x, bool on_lane) {
  step_transactions(x, false);
  while (waiting_.has_line(x.id)) {
    auto now = context_.env().own_time();
    if (!has_time(now) || !may_run_line(x, on_lane, now))
      return;
    auto request = waiting_.take_first(x.id);
    if (now >= request.heard + protocol::strong::waiting_requests::wait_max()) // Its reply may have been forgotten.
      answers_.refuse_overdue(request, now);
    else
      attempt(std::move(request), x, on_lane);
    if (!waiting_.has_line(x.id))
      step_transactions(x, false);
  }
}

bool request_scheduler::has_ready() const {
  if (transactions_.has_large_messages())
    return true;
  if (any_of(held_.busy, [this](const auto* x) { return may_step(*x, true); }))
    return true;
  if (sliced_.empty() && waiting_.all_lines().empty())
    return false;
  auto now = context_.env().own_time();
  auto can_go_on = [&](const auto& x) { return may_resume(*x.second, now) || is_given_up(*x.second, now); };
  auto can_run = [&](const auto& line) { return may_run_line(*held_.find(line.first), false, now); };
  return any_of(sliced_.all(), can_go_on) || any_of(waiting_.all_lines(), can_run);
}

bool request_scheduler::may_resume(const running& x, lease_instant now) const {
  const auto& primary = *held_.find(x.request.partition)->primary();
  return now >= x.next_slice && primary.may_begin(now) && !primary.home().is_suspended();
}

void request_scheduler::go_on() {
  transactions_.send_large_messages();
  turn_began_.reset();
  if (!sliced_.empty()) {
    auto& x = *next_after(sliced_.all(), last_slice_)->second;
    if (auto now = context_.env().own_time(); review(x, now) && may_resume(x, now)) {
      on_slice(sliced_.resume(last_slice_));
      held_.wake(*held_.find(last_slice_)); // It may have asked other partitions.
    }
    release_deferred(last_slice_);
  }
  for (auto* x : std::vector{held_.busy})
    step_transactions(*x, true);
  const auto& lines = waiting_.all_lines();
  for (auto left = lines.size(); left > 0 && !lines.empty() && has_time(context_.env().own_time()); --left)
    run_line(*held_.find(next_after(lines, last_line_)->first), false);
}

/// Requests for which the turn has no time left stay in their lines, for go_on().
void request_scheduler::resume_loaded() {
  std::set<vnode_id> partitions;
  for (; has_loaded(); loads_.pop_front()) {
    waiting_.release(loads_.front().by, wait_reason::record);
    partitions.insert(loads_.front().partition);
  }
  for (auto id : partitions)
    if (waiting_.has_line(id))
      run_line(*held_.find(id), context_.on_lane());
}

std::optional<lease_instant> request_scheduler::poll_due() const {
  if (loads_.empty() && !transactions_.awaits_disk())
    return transactions_.next_group_due();
  return has_loaded() ? lease_instant{} : context_.env().own_time() + std::chrono::microseconds{250};
}

void request_scheduler::cancel_if(const std::function<bool(vnode_id)>& term_ends) {
  constexpr const char* why = "the roles of the partition have just changed";
  for (auto next = sliced_.all().begin(); next != sliced_.all().end();)
    if (auto partition = (next++)->first; term_ends(partition))
      answers_.refuse(sliced_.cancel(partition), errc::late, why);
  for (const auto& x : waiting_.take_if([&](const waiting_request& y) { return term_ends(y.partition); }))
    answers_.refuse(x, errc::late, why);
}

void request_scheduler::on_time(const std::vector<held_partition*>& visited, lease_instant now) {
  const auto& config = context_.env().config;
  resent_.forget(now - primary_timeout(config) - late_after(config));
  for (const auto& x : waiting_.take_overdue(now))
    answers_.refuse_overdue(x, now);
  transactions_.on_time();
  auto has_ended = [this](auto request) { return waiting_.find(request) == nullptr; };
  for (auto* x : visited)
    if (x->primary() != nullptr && !is_occupied(x->id)) {
      x->primary()->locks().remove_waiters_if(has_ended);
      if (x->primary()->home().give_up_if(has_ended))
        held_.wake(*x);
    }
  for (const auto& [id, x] : sliced_.all()) {
    held_.find(id)->primary()->on_long_request(x->request.command.id, x->began, now);
    held_.wake(*held_.find(id));
    if (x->script && x->script->is_busy)
      refuse_behind(*x, now);
  }
  auto can_run_elsewhere = [this](const waiting_request& x) {
    auto& home = *held_.find(x.partition);
    return is_occupied(x.partition) && home.primary()->locks().pause() &&
           is_guest(x.command.what, home.partition->settings());
  };
  if (!sliced_.empty())
    for (const auto& x : waiting_.take_if(can_run_elsewhere))
      answers_.refuse(x, errc::late, "it is busy with a slow script or command");
  if (const auto* script = sliced_.script_in_the_way())
    for (const auto& x : waiting_.take_if([](const auto& y) { return y.needs_slices && has_script(y.command.what); }))
      answers_.refuse(x, errc::busy, long_scripts::busy_text(script->is_function));
  answers_.report_delays(now);
}

void request_scheduler::on_flush(const answer_fn& answer) {
  turn_began().reset();
  answers_.flush(answer);
}

} // namespace crema
