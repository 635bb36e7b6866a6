#include "protocol/modes/strong/primary/execution.hpp"

#include "commands/table.hpp"
#include "protocol/data/object.hpp"
#include "protocol/modes/strong/eviction/request_uses.hpp"
#include "protocol/modes/strong/expiry/expiry_sweep.hpp"
#include "protocol/modes/strong/expiry/field_expiry.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/primary/key_listing.hpp"
#include "protocol/modes/strong/transactions/tree_placement.hpp"

#include <utility>

namespace crema::protocol::strong {

namespace {

/// Asks the cluster to agree on the formats that a request writes. The result is that of execution::refusal_of().
result<std::string> ask_for_formats(replica_parts& replica, const by_format<bool>& writes) {
  std::string refusal;
  for (const auto& format : stored_formats) {
    if (!writes[format.id] || replica.support_of(format.id) == commands::collection_support::enabled)
      continue;
    const auto& [support, behind] = replica.settings.formats->at(format.id);
    if (support == commands::collection_support::refused && !format.has_fallback)
      return fail("ERR " + std::string{format.words} + " are not available while " + behind +
                  " runs an older release: finish the upgrade");
    replica.tally.wants_format[format.id] = true;
    refusal = "the first use of " + std::string{format.words} + " needs a majority of the members";
    if (!behind.empty())
      refusal += ", and " + behind + " must have been seen with this release";
    refusal += ": start the members that are down, or remove them";
  }
  return refusal;
}

constexpr const char* full_owner_in_sync = "an owner whose disk is full is still in sync";

/// A full disk takes popped elements back.
bool needs_disk_room(const request& x) { return !internal::begins_with(x, internal::name::put_back); }

/// True if the pages of a collection pass from one key to another.
bool moves_tree(const key_changes& changes, const open_entry& before) {
  std::map<std::string, std::string_view> keys_by_tree;
  for (const auto& change : changes)
    if (auto head = head_with_tree(before.read(change.first)))
      keys_by_tree[head->numbers.tree_id] = change.first;
  return any_of(changes, [&](const auto& change) {
    auto head = head_with_tree(change.second);
    auto found = head ? keys_by_tree.find(head->numbers.tree_id) : keys_by_tree.end();
    return found != keys_by_tree.end() && found->second != change.first;
  });
}

} // namespace

execution::outcome execution::run(const request& x, const full_owners& full, bool is_over_budget, bool was_blocked) {
  auto options = options_for(x, full, is_over_budget);
  request_uses uses{all_.replica, x, wall_.ms};
  options.uses = &uses;
  keyspace keys{*this, wall_.ms, options};
  keys.was_blocked = was_blocked;
  outcome done;
  auto changes = evaluate(x, full, keys, done);
  if (!changes)
    return done;
  if (all_.replica.holds_moves && moves_tree(*changes, all_.open))
    throw move_is_held{};
  auto replaced = keys.is_flushed() ? partition_counts{} : replaced_by(*changes);
  budget_.close();
  // Pages that are only rewritten claim nothing, so that deletes and pops do not compete with new data.
  if (!full.claim(stored_bytes_of(*changes) + keys.pages().created_bytes()) && needs_disk_room(x))
    return {reply::error(no_room_error)};
  uses.record();
  if (planted(bug::overwritten_bytes_counted))
    replaced.bytes = 0;
  all_.open.counts().unsealed() -= replaced;
  done.changed = keys.is_flushed() || !changes->empty();
  all_.apply(x, std::move(*changes), keys);
  return done;
}

commands::keyspace_options execution::options_for(const request& x, const full_owners& full, bool is_over_budget) {
  auto options = all_.replica.next_options();
  options.is_over_budget = is_over_budget;
  options.for_tracker = x.tracking_client != 0;
  if (needs_disk_room(x) && !planted(bug::reserve_ignored))
    options.space = full.space();
  return options;
}

std::optional<key_changes> execution::evaluate(const request& x, const full_owners& full, keyspace& keys,
                                               outcome& done) {
  auto room_is_coming = full.has_room_without_them();
  auto end_with = [&done](outcome last) {
    done = std::move(last);
    return std::nullopt;
  };
  try {
    done.told = run_commands(x, full, keys);
    if (x.together && keys.bytes() > pipeline_bytes_max_)
      return end_with({});
  } catch (commands::out_of_space& refused) {
    return end_with({reply::error(std::move(refused.error)), false, room_is_coming ? full_owner_in_sync : ""});
  } catch (commands::request_aborted& aborted) {
    return end_with({reply::error(std::move(aborted.error))});
  }
  auto changes = keys.take();
  if (auto bytes = stored_bytes_of(changes) + keys.pages().bytes(); !full.fits(bytes) && needs_disk_room(x))
    return end_with(lack_of_room(full, bytes));
  auto refusal = refusal_of(changes, keys.is_flushed());
  if (!refusal)
    return end_with({reply::error(std::move(refusal.error().text))});
  if (!refusal->empty())
    return end_with({{}, false, std::move(*refusal)});
  done.blocked = std::move(keys.blocked);
  return changes;
}

execution::outcome execution::lack_of_room(const full_owners& full, uint64_t bytes) {
  return {reply::error(no_room_error), false, full.fits(bytes, true) ? full_owner_in_sync : ""};
}

reply execution::run_commands(const request& x, const full_owners& full, keyspace& keys) {
  for (const auto& [key, version] : x.watched)
    if (watch(key) != version)
      return {};
  commands::reply_items replies{keys.meter()};
  replies.reserve(x.commands.size());
  for (const auto& args : x.commands) {
    auto told = run_command(args, keys);
    if (x.transaction && keys.options().is_over_budget && told.what == reply::kind::error &&
        told.text == commands::over_budget_error)
      throw commands::request_aborted{std::move(told.text)};
    replies.add(std::move(told));
    if (keys.bytes() > changed_bytes_max())
      throw commands::request_aborted{"TOOBIG a transaction that writes more than " +
                                      std::to_string(changed_bytes_max()) + " bytes; nothing was changed"};
  }
  // The reply to a write is logged. It needs two of the three copies that fits() allows for, since it is soon trimmed.
  auto logged_bytes = replies.bytes() / 3 * 2;
  auto has_room = keys.held_bytes() == 0 || full.fits(logged_bytes);
  auto all = replies.take();
  if (!has_room && needs_disk_room(x)) {
    commands::discard_reply(keys.meter(), all);
    if (full.fits(logged_bytes, true))
      throw commands::out_of_space{{no_room_error}};
    throw commands::request_aborted{
        "OOM the disk is full: it has no room to log a reply of this size, so take fewer elements at a time"};
  }
  return x.transaction ? std::move(all) : all.items.empty() ? reply{} : std::move(all.items.back());
}

reply execution::run_command(const arguments& args, keyspace& keys) {
  if (const auto* row = internal::find(args.front()); row != nullptr && row->accepts(args))
    return row->run(args, *this, keys);
  if (!script_call_of(args.front()))
    return commands::run(args, keys);
  const auto& run_script = all_.replica.settings.run_script;
  return run_script ? run_script(args, keys) : reply::error("ERR the simulator cannot run scripts");
}

/// The reason why the changes cannot be taken now, if any. Fails with the reply if they are invalid: nobody has checked
/// what a script writes.
result<std::string> execution::refusal_of(const key_changes& changes, bool flushes) {
  by_format<bool> writes{};
  if (role_ == role::home) { // A release that has transactions has flushes too.
    writes[stored_format::transactions] = flushes || !changes.empty();
  } else if (flushes) {
    all_.locks.check_write_all();
    writes[stored_format::flushes] = true;
  }
  for (const auto& [key, holds] : changes) {
    budget_.charge_items();
    note_key(key, true);
    auto deadlines = holds ? deadlines_of(*holds) : commands::key_deadlines{};
    needs_time_ = needs_time_ || deadlines.due_at != 0;
    if (holds && holds->is_head())
      writes[stored_format::collections] = true;
    if (deadlines.has_fields)
      writes[stored_format::field_deadlines] = true;
    if (key.empty() || key.size() > key_bytes_max || (holds && holds->value.size() > value_bytes_max))
      return fail("TOOBIG a script has written an empty key, or a key or value that is too long; nothing was changed");
    if (is_page_name(key))
      return fail(
          "ERR a key in a strong bucket must not begin with the bytes \\xff\\xfe\\xc0page\\xf5, which are reserved");
  }
  if (strayed_)
    return fail(non_local_key_error);
  if (needs_time_ && !wall_.confirmed)
    return "the request depends on an expiry, and the clocks of the members that are up disagree: set them (NTP)";
  if (waits_for_sweep_ && !changes.empty())
    return "the clock was set back, and the expired fields of a hash are being freed first: try again";
  if (auto refusal = ask_for_formats(all_.replica, writes); !refusal || !refusal->empty())
    return refusal;
  return changes.empty() && !flushes ? std::string{} : lack_of_copies(all_.replica.place);
}

/// The counts of the values that the changes overwrite or remove.
partition_counts execution::replaced_by(const key_changes& changes) {
  partition_counts sum;
  for (const auto& change : changes) {
    const auto& key = change.first;
    if (auto open = all_.open.keys().find(key); open != all_.open.keys().end()) {
      sum += partition_counts::of_key(key, open->second.holds);
    } else if (auto known = large_reads_.find(key); known != large_reads_.end()) {
      sum += known->second;
    } else {
      budget_.before_read();
      auto record = all_.replica.store.read(key);
      sum += partition_counts::of_record(key, record);
      budget_.charge_bytes(record.size());
    }
    budget_.charge(commands::stored_read_units);
  }
  return sum;
}

std::optional<partition_counts> execution::counts() {
  constexpr size_t swept_max = 100; // So the count of a small bucket does not depend on when the last sweep ran.
  all_.locks.check_read_all();
  auto before = all_.open.keys().size();
  if (!std::exchange(has_swept_, true))
    sweep_expired(all_.replica, &all_, wall_, swept_max);
  budget_.charge((all_.open.keys().size() - before) * commands::stored_read_units);
  return all_.open.counts().total();
}

std::optional<uint64_t> execution::count() {
  auto all = all_.replica.settings.is_whole_bucket() ? counts() : std::nullopt;
  return all ? std::optional{all->keys} : std::nullopt;
}

bool execution::flushes_at_once() const {
  return all_.replica.support_of(stored_format::flushes) != commands::collection_support::refused &&
         !all_.has_few_keys();
}

void execution::leave_partition() const {
  if (all_.replica.support_of(stored_format::transactions) != commands::collection_support::refused)
    throw crosses_partitions{};
}

bool execution::is_whole_bucket() {
  if (!all_.replica.settings.is_whole_bucket())
    leave_partition();
  return all_.replica.settings.is_whole_bucket();
}

reply execution::open_cut(std::optional<uint64_t> /*listed_keys*/) {
  if (!is_whole_bucket())
    return reply::error(cross_slot_error);
  keyspace unused{*this, wall_.ms};
  return reply::array_of(run_command({internal::name::snapshot, "open"}, unused));
}

void execution::note_key(const std::string& key, bool writes) {
  const auto& has_key = all_.replica.settings.has_key;
  if (!has_key || role_ == role::home || role_ == role::trial)
    return;
  if (!has_key(key)) {
    leave_partition();
    strayed_ = true;
  }
  writes ? all_.locks.check_write(key) : all_.locks.check_read(key);
}

bool execution::is_kept_by_lock(const std::string& key) const {
  return role_ == role::trial ? all_.locks.is_locked(key) : role_ == role::query && all_.locks.is_own(key);
}

void execution::note_deadlines(const entry& x) {
  needs_time_ = needs_time_ || deadlines_of(x).changes_at != 0;
  waits_for_sweep_ = waits_for_sweep_ || (wall_.confirmed && has_future_horizon(x.type, x.value, wall_.ms));
}

/// A key that a request finds expired is removed in the log before the reply leaves. So the key stays expired for the
/// next primary, whose clock may be behind.
void execution::expire(const std::string& key, std::optional<entry>& x) {
  auto deadlines = x ? deadlines_of(*x) : commands::key_deadlines{};
  if (!x || !has_passed(deadlines.changes_at) || is_kept_by_lock(key))
    return;
  if (role_ != role::trial && !planted(bug::locked_key_expires))
    all_.locks.check_write(key);
  auto ends = has_passed(deadlines.ends_at);
  if (!all_.replica.settings.is_whole_bucket())
    all_.replica.last_expired = std::max(all_.replica.last_expired, ends ? deadlines.ends_at : wall_.ms);
  if (ends) {
    if (!planted(bug::expiry_not_logged))
      all_.remove_expired(key, *x);
    x.reset();
  } else if (!planted(bug::field_expiry_not_logged)) {
    expire_due_fields(all_, *this, key, *x, wall_.ms);
  }
}

bool execution::has_passed(expiry_ms at) {
  needs_time_ = needs_time_ || at != 0;
  return wall_.confirmed && expired(at, wall_.ms);
}

/// The key is read again, because a listing may meet it once more before its removal is written.
bool execution::has_expired(const std::string& key, expiry_ms at) {
  if (!has_passed(at) || is_kept_by_lock(key))
    return false;
  if (auto old = all_.open.read(key); old && has_passed(deadlines_of(*old).ends_at))
    expire(key, old);
  return true;
}

std::optional<entry> execution::read(const std::string& key) {
  note_key(key, false);
  if (!all_.open.keys().contains(key))
    budget_.before_read();
  auto x = all_.open.read(key);
  expire(key, x);
  if (x && wall_.confirmed && has_future_horizon(x->type, x->value, wall_.ms)) {
    waits_for_sweep_ = true;
    sweep_soon(all_.replica, key, wall_.ms);
  }
  constexpr size_t large_bytes = 4096, remembered_max = 1000;
  if (x && x->value.size() >= large_bytes && large_reads_.size() < remembered_max)
    large_reads_.emplace(key, partition_counts::of_key(key, x));
  return x;
}

listed_page execution::list(const listed_range& range, size_t count) {
  return list_keys(*this, range, {count, all_key_bytes_max, page_gaps_max()});
}

std::string execution::sample(uint64_t seed) {
  auto keys = list_random_key(*this, seed).keys;
  return keys.empty() ? "" : std::move(keys[seed % keys.size()]);
}

uint64_t execution::cursor_after(const scan_place& place, uint64_t previous) {
  const auto& issue = all_.replica.settings.cursor_after;
  return issue ? issue(place, previous) : 0;
}

scan_place execution::place_of_cursor(uint64_t cursor) {
  const auto& find = all_.replica.settings.place_of_cursor;
  return find ? find(cursor) : scan_place{};
}

std::string execution::read_page(const std::string& name) {
  auto& pages = all_.open.pages().changes();
  if (!pages.has(name))
    budget_.before_read();
  return pages.read_page(name);
}

/// A key is also read before it is overwritten if its expiry is to be announced.
bool execution::may_have_pages(const std::string& key) {
  return (all_.replica.options().events & commands::event_class::expired) != 0 || all_.open.pages().may_have_pages(key);
}

std::string execution::version_of(const std::string& key) {
  budget_.charge_items();
  note_key(key, false);
  const auto& open = all_.open.keys();
  std::optional<entry> due;
  std::string version;
  if (auto found = open.find(key); found != open.end()) {
    const auto& [holds, time] = found->second;
    version = holds ? version_text(all_.replica.place.roles.term, time) : "";
    if (holds && has_passed(deadlines_of(*holds).changes_at))
      due = holds;
  } else {
    budget_.before_read();
    auto object = all_.replica.store.read(key);
    budget_.charge_bytes(object.size());
    auto x = decode_lww(object);
    version = x ? version_text(x->id.replica, x->time) : "";
    if (x && has_passed(deadlines_of(*x).changes_at))
      due = entry_of(*x);
  }
  if (!due)
    return version;
  expire(key, due);
  auto changed = open.find(key);
  return !due                    ? ""
         : changed != open.end() ? version_text(all_.replica.place.roles.term, changed->second.time)
                                 : version;
}

std::string execution::watch(const std::string& key) {
  auto version = version_of(key);
  return version.empty() ? version_text(all_.replica.place.roles.term, all_.watch_missing(key, wall_.ms)) : version;
}

uint64_t stored_bytes_of(const key_changes& changes) {
  uint64_t sum = 0;
  for (const auto& [key, holds] : changes)
    sum += holds ? key.size() + holds->value.size() : 0;
  return sum;
}

std::string lack_of_copies(const partition_place& place) {
  auto in_sync = place.roles.in_sync.size();
  if (in_sync >= place.min_in_sync || planted(bug::min_in_sync_ignored))
    return {};
  return "too few owners are in sync for a write: " + std::to_string(in_sync) + ", and min_in_sync is " +
         std::to_string(place.min_in_sync);
}

} // namespace crema::protocol::strong
