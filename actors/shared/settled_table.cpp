#include "actors/shared/settled_table.hpp"

#include <algorithm>
#include <utility>

namespace crema {

void settled_table::take(protocol::settled_writes now) {
  std::lock_guard lock{mutex_};
  now.until = std::max(now.until, known_.until);
  known_ = now;
  if (++taken_ % turns == 0)
    before_ = std::exchange(everywhere_, {});
  if (durable_until_ <= now.until)
    durable_.clear();
  present_.forget(std::max(now.until, level_));
}

protocol::settled_writes settled_table::get() const {
  std::lock_guard lock{mutex_};
  return known_;
}

void settled_table::note_vacating(uint64_t epoch) {
  if (epoch == 0)
    return;
  std::lock_guard lock{mutex_};
  vacating_ = std::max(vacating_, epoch);
}

void settled_table::note_everywhere(vnode_id vnode, const dot& write) {
  std::lock_guard lock{mutex_};
  everywhere_[vnode].add(write);
}

void settled_table::note_everywhere(vnode_id vnode, const protocol::dot_clock& writes) {
  std::lock_guard lock{mutex_};
  everywhere_[vnode].join(writes);
}

bool settled_table::note_present(vnode_id vnode, const protocol::dot_clock& writes, const protocol::node_set& lacking,
                                 timestamp time) {
  std::lock_guard lock{mutex_};
  return present_.add(vnode, writes, lacking, time);
}

void settled_table::set_present(protocol::ring_ptr ring, const protocol::node_set& present, std::set<bucket_id> buckets,
                                timestamp level) {
  std::lock_guard lock{mutex_};
  ring_ = std::move(ring);
  level_ = std::max(level_, level);
  present_.set_present(present, std::move(buckets));
}

void settled_table::note_absence(const protocol::absence_note& note) {
  std::lock_guard lock{mutex_};
  for (const auto& [vnode, writes] : note.everywhere) {
    durable_[vnode].join(writes);
    durable_until_ = std::max(durable_until_, note.time);
  }
  for (const auto& [vnode, writes] : note.present)
    present_.add(vnode, writes, note.lacking, note.time);
}

timestamp settled_table::summary_time() const {
  std::lock_guard lock{mutex_};
  return present_.time();
}

void settled_table::forget(protocol::past& seen) const {
  for (const auto* known : {&everywhere_, &before_, &durable_})
    if (known == &everywhere_ || !known->empty())
      seen.forget(known_.until, [known](vnode_id vnode) {
        auto found = known->find(vnode);
        return found != known->end() ? &found->second : nullptr;
      });
  if (level_ != 0)
    seen.forget_summaries([this](const auto& x) { return x.time <= level_ && !protocol::may_be_stranded(*ring_, x); });
}

void settled_table::settle(protocol::past& seen) const {
  if (seen.empty())
    return;
  std::lock_guard lock{mutex_};
  forget(seen);
  seen.marks().vacating = std::max(seen.marks().vacating, vacating_);
  // A sole source vouches only for the summaries on its own disk.
  if (!ring_ || seen.marks().sole_source != 0 || seen.writes() <= 4 * exact_writes_max())
    return;
  for (const auto& b : ring_->buckets)
    if (b.has_sessions() && b.counts_per_zone())
      present_.summarize(seen, b.id);
}

void settled_table::condense(protocol::past& seen, const protocol::ring& by) const {
  if (seen.writes() > exact_writes_max())
    seen.drop_checks();
  std::lock_guard lock{mutex_};
  if (by.epoch < vacating_) // The value would reach readers ahead of that ring.
    return;
  forget(seen);
  if (seen.writes() > exact_writes_max() && by.stores(protocol::stored_formats[protocol::stored_format::summaries]))
    present_.summarize(seen);
}

void settled_table::set_reports(protocol::owner_reports reports) {
  auto replaced = std::make_shared<const protocol::owner_reports>(std::move(reports));
  std::lock_guard lock{mutex_};
  reports_.swap(replaced);
}

std::shared_ptr<const protocol::owner_reports> settled_table::reports() const {
  std::lock_guard lock{mutex_};
  return reports_;
}

} // namespace crema
