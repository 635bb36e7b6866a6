#include "actors/modes/strong/request_scheduler.hpp"

#include "actors/crash_report.hpp"
#include "base/error_words.hpp"
#include "actors/modes/strong/request_budgets.hpp"
#include "base/prefetch.hpp"
#include "storage/cached_store.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

using protocol::strong::asker;

namespace {

constexpr const char* busy_with_slow = "it is busy with a slow script or command";

/// A read that would take long is left to the primary's ordinary path.
template <class Read>
std::optional<protocol::strong::reply> unless_long(const Read& read) {
  try {
    return read();
  } catch (const script_runner::too_long&) {
    return std::nullopt;
  } catch (const strong_store::not_loaded&) {
    return std::nullopt;
  }
}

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

} // namespace

replica_answer answer_of(protocol::strong::primary& primary, protocol::strong::answer x, protocol::monotonic now) {
  replica_answer a;
  a.request = x.to.request;
  a.data = std::move(x.reply);
  if (x.refused) {
    a.status = errc::late; // Coordinators of all releases ask again after this one, until their deadline.
    a.not_run = !x.has_run && !protocol::planted(protocol::bug::refusal_called_unknown);
    return a;
  }
  a.what = replica_answer::kind::ran;
  if (primary.leader().let_read(x.to.node, now))
    a.set_read_permit(primary.leader().permit_time(), primary.leader().committed());
  return a;
}

request_scheduler::request_scheduler(shard_context context, held_partitions& held) : context_(context), held_(held) {
  scripts_.know_client_commands([this](std::string_view name, bool is_called) {
    auto* gateway = context_.env().gateway->load();
    return gateway != nullptr && gateway->is_client_command(name, is_called);
  });
  scripts_.know_channels([this](const commands::arguments& args) {
    const auto* gateway = context_.env().gateway->load();
    return gateway != nullptr ? gateway->count_subscribers(args) : commands::reply::integer(0);
  });
  scripts_.on_log([this](int level, const std::string& text) {
    constexpr int warning = 3; // redis.LOG_WARNING; the others are for who looks closely.
    context_.env().log->log(level >= warning ? spdlog::level::warn : spdlog::level::debug, "a script says: {}",
                            printable(text));
  });
}

protocol::strong::reply request_scheduler::run_script(const protocol::strong::arguments& args,
                                                      protocol::strong::keyspace& keys) {
  if (inline_since_ && context_.env().own_time() > *inline_since_ + script_limits{}.in_passing_max)
    throw script_runner::too_long{}; // Earlier scripts of this request have used up the time.
  auto result = scripts_.run(args, keys, inline_since_.has_value());
  if (sliced_thread::is_cancelled())
    throw sliced_thread::cancelled{};
  return result;
}

void request_scheduler::handle(size_t source, replica_op& op, const answer_fn& answer) {
  auto now = context_.env().own_time();
  if (op.what == replica_op::kind::run && !resent_.admit(op.request_id(), op.copy_number(), now))
    return context_.refuse(source, op, errc::late, "the request has been sent again", answer);
  if (op.what == replica_op::kind::run)
    forget_copies_of(op);
  serve({{source, std::move(op), now}, 0, {}}, context_.on_lane(), answer);
}

void request_scheduler::serve(pending request, bool on_lane, const answer_fn& answer) {
  auto source = request.source;
  auto& op = request.op;
  auto* found = held_.find(op.vnode());
  if (op.what == replica_op::kind::follower_read && found != nullptr)
    return follower_read(source, op, *found, answer);
  if (found == nullptr || found->primary() == nullptr)
    return context_.refuse(source, op, errc::not_owner,
                           fmt::format("{} {} of partition {}", context_.env().name, phrase::not_primary, op.partition),
                           answer);
  protocol::prefetch_whole(found->primary()->leader());
  if (op.what != replica_op::kind::run)
    return context_.refuse(source, op, errc::unknown_version, "strong buckets know no such operation", answer);
  if (op.settled_below != 0)
    found->primary()->settle(op.request_id().client, op.settled_below);
  auto what = protocol::strong::decode_request(op.data);
  if (!what)
    return context_.refuse(source, op, errc::unknown_version, "the commands do not decode", answer);
  prefetch_keys(context_.objects(), op.vnode(), *what);
  if (read_committed(source, op, *what, *found, answer))
    return;
  if (sliced_.has(op.vnode()) || (!sliced_.may_start() && !on_lane && has_script(*what)))
    return sliced_.wait({source, std::move(op), request.came});
  run(std::move(request), std::move(*what), *found, on_lane, answer);
}

/// A request that takes long leaves the lane and then runs in slices.
void request_scheduler::run(pending request, protocol::strong::request what, held_partition& x, bool on_lane,
                            const answer_fn& answer) {
  auto now = context_.env().own_time();
  auto source = request.source;
  auto& op = request.op;
  auto scripted = has_script(what);
  // A request that the partition keeps for later runs in a flush, where nothing may take long.
  if (scripted && !x.primary()->runs_at_once(now))
    return context_.refuse(source, op, errc::late, x.primary()->why_requests_wait(), answer);
  if ((!scripted || on_lane || what.together) && run_inline(request, what, x))
    return;
  asker from{source, op.request, op.from};
  if (what.together) // One by one: each has a deadline and a moment of its own then.
    return answer(source, answer_of(*x.primary(), {from, protocol::strong::encode(protocol::strong::reply{})}, now));
  if (on_lane)
    return context_.defer(source, std::move(op));
  if (!sliced_.may_start())
    return sliced_.wait({source, std::move(op), request.came});
  auto job = [this, from, client = op.request_id().client, number = op.request_id().number, what = std::move(what), &x,
              now] {
    sliced_budget budget{x.store};
    carry_out(from, client, number, what, x, now, budget);
  };
  sliced_.start({source, std::move(op), now}, std::move(job));
}

bool request_scheduler::run_inline(pending& request, const protocol::strong::request& what, held_partition& x) {
  constexpr unsigned loads_max = 12; // Each attempt starts from the beginning.
  if (request.loads == loads_max)
    return false;
  const auto& op = request.op;
  auto is_done = true;
  inline_budget budget{x.store};
  inline_since_ = context_.env().own_time();
  try {
    carry_out({request.source, op.request, op.from}, op.request_id().client, op.request_id().number, what, x,
              *inline_since_, budget);
  } catch (const script_runner::too_long&) {
    is_done = false;
  } catch (const strong_store::not_loaded& record) {
    ++request.loads;
    request.loading = record.loading;
    cold_.push_back(std::move(request));
  }
  inline_since_.reset();
  return is_done;
}

void request_scheduler::carry_out(asker from, uint64_t client, uint64_t number, const protocol::strong::request& what,
                                  held_partition& x, protocol::monotonic now,
                                  protocol::strong::request_budget& budget) {
  running_request running{x.id.bucket, what};
  held_.wake(x); // Even a request that is given up may have removed an expired key.
  auto changed = x.primary()->run(from, client, number, what, wall_time_of(context_.env()), now, budget);
  if (changed)
    held_.pace.on_write();
  ++ran_;
  // Idle blocked clients must not attract the primary. They poll for ever, and each move makes them register again.
  if (changed || !protocol::strong::decode_wait_order(what))
    held_.origins[x.id.bucket].count(from.node, now);
  held_.wake(x);
}

/// A request ends only in a slice in which it could also begin, so it is as if all of it happened then.
void request_scheduler::go_on(const answer_fn& answer) {
  auto now = context_.env().own_time();
  run_loaded(now, answer);
  if (sliced_.empty())
    return;
  auto& x = *held_.all.at(sliced_.next_turn());
  if (sliced_.is_paused(x.id))
    return x.primary()->runs_at_once(now) ? sliced_.resume(x.id) : cancel(x.id, x.primary()->why_requests_wait());
  while (context_.env().own_time() < now + sliced_thread::slice) {
    auto next = sliced_.take(x.id);
    if (!next)
      return;
    if (now >=
        next->came + protocol::strong::primary::early_kept()) { // Its reply might be forgotten before it is asked for.
      cancelled_.emplace_back(std::move(*next), busy_with_slow);
      continue;
    }
    auto what = protocol::strong::decode_request(next->op.data).value();
    forget_copies_of(next->op);
    run({std::move(*next), 0, {}}, std::move(what), x, false, answer);
  }
}

void request_scheduler::run_loaded(protocol::monotonic now, const answer_fn& answer) {
  auto waiting = std::find_if(cold_.begin(), cold_.end(), [](const pending& x) { return !x.is_loaded(); });
  std::vector<pending> loaded{std::make_move_iterator(cold_.begin()), std::make_move_iterator(waiting)};
  cold_.erase(cold_.begin(), waiting);
  for (auto& x : loaded) {
    if (now < x.came + protocol::strong::primary::early_kept())
      serve(std::move(x), false, answer);
    else
      context_.refuse(x.source, x.op, errc::late, "its disk is slow", answer);
  }
}

/// Records are loaded in the order of the requests.
bool request_scheduler::has_loaded() const { return !cold_.empty() && cold_.front().is_loaded(); }

/// An earlier copy of a request must not run after a later one.
void request_scheduler::forget_copies_of(const replica_op& op) {
  auto is_copy = [&op](const pending& x) { return x.op.request_id() == op.request_id(); };
  cold_.erase(std::remove_if(cold_.begin(), cold_.end(), is_copy), cold_.end());
}

std::optional<protocol::monotonic> request_scheduler::poll_due() const {
  if (cold_.empty())
    return std::nullopt;
  return has_loaded() ? protocol::monotonic{} : context_.env().own_time() + std::chrono::microseconds{250};
}

void request_scheduler::on_time(protocol::monotonic now) {
  const auto& config = context_.env().config;
  resent_.forget(now - primary_timeout(config) - late_after(config));
  for (auto& x : sliced_.take_older(now - protocol::strong::primary::early_kept()))
    cancelled_.emplace_back(std::move(x), busy_with_slow);
  auto is_overdue = [now](const pending& x) { return now >= x.came + protocol::strong::primary::early_kept(); };
  auto overdue = std::stable_partition(cold_.begin(), cold_.end(), std::not_fn(is_overdue));
  for (auto x = overdue; x != cold_.end(); ++x)
    cancelled_.emplace_back(std::move(*x), "its disk is slow");
  cold_.erase(overdue, cold_.end());
}

void request_scheduler::refuse_cancelled(const answer_fn& answer) {
  for (const auto& [x, why] : std::exchange(cancelled_, {}))
    context_.refuse(x.source, x.op, errc::late, why, answer);
}

void request_scheduler::cancel(vnode_id id, const char* why) {
  if (!sliced_.has(id))
    return;
  for (auto& x : sliced_.cancel(id))
    cancelled_.emplace_back(std::move(x), why);
}

bool request_scheduler::answer_at_once(size_t source, const replica_op& op, const answer_fn& answer) {
  auto* found = held_.find(op.vnode());
  if (found == nullptr || found->primary() == nullptr || op.what != replica_op::kind::run)
    return false;
  auto request = protocol::strong::decode_request(op.data);
  return request && read_committed(source, op, *request, *found, answer);
}

bool request_scheduler::read_committed(size_t source, const replica_op& op, const protocol::strong::request& what,
                                       held_partition& x, const answer_fn& answer) {
  if (!read_only(what)) // Writes are spared two looks at clocks.
    return false;
  auto now = context_.env().own_time();
  inline_budget budget{x.store};
  auto reply =
      unless_long([&] { return x.primary()->read_committed(what, wall_time_of(context_.env()), now, budget); });
  if (!reply || x.store.has_failed())
    return false;
  ++ran_;
  held_.origins[op.bucket].count(op.from, now);
  answer(source, answer_of(*x.primary(), {{source, op.request, op.from}, protocol::strong::encode(*reply)}, now));
  return true;
}

void request_scheduler::follower_read(size_t source, const replica_op& op, held_partition& x, const answer_fn& answer) {
  auto request = protocol::strong::decode_request(op.data);
  inline_budget budget{x.store};
  auto reply = unless_long([&] {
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
