#include "protocol/modes/strong/partition.hpp"

#include "protocol/modes/strong/expiry/expiry_sweep.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

using kind = log_message::kind;

partition::partition(node_id self, const lease_view& leases, log_store& store, std::string_view saved, bool has_all,
                     const std::vector<dot_range>& logged)
    : parts_{self, leases, store, {store, saved, has_all, logged}}, loaded_(!saved.empty()) {}

void partition::on_ring(const partition_place& place, lease_instant now) {
  auto self = parts_.self;
  auto& own = parts_.copy;
  if (loaded_ && !term_of_start_) {
    term_of_start_ = place.roles.term;
    others_read_ = now + log_leader::reads_at_most;
  }
  if (place.roles.since != roles().since && std::exchange(told_extent_, false) && !place.roles.unsure() &&
      place.roles.in_sync == std::set{self}) // The search has found no longer log than this one.
    own.trust();
  auto was_endorsed = is_endorsed_;
  if (place.roles.term != roles().term) {
    is_endorsed_ = false;
    audit_ = {};
    own.forget_shortfall();
  }
  if (checks_ && place.roles.in_sync != roles().in_sync)
    checks_->interrupt();
  parts_.place = place;
  auto leads = roles().primary == self && roles().in_sync.contains(self);
  if (!leads || !place.sharding)
    copy_source_.reset();
  else if (copy_source_ && copy_source_->target() == place.sharding->target)
    copy_source_->on_ring(*place.sharding, now);
  else
    copy_source_ = std::make_unique<copy_source>(parts_, *place.sharding, now);
  auto searches = leads && roles().unsure() && (place.alone || own.has_whole_log());
  told_extent_ = told_extent_ || searches;
  auto doubted = own.doubted() && !planted(bug::crashed_copy_leads);
  if (place.alone && !searches && !own.has_whole_log() && !doubted)
    own.take_as_whole();
  if (!leads || !own.has_whole_log() || own.whole())
    fetch_.reset();
  else if (!fetch_)
    fetch_.emplace(parts_, now);
  if (!searches)
    search_.reset();
  else if (!search_ || !search_->is_for(roles(), place.holders))
    search_.emplace(roles(), place.holders);
  auto has_bad_term = roles().term == 0 || roles().term < own.last().term; // Its entries could not extend the log.
  if (searches || !leads || !own.whole() || doubted || has_bad_term)
    return step_down();
  owed_.reset();
  if (!primary_ || primary_->leader().term() != roles().term) { // Another node may have led meanwhile.
    own.deadlines().look_at_ms = 0; // A new primary removes at once what the last one left to expire.
    end_term();
    primary_ = std::make_unique<primary>(parts_, has_inherited_term(), others_read_, now);
    checks_ = std::make_unique<primary_checks>(parts_, *primary_, was_endorsed);
    wants_disk_ = true; // The primary has to know that its whole log is on disk.
  }
  auto& leader = primary_->leader();
  leader.on_ring(roles(), place.owners, now);
  leader.set_disk_rule(parts_.disks());
  leader.update(now);
  follow_sharding(now);
}

void partition::keep_changes(const change_limits& limits, lease_instant now) {
  parts_.settings.changes = limits.is_on() ? limits : change_limits{};
  parts_.copy.set_kept_for_feed(limits.is_on());
  auto end = primary_ ? primary_->leader().committed() : copy().last(); // No consumer can read an entry before that.
  auto noted = parts_.ends.empty() ? parts_.ends.expired() : parts_.ends.newest();
  if (limits.is_on() && parts_.ends.is_due(now, limits.time) && noted < end)
    parts_.ends.note(now, end);
  parts_.ends.age(now, limits.time);
}

void partition::follow_sharding(lease_instant now) {
  if (!primary_)
    return;
  if (copy_source_)
    copy_source_->advance(primary_->facts_for_copy(), now);
  parts_.is_held = copy_source_ && copy_source_->holds_requests();
  parts_.holds_moves = copy_source_ && copy_source_->holds_moves();
  primary_->leader().withhold_permits(copy_source_ ? copy_source_->withholds_permits()
                                                   : stage() == bucket_stage::retired);
}

void partition::end_term() {
  if (auto checks = std::move(checks_))
    checks->interrupt();
  primary_.reset();
}

void partition::step_down() {
  end_term();
  if (parts_.is_damaged && !roles().in_sync.contains(parts_.self)) {
    parts_.copy.give_up();
    parts_.is_damaged = false;
  }
}

std::optional<reply> partition::follower_read(const request& x, position committed, wall_time wall,
                                              request_budget& budget) {
  if (primary_ || !copy().is_readable_at(committed) || !read_only(x))
    return std::nullopt;
  return read_at(parts_, x, committed, wall, budget);
}

std::optional<stamped_reply> partition::round_read(const request& x, std::optional<position> permit, wall_time wall,
                                                   lease_instant now, request_budget& budget) {
  if (!read_only(x))
    return std::nullopt;
  if (primary_ && (planted(bug::round_without_lease) ? primary_->serves() : primary_->may_begin(now)))
    return read_stamped(parts_, x, primary_->leader().committed(), parts_.expiry_time(wall), 1, budget,
                        primary_->versions());
  if (!primary_ && permit && (copy().is_readable_at(*permit) || planted(bug::round_reads_partial_copy)))
    return read_stamped(parts_, x, *permit, wall, wall_time::clocks_apart_ms, budget);
  return std::nullopt;
}

bool partition::seal_entry() {
  auto sealed = primary_ && primary_->seal_entry(copy_source_.get());
  wants_disk_ = wants_disk_ || sealed;
  if (sealed)
    forget_uses_if_empty();
  return sealed;
}

shared_uses& partition::uses() {
  parts_.size_use_table();
  return parts_.uses;
}

/// The keys that are written after a flush have no history.
void partition::forget_uses_if_empty() {
  if (const auto& logged = copy().counts(); logged && logged->keys == 0)
    parts_.uses.clear();
}

void partition::on_written(lease_instant now, const send_fn& send) {
  parts_.copy.on_written();
  if (primary_)
    primary_->on_written(now, send);
}

void partition::on_sync() {
  wants_disk_ = false;
  syncs_ = true;
  parts_.copy.transactions().on_sync();
  if (owed_)
    owed_at_disk_ = std::move(owed_);
  if (primary_)
    primary_->leader().on_sync();
}

void partition::on_disk(lease_instant now, const send_fn& send) {
  syncs_ = false;
  parts_.copy.transactions().on_disk();
  if (auto owed = std::exchange(owed_at_disk_, nullptr)) {
    parts_.uses.send_events(parts_.self, parts_.place.owners, send); // A small cache can turn over between two ticks.
    send(owed->first, owed->second);
  }
  if (primary_) {
    primary_->leader().on_disk();
    primary_->leader().update(now);
  }
}

void partition::on_message(node_id from, const log_message& m, lease_instant now, const send_fn& send) {
  if (m.what == kind::uses) {
    uses().on_message(m);
  } else if (m.what == kind::compared) {
    if (checks_)
      checks_->on_answer(from, m, now, send);
  } else if (m.what == kind::place || m.what == kind::taken || m.what == kind::lost) {
    if (primary_) {
      if (m.what == kind::place && parts_.records_uses())
        parts_.uses.copy_to(from);
      primary_->leader().on_message(from, m, now, send);
      primary_->leader().update(now);
      if (m.what == kind::place)
        checks_->advance(now, send);
    }
  } else if (m.what == kind::fetch) {
    if (!parts_.is_damaged)
      send(from, give_lost_records(copy(), parts_.store, m, parts_.settings.limits.page_bytes));
  } else if (m.what == kind::pool) {
    send(from, record_pool::answer(parts_.store, m, parts_.settings.limits.page_bytes));
  } else if (m.what == kind::fetched || m.what == kind::pooled) {
    if (fetch_ && fetch_->on_answer(from, m, now, send))
      wants_disk_ = true;
  } else if (m.what == kind::told) {
    if (search_)
      search_->on_told(from, m);
  } else if (!primary_ && from == roles().primary) { // A former primary may not know yet that it was replaced.
    follow(from, m, send);
  }
}

void partition::follow(node_id from, const log_message& m, const send_fn& send) {
  auto& own = parts_.copy;
  if (m.what == kind::compare && replica_audit::is_endorsement(m)) {
    is_endorsed_ = true;
    return;
  }
  if (m.what == kind::compare)
    return send(from, m.range ? replica_comparison::answer(own, m) : audit_.answer(parts_, m));
  if (m.what == kind::ask && m.round != roles().since) // One of the two does not know the newest ring yet.
    return;
  if (m.what == kind::states && own.is_counting()) // The primary begins the catch-up again after a while.
    return;
  if (m.what == kind::damaged)
    own.give_up(); // So what follows is refused.
  auto was_short = own.is_short();
  log_message answer;
  if (m.what == kind::lead) {
    answer = own.place_in(m);
  } else if (m.what == kind::ask) {
    answer = own.extent();
    told_extent_ = true;
  } else if (m.what != kind::damaged && (m.what == kind::entries ? own.take_entries(m) : own.take_states(m))) {
    answer.what = kind::taken;
    answer.at = own.last();
    answer.page = own.last_page(m.round);
  } else {
    answer.what = kind::lost;
  }
  answer.round = m.round;
  if (own.is_short() && !was_short)
    parts_.tally.damage = "the copy from the primary holds less than its log counts, and is refused";
  if (answer.what == kind::taken && m.what == kind::entries) {
    own.trim(m.until);
    forget_uses_if_empty();
    parts_.unasked_upto = m.at.value_or(position{});
  }
  owed_ = std::make_unique<std::pair<node_id, log_message>>(from, std::move(answer));
  wants_disk_ = true;
}

bool partition::reads_for(const log_message& m) {
  return m.what != kind::entries && m.what != kind::taken && m.what != kind::compared && m.what != kind::uses;
}

void partition::on_link(node_id node, bool linked, lease_instant now) {
  if (primary_)
    primary_->on_link(node, linked, now);
  if (fetch_)
    fetch_->on_link(node);
}

void partition::on_time(lease_instant now, const send_fn& send) {
  constexpr tunable<size_t> rows_of_bucket{512, 1, 8}, rows_of_partition{4, 1, 3};
  parts_.uses.send_events(parts_.self, parts_.place.owners, send);
  parts_.uses.send_rows(parts_.settings.is_whole_bucket() ? rows_of_bucket() : rows_of_partition(), send);
  parts_.copy.removals().on_time(now);
  if (search_)
    search_->on_time(now, send);
  if (fetch_)
    fetch_->on_time(now, send);
  if (!primary_)
    return parts_.drop_replies();
  primary_->leader().on_time(now, send);
  checks_->advance(now, send);
  primary_->on_time(now, send);
}

bool partition::needs_ticks() const {
  auto evicts = parts_.settings.budget.bytes != 0 && counts().value_or(partition_counts{}).keys > 0;
  if (evicts || stage() != bucket_stage::serving || copy_source_ || roles().in_sync != parts_.place.owners)
    return true;
  if (!primary_)
    return roles().primary == parts_.self;
  return !primary_->serves() || parts_.has_unlogged_repair || primary_->has_waiters() || !primary_->locks().empty() ||
         !primary_->home().empty();
}

/// A tick may visit all partitions of a shard, so it leaves most expired fields to the chores.
void partition::clean(wall_time wall) {
  constexpr tunable<size_t> fields_max{20, 1, 2};
  if (parts_.settings.budget.cutoff)
    parts_.uses.table().age(wall.ms);
  if (!parts_.records_uses()) {
    constexpr size_t sharded_share = 32;
    parts_.uses.allow_samples(parts_.settings.is_whole_bucket() ? 1 : sharded_share);
    if (!primary_ || parts_.uses.unrecorded_until_ms == 0) // Only a primary knows when the partition is idle.
      parts_.uses.unrecorded_until_ms = wall.ms;
  }
  if (primary_)
    primary_->free_garbage();
  if (!has_chores())
    do_chores(wall, parts_.step_records(), fields_max());
  if (auto& queue = parts_.copy.deadlines(); wall.ms < queue.look_at_ms) // The sweep has caught up.
    queue.added = 0;
  count_due_entries(parts_);
}

/// A step covers twice the deadlines that were set since the last one, so that writers cannot outrun the sweep.
void partition::do_chores(wall_time wall) {
  constexpr size_t earned_max = 200'000;
  constexpr tunable<size_t> fields_max{1000, 1, 4};
  if (checks_salvage())
    check_salvage();
  if (copy().is_counting())
    parts_.copy.count_some(parts_.step_records());
  auto earned = std::min(2 * std::exchange(parts_.copy.deadlines().added, 0), earned_max);
  do_chores(wall, parts_.step_records() + earned, fields_max() + earned);
  if (wants_pruning(parts_))
    prune_due_entries(parts_, wall.ms, parts_.step_records() + earned);
  checks_ ? checks_->do_chores() : audit_.step();
  if (fetch_ && fetch_->do_chores())
    wants_disk_ = true;
}

/// A salvage keeps the records in doubt, so the operator must learn which collections it has left broken.
void partition::check_salvage() {
  if (!salvage_check_)
    salvage_check_ = std::make_unique<collection_check>(parts_.store, all_points(page_tag));
  salvage_check_->step(parts_.step_records());
  if (auto finding = salvage_check_->is_done() ? salvage_check_->finding() : ""; !finding.empty())
    parts_.tally.damage = "after the salvage, " + finding + ". Delete or restore them";
}

void partition::do_chores(wall_time wall, size_t expired_max, size_t fields_max) {
  if (primary_)
    primary_->do_chores(wall, expired_max, fields_max);
  else
    has_due_entries_ = sweep_expired(parts_, nullptr, wall, expired_max, 0, true);
}

std::optional<partition_counts> partition::counts() const {
  if (primary_)
    return primary_->open().counts().total();
  if (!copy().whole())
    return std::nullopt;
  return copy().last() == position{} ? partition_counts{} : copy().counts();
}

void partition::compare(const std::string& after, lease_instant now, const send_fn& send, const compared_fn& done) {
  if (checks_)
    return checks_->compare(after, now, send, done);
  comparison found;
  found.busy = true;
  done(found);
}

/// For a primary that cannot lead, because its copy is doubted or damaged. Another in-sync owner takes over. If none is
/// left, all owners are asked for the longest log. A primary that has fetched its lost records begins a new term.
std::optional<partition_roles> partition::pass_on(lease_instant now) const {
  if (roles().unsure())
    return std::nullopt;
  auto self = parts_.self;
  auto is_successor = [this](node_id node) { return parts_.is_successor(node); };
  if (copy().doubted() && std::none_of(roles().in_sync.begin(), roles().in_sync.end(), is_successor)) {
    auto next = roles();
    next.in_sync = {self};
    next.deposed.insert(self);
    return next;
  }
  if (fetch_ && !copy().doubted()) {
    auto next = roles();
    next.term = 0;
    if (copy().whole())
      return next;
    if (auto longer = fetch_->successor(now); longer && is_successor(*longer)) {
      next.in_sync = {next.primary = *longer};
      next.deposed.insert(self);
      next.deposed.erase(*longer);
      return next;
    }
  }
  std::set<node_id> able;
  for (auto node : roles().in_sync)
    if (parts_.leases.may_count_on(node, now))
      able.insert(node);
  return roles_without_primary(roles(), able);
}

std::optional<partition_roles> partition::proposed_roles(bool leaves, std::optional<node_id> chosen,
                                                         lease_instant now) {
  if (search_)
    return search_->proposed_roles(copy().extent());
  if (!primary_)
    return roles().primary == parts_.self ? pass_on(now) : std::nullopt;
  if (has_inherited_term()) {
    auto next = roles();
    next.term = 0;
    return next;
  }
  const auto& place = parts_.place;
  auto& leader = primary_->leader();
  auto best = checks_->successor().value_or(
      chosen && (*chosen == parts_.self || leader.is_for(*chosen)) ? *chosen : place.preferred);
  auto must_go = leaves || parts_.is_damaged; // A move for speed alone waits for backups and sharding.
  return leader.proposed_roles(must_go || (!primary_->has_snapshots() && !copy_source_) ? best : parts_.self, must_go,
                               now, place.drops_limping_disks ? place.min_in_sync : SIZE_MAX, place.new_owners);
}

} // namespace crema::protocol::strong
