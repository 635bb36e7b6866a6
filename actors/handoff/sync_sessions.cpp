#include "actors/handoff/sync_sessions.hpp"

#include "actors/handoff/held_writes.hpp"
#include "protocol/data/object.hpp"
#include "protocol/sync/page_sizes.hpp"

#include <algorithm>

namespace crema {

struct sync_session {
  vnode_id vnode;
  node_id from{};
  uint64_t requests = 0; // Numbers the requests. An answer to an earlier one is ignored.
  uint64_t pieces = 0;   // Counts the requests for pieces of large pages.
  bool waiting = false;  // `from` has not answered the last request yet.
  bool stuck = false;    // The answer to the last request is overdue (sync_context::page_timeout).
  protocol::page_demand demand;
  size_t asked_bytes = 0;
  std::optional<protocol::copy_window::page> in_flight;
  // Catch-up only:
  protocol::dot_clock asked;       // The clock for which the next page is made.
  std::optional<uint64_t> held_in; // The held_writes::generation() whose pages that clock includes.
  // Refill only:
  protocol::refill_boost boost;
  timestamp began = 0;
  uint64_t epoch = 0; // The ring's epoch at `began`.
  copy_progress copy;
  bool filling = false; // The copy has been begun, and is not whole.
  size_t tries = 0;     // The retries of the present page.
};

void sync_sessions::finish(const session_ptr& s, const std::string& error) {
  leave_window(*s);
  sessions_.erase(s->vnode);
  refilling_.erase(s->vnode);
  resting_.insert(s->vnode);
  if (s->filling)
    ctx_.self->send(ctx_.own_replica_of(s->vnode), fill_abandon{s->vnode});
  if (!error.empty()) {
    ++sessions_failed_;
    ctx_.planner->failed(s->vnode);
    ctx_.env->log->debug("sync of bucket {} partition {} from {} stopped: {}", s->vnode.bucket, s->vnode.partition,
                         ctx_.env->name_of(s->from), error);
  } else {
    ctx_.planner->synced(s->vnode, s->from);
  }
  ctx_.soon([this] { start_sessions(); }); // There is room for the next one.
}

/// A refill in progress retries its page a few times, unless the source is gone or no longer holds the vnode, and so
/// may never answer. Any other session ends, and the next plan starts it again.
void sync_sessions::give_up_or_wait(const session_ptr& s, const std::string& why) {
  const auto* source = ctx_.ring->find(s->from);
  if (!s->filling || s->tries >= fill_tries_max() || source == nullptr ||
      source->state == protocol::member_state::gone || !ctx_.mirror().holds(s->from, s->vnode))
    return finish(s, why);
  leave_window(*s);
  ++s->tries;
  ctx_.after(fill_retry_after, [this, s] { fetch_part(s); });
}

void sync_sessions::no_answer(const session_ptr& s, const std::string& why) {
  ++s->requests; // A late answer is ignored.
  s->waiting = s->stuck = false;
  give_up_or_wait(s, why);
}

/// Probes whether the awaited page or piece was lost. The source answers in order, so if the probe's answer comes
/// first, the page will never come. The probe also keeps the source of a refill from trimming its log.
void sync_sessions::probe(const session_ptr& s) {
  const auto* source = ctx_.replica_of(s->from, s->vnode.partition);
  if (source == nullptr)
    return;
  if (auto from = ctx_.peers.find(s->from); s->stuck && from != ctx_.peers.end())
    from->second.stuck = ctx_.now();
  auto question = fill_request{}.about(ctx_.ring->epoch, s->vnode);
  question.version = ctx_.spoken_with(s->from);
  question.stage = fill_stage::begin;
  auto answered = [this, s, number = s->requests, pieces = s->pieces] {
    if (s->requests == number && s->pieces == pieces && s->waiting)
      no_answer(s, "no answer");
  };
  ctx_.self->request(*source, page_timeout_max, std::move(question))
      .then([answered](const fill_page&) { answered(); },
            [answered](const caf::error& e) {
              if (e != caf::sec::request_timeout)
                answered();
            });
}

/// Marks the session as stuck. A large key can take minutes on a slow link, so the page
/// is awaited until a later probe is answered. Meanwhile the session does not count against the limits of others.
void sync_sessions::mark_stuck(const session_ptr& s) {
  s->stuck = true;
  leave_window(*s);
  probe(s);
  start_sessions();
}

/// Sends one request of a session to the local or the source's replica. Nearly any error ends the session.
template <class Reply, class Request, class Next>
void sync_sessions::step(const session_ptr& s, node_id to, Request request, const Next& next) {
  const auto* target = ctx_.replica_of(to, s->vnode.partition);
  if (target == nullptr)
    return give_up_or_wait(s, ctx_.env->name_of(to) + " is not linked");
  auto number = ++s->requests;
  s->waiting = to == s->from;
  if (s->waiting) {
    ctx_.after(sync_context::page_timeout, [this, s, number] {
      if (s->requests == number && s->waiting)
        mark_stuck(s);
    });
  }
  if constexpr (std::is_base_of_v<vnode_request<Request>, Request>)
    request.version = ctx_.spoken_with(to);
  // The local replica may need long to store a large convergent key, and a new attempt would need as long.
  auto timeout = s->waiting || to == ctx_.env->self ? page_timeout_max : sync_context::page_timeout;
  auto on_error = [this, s, to, number](const caf::error& e) {
    if (s->requests != number)
      return;
    if (errc_of(e) == errc::ok && to == s->from) // Not a refusal: the source timed out, or is stopping.
      return no_answer(s, text_of(e));
    s->waiting = s->stuck = false;
    if (errc_of(e) == errc::behind)
      ctx_.planner->found_behind(s->vnode, s->from);
    if (errc_of(e) == errc::clock_skew)
      ctx_.planner->found_skewed(s->vnode, s->from);
    finish(s, text_of(e));
  };
  auto before_piece = [s, number] {
    ++s->pieces;
    return s->requests == number;
  };
  replica_asker::question q{to, *target, ctx_.spoken_with(to), timeout, on_error, before_piece};
  ctx_.asker->ask<Reply>(std::move(q), std::move(request), [s, next, number](const Reply& reply) {
    if (s->requests != number)
      return;
    s->waiting = s->stuck = false;
    s->tries = 0;
    next(reply);
  });
}

sync_sessions::page_source& sync_sessions::source_of(node_id node) {
  auto& x = sources_[node];
  if (size_t usual = ctx_.env->pages.bytes_max; !x.window)
    x.window = std::make_shared<protocol::copy_window>(usual / 2, usual * 512);
  return x;
}

void sync_sessions::ask_in_turn(const session_ptr& s, size_t usual_bytes, ask_fn ask) {
  s->demand.usual_bytes = usual_bytes;
  source_of(s->from).queued.emplace_back(s, std::move(ask));
  ask_queued(s->from);
}

void sync_sessions::ask_queued(node_id from) {
  auto& source = source_of(from);
  auto& window = *source.window;
  auto now = ctx_.now().time_since_epoch();
  window.set_wall_offset(std::chrono::microseconds{ctx_.env->wall_micros()} - now);
  while (!source.queued.empty() && window.has_room()) {
    auto [s, ask] = std::move(source.queued.front());
    source.queued.pop_front();
    auto& demand = s->demand;
    demand.bytes_max = size_t{16} * ctx_.env->pages.bytes_max;
    demand.bytes_per_s = ctx_.pace();
    demand.sessions =
        static_cast<size_t>(count_if(sessions_, [from](const auto& x) { return x.second->from == from; }));
    s->asked_bytes = std::clamp(s->boost.bytes_min(), page_size(window, demand), 8 * demand.bytes_max);
    s->in_flight.emplace(window, std::max(s->asked_bytes, source.oversize), now);
    ask(static_cast<uint32_t>(s->asked_bytes));
  }
}

void sync_sessions::confirm_page(sync_session& s, size_t bytes) {
  auto& oversize = source_of(s.from).oversize;
  oversize = std::max(bytes > 2 * s.asked_bytes ? bytes : 0, oversize * 3 / 4);
  s.demand.has_more = 2 * bytes >= s.asked_bytes;
  if (s.in_flight)
    s.in_flight->confirm(ctx_.now().time_since_epoch(), bytes);
  leave_window(s);
}

void sync_sessions::leave_window(sync_session& s) {
  s.in_flight.reset();
  if (!source_of(s.from).queued.empty())
    ctx_.soon([this, from = s.from] { ask_queued(from); });
}

/// @param clock travels with each request and answer, so a page should be larger than it.
uint32_t sync_sessions::catch_up_bytes(const sync_session& s, const std::string& clock) {
  uint64_t most = ctx_.env->pages.bytes_max / page_bytes_part;
  const auto* bucket = ctx_.ring->find_bucket(s.vnode.bucket);
  if (bucket == nullptr || bucket->durability == durability::fsync) // One fsync for each page.
    return static_cast<uint32_t>(most);
  if (bucket->has_sessions() && ctx_.budget.has_advance())
    return static_cast<uint32_t>(most);
  auto paced = std::max<uint64_t>(ctx_.pace() / pages_per_s, page_bytes_least);
  return static_cast<uint32_t>(std::min<uint64_t>(most, std::max<uint64_t>(paced, 2 * clock.size())));
}

void sync_sessions::fetch_page(const session_ptr& s, const std::string& clock) {
  auto mine = protocol::dot_clock::decode(clock);
  if (!mine || (s->held_in && s->held_in != ctx_.held->generation()))
    return finish(s, {});
  s->asked = *mine;
  if (ctx_.held->holds(s->vnode, s->from)) {
    s->held_in = ctx_.held->generation();
    s->asked = ctx_.held->rules().with_pages(s->vnode, *mine);
    mine = ctx_.held->rules().with_deltas(s->vnode, s->asked);
  }
  if (!ctx_.mirror().has_news_for(s->from, s->vnode, *mine))
    return finish(s, {});
  ask_in_turn(s, catch_up_bytes(*s, clock), [this, s](uint32_t bytes_max) {
    auto request = page_request{}.about(ctx_.ring->epoch, s->vnode);
    request.clock = s->asked.encode();
    request.bytes_max = bytes_max;
    step<page_message>(s, s->from, std::move(request), [this, s](const page_message& page) { store_page(s, page); });
  });
}

void sync_sessions::store_page(const session_ptr& s, page_message page) {
  auto bytes = page.bytes();
  confirm_page(*s, bytes);
  if (page.keys.empty())
    return finish(s, {}); // The announced writes have arrived meanwhile.
  const auto* source = ctx_.mirror().mirrored(s->from, s->vnode);
  auto stood_in = source != nullptr && source->role == protocol::vnode_role::temporary;
  (stood_in ? bytes_handed_over_ : bytes_caught_up_) += bytes;
  if (s->held_in || ctx_.held->holds(s->vnode, s->from))
    return hold_page(s, std::move(page));
  page.heard = ctx_.now().time_since_epoch().count();
  step<page_applied>(s, ctx_.env->self, std::move(page), [this, s, bytes](const page_applied& applied) {
    if (applied.dots_new == 0)
      return finish(s, {}); // They have come another way meanwhile.
    auto at_once = ctx_.mirror().is_causal(s->vnode) && ctx_.budget.take_advance(bytes); // Clients may be waiting.
    ctx_.pay(at_once ? 0 : bytes, [this, s, clock = applied.clock] { fetch_page(s, clock); });
  });
}

void sync_sessions::hold_page(const session_ptr& s, page_message page) {
  if (s->held_in != ctx_.held->generation())
    return finish(s, {});
  auto bytes = page.bytes();
  ctx_.held->add_page(s->asked, std::move(page));
  ctx_.pay(ctx_.budget.take_advance(bytes) ? 0 : bytes, [this, s] { fetch_page(s, s->asked.encode()); });
}

/// Fetches the page that follows the stored one, or ends the refill if that was the last.
void sync_sessions::after_part(const session_ptr& s, const fill_page& page) {
  if (page.stage != fill_stage::rest || !page.done) {
    s->copy.advance(page);
    return fetch_part(s);
  }
  ++refilled_from_[s->from];
  s->filling = false;
  ++refills_done_;
  ctx_.planner->refilled(s->vnode);
  rounds_.ask_for_reports(); // The vnode now needs fresh reports from its peers to become complete.
  finish(s, {});
}

void sync_sessions::fetch_part(const session_ptr& s) {
  // A copy from before an expulsion carries the tombstones, and takes the room that their collection needs.
  if (ctx_.env->shared->disks.own() != protocol::disk_level::ample && s->epoch < ctx_.ring->last_expulsion())
    return finish(s, "tombstones are collected first");
  ask_in_turn(s, ctx_.env->pages.bytes_max, [this, s](uint32_t bytes_max) {
    auto request = s->copy.next.about(ctx_.ring->epoch, s->vnode);
    request.bytes_max = bytes_max;
    step<fill_page>(s, s->from, std::move(request), [this, s](const fill_page& page) { store_part(s, page); });
  });
}

void sync_sessions::store_part(const session_ptr& s, const fill_page& page) {
  confirm_page(*s, page.bytes());
  if (!s->copy.expects(page))
    return finish(s, "an answer to another question");
  bytes_refilled_ += page.bytes();
  has_repaired_ = has_repaired_ || (!page.keys.empty() && !ctx_.ring->job);
  for (const auto& k : page.keys)
    s->boost.on_object(k.key.size() + k.object.size(),
                       page.stage == fill_stage::rest || protocol::newest_time(k.object) > s->began);
  step<page_applied>(s, ctx_.env->self, page, [this, s, page](const page_applied&) {
    if (s->boost.bytes_min() > 0)
      return after_part(s, page);
    ctx_.pay(page.bytes(), [this, s, page] { after_part(s, page); });
  });
}

void sync_sessions::begin_round() {
  resting_.clear();
  for (const auto& [vnode, s] : sessions_)
    s->boost.on_round(s->asked_bytes, source_of(s->from).window->is_congested());
}

/// True if a new session with this source must wait, because one is stuck. For a while afterwards the source gets one
/// session at a time, as each page delays the others.
bool sync_sessions::is_busy(node_id from) const {
  auto peer = ctx_.peers.find(from);
  auto was_stuck = peer != ctx_.peers.end() && peer->second.stuck && ctx_.now() < *peer->second.stuck + stuck_memory;
  return any_of(sessions_, [&](const auto& x) { return x.second->from == from && (was_stuck || x.second->stuck); });
}

/// Null: the vnode has a session, had one since the last round, or is taking the writes that were held back.
sync_sessions::session_ptr sync_sessions::open_session(vnode_id vnode, node_id from) {
  if (resting_.contains(vnode) || sessions_.contains(vnode) || ctx_.held->is_applying(vnode))
    return nullptr;
  auto s = std::make_shared<sync_session>();
  s->vnode = vnode;
  s->from = from;
  sessions_.emplace(vnode, s);
  return s;
}

void sync_sessions::start_catch_up(const protocol::catch_up_task& task) {
  auto s = open_session(task.vnode, task.from);
  if (!s)
    return;
  ++catch_ups_;
  step<clock_reply>(s, ctx_.env->self, clock_request{}.about(ctx_.ring->epoch, task.vnode),
                    [this, s](const clock_reply& mine) { fetch_page(s, mine.clock); });
}

void sync_sessions::start_refill(const protocol::refill_task& task) {
  const auto* source = ctx_.mirror().mirrored(task.from, task.vnode);
  auto s = source != nullptr ? open_session(task.vnode, task.from) : nullptr;
  if (!s)
    return;
  ++refills_;
  s->began = from_micros(ctx_.env->wall_micros());
  s->epoch = ctx_.ring->epoch;
  refilling_.insert(task.vnode);
  s->filling = task.behind; // On a failure, only an optional copy is abandoned. A needed one is resumed later.
  step<fill_begun>(s, ctx_.env->self, fill_begin{task}, [this, s](const fill_begun& begun) {
    s->filling = begun.progress.has_value();
    if (!s->filling)
      return finish(s, {});
    s->copy = *begun.progress;
    s->from = s->copy.from;
    fetch_part(s);
  });
}

bool sync_sessions::has_stuck_page() const {
  return any_of(sessions_, [](const auto& x) { return x.second->stuck; });
}

void sync_sessions::probe_stuck() {
  for (const auto& [vnode, s] : sessions_)
    if (s->stuck)
      probe(s);
  for (const auto& [node, source] : sources_)
    for (const auto& [s, ask] : source.queued)
      if (s->filling) // Its source must keep the log.
        probe(s);
}

void sync_sessions::stop_waiting_for(node_id peer) {
  auto forget = [peer](auto& due) { std::erase_if(due, [peer](const auto& t) { return t.from == peer; }); };
  forget(refills_due_);
  forget(catch_ups_due_);
  auto running = sessions_; // A copy, because a session that ends is erased from sessions_.
  for (const auto& [vnode, s] : running)
    if (s->waiting && s->from == peer)
      no_answer(s, "the connection was lost");
}

void sync_sessions::tell_refills() {
  auto ended = std::exchange(refills_seen_, refills_done_) != refills_done_;
  if (ended || !refilling_.empty() || !refills_due_.empty())
    return;
  for (const auto& [from, count] : std::exchange(refilled_from_, {}))
    if (has_repaired_)
      ctx_.env->record({protocol::event_kind::repair,
                        fmt::format("{} vnodes were refilled from {}", count, ctx_.env->name_of(from))});
    else
      ctx_.env->log->info("{} vnodes were copied from {}", count, ctx_.env->name_of(from));
  has_repaired_ = false;
}

void sync_sessions::start_sessions() {
  auto moving = [this](bool only_refills) {
    return static_cast<size_t>(count_if(
        sessions_, [&](const auto& x) { return !x.second->stuck && (!only_refills || refilling_.contains(x.first)); }));
  };
  size_t factor = 1;
  for (const auto& [vnode, s] : sessions_)
    factor = std::max(factor, distance_factor(*source_of(s->from).window));
  auto has_room = [&] { return moving(false) < factor * sessions_max; };
  auto start_due = [this](auto& due, auto may_start, auto start) {
    while (may_start()) {
      auto first = std::find_if(due.begin(), due.end(), [&](const auto& t) { return !is_busy(t.from); });
      if (first == due.end())
        return;
      auto task = std::move(*first);
      due.erase(first);
      (this->*start)(task);
    }
  };
  start_due(
      refills_due_, [&] { return moving(true) < factor * refills_max() && has_room(); }, &sync_sessions::start_refill);
  start_due(catch_ups_due_, has_room, &sync_sessions::start_catch_up);
}

void sync_sessions::start(const std::vector<protocol::refill_task>& refills,
                          const std::vector<protocol::catch_up_task>& catch_ups) {
  refills_due_.assign(refills.begin(), refills.end());
  catch_ups_due_.assign(catch_ups.begin(), catch_ups.end());
  start_sessions();
}

void sync_sessions::log_progress() const {
  ctx_.env->log->info("{} vnodes are not complete yet; {} are being copied; {} have been since the start, {} MB",
                      incomplete_vnodes(ctx_.mirror()), refilling_.size(), refills_done_, bytes_refilled_ >> 20);
}

void sync_sessions::count(std::map<std::string, uint64_t>& counters) const {
  counters.insert({{"catch_ups", catch_ups_},
                   {"refills", refills_},
                   {"bytes_caught_up", bytes_caught_up_},
                   {"bytes_handed_over", bytes_handed_over_},
                   {"bytes_refilled", bytes_refilled_},
                   {"syncs_failed", sessions_failed_},
                   {"syncs_running", sessions_.size()}});
}

} // namespace crema
