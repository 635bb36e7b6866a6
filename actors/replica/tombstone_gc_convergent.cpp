// The purge and the cleaning of convergent keys (docs/internals/convergent.md).
#include "actors/replica/tombstone_gc.hpp"
#include "protocol/convergent/large/stored_key.hpp"
#include "protocol/convergent/upkeep.hpp"
#include "protocol/planted.hpp"

namespace crema {

protocol::cleanup tombstone_gc::clean_convergent(held_vnode& at, const storage::store::due_entry& entry,
                                                 const std::string& record, const horizons& until,
                                                 const answer_fn& answer) {
  if (!protocol::convergent::is_head(record) && !protocol::convergent::needs_rows(record))
    return purge_or_clean(at, entry, record, until, answer).value_or(protocol::cleanup{});
  auto left = protocol::convergent::upkeep_of(record);
  if (!left.is_untidy() && entry.due != left.deadline && entry.due != left.reset && entry.due != left.past) {
    protocol::cleanup outdated;
    outdated.settled = true;
    return outdated;
  }
  clean_later(at.id, entry, until, answer);
  return {};
}

/// The purge of a large key takes one job for each of its writes.
void tombstone_gc::clean_later(vnode_id id, const storage::store::due_entry& entry, const horizons& until,
                               const answer_fn& answer) {
  if (!queued_.emplace(id, entry.key).second)
    return;
  auto work = [this, id, entry, until](const answer_fn& later) {
    queued_.erase({id, entry.key});
    auto* at = vnodes_.get(id);
    if (at == nullptr || at->role != protocol::vnode_role::owner || !at->whole() || at->copying)
      return;
    commit_.write_now(later);
    auto stored = commit_.store().get(at->node.id(), entry.key);
    if (!stored.what.ok())
      return commit_.fail(stored.what.error);
    auto what = purge_or_clean(*at, entry, stored.object.value_or(""), until, later);
    if (what)
      carry_out(*at, entry, *what);
    commit_.write_now(later);
    if (!what && commit_.healthy())
      clean_later(id, entry, until, later);
  };
  convergent_.turns().add({id, std::move(work)}, answer);
}

std::optional<protocol::cleanup> tombstone_gc::purge_or_clean(held_vnode& at, const storage::store::due_entry& entry,
                                                              const std::string& record, const horizons& until,
                                                              const answer_fn& answer) {
  auto has_purged = false;
  auto done = convergent_.open_record(at, record, answer,
                                      [&](auto& x) { has_purged = purge(at, entry.key, x, until.purged_ms); });
  if (has_purged) {
    ++due_entries_removed_; // The next look removes it.
    return std::nullopt;
  }
  protocol::cleanup what;
  if (done)
    done = convergent_.open_record(at, record, answer, [&](auto& x) {
      what = at.node.clean_convergent(x, entry.due, until.resets, until.expired_ms, until.pasts);
    });
  if (!done)
    env_->log->error("bucket {} partition {}: a key cannot be cleaned before a scrub has repaired it: {}", at.id.bucket,
                     at.id.partition, done.error().text);
  return what;
}

bool tombstone_gc::purge(held_vnode& at, const std::string& key, protocol::convergent::stored_key& stored,
                         uint64_t expired_ms) {
  if (protocol::planted(protocol::bug::purge_not_logged) && !at.node.purge_intent(stored, env_->wall_ms()).empty()) {
    commit_.batch().erase(at.node.id(), key);
    return true;
  }
  if (at.state != protocol::vnode_state::complete || !clock_.keeps_time() || !is_first_owner(at.id))
    return false;
  auto intent = at.node.purge_intent(stored, expired_ms);
  if (intent.empty())
    return false;
  auto had_content = protocol::convergent::upkeep_of(stored.record()).has_content;
  auto has_sessions = vnodes_.ring().find_bucket(at.id.bucket)->has_sessions();
  auto time = clock_.hybrid().now(env_->wall_micros());
  clock_.reserve_time(time);
  noting_sink sink{commit_.batch(), at};
  if (!at.node.give_convergent({key, intent, {}, has_sessions, false, expired_ms}, stored, time, sink))
    return false;
  vnodes_.note_dots(at, 1);
  if (auto left = protocol::convergent::upkeep_of(stored.record()).deadline;
      had_content && (left == 0 || to_micros(left) / 1000 > expired_ms))
    ++env_->shared.write().removals.expired.own;
  return true;
}

} // namespace crema
