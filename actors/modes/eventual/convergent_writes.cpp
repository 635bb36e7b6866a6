#include "actors/modes/eventual/convergent_writes.hpp"

#include "actors/replica/convergent_keys.hpp"
#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/planted.hpp"

namespace crema {

namespace convergent = protocol::convergent;

unexpected convergent_writes::lacks_cause() const {
  return fail(errc::behind, context_.env().name + " lacks an earlier write of the key");
}

unexpected convergent_writes::undecodable() const {
  return fail(errc::storage_failure, context_.env().name + ": the write or the stored object does not decode");
}

/// Leaves out the dependencies that all owners have, because a busy key is never quiet for long enough to be cleaned.
result<std::string> convergent_writes::stored_object(const held_vnode& at, const std::string& key) const {
  CREMA_TRY(auto object, context_.convergent().record_of(at, key));
  if (convergent::past_in(object).empty())
    return object;
  auto causes = convergent::causes_of(object);
  const auto& settled = context_.env().shared->settled;
  causes.forget(settled.get().until);
  auto seen = protocol::past::decode(causes.past).value_or(protocol::past{});
  settled.condense(seen, context_.ring());
  causes.past = seen.encode();
  auto pruned = convergent::with_past(object, causes.encode());
  if (!pruned)
    return undecodable();
  return std::move(*pruned);
}

result<protocol::vnode::given> convergent_writes::give(const replica_op& op, held_vnode& at,
                                                       const protocol::dot_clock& needed, timestamp time,
                                                       const answer_fn& answer) {
  if (!at.node.clock().covers(needed))
    return lacks_cause();
  CREMA_TRY(auto stored, stored_object(at, op.key));
  noting_sink sink{context_.batch(), at};
  auto has_sessions = context_.ring().find_bucket(op.bucket)->has_sessions();
  std::optional<protocol::vnode::given> given;
  CREMA_CHECK(context_.convergent().open_record(at, std::move(stored), answer, [&](auto& x) {
    given = at.node.give_convergent({op.key, op.data, op.past, has_sessions, op.fallback}, x, time, sink);
  }));
  if (!given)
    return undecodable();
  return std::move(*given);
}

result<bool> convergent_writes::apply(const replica_op& op, held_vnode& at, const answer_fn& answer) {
  dot id{op.dot_replica, op.dot_counter};
  CREMA_CHECK(apply_early_deltas(at, op.key, answer)); // A catch-up may have brought their causes.
  if (at.node.clock().contains(id))
    return false;
  if (!at.node.accepts(id, op.data))
    return undecodable();
  // A vnode that is being filled cannot be repaired key by key. If the quorum needs it, it takes the delta, and gets
  // the causes from the owners that it meets before it serves reads.
  auto needed = convergent::causes_of(op.data).needed_before(id);
  if ((at.whole() || op.only_in_order) && !at.node.clock().covers(needed) &&
      !protocol::planted(protocol::bug::delta_without_cause)) {
    // A former owner cannot catch up. Its acknowledgement only has to show that it serves no more reads.
    if (op.fallback)
      return false;
    early_.add({at.id, op.key, id, std::move(needed), op.data, context_.env().own_time()});
    return lacks_cause();
  }
  CREMA_CHECK(enter(at, id, op.key, op.data, answer));
  CREMA_CHECK(apply_early_deltas(at, op.key, answer));
  return true;
}

result<void> convergent_writes::enter(held_vnode& at, const dot& id, const std::string& key, const std::string& delta,
                                      const answer_fn& answer) {
  CREMA_TRY(auto stored, stored_object(at, key));
  noting_sink sink{context_.batch(), at};
  auto has_entered = false;
  CREMA_CHECK(context_.convergent().open_record(at, std::move(stored), answer, [&](auto& x) {
    has_entered = at.node.apply_convergent(id, key, delta, x, sink);
  }));
  if (!has_entered)
    return undecodable();
  context_.note_dots(at, 1);
  return {};
}

result<void> convergent_writes::apply_early_deltas(held_vnode& at, const std::string& key, const answer_fn& answer) {
  if (early_.empty())
    return {};
  auto now = context_.env().own_time();
  while (auto x = early_.next_ready(at.id, key, at.node.clock(), now))
    CREMA_CHECK(enter(at, x->id, key, x->bytes, answer));
  return {};
}

} // namespace crema
