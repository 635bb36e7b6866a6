#include "actors/modes/strong/write_rounds.hpp"

namespace crema {

/// The next round does not wait for a long one. With slow disks it hardly waits, because its entries have to reach the
/// backups before their next sync begins.
bool write_rounds::is_under_way() const {
  constexpr std::chrono::milliseconds round_max{10}, slow_sync{5}, slow_round_max{1};
  auto age = context_.env().own_time() - began_;
  return age < round_max && any_of(
                                held_.busy,
                                [&](const held_partition* x) {
                                  return x->in_round && x->partition->awaits_others() &&
                                         (age < slow_round_max || !needs_fsync(*x) ||
                                          context_.env().shared->leases.last_sync_time() < slow_sync);
                                });
}

void write_rounds::collect() {
  if (held_.busy.empty())
    request_bytes_ = held_.unsealed_units = 0;
  if (held_.busy.empty() || (!is_full() && is_under_way()))
    return;
  auto now = context_.env().own_time();
  held_.pace.on_ended(now);
  if (!is_full() && now < held_.pace.waits_until().value_or(now))
    return;
  request_bytes_ = held_.unsealed_units = 0;
  began_ = now;
  auto any = false, is_synced = false;
  for (auto* x : held_.busy) {
    x->in_round = x->partition->seal_entry();
    any = any || x->in_round;
    is_synced = is_synced || (x->in_round && needs_fsync(*x));
  }
  if (is_synced)
    sync_pace_.on_writes(context_.env().self, held_.pace.waiting_writes(), now);
  count_ += any ? 1 : 0;
  if (any || held_.pace.waits_until()) // A deposed primary has dropped its writes.
    held_.pace.on_begun(now);
}

void write_rounds::on_written() {
  if (held_.busy.empty())
    return;
  auto now = context_.env().own_time();
  for (auto* x : held_.busy) {
    x->partition->on_written(now, x->sender(context_));
    if (x->partition->wants_disk() && !needs_fsync(*x)) {
      x->partition->on_sync();
      x->partition->on_disk(now, x->sender(context_));
    }
  }
}

bool write_rounds::wants_disk() const {
  auto until = sync_pace_.waits_until();
  const auto& env = context_.env(); // A node that stops may not flush again.
  return has_unsynced() && (!until || env.own_time() >= *until || env.shared->leases.leaves(env.self));
}

bool write_rounds::has_unsynced() const {
  return any_of(held_.busy, [](const held_partition* x) { return x->partition->wants_disk(); });
}

void write_rounds::on_sync() {
  sync_pace_.on_begun(context_.env().own_time());
  for (auto* x : held_.busy)
    if (x->partition->wants_disk())
      x->partition->on_sync();
}

void write_rounds::on_disk() {
  auto now = context_.env().own_time();
  sync_pace_.on_ended(now);
  for (auto* x : held_.busy)
    if (x->partition->syncs()) {
      x->on_disk = true;
      x->partition->on_disk(now, x->sender(context_));
    }
}

void write_rounds::on_entries(node_id from, const protocol::strong::log_message& m, const held_partition& x,
                              lease_instant now) {
  for (const auto& entry : m.entries)
    if (!entry.replies.empty() && needs_fsync(x)) // The last reply holds the partition's counts.
      sync_pace_.on_writes(from, entry.replies.size() - 1, now);
}

void write_rounds::on_flush(lease_instant now) {
  if (!is_under_way())
    held_.pace.on_ended(now);
}

std::optional<lease_instant> write_rounds::next_due() const {
  auto round = held_.busy.empty() ? std::nullopt : held_.pace.waits_until();
  auto sync = sync_pace_.waits_until();
  return sync && (!round || sync < round) && has_unsynced() ? sync : round;
}

/// A new partition is always synced: if a crash took its record, the node would take it for new and empty once more.
bool write_rounds::needs_fsync(const held_partition& x) const {
  return !x.on_disk || x.partition->copy().transactions().needs_sync() ||
         context_.ring().find_bucket(x.id.bucket)->durability == durability::fsync;
}

} // namespace crema
