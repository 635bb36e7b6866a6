// The rules of a vnode for convergent objects (docs/internals/convergent.md). Writes are not blind here: the caller
// passes the stored key, and the vnode stores the stripped join, so most writes leave nothing to clean up.
#include "base/pacing.hpp"
#include "base/tunable.hpp"
#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/large/stored_key.hpp"
#include "protocol/convergent/upkeep.hpp"
#include "protocol/convergent/write.hpp"
#include "protocol/data/past.hpp"
#include "protocol/data/vnode.hpp"
#include "protocol/planted.hpp"

#include <cassert>

namespace crema::protocol {

namespace {

/// Adds the due entries that `after` needs and `before` did not have.
void schedule_upkeep(vnode_id id, std::string_view key, const convergent::upkeep& before,
                     const convergent::upkeep& after, vnode_sink& sink) {
  if (after.reset != 0 && after.reset != before.reset)
    sink.add_due(id, after.reset, key);
  if (after.deadline != 0 && after.deadline != before.deadline)
    sink.add_due(id, after.deadline, key);
  if (after.past != 0 && after.past != before.past)
    sink.add_due_past(id, after.past, key);
  if (after.is_untidy() && !before.is_untidy())
    sink.add_due(id, 0, key);
}

/// Only some writes store a long record whole, and the others store their delta. That bounds both the mean bytes per
/// write and the number of operands that a read has to join.
bool is_written_whole(const dot& id, size_t delta_bytes, size_t object_bytes) {
  constexpr tunable<size_t> mean_bytes{4096, 16, 200};
  auto shares = object_bytes / (mean_bytes() + delta_bytes) + 1;
  return (id.counter * 0x9E3779B97F4A7C15U >> 32) % shares == 0;
}

/// Each write also cleans some slots of a large key, because no other cleaning runs while a member is away.
void select_for_write(convergent::stored_key& stored, std::string_view write, const dot_clock& clock) {
  constexpr size_t cleaned_max = 1024;
  stored.select_for(write, clock, false);
  stored.select_untidy(std::min(stored.selected_count() + 1, cleaned_max));
}

/// True if the clock has the dots of all cells and live runs.
bool has_all_items(const dot_clock& clock, std::string_view object) {
  convergent::slot_content content;
  for (convergent::slot_reader in{object}; in.more(); in.next()) {
    in.decode(content);
    if (content.keep_items([&clock](const auto& x) { return !clock.contains(x.last_write()); }))
      return false;
  }
  return true;
}

/// @returns nothing if the key is damaged.
std::optional<std::string_view> load_for_page(convergent::stored_key& stored, std::string_view object,
                                              const dot_clock& clock) {
  try {
    stored.select_for(object, clock, true);
    std::string_view loaded = stored.load();
    return convergent::examine(loaded) && !convergent::is_head(loaded) ? std::optional{loaded} : std::nullopt;
  } catch (const convergent::damaged_rows&) {
    return std::nullopt;
  }
}

/// The peer's context holds only for the slots of a part, so the key keeps its own `seen`.
std::optional<std::string> join_part(std::string_view mine, std::string_view part) {
  auto both = convergent::join(mine, convergent::completed_part(part, mine));
  if (!both)
    return both;
  auto head = convergent::slot_reader{*both}.head();
  head.seen = convergent::slot_reader{mine}.head().seen;
  return convergent::with_head(*both, head);
}

} // namespace

/// A run is continued only if the stored object has its latest total and all of its resets. That is not certain before
/// a gap in the own dots, nor for a run that reached a new temporary vnode as a repeated delta.
uint64_t vnode::first_continued_counter(bool is_temporary) const {
  if (planted(bug::fallback_run_continued))
    return 0;
  auto first = counter() + 1;
  if (clock_.base(self_) == counter())
    first = 1;
  else
    for (const auto& r : clock_.ranges())
      if (r.replica == self_ && r.last == counter())
        first = r.first;
  return is_temporary ? std::max(first, counter_at_start_ + 1) : first;
}

std::optional<vnode::given> vnode::give_convergent(const convergent_write& write, convergent::stored_key& stored,
                                                   timestamp time, vnode_sink& sink) {
  constexpr tunable<size_t> purged_slots_max{2048, 1, 3};
  dot id{self_, counter() + 1};
  convergent::causes causes;
  if (write.for_sessions) {
    causes = convergent::causes_of(stored.record());
    causes.add(id, time);
    // The reply to an increment shows the earlier ones, so its session has to get their dependencies (rule V9).
    causes.past = convergent::has_increment(write.intent) ? join_pasts(causes.past, write.past) : write.past;
  }
  auto dependencies = causes.encode();
  select_for_write(stored, write.intent, clock_);
  auto is_purge = write.horizon_ms != 0;
  auto has_more =
      stored.select_removable(write.horizon_ms, is_purge ? purged_slots_max() : 4 * (stored.selected_count() + 1));
  const auto& loaded = stored.load();
  auto delta =
      convergent::delta_of(write.intent, loaded,
                           {id, time, first_continued_counter(write.is_temporary), dependencies, stored.where().now_ms,
                            write.horizon_ms, &clock_, stored.has_items_in_rows(), has_more});
  if (!delta)
    return std::nullopt;
  if (convergent::slot_reader in{*delta}; is_purge && !in.more() && in.head().seen.empty())
    return std::nullopt;
  if (!enter_convergent(id, write.key, *delta, loaded, stored, sink))
    return std::nullopt;
  return given{id, std::move(*delta)};
}

bool vnode::apply_convergent(const dot& id, std::string_view key, std::string_view delta,
                             convergent::stored_key& stored, vnode_sink& sink) {
  select_for_write(stored, delta, clock_);
  return !clock_.contains(id) && enter_convergent(id, key, delta, stored.load(), stored, sink);
}

bool vnode::enter_convergent(const dot& id, std::string_view key, std::string_view delta, std::string_view loaded,
                             convergent::stored_key& stored, vnode_sink& sink) {
  auto object = convergent::expand(loaded, clock_, true);
  if (object)
    object = convergent::join(*object, delta);
  if (object)
    object = convergent::strip(*object, clock_, 0, stored.where().uses_periods);
  if (!object)
    return false;
  auto before = convergent::upkeep_of(stored.record());
  auto was_large = stored.is_large();
  dot_clock written;
  written.add(id);
  stored.save(std::move(*object), written, clock_);
  auto after = convergent::upkeep_of(stored.record());
  // The store joins without the clock, so a late reset would bring back an earlier state of a dropped run.
  auto has_resets = stored.where().uses_periods && convergent::upkeep_of(delta).reset != 0;
  auto is_whole =
      has_resets || was_large || stored.is_large() || is_written_whole(id, delta.size(), stored.record().size());
  after.has_seen |= !is_whole; // The store joins the delta without stripping it.
  pacing uninterrupted{nullptr};
  stored.commit();
  [[maybe_unused]] auto is_new = clock_.add(id);
  assert(is_new); // No other write has entered during a pause.
  sink.update(id_, key, {stored.record(), delta, is_whole});
  sink.log(id_, id, key);
  schedule_upkeep(id_, key, before, after, sink);
  return true;
}

size_t vnode::apply_convergent_page(const key_page& page, const dot_clock& arriving, convergent::stored_key& stored,
                                    vnode_sink& sink) {
  auto known = clock_;
  known.join(arriving);
  auto is_part = convergent::has_form(page.object, convergent::form::part);
  auto context = convergent::context_of(page.object),
       base = is_part ? convergent::base_of_part(page.object) : dot_clock{};
  if (!(is_part || convergent::has_form(page.object, convergent::form::object)) || !convergent::examine(page.object) ||
      !context || !context->covers(arriving) || !base || !clock_.covers(*base) || !has_all_items(known, page.object))
    return 0;
  auto loaded = load_for_page(stored, page.object, clock_);
  auto object = convergent::expand(loaded.value_or(""),
                                   planted(bug::catch_up_without_clock) || !loaded ? dot_clock{} : clock_, true);
  if (object)
    object = is_part ? join_part(*object, page.object) : convergent::join(*object, page.object);
  if (object)
    object = convergent::strip(*object, known, 0, stored.where().uses_periods);
  if (!object || (is_part && !loaded))
    return 0;
  // A damaged object is replaced by the peer's. Otherwise it would block catch-up, and so the scrub, for ever.
  loaded ? stored.save(std::move(*object), arriving, clock_) : stored.overwrite(*object);
  store_convergent(page.key, stored, sink);
  for (const auto& id : page.dots)
    if (clock_.add(id))
      sink.log(id_, id, page.key);
  return arriving.size();
}

bool vnode::adopt_convergent(std::string_view key, std::string_view object, convergent::stored_key& stored,
                             vnode_sink& sink) const {
  if (!digest(object) || convergent::is_head(object))
    return false;
  stored.overwrite(object);
  store_convergent(key, stored, sink);
  return true;
}

void vnode::store_convergent(std::string_view key, convergent::stored_key& stored, vnode_sink& sink) const {
  pacing uninterrupted{nullptr};
  stored.commit();
  sink.update(id_, key, {stored.record(), {}, true});
  add_convergent_dues(key, stored.record(), sink);
}

void vnode::add_convergent_dues(std::string_view key, std::string_view object, vnode_sink& sink) const {
  schedule_upkeep(id_, key, {}, convergent::upkeep_of(object), sink);
}

std::optional<std::string> vnode::joined_convergent(std::string_view mine, std::string_view theirs,
                                                    const dot_clock& their_clock) const {
  auto a = convergent::expand(mine, clock_, true);
  auto b = convergent::expand(theirs, their_clock, true);
  auto both = a && b ? convergent::join(*a, *b) : std::nullopt;
  auto known = clock_;
  known.join(their_clock);
  return both ? convergent::strip(*both, known) : std::nullopt;
}

std::optional<std::string> vnode::expanded_convergent(std::string_view stored, const dot_clock* unwritten,
                                                      bool with_periods) const {
  if (unwritten == nullptr)
    return convergent::expand(stored, clock_, with_periods);
  auto written = clock_;
  written.subtract(*unwritten);
  for (const auto& [id, time] : convergent::writes_of(stored)) // The batch may have reached the store since.
    written.add(id);
  return convergent::expand(stored, written, with_periods);
}

cleanup vnode::clean_convergent(convergent::stored_key& stored, timestamp due, timestamp horizon, uint64_t expired_ms,
                                timestamp settled) const {
  constexpr tunable<size_t> cleaned_slots_max{4096, 1, 4};
  cleanup result;
  auto before = stored.record();
  stored.select_untidy(cleaned_slots_max());
  auto object = convergent::strip(stored.load(), clock_, planted(bug::reset_collected_early) ? UINT64_MAX : horizon,
                                  stored.where().uses_periods);
  if (object && !convergent::past_in(*object).empty() && convergent::causes_of(*object).newest() <= settled)
    object = convergent::with_past(*object, {});
  if (!object)
    return result;
  stored.save(std::move(*object));
  auto left = convergent::upkeep_of(stored.record());
  stored.commit();
  // An untidy object moves back in the queue. It may wait for a lost dot, and must not hold up the keys behind it.
  auto retry = left.is_untidy() ? from_micros((expired_ms + 1) * 1000) : 0;
  auto waits = due != 0 && (due == left.reset || due == left.deadline || due == retry);
  result.past_stays = !waits && due != 0 && due == left.past;
  result.settled = !waits && !result.past_stays;
  if (result.settled && retry != 0)
    result.due_again.push_back(retry);
  result.erase = stored.record().empty();
  if (!result.erase && stored.record() != before) {
    if (left.reset != 0)
      result.due_again.push_back(left.reset);
    result.replace = stored.record();
  }
  return result;
}

std::string vnode::purge_intent(const convergent::stored_key& stored, uint64_t expired_ms) const {
  auto left = convergent::upkeep_of(stored.record());
  auto has_expired = left.deadline != 0 && to_micros(left.deadline) / 1000 <= expired_ms;
  // With a `seen`, the key may only look empty: the remover knew writes that this owner lacks.
  if (!has_expired && (!left.has_only_expiry() || left.has_seen))
    return {};
  auto read = convergent::expand(stored.record(), clock_, stored.where().uses_periods);
  if (read && convergent::uses_periods(*read))
    return expired_ms != 0 ? convergent::purge_intent() : "";
  auto plan = read ? convergent::plan_purge(*read, expired_ms) : std::nullopt;
  return plan ? std::move(plan->intent) : std::string{};
}

} // namespace crema::protocol
