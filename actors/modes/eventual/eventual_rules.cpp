#include "actors/modes/eventual/eventual_rules.hpp"

#include "actors/replica/session_checks.hpp"
#include "base/large_buffer.hpp"
#include "protocol/data/adds_value.hpp"
#include "protocol/data/sibling_bounds.hpp"
#include "protocol/planted.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

using protocol::bug;
using protocol::dot_clock;
using protocol::planted;

void eventual_rules::handle(size_t source, replica_op& op, held_vnode* vnode, const answer_fn& answer) {
  auto& at = *vnode;
  const auto& name = context_.env().name;
  if (op.gives() && !context_.keeps_time())
    return context_.refuse(source, op, errc::incomplete,
                           fmt::format("{} has just started and has not heard from its peers yet", name), answer);
  if (!at.lost.empty())
    return context_.refuse(source, op, errc::incomplete,
                           fmt::format("{} has lost keys of this partition to damage", name), answer);
  // An incomplete vnode may lack the newest value, so it takes only deltas. After a crash, each read is checked.
  if (at.state != protocol::vnode_state::complete && !at.recovers() && op.what != replica_op::kind::apply)
    return context_.refuse(source, op, errc::incomplete, fmt::format("{} is being filled", name), answer);
  if (lacks_room_for(op, at))
    return context_.refuse(source, op, errc::no_space, fmt::format("the disk of {} is full", name), answer);
  if (at.overdue.is_at_limit && op.gives() && !removes_value(op, at))
    return context_.refuse(source, op, errc::busy,
                           fmt::format("{} keeps too many tombstones for an absent member (sync.tombstones_mb_max): "
                                       "start that member, or remove it",
                                       name),
                           answer);
  switch (op.what) {
  case replica_op::kind::put:
    return put(source, op, at, answer);
  case replica_op::kind::amend:
    return amend(source, op, at, answer);
  case replica_op::kind::apply:
    return apply(source, op, at, answer);
  case replica_op::kind::get:
  case replica_op::kind::digest:
  case replica_op::kind::outline:
  case replica_op::kind::range:
    return context_.read(source, op, at, answer);
  case replica_op::kind::run:
  case replica_op::kind::everywhere:
  case replica_op::kind::pause:
  case replica_op::kind::follower_read:
  case replica_op::kind::round_read:
  case replica_op::kind::probe:
  case replica_op::kind::piece:
    break;
  }
  context_.refuse(source, op, errc::unknown_version, "unknown operation", answer);
}

/// A node with a full disk gives no dots to new values, but accepts other owners' deltas until the disk is exhausted.
bool eventual_rules::lacks_room_for(const replica_op& op, const held_vnode& at) const {
  if (!context_.env().shared->disks.claim_own(op.data.size()))
    return true;
  auto level = context_.env().shared->disks.own();
  if (level < protocol::disk_level::full || planted(bug::reserve_ignored))
    return false;
  if (op.what == replica_op::kind::put)
    return !op.remove;
  return op.what == replica_op::kind::apply && level == protocol::disk_level::exhausted &&
         !at.node.clock().contains({op.dot_replica, op.dot_counter}) && protocol::adds_value(op.data);
}

/// True if the write deletes an existing value. The stored data bounds the number of such tombstones.
bool eventual_rules::removes_value(const replica_op& op, const held_vnode& at) const {
  if (!op.remove)
    return false;
  auto stored = context_.objects().get(at.node.id(), op.key);
  if (!stored.what.ok())
    context_.fail(stored.what.error);
  return stored.object && at.node.sibling_count(*stored.object) > 0;
}

/// A put with a context counts only the stored siblings. So that it misses few, it ends a batch that has grown long.
bool eventual_rules::reads_first(const replica_op& op) const {
  return op.what == replica_op::kind::amend ||
         (op.what == replica_op::kind::put && !op.remove &&
          (!op.has_context || context_.writes().size() >= siblings_max) &&
          context_.ring().find_bucket(op.bucket)->conflict == conflict_rule::siblings);
}

/// Refuses a put that would take the key beyond the limits on siblings, and closes the gaps in a long context.
result<void> eventual_rules::check_siblings(const replica_op& op, const held_vnode& at, dot_clock& context,
                                            const answer_fn& answer) {
  if (reads_first(op))
    context_.write_now(answer);
  auto stored = context_.objects().get(at.node.id(), op.key);
  auto object = stored.object ? protocol::view_siblings(*stored.object) : protocol::siblings_view{};
  if (!stored.what.ok() || !object) // Reads report the damage. The write does not need the stored object.
    return {};
  protocol::sibling_split split{*object, context};
  constexpr auto cure = "read it (KV.GET) and write with the CONTEXT you get";
  auto is_bounded = !op.remove && !(op.has_context && op.ignores_limit);
  if (is_bounded && split.put_exceeds_count())
    return fail(errc::too_many_siblings, fmt::format("the key has {} siblings; {}", split.kept, cure));
  if (is_bounded && split.put_exceeds_bytes(op.data.size()))
    return fail(errc::too_big, fmt::format("the {} siblings of the key hold {} MiB; {}", split.kept + split.replaced,
                                           (split.kept_bytes + split.replaced_bytes) >> 20, cure));
  if (!op.remove && split.replaced == 0 && split.kept == siblings_warn) // Warns once as the number grows.
    context_.env().log->warn("bucket {}: a put adds to a key with {} siblings",
                             context_.ring().find_bucket(op.bucket)->name, split.kept);
  if (context.count_gaps() > protocol::context_gaps_closed() && split.has_seen_all(*object, context, at.id, op.key))
    context.join(context_.readable_clock(at));
  return {};
}

/// Amends the values that a quorum has read. A fallback refuses, because it cannot know whether they have been
/// replaced.
void eventual_rules::amend(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer) {
  using standing = protocol::vnode::standing;
  auto is_lww = at.node.rule() == conflict_rule::lww;
  if (at.node.rule() == conflict_rule::crdt || at.node.sibling_count(op.data) == 0 || (op.remove && !is_lww))
    return context_.refuse(source, op, errc::storage_failure, "an amendment of no value", answer);
  if (op.fallback)
    return context_.refuse(source, op, errc::no_quorum,
                           "no owner can be reached, and a fallback node cannot change an expiry or run GETDEL",
                           answer);
  context_.write_now(answer);
  auto stored = context_.objects().get(at.node.id(), op.key);
  if (!stored.what.ok())
    return context_.refuse(source, op, errc::storage_failure, stored.what.error, answer);
  auto holds = stored.object ? std::string_view{*stored.object} : std::string_view{};
  if (!at.node.digest(holds))
    return context_.refuse(source, op, errc::storage_failure, "a stored object does not decode", answer);
  auto verdict = at.node.standing_of(op.data, holds, context_.env().wall_ms());
  if (verdict == standing::current)
    return put(source, op, at, answer);
  if (verdict == standing::unknown)
    return context_.refuse(source, op, errc::behind, fmt::format("{} lacks the value", context_.env().name), answer);
  replica_answer a;
  a.request = op.request;
  a.what = replica_answer::kind::object;
  if (verdict == standing::replaced)
    a.data = *at.node.expanded(holds);
  answer(source, std::move(a));
}

/// Gives the dot to a put, or to an amendment that amend() has accepted.
void eventual_rules::put(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer) {
  const auto& env = context_.env();
  auto& clock = context_.clock();
  const auto& bucket = *context_.ring().find_bucket(op.bucket);
  auto siblings = bucket.conflict == conflict_rule::siblings;
  auto amends = op.what == replica_op::kind::amend;
  if (op.after != 0 && op.after != last_link_)
    return context_.refuse(source, op, errc::behind, "the write before it in the pipeline has no dot here", answer);
  if (op.after != 0 && !planted(bug::pipelined_write_without_past))
    op.past = chain_.encode();
  auto wall = env.wall_micros();
  auto limit = env.time_limit();
  auto seconds_ahead = [wall](timestamp time) { return (to_micros(time) - wall) / 1'000'000; };
  if (!op.any_time && clock.ahead(limit) && !planted(bug::gives_ahead))
    return context_.refuse(
        source, op, errc::clock_skew,
        fmt::format("{} has given or seen times {} s ahead of its clock: set the clocks of all hosts (NTP)", env.name,
                    seconds_ahead(clock.latest())),
        answer);
  dot_clock context;
  if (op.has_context) {
    auto decoded = dot_clock::decode(op.context);
    if (!decoded)
      return context_.refuse(source, op, errc::invalid_context, "the context does not decode", answer);
    context = std::move(*decoded);
  }
  if (auto fits = siblings && !amends ? check_siblings(op, at, context, answer) : result<void>{}; !fits)
    return context_.refuse(source, op, fits.error().why, std::move(fits.error().text), answer);
  // With `any_time`, all available owners are ahead, so the drift bound counts from this node's newest timestamp.
  if (!clock.observe(op.time, op.any_time ? std::max(limit, to_micros(clock.latest())) : limit))
    return context_.refuse(source, op, errc::clock_skew,
                           fmt::format("the write has to be later than one whose time is {} s ahead of {}'s clock: set "
                                       "the clocks of all hosts (NTP)",
                                       seconds_ahead(op.time), env.name),
                           answer);
  auto time = clock.now(wall);
  // A coordinator of message version 13 sends only a TTL, and no absolute expiry.
  auto expires_at = op.expires_at != 0 ? op.expires_at : protocol::expiry_after(wall / 1000, op.ttl_ms);
  context_.reserve_time(time);
  protocol::vnode::given given;
  if (bucket.is_convergent()) {
    auto made = convergent_.give(op, at, context, time, answer);
    if (!made)
      return context_.refuse(source, op, made.error().why, std::move(made.error().text), answer);
    given = std::move(*made);
  } else {
    protocol::write_intent write{op.key,
                                 op.remove,
                                 op.data,
                                 expires_at,
                                 siblings && op.has_context ? &context : nullptr,
                                 op.past,
                                 bucket.has_sessions()};
    if (amends && siblings) {
      write.amended_siblings = protocol::view_siblings(op.data)->siblings;
    } else if (amends) {
      auto amended = protocol::skim_lww(op.data);
      write.value = amended->value;
      write.amends = amended->place();
    }
    auto newest = !siblings && !context_.times().note(op.vnode(), op.key, amends ? write.amends.time : time);
    noting_sink sink{context_.batch(), at, newest && !amends};
    given = at.node.give(write, time, sink);
  }
  ++given_;
  if (op.link != 0) {
    if (op.after == 0)
      chain_ = protocol::past::decode(op.past).value_or(protocol::past{});
    chain_.add(op.vnode(), op.key, given.id, time);
    last_link_ = op.link;
  }
  context_.note_dots(at, 1);
  replica_answer a;
  a.request = op.request;
  a.what = replica_answer::kind::given;
  a.dot_replica = given.id.replica;
  a.dot_counter = given.id.counter;
  a.time = time;
  a.data = std::move(given.delta);
  if (at.recovers() && at.self_contained && is_untouched_by_crash(at, context_.self(), op.sole_source)) {
    at.self_contained->add(given.id);
    a.sole_source = context_.self();
  }
  // The ring may have been replaced while a convergent write was paused.
  answer_when_durable(source, std::move(a), *context_.ring().find_bucket(op.bucket));
}

void eventual_rules::apply(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer) {
  auto& clock = context_.clock();
  dot id{op.dot_replica, op.dot_counter};
  // After a ring change, a delta is sent to its own dot source too, whose earlier ack is void. The vnode may have been
  // handed over and created again since, so its counter and not its clock shows whether it gave this dot.
  auto possible = id.replica != context_.self() || id.counter <= at.node.counter();
  if (id.replica == 0 || id.counter == 0 || !possible)
    return context_.refuse(source, op, errc::storage_failure, "a delta with an impossible dot", answer);
  auto limit = context_.env().time_limit();
  // With `any_time`, the drift bound counts from this node's newest timestamp, as in put().
  if (!clock.observe(op.time, op.any_time ? std::max(limit, to_micros(clock.latest())) : limit))
    return context_.refuse(
        source, op, errc::clock_skew,
        fmt::format("the write's time is {} s ahead of {}'s clock: set the clocks of all hosts (NTP)",
                    (to_micros(op.time) - context_.env().wall_micros()) / 1'000'000, context_.env().name),
        answer);
  context_.reserve_time(clock.latest());
  auto lww = at.node.rule() == conflict_rule::lww;
  auto written = lww ? protocol::skim_lww(op.data) : std::nullopt; // The vnode checks the rest.
  if (lww && (!written || written->time != op.time))
    return context_.refuse(source, op, errc::storage_failure, "a delta with another time than its message", answer);
  // An amendment that loses gets no second round, because its value has been replaced.
  auto amends = written && written->amends.time != 0;
  auto may_lose = lww && context_.times().note(op.vnode(), op.key, written->place().time) && !amends;
  noting_sink sink{context_.batch(), at, lww && !may_lose && !amends};
  if (at.node.rule() == conflict_rule::crdt) {
    auto is_new = convergent_.apply(op, at, answer);
    if (!is_new)
      return context_.refuse(source, op, is_new.error().why, std::move(is_new.error().text), answer);
    ++(!*is_new ? known_ : at.whole() ? applied_ : kept_aside_);
  } else if (at.node.apply(id, op.key, op.data, sink)) {
    ++(at.whole() ? applied_ : kept_aside_);
    context_.note_dots(at, 1);
  } else if (at.node.clock().contains(id)) {
    ++known_;
  } else {
    return context_.refuse(source, op, errc::storage_failure, "a malformed delta", answer);
  }
  replica_answer a;
  a.request = op.request;
  a.what = replica_answer::kind::written;
  if (lww && at.state != protocol::vnode_state::complete)
    a.time = time_unknown;
  if (may_lose) {
    context_.read_ahead({{at.node.id(), op.key}}); // If the key is cold, on_written() then runs off the lane.
    comparisons_.push_back({context_.writes().size(), at.node.id(), std::move(op.key), id});
  }
  const auto& bucket = *context_.ring().find_bucket(op.bucket);
  a.clock_lead = bucket.has_sessions() ? clock.latest() - op.time : 0;
  answer_when_durable(source, std::move(a), bucket);
}

void eventual_rules::answer_when_durable(size_t source, replica_answer a, const protocol::bucket& bucket) {
  auto fsync = bucket.durability == durability::fsync && !planted(bug::ack_before_disk);
  a.fresh = bucket.has_sessions() && context_.take_fresh_read();
  context_.writes().push_back({source, std::move(a), fsync});
}

/// A convergent write is decoded member by member, also if its key is new.
bool eventual_rules::may_take_long(const replica_op& op) const {
  constexpr size_t convergent_bytes = size_t{64} << 10;
  return context_.objects().is_large(op.key) || op.data.size() >= off_lane_bytes() ||
         (op.data.size() >= convergent_bytes &&
          context_.ring().find_bucket(op.bucket)->conflict == conflict_rule::crdt);
}

void eventual_rules::on_written() {
  if (comparisons_.empty())
    return;
  std::vector<storage::store::key_ref> keys;
  keys.reserve(comparisons_.size());
  for (const auto& c : comparisons_)
    keys.push_back({c.vnode, c.key});
  context_.objects().read(keys, [this](size_t i, std::string_view object, const storage::status& what) {
    auto stored = what.ok() ? protocol::decode_lww(object) : std::nullopt;
    auto& newer = context_.writes()[comparisons_[i].write].answer.time;
    if (!stored && !(what.ok() && object.empty()))
      newer = time_unknown;
    else if (stored && stored->id != comparisons_[i].id && stored->amends.id != comparisons_[i].id)
      newer = stored->time; // The stored register is the join, so another write has won.
  });
  compared_ += comparisons_.size();
  comparisons_.clear();
}

void eventual_rules::count(std::map<std::string, uint64_t>& counters) const {
  counters["dots_given"] += given_;
  counters["deltas_applied"] += applied_;
  counters["deltas_known"] += known_;
  counters["deltas_kept_aside"] += kept_aside_;
  counters["compared"] += compared_;
}

} // namespace crema
