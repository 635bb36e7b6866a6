#include "actors/replica/refill.hpp"

#include "actors/replica/doubt_report.hpp"
#include "protocol/convergent/large/lost_rows.hpp"
#include "protocol/convergent/large/stored_key.hpp"
#include "protocol/data/adds_value.hpp"
#include "protocol/planted.hpp"
#include "protocol/sync/tombstone_load.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace crema {

using protocol::bug;
using protocol::dot_clock;
using protocol::planted;
using protocol::vnode_role;
using protocol::vnode_state;

namespace {

/// Estimates the node's tombstones from those of this shard. Once a member is expelled, a low disk counts as full, or
/// the copies would take each byte that is freed. Each vnode still gets a rare turn, because its hints can hold up
/// collection.
bool waits_for_tombstones(vnode_table& vnodes, partition_id partition, protocol::disk_state disk) {
  using protocol::disk_level;
  constexpr protocol::tunable<uint64_t> reports_per_turn{509, 2, 8};
  if (disk.level == disk_level::ample)
    return false;
  if (disk.level != disk_level::exhausted && vnodes.ring().last_expulsion() != 0) {
    if ((vnodes.reports() + uint64_t{partition} * 97) % reports_per_turn() == 0)
      return false;
    disk.level = disk_level::full;
  }
  uint64_t bytes = 0;
  for (const auto& [id, at] : vnodes.all())
    bytes += at.whole() ? at.overdue.bytes : 0; // The others free nothing before they are copied.
  return protocol::delays_copies(bytes * vnodes.shards(), disk);
}

protocol::copy_extent extent_of(const held_vnode& x, bool is_whole = true) {
  return {x.node.clock(), x.trimmed, x.lost, x.remnants, is_whole};
}

/// Reads what the source has said of itself into `copy`, unless such a copy must not be joined with `own`.
result<void> take_description(const fill_page& page, const held_vnode& own, held_vnode& copy) {
  auto clock = dot_clock::decode(page.clock);
  auto trimmed = dot_clock::decode(page.trimmed);
  protocol::byte_reader in{page.lost};
  if (!page.lost.empty()) {
    copy.lost = key_ranges::decode(in);
    copy.remnants = protocol::decode_remnants(in);
  }
  if (!clock || !trimmed || !in.finished())
    return fail(errc::invalid_context, "the clock does not decode");
  copy.node.take_clock(*clock);
  copy.trimmed = std::move(*trimmed);
  if (own.copy_is_pooled && !(own.remnants.empty() && copy.remnants.empty()))
    return fail(errc::incomplete, "the remnants of large keys cannot be pooled");
  const auto* obstacle =
      protocol::obstacle_to_refill(extent_of(own), extent_of(copy, page.lost.empty()), own.copies_last_resort);
  return obstacle == nullptr || own.copy_is_pooled ? result<void>{} : fail(errc::incomplete, obstacle);
}

/// A copy that is too old to repair the other one only adds its values to those in doubt.
void doubt_older_copies(held_vnode& at, held_vnode& copy) {
  if (!protocol::can_fill(extent_of(at), extent_of(copy))) {
    at.lost.add(copy.lost);
    at.joined_copies.clear();
  }
  if (!protocol::can_fill(extent_of(copy), extent_of(at)))
    copy.lost.add(at.lost);
}

/// The state of a key in the copy, with the vnode's own state joined into it. Nothing: an object is malformed.
std::optional<std::string> joined_key(const std::string& key, const held_vnode& at, const std::string& own,
                                      const held_vnode& copy, const std::string& copied,
                                      const protocol::refill_outcome& outcome) {
  using protocol::convergent::with_slots_of;
  if (outcome.joined.contains(key)) { // The join leaves a slot as it is if both sides have the same.
    auto remnant = copy.remnants.find(key);
    auto a = remnant != copy.remnants.end() ? with_slots_of(copied, own, remnant->second.slots) : copied;
    auto b = with_slots_of(own, copied, at.remnants.at(key).slots);
    return a && b ? copy.node.joined(*a, *b, at.node.clock()) : std::nullopt;
  }
  // A value in doubt may be older than the clock of its vnode, so that clock must not replace anything.
  if (!at.remnants.contains(key) && !copy.remnants.contains(key) && !planted(bug::lost_key_counts_as_deleted)) {
    if (at.has_lost(key) && (copy.has_lost(key) || !copy.node.clock().covers(at.trimmed)))
      return protocol::join_encoded(own, copied);
    if (at.has_lost(key) || copy.has_lost(key))
      return at.has_lost(key) ? copy.node.joined(copied, own, {}) : at.node.joined(own, copied, {});
  }
  if (at.has_lost(key) && !outcome.kept.contains(key) && !planted(bug::lost_key_counts_as_deleted))
    return copy.has_lost(key) ? "" : copied;
  return copy.has_lost(key) ? own : copy.node.joined(copied, own, at.node.clock());
}

} // namespace

std::optional<copy_progress> refill::begin_fill(const protocol::refill_task& task, const answer_fn& answer) {
  auto* at = vnodes_.find(task.vnode).value_or(nullptr);
  if (at == nullptr || at->role != vnode_role::owner)
    return std::nullopt;
  at->changed = true; // If the planner has not heard of it yet.
  if (at->whole() && !task.behind)
    return std::nullopt;
  if (at->progress) { // Whoever it was begun with is waited for like any source that is away.
    ++resumed_;
    return at->progress;
  }
  const auto& ring = vnodes_.ring();
  if (!at->whole() && !ring.owns(env_->self, at->id.partition, *ring.find_bucket(at->id.bucket)) &&
      waits_for_tombstones(vnodes_, at->id.partition, env_->shared->disks.own_state()))
    return std::nullopt;
  auto unjoined = std::find_if(task.pooled.begin(), task.pooled.end(), [at](node_id x) {
    return std::count(at->joined_copies.begin(), at->joined_copies.end(), x) == 0;
  });
  at->copy_is_pooled = !task.pooled.empty() && !at->lost.empty();
  if (at->copy_is_pooled && unjoined == task.pooled.end()) {
    if (!at->lost.contains(protocol::large_keys_mark))
      vnodes_.accept_keys_in_doubt(*at);
    commit_.write_now(answer);
    return std::nullopt;
  }
  if (!at->whole() && at->lost.empty())
    at->state = vnode_state::filling;
  at->copies_last_resort = task.is_last_resort;
  set_copying(*at, copy_progress{at->copy_is_pooled ? *unjoined : task.from, {}}, answer);
  return commit_.healthy() ? at->progress : std::nullopt;
}

/// Either way nothing is left of a copy that was begun before.
void refill::set_copying(held_vnode& at, std::optional<copy_progress> progress, const answer_fn& answer) {
  at.copying = progress.has_value();
  at.progress = std::move(progress);
  at.changed = true;
  commit_.batch().drop_vnode(other_place(at.node.id()));
  vnodes_.save_record(at);
  commit_.write_now(answer);
}

void refill::abandon_fill(vnode_id vnode, const answer_fn& answer) {
  auto* at = vnodes_.find(vnode).value_or(nullptr);
  if (at != nullptr && at->copying)
    set_copying(*at, std::nullopt, answer);
}

/// The copy of a damaged vnode frees the old one, so it may use the disk's reserve, but for an eighth. Like a large
/// write, it may take a third of that room. The parts of a refused copy hold space until a compaction. So the copies of
/// a shard take turns, and one that has not fitted is not tried again before it can get further.
bool refill::has_room_for(const held_vnode& at, const fill_page& page) {
  const auto& disks = env_->shared->disks;
  auto is_taken = all_of(
      page.keys, [&](const auto& k) { return disks.takes_copy(k.object.size()) || !protocol::adds_value(k.object); });
  if (at.lost.empty())
    return is_taken;
  auto& size = repairs_[at.id];
  auto stored = page.stage == fill_stage::begin ? 0 : size.copied_bytes;
  size.copied_bytes = stored;
  for (const auto& k : page.keys)
    size.copied_bytes += k.key.size() + k.object.size();
  if (is_taken)
    return true;
  auto disk = disks.own_state();
  auto needed = std::max(size.copied_bytes, size.refused_bytes);
  auto fits = 3 * needed + disk.reserve / 8 <= disk.room + stored;
  auto has_turn = none_of(repairs_, [&](const auto& x) {
    const auto* other = vnodes_.find(x.first).value_or(nullptr);
    return other != nullptr && other != &at && other->copying && x.second.copied_bytes > 0;
  });
  if (!fits || !has_turn)
    size = {0, needed};
  return fits && has_turn;
}

result<void> refill::apply_fill_page(const fill_page& page, const answer_fn& answer) {
  auto* at = vnodes_.find(page.vnode()).value_or(nullptr);
  if (at == nullptr || !at->progress)
    return fail(errc::not_owner, "not being filled");
  if (!at->progress->expects(page))
    return fail(errc::invalid_context, "an answer to another question");
  if (!has_room_for(*at, page))
    return fail(errc::no_space, "the disk is full"); // Only this node's anti-entropy hears it.
  // The source may have dropped final runs, which this replica could not tell its peers.
  if (at->node.rule() == conflict_rule::crdt && !convergent_.uses_periods() && page.epoch > vnodes_.ring().epoch)
    return fail(errc::busy, "the ring of the source has not arrived yet");
  held_vnode copy(at->id,
                  protocol::vnode{other_place(at->node.id()), at->node.rule(), vnodes_.self(), {}, at->node.counter()});
  for (const auto& k : page.keys) {
    if (k.key.empty() || k.key.size() > key_bytes_max)
      return fail(errc::too_big, "a malformed page");
    if (k.present == k.object.empty())
      return fail(errc::storage_failure, "an object of the page does not decode");
    auto newest = protocol::newest_time(k.object);
    clock_.note_stored_time(newest);
    clock_.applied().note(at->id, k.key, newest);
    CREMA_CHECK(convergent_.adopt(copy, k.key, k.object, answer));
  }
  for (const auto& d : page.dots) {
    if (!protocol::valid({d.replica, d.counter}) || d.key.size() > key_bytes_max)
      return fail(errc::storage_failure, "a page with an impossible dot");
    commit_.batch().log(copy.node.id(), {d.replica, d.counter}, d.key);
    if (d.key.empty())
      copy.closed.add(dot{d.replica, d.counter});
  }
  auto is_last = page.stage == fill_stage::rest && page.done;
  if (is_last || page.stage == fill_stage::begin)
    CREMA_CHECK(take_description(page, *at, copy));
  if (is_last) {
    clock_.pass(page.latest);
    CREMA_CHECK(take_place(*at, std::move(copy), answer));
  } else {
    at->progress->advance(page);
    vnodes_.save_record(*at);
  }
  return commit_.write_first(answer);
}

/// The copy is whole. What the vnode has beyond it is joined into it, while nobody can see it; then it is the vnode.
/// A process that dies on the way leaves the vnode as it is, and a copy that belongs to nobody.
result<void> refill::take_place(held_vnode& at, held_vnode copy, const answer_fn& answer) {
  if (at.copy_is_pooled)
    doubt_older_copies(at, copy);
  auto source = at.progress->from;
  at.progress.reset(); // What is joined into it is not a part of a copy: it is not to be gone on with.
  vnodes_.save_record(at);
  commit_.write_now(answer);
  auto outcome = protocol::outcome_of_refill(extent_of(at), extent_of(copy));
  auto takes_older_values = !at.lost.empty() && copy.lost.empty() && !copy.node.clock().covers(at.trimmed);
  if (takes_older_values)
    report_doubts(*env_, vnodes_.ring(), at.id, older_source, protocol::keys_in_words(at.lost, at.remnants));
  if (!at.lost.empty())
    CREMA_CHECK(forget_lost_writes(at, copy, outcome, answer));
  auto by_log = copy.lost.empty() && outcome.joined.empty() &&
                copy.node.clock().covers(at.lost.empty() ? at.trimmed : at.node.clock());
  if (!planted(bug::own_forgotten))
    CREMA_CHECK(by_log ? catch_up_copy(at, copy, answer) : join_into_copy(at, copy, outcome, answer));
  commit_.write_now(answer);
  reads_.answer_reads(answer);                // Pending reads refer to the place that is dropped below.
  for (const auto& r : copy.trimmed.ranges()) // Copied from the source's log before it was trimmed there.
    commit_.batch().trim_log(copy.node.id(), r);
  commit_.batch().save_clock(copy.node.id(), copy.node.clock());
  commit_.batch().drop_vnode(at.node.id());
  pages_.forget_ahead(at.id);
  auto was_complete = at.state_if_sound() == vnode_state::complete;
  auto recovers = !at.lost.empty() && at.after_crash && at.sound_state == vnode_state::catching_up;
  copy.lost = std::move(outcome.lost);
  copy.remnants = std::move(outcome.remnants);
  copy.set_owner_state(was_complete ? vnode_state::complete : vnode_state::catching_up);
  copy.epoch = at.epoch;
  copy.after_crash = at.after_crash && (was_complete || recovers);
  if (recovers)
    std::tie(copy.self_contained, copy.had_doubts) = std::tie(at.self_contained, at.had_doubts);
  copy.has_due_entries = true; // Until looked for.
  copy.remade = at.remade + 1;
  copy.forgotten = std::move(at.forgotten);
  copy.closed.join(at.closed);
  copy.trim_later = std::move(at.trim_later);
  copy.trim_later.meet(copy.node.clock());
  if (!copy.lost.empty()) {
    copy.joined_copies = std::move(at.joined_copies);
    copy.joined_copies.push_back(source); // Only now: pooling must not end before each copy's keys are here.
  }
  at = std::move(copy);
  if (takes_older_values)
    vnodes_.mark_repair(at);
  vnodes_.save_record(at);
  repairs_.erase(at.id);
  ++filled_;
  return {};
}

/// Each side's lost keys come from the other side alone, so neither may keep a dot of them that the other lacks. A
/// vnode that gives up a write is like one that has lost its disk: it has to meet the other owners before it is read.
result<void> refill::forget_lost_writes(held_vnode& at, held_vnode& copy, const protocol::refill_outcome& outcome,
                                        const answer_fn& answer) {
  auto remaining = outcome.joined;
  remaining.insert(outcome.kept.begin(), outcome.kept.end());
  auto kept = copy.node.clock();
  kept.join(at.trimmed); // Only a last resort lacks any of them, and most are writes of sound keys.
  CREMA_TRY(auto has_forgotten, vnodes_.forget_lost_writes(at, kept, remaining));
  if (has_forgotten) {
    for (const auto& [key, remnant] : at.remnants)
      if (!remaining.contains(key)) // It has items of the forgotten writes.
        commit_.batch().erase(at.node.id(), key);
    at.set_owner_state(vnode_state::catching_up);
    at.after_crash = false;
    vnodes_.apply_losses(at);
  }
  kept = at.node.clock();
  kept.join(copy.trimmed);
  if (!copy.lost.empty())
    CREMA_CHECK(vnodes_.forget_lost_writes(copy, kept, outcome.joined));
  return commit_.write_first(answer);
}

/// Like any catch-up, but all in one go: nothing may come in between.
result<void> refill::catch_up_copy(held_vnode& at, held_vnode& copy, const answer_fn& answer) {
  while (!copy.node.clock().covers(at.node.clock())) {
    protocol::missing_keys keys{env_->pages.ahead_bytes};
    CREMA_CHECK(pages_.look_up(at, copy.node.clock(), {}, keys));
    size_t added = 0;
    for (const auto* next = keys.next(nullptr); next != nullptr; next = keys.next(&next->first)) {
      protocol::key_page page{next->first, {}, next->second};
      CREMA_TRY(page.object, pages_.expanded_state(at, page.key, page.dots, copy.node.clock(), answer));
      if (page.object.empty() && !page.key.empty()) // Removed for good here, after the source's backup was made.
        return commit_.write_first(answer).and_then([&] { return join_into_copy(at, copy, {}, answer); });
      CREMA_TRY(auto dots, pages_.apply_key(copy, page, answer));
      added += dots;
      commit_.write_if_large(answer);
    }
    commit_.write_now(answer);
    if (added == 0)
      return join_into_copy(at, copy, {}, answer); // The log has holes.
  }
  return {};
}

/// Each of the two has trimmed what the other lacks, as when each was given up on once: no log says which keys differ,
/// so all are joined. Each once: until the clocks are united, a second time would bring back what the first removed.
result<void> refill::join_into_copy(const held_vnode& at, held_vnode& copy, const protocol::refill_outcome& outcome,
                                    const answer_fn& answer) {
  auto mine = copy.node.id(), theirs = at.node.id();
  auto only_mine = [&](const std::string& key) { return !commit_.store().get(theirs, key).object; };
  // First what the copy alone has: what follows adds keys to it.
  CREMA_CHECK(join_keys(mine, only_mine, at, copy, outcome, answer));
  CREMA_CHECK(join_keys(theirs, {}, at, copy, outcome, answer));
  // The next source of a vnode that stays damaged must have all trimmed dots, so these must not become more.
  auto described = copy.node.clock();
  if (!outcome.lost.empty())
    described.subtract(copy.trimmed);
  dot_clock logged;
  auto missing = at.node.clock().missing_from(described);
  auto scanned = commit_.store().scan_log(theirs, missing, [&](const dot& d, std::string_view key) {
    commit_.batch().log(mine, d, key);
    logged.add(d);
    return true;
  });
  CREMA_CHECK(to_result(scanned));
  copy.trimmed.subtract(logged);
  for (const auto& r : at.trimmed.missing_from(copy.node.clock()))
    copy.trimmed.add(r);
  copy.node.take_clock(at.node.clock());
  return {};
}

/// Of the keys that are stored in `place`, those that are `wanted`.
result<void> refill::join_keys(vnode_id place, const std::function<bool(const std::string&)>& wanted,
                               const held_vnode& at, held_vnode& copy, const protocol::refill_outcome& outcome,
                               const answer_fn& answer) {
  std::string after;
  for (;;) {
    std::vector<std::string> keys; // A part: nothing is written while they are visited.
    auto scanned = commit_.store().scan(place, after, [&](std::string_view key, std::string_view) {
      keys.emplace_back(key);
      return keys.size() < vnode_table::page_keys_max();
    });
    CREMA_CHECK(to_result(scanned));
    if (keys.empty())
      return {};
    after = keys.back();
    for (const auto& key : keys) {
      if (wanted && !wanted(key))
        continue;
      CREMA_TRY(auto mine, convergent_.stored_object(copy, key));
      CREMA_TRY(auto theirs, convergent_.stored_object(at, key));
      auto result = joined_key(key, at, theirs, copy, mine, outcome);
      if (!result)
        return fail(errc::storage_failure, "an object does not decode");
      if (*result != mine)
        CREMA_CHECK(convergent_.adopt(copy, key, *result, answer));
      commit_.write_if_large(answer);
    }
    commit_.write_now(answer);
  }
}

} // namespace crema
