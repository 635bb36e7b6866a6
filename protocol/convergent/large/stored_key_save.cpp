// How a key takes its new slots: in place, or by a rebuild under new ids, which also turns a small key into a large one
// and back.
#include "protocol/convergent/large/member_index.hpp"
#include "protocol/convergent/large/stored_key.hpp"
#include "protocol/planted.hpp"

namespace crema::protocol::convergent {

namespace {

bool is_untidy(const encoded_slot& x) { return !x.seen.empty() || !x.reset_runs.empty(); }

bool is_unchanged(const encoded_slot& a, const encoded_slot& b) {
  return a.live == b.live && a.reset_runs == b.reset_runs && a.seen == b.seen;
}

/// Writes the rows of new and changed slots, and adds them to the head and the index.
class slot_saver {
public:
  slot_saver(large_head& head, row_changes& rows, const periods& expiries, uint64_t now_ms)
      : head_(head), rows_(rows), expiries_(expiries), now_ms_(now_ms) {}

  /// @param before null in a rebuild. Otherwise it has been removed from the head.
  void save(const encoded_slot* before, const encoded_slot& after) {
    auto name = after.name.encode();
    auto content = content_of(after);
    rows_.put(row_name(head_.rows_id, row_kind::slot, name), encode_row(after));
    if (auto has_run = content.has_live_run(); has_run != (before != nullptr && content_of(*before).has_live_run()))
      rows_.put(row_name(head_.rows_id, row_kind::has_run, name), has_run ? "r" : "");
    auto is_visible = head_.add(after, content, expiries_, now_ms_);
    auto& index = indexes_.try_emplace(after.name.kind, rows_, head_.index_id, after.name.kind).first->second;
    if (before == nullptr && is_visible)
      index.collect(after.name.member, content);
    else if (before != nullptr && (is_visible || !before->live.empty()))
      index.put(after.name.member, content);
  }

  void finish() {
    for (auto& [kind, index] : indexes_)
      index.save();
  }

private:
  large_head& head_;
  row_changes& rows_;
  const periods& expiries_;
  uint64_t now_ms_;
  std::map<slot_kind, member_index> indexes_;
};

void queue_untidy(large_head& head, row_changes& rows, const slot_name& name) {
  rows.put(row_name(head.rows_id, row_kind::untidy, head.untidy.end++), name.encode());
}

} // namespace

bool needs_rows(std::string_view object) {
  size_t bytes = 0, bytes_max = stored_key::inline_bytes_max();
  for (slot_reader in{object.size() > bytes_max ? object : ""}; in.more() && bytes <= bytes_max; in.next())
    bytes += in.slot().name.is_member() ? large_head::bytes_of(in.slot()) : 0;
  return bytes > bytes_max;
}

void stored_key::save(std::string object, const dot_clock& writes, const dot_clock& clock) {
  if (!head_ || extent_ == extent::replaced)
    return rebuild(std::move(object));
  // Changes in place are one batch, which no other request can interrupt. A rebuild has to read all rows first.
  constexpr tunable<size_t> changes_min{4096, 1, 4};
  auto changes_max = changes_min() * (extent_ == extent::everything ? 1 : 8);
  slot_changes changes;
  auto is_well_formed = visit_pairs(loaded_, object, [&](const encoded_slot& before, const encoded_slot& after) {
    if (after.name.kind == slot_kind::expiry && before.live != after.live)
      entry_.first_deadline = first_deadline_in(record_);
    if (!after.name.is_member() || changes.size() > changes_max)
      return;
    if (!is_unchanged(before, after))
      changes.emplace_back(before, after);
    if (is_untidy(after) && (!is_untidy(before) || dequeued_.contains(after.name.encode())))
      queue_untidy(*head_, rows_, after.name);
  });
  if (!is_well_formed)
    throw damaged_rows{};
  if (changes.size() > changes_max || !save_in_place(object, changes))
    return rebuild(extent_ == extent::everything ? std::move(object) : with_other_slots(object));
  if (!writes.empty()) {
    entry_.dots = writes;
    for (const auto& [before, after] : changes)
      entry_.names.insert(after.name.encode());
    add_to_journal(*head_, rows_, entry_, clock);
  }
  save_head(object);
}

/// @returns false if the key has become small, or if its groups do not tell which members are visible now.
bool stored_key::save_in_place(const std::string& object, const slot_changes& changes) {
  periods old_expiries{record_}, expiries{object};
  uint64_t added_bytes = 0;
  for (const auto& [before, after] : changes) {
    head_->remove(before, old_expiries);
    added_bytes += large_head::bytes_of(after);
  }
  auto outlook = head_->groups.under(expiries, where_.now_ms);
  if (outlook == item_groups::outlook::unknown || head_->bytes + added_bytes < inline_bytes_max() / 2)
    return false;
  entry_.follows_expiry = outlook == item_groups::outlook::none_visible && !planted(bug::feed_misses_expired_members);
  if (outlook == item_groups::outlook::none_visible && !planted(bug::expired_index_kept)) {
    rows_.discard(std::exchange(head_->index_id, rows_.new_id()));
    for (auto& x : head_->counted)
      x = {x.kind, 0, 0, x.time};
  }
  head_->groups.regroup(expiries, where_.now_ms);
  slot_saver out{*head_, rows_, expiries, where_.now_ms};
  for (const auto& [before, after] : changes)
    out.save(&before, after);
  out.finish();
  return true;
}

std::string stored_key::with_other_slots(const std::string& object) const {
  auto all = whole();
  slot_writer out{slot_reader{object}.head(), all.size() + object.size()};
  auto is_well_formed = visit_pairs(all, object, [&](const encoded_slot& before, const encoded_slot& after) {
    out.add(!after.name.is_member() || selected_.contains(after.name.encode()) ? after : before);
  });
  if (!is_well_formed)
    throw damaged_rows{};
  return out.take_stored();
}

void stored_key::rebuild(std::string object) {
  rows_.start_over();
  if (auto old = std::exchange(head_, std::nullopt))
    for (auto id : {old->rows_id, old->index_id})
      rows_.discard(id);
  if (where_.rows == nullptr || !where_.uses_periods || !needs_rows(object)) {
    record_ = std::move(object);
    return;
  }
  head_ = large_head{rows_.new_id(), rows_.new_id()};
  periods expiries{object};
  slot_saver out{*head_, rows_, expiries, where_.now_ms};
  slot_reader in{object};
  for (; in.more(); in.next()) {
    if (!in.slot().name.is_member())
      continue;
    out.save(nullptr, in.slot());
    if (is_untidy(in.slot()))
      queue_untidy(*head_, rows_, in.slot().name);
  }
  if (!in.ok())
    throw damaged_rows{};
  out.finish();
  save_head(object);
}

void stored_key::save_head(std::string_view object) {
  slot_reader in{object};
  slot_writer out{{form::head, in.head().past, in.head().seen, head_->encode()}};
  for (; in.more() && !in.slot().name.is_member(); in.next())
    out.add(in.slot());
  record_ = out.take();
}

void stored_key::overwrite(std::string_view copy) {
  if (!has_form(copy, form::part))
    return rebuild(std::string{copy});
  select_for(copy, {}, true);
  save(completed_part(copy, load()));
}

} // namespace crema::protocol::convergent
