// The rules of a vnode for convergent objects (docs/internals/convergent.md). Writes are not blind here: the caller
// passes the stored object, and the vnode stores the stripped join, so most writes leave nothing to clean up.
#include "base/tunable.hpp"
#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/convergent/upkeep.hpp"
#include "protocol/convergent/write.hpp"
#include "protocol/data/vnode.hpp"
#include "protocol/planted.hpp"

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

/// A large object is written whole by a share of its writes. That bounds the mean bytes per write, and the number of
/// operands that a read has to join.
bool is_written_whole(const dot& id, size_t delta_bytes, size_t object_bytes) {
  constexpr tunable<size_t> mean_bytes{4096, 16, 200};
  auto shares = object_bytes / (mean_bytes() + delta_bytes) + 1;
  return (id.counter * 0x9E3779B97F4A7C15U >> 32) % shares == 0;
}

/// The object as it takes part in a join with `other`, which a replica with `other_clock` stores.
std::optional<std::string> expand_against(std::string_view object, const dot_clock& clock, std::string_view other,
                                          const dot_clock& other_clock) {
  auto kept = convergent::without_collected(object, other, other_clock);
  return kept ? convergent::expand(*kept, clock) : std::nullopt;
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

std::optional<vnode::given> vnode::give_convergent(const convergent_write& write, timestamp time, vnode_sink& sink) {
  dot id{self_, counter() + 1};
  convergent::causes causes;
  if (write.for_sessions) {
    causes = convergent::causes_of(write.stored);
    causes.add(id, time);
    causes.past = write.past;
  }
  auto dependencies = causes.encode();
  auto delta = convergent::delta_of(write.intent, write.stored,
                                    {id, time, first_continued_counter(write.is_temporary), dependencies});
  if (!delta || !apply_convergent(id, write.key, *delta, write.stored, sink))
    return std::nullopt;
  return given{id, std::move(*delta)};
}

bool vnode::apply_convergent(const dot& id, std::string_view key, std::string_view delta, std::string_view stored,
                             vnode_sink& sink) {
  auto object = convergent::join(stored, delta);
  if (object)
    object = convergent::strip(*object, clock_);
  if (!object || !clock_.add(id))
    return false;
  auto is_whole = is_written_whole(id, delta.size(), object->size());
  sink.update(id_, key, {*object, delta, is_whole});
  sink.log(id_, id, key);
  auto after = convergent::upkeep_of(*object);
  after.has_seen |= !is_whole; // The store joins the delta without stripping it.
  // Walking the old object only spares due entries that exist already.
  auto may_be_scheduled = after.reset != 0 || after.deadline != 0 || after.past != 0 || (is_whole && after.is_untidy());
  schedule_upkeep(id_, key, may_be_scheduled ? convergent::upkeep_of(stored) : convergent::upkeep{}, after, sink);
  return true;
}

size_t vnode::apply_convergent_page(const key_page& page, const dot_clock& arriving, std::string_view stored,
                                    vnode_sink& sink) {
  auto known = clock_;
  known.join(arriving);
  auto context = convergent::context_of(page.object);
  if (!convergent::has_form(page.object, convergent::form::object) || !convergent::examine(page.object) || !context ||
      !context->covers(arriving))
    return 0;
  for (const auto& [id, time] : convergent::writes_of(page.object))
    if (!known.contains(id))
      return 0;
  // A damaged object would hold up catch-up for ever, and the scrub waits for catch-up. The peer's takes its place.
  std::optional object{page.object};
  if (convergent::examine(stored)) {
    auto mine = convergent::expand(stored, planted(bug::catch_up_without_clock) ? dot_clock{} : clock_);
    auto theirs = convergent::without_collected(page.object, stored, clock_);
    object = mine && theirs ? convergent::join(*mine, *theirs) : std::nullopt;
  }
  if (object)
    object = convergent::strip(*object, known);
  if (!object)
    return 0;
  for (const auto& id : page.dots)
    if (clock_.add(id))
      sink.log(id_, id, page.key);
  sink.update(id_, page.key, {*object, {}, true});
  add_convergent_dues(page.key, *object, sink);
  return arriving.size();
}

void vnode::add_convergent_dues(std::string_view key, std::string_view object, vnode_sink& sink) const {
  schedule_upkeep(id_, key, {}, convergent::upkeep_of(object), sink);
}

std::optional<std::string> vnode::joined_convergent(std::string_view mine, std::string_view theirs,
                                                    const dot_clock& their_clock) const {
  auto a = expand_against(mine, clock_, theirs, their_clock);
  auto b = expand_against(theirs, their_clock, mine, clock_);
  auto both = a && b ? convergent::join(*a, *b) : std::nullopt;
  auto known = clock_;
  known.join(their_clock);
  return both ? convergent::strip(*both, known) : std::nullopt;
}

std::optional<std::string> vnode::expanded_convergent(std::string_view stored, const dot_clock* unwritten) const {
  if (unwritten == nullptr)
    return convergent::expand(stored, clock_);
  auto written = clock_;
  written.subtract(*unwritten);
  for (const auto& [id, time] : convergent::writes_of(stored)) // The batch may have reached the store since.
    written.add(id);
  return convergent::expand(stored, written);
}

cleanup vnode::clean_convergent(std::string_view stored, timestamp due, timestamp horizon, uint64_t expired_ms,
                                timestamp settled) const {
  cleanup result;
  auto object = convergent::strip(stored, clock_, planted(bug::reset_collected_early) ? UINT64_MAX : horizon);
  if (object && !convergent::past_in(*object).empty() && convergent::causes_of(*object).newest() <= settled)
    object = convergent::with_past(*object, {});
  if (!object)
    return result;
  auto left = convergent::upkeep_of(*object);
  // An untidy object moves back in the queue. It may wait for a lost dot, and must not hold up the keys behind it.
  auto retry = left.is_untidy() ? from_micros((expired_ms + 1) * 1000) : 0;
  auto waits = due != 0 && (due == left.reset || due == left.deadline || due == retry);
  result.past_stays = !waits && due != 0 && due == left.past;
  result.settled = !waits && !result.past_stays;
  if (result.settled && retry != 0)
    result.due_again.push_back(retry);
  result.erase = object->empty();
  if (!result.erase && *object != stored) {
    if (left.reset != 0)
      result.due_again.push_back(left.reset);
    result.replace = std::move(object);
  }
  return result;
}

std::string vnode::purge_intent(std::string_view stored, uint64_t expired_ms) const {
  auto left = convergent::upkeep_of(stored);
  auto has_expired = left.deadline != 0 && to_micros(left.deadline) / 1000 <= expired_ms;
  // With a `seen`, the key may only look empty: the remover knew writes that this owner lacks.
  if (!has_expired && (!left.has_only_expiry() || left.has_seen))
    return {};
  auto read = convergent::expand(stored, clock_);
  auto plan = read ? convergent::plan_purge(*read, expired_ms) : std::nullopt;
  return plan ? std::move(plan->intent) : std::string{};
}

} // namespace crema::protocol
