#include "protocol/modes/strong/partition.hpp"

#include "protocol/data/object.hpp"
#include "protocol/modes/strong/awaited_notes.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace crema::protocol::strong {

using kind = log_message::kind;

partition::partition(node_id self, const lease_view& leases, log_store& store, std::string_view saved, bool has_all,
                     const std::vector<dot_range>& logged)
    : self_(self), leases_(leases), store_(store), copy_(store, saved, has_all, logged), loaded_(!saved.empty()) {}

void partition::on_ring(const partition_place& place, monotonic now) {
  if (loaded_ && !term_of_start_) {
    term_of_start_ = place.roles.term;
    others_read_ = now + log_leader::reads_at_most;
  }
  if (place.roles.since != roles_.since && std::exchange(told_extent_, false) && !place.roles.unsure() &&
      place.roles.in_sync == std::set{self_}) // The search has found no longer log than this one.
    copy_.trust();
  roles_ = place.roles;
  holders_ = place.holders;
  preferred_ = place.preferred;
  min_in_sync_ = place.min_in_sync;
  drops_slow_disks_ = place.drops_slow_disks;
  disk_rule_.keep = place.min_in_sync;
  disk_rule_.members_change = place.members_change;
  auto leads = roles_.primary == self_ && roles_.in_sync.count(self_) > 0;
  auto searches = leads && roles_.unsure() && (place.alone || copy_.whole());
  told_extent_ = told_extent_ || searches;
  auto doubted = copy_.doubted() && !planted(bug::crashed_copy_leads);
  if (place.alone && !searches && !copy_.whole() && !doubted)
    copy_.take_as_whole();
  if (!searches)
    search_.reset();
  else if (!search_ || !search_->is_for(roles_, place.holders))
    search_.emplace(roles_, place.holders);
  if (searches || !leads || !copy_.whole() || doubted) {
    leader_.reset();
    if (auto open = std::exchange(comparison_, std::nullopt)) {
      open->found.busy = true;
      open->done(open->found);
    }
    if (damaged_ && roles_.in_sync.count(self_) == 0) {
      copy_.give_up();
      damaged_ = false;
    }
    return forget_clients();
  }
  owed_.reset();
  if (!leader_ || leader_->term() != roles_.term) // Another one was the primary meanwhile.
    begin_to_lead(now);
  leader_->on_ring(roles_, place.owners, now);
  leader_->set_disk_rule(disk_rule_);
  leader_->update(now);
}

/// Whoever waits asks the next primary.
void partition::forget_clients() {
  early_.clear();
  writes_.clear();
  reads_.clear();
  at_once_.clear();
  pages_.reset(roles_.term);
  waits_.reset(roles_.term);
  events_.clear();
  changes_.clear();
  reported_ = copy_.last();
  kept_replies_ = {};
  renewed_ = {};
  collected_.clear();
  missing_.clear();
  replies_.clear();
  written_.reset();
  snapshots_.clear();
}

void partition::begin_to_lead(monotonic now) {
  copy_.set_next_due(0); // A new primary removes at once what the last one left to expire.
  leader_ = std::make_unique<log_leader>(self_, leases_, copy_, store_, now, others_read_, limits_, window_);
  forget_clients();
  has_unknown_changes_ = !roles_.deposed.empty();
  wants_disk_ = true; // To know that all of it is.
  load_replies(now);
}

position partition::next() const {
  auto last = copy_.last();
  return {roles_.term, last.term == roles_.term ? last.index + 1 : 1};
}

bool partition::run(asker from, uint64_t client, uint64_t number, const request& x, wall_time wall, monotonic now,
                    const read_hook& before_read) {
  if (!runs_at_once(now)) {
    if (early_.size() < early_max())
      early_.push_back({from, client, number, x, now});
    else
      at_once_.push_back({from, why_requests_wait(), true});
    return false;
  }
  auto changed = run_request(from, client, number, x, now, wall, now, before_read);
  run_released(wall, now);
  return changed;
}

bool partition::run_request(asker from, uint64_t client, uint64_t number, const request& x, monotonic came,
                            wall_time wall, monotonic now, const read_hook& before_read) {
  if (const auto* again = kept_replies_.find(client, number)) {
    writes_.push_back({again->at, {from, kept_reply(client, *again)}});
    return false;
  }
  if (auto order = decode_wait_order(x))
    return run_wait_order(*order, {from, client, number, x, came}, wall, now, before_read);
  outcome done;
  if (is_awaited(number) && is_inquiry(x)) {
    waits_.drop_parked(client, number);
    return conclude(from, client, number, not_run_reply(), done, wall, now);
  }
  auto result = execute(x, wall, now, before_read, done);
  return conclude(from, client, number, result, done, wall, now);
}

/// Queues the answer to a request that was executed. @returns whether the request has changed something.
bool partition::conclude(asker from, uint64_t client, uint64_t number, const reply& result, outcome& done,
                         wall_time wall, monotonic now) {
  if (!done.refusal.empty()) {
    at_once_.push_back({from, std::move(done.refusal), true});
    return false;
  }
  answer told{from, encode(result)};
  if (!done.changed) {
    reads_.push_back({collected_position(), std::move(told)});
    make_offers(nullptr, wall, now);
    return false;
  }
  ++tally_.changes;
  replies_.push_back({client, number, told.reply});
  kept_replies_.add(replies_.back(), next(), now);
  if (!make_offers(&told, wall, now))
    writes_.push_back({next(), std::move(told)});
  return true;
}

std::string partition::lack_of_copies() const {
  if (roles_.in_sync.size() >= min_in_sync_ || planted(bug::min_in_sync_ignored))
    return {};
  return "too few owners are in sync for a write: " + std::to_string(roles_.in_sync.size()) + ", and min_in_sync is " +
         std::to_string(min_in_sync_);
}

void partition::run_early(wall_time wall, monotonic now) {
  auto overdue = early_.begin();
  for (; overdue != early_.end() && now >= overdue->came + early_kept(); ++overdue)
    at_once_.push_back({overdue->from, why_requests_wait(), true});
  early_.erase(early_.begin(), overdue);
  if (early_.empty() || !may_begin(now))
    return;
  for (auto& x : std::exchange(early_, {}))
    run(x.from, x.client, x.number, x.what, wall, now);
}

bool partition::seal_entry() {
  if (collected_.empty() && !pages_.has_work() && replies_.empty())
    return false;
  log_entry entry;
  entry.at = next();
  entry.states.reserve(collected_.size());
  while (!collected_.empty()) {
    auto change = collected_.extract(collected_.begin());
    const auto& x = change.mapped();
    key_state state{std::move(change.key()), {}};
    if (x.holds)
      state.object = encode_entry(*x.holds, x.time, {entry.at.term, entry.at.index});
    entry.states.push_back(std::move(state));
  }
  pages_.collect(entry);
  tally_.leaks += pages_.take_leaks();
  if (entry.states.empty() && replies_.empty())
    return false;
  entry.replies = std::exchange(replies_, {});
  copy_.append(entry);
  written_ = std::move(entry);
  wants_disk_ = true;
  return true;
}

void partition::on_written(monotonic now, const send_fn& send) {
  if (leader_ && written_)
    leader_->send_entry(std::move(*written_), now, send);
  written_.reset();
}

void partition::on_sync() {
  wants_disk_ = false;
  syncs_ = true;
  if (owed_)
    owed_at_disk_ = std::move(owed_);
  if (leader_)
    leader_->on_sync();
}

void partition::on_disk(monotonic now, const send_fn& send) {
  syncs_ = false;
  if (auto owed = std::exchange(owed_at_disk_, nullptr))
    send(owed->first, owed->second);
  if (leader_) {
    leader_->on_disk();
    leader_->update(now);
  }
}

void partition::on_message(node_id from, const log_message& m, monotonic now, const send_fn& send) {
  if (m.what == kind::compared)
    return on_compared(from, m, send);
  if (m.what == kind::place || m.what == kind::taken || m.what == kind::lost) {
    if (leader_) {
      leader_->on_message(from, m, now, send);
      leader_->update(now);
    }
    return;
  }
  if (m.what == kind::told)
    return search_ ? search_->on_told(from, m) : void();
  if (leader_ || from != roles_.primary) // Somebody who was the primary, and does not know better yet.
    return;
  if (m.what == kind::compare)
    return send(from, answer_comparison(m));
  if (m.what == kind::ask && m.round != roles_.since) // One of the two does not know the newest ring yet.
    return;
  if (m.what == kind::damaged)
    copy_.give_up(); // So what follows is refused.
  log_message answer;
  if (m.what == kind::lead) {
    answer = copy_.place_in(m);
  } else if (m.what == kind::ask) {
    answer = copy_.extent();
    told_extent_ = true;
  } else if (m.what != kind::damaged && (m.what == kind::entries ? copy_.take_entries(m) : copy_.take_states(m))) {
    answer.what = kind::taken;
    answer.at = copy_.last();
  } else {
    answer.what = kind::lost;
  }
  answer.round = m.round;
  if (answer.what == kind::taken && m.what == kind::entries) {
    copy_.trim(m.until);
    drops_replies_upto_ = m.at.value_or(position{});
  }
  owed_ = std::make_unique<std::pair<node_id, log_message>>(from, std::move(answer));
  wants_disk_ = true;
}

bool partition::reads_for(node_id from, const log_message& m) const {
  return m.what == kind::taken ? leader_ && leader_->is_copying_to(from)
                               : m.what != kind::entries && m.what != kind::compared;
}

void partition::on_link(node_id node, bool linked, monotonic now) {
  if (leader_)
    leader_->on_link(node, linked, now);
  if (!linked)
    waits_.on_unlinked(node);
}

void partition::on_time(wall_time wall, monotonic now, const send_fn& send) {
  if (search_)
    search_->on_time(now, send);
  if (!leader_)
    return drop_replies();
  leader_->on_time(now, send);
  if (comparison_ && now >= comparison_->until)
    end_comparison(send);
  leader_->update(now);
  run_early(wall, now);
  trim(now, send);
  snapshots_.on_time(now);
}

std::vector<partition::answer> partition::take_answers(monotonic now) {
  std::vector<answer> result;
  if (!leader_)
    return result;
  auto take = [&](std::vector<waiting>& from) {
    auto x = from.begin();
    for (; x != from.end() && x->at <= leader_->committed(); ++x)
      result.push_back(std::move(x->reply));
    from.erase(from.begin(), x);
    if (from.empty())
      from = std::vector<waiting>{}; // Its memory serves the next partition while it is in the processor's cache.
  };
  take(writes_);
  // Writes that were under way when their backups were dropped are committed, so that reads go on. Their replies are
  // kept, and given to a repetition of the request once enough owners have the entry.
  if (auto why = lack_of_copies(); !why.empty())
    for (auto& x : result)
      x = {x.to, "the write has run, but " + why, true, true};
  for (auto some : {std::exchange(at_once_, {}), waits_.take_answers()})
    std::move(some.begin(), some.end(), std::back_inserter(result));
  auto may_read = (reads_.empty() && (early_.empty() || !serves())) || leader_->may_read(now);
  if (may_read)
    take(reads_);
  tally_.lease_waits += !may_read && !waits_for_lease_ ? 1 : 0;
  waits_for_lease_ = !may_read;
  return result;
}

std::vector<commands::key_event> partition::take_events() {
  std::vector<commands::key_event> committed;
  auto x = events_.begin();
  for (; x != events_.end() && x->first <= leader_->committed(); ++x)
    committed.push_back(std::move(x->second));
  events_.erase(events_.begin(), x);
  return committed;
}

/// For a primary that cannot lead: its copy is doubted, or it was named while it gave up its copy
/// (partition_checks.cpp). Another in-sync owner takes over. If none is left, all owners are asked for the longest log.
std::optional<partition_roles> partition::pass_on(monotonic now) const {
  if (roles_.unsure())
    return std::nullopt;
  auto is_successor = [this](node_id node) { return node != self_ && holders_.count(node) > 0; };
  if (copy_.doubted() && std::none_of(roles_.in_sync.begin(), roles_.in_sync.end(), is_successor)) {
    auto next = roles_;
    next.in_sync = {self_};
    next.deposed.insert(self_);
    return next;
  }
  std::set<node_id> able;
  for (auto node : roles_.in_sync)
    if (leases_.may_count_on(node, now))
      able.insert(node);
  return roles_without_primary(roles_, able);
}

std::optional<partition_roles> partition::proposed_roles(bool leaves, std::optional<node_id> clients_at,
                                                         monotonic now) {
  if (search_)
    return search_->proposed_roles(copy_.extent());
  if (!leader_)
    return roles_.primary == self_ ? pass_on(now) : std::nullopt;
  auto best = clients_at && leader_->is_for(*clients_at) ? *clients_at : preferred_;
  if (roles_.term != term_of_start_ || planted(bug::term_kept)) // A move for speed alone waits for running backups.
    return leader_->proposed_roles(snapshots_.empty() || leaves || damaged_ ? best : self_, leaves || damaged_, now,
                                   drops_slow_disks_ ? min_in_sync_ : SIZE_MAX);
  auto next = roles_;
  next.term = 0;
  return next;
}

} // namespace crema::protocol::strong
