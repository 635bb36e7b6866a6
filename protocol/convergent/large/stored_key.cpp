// Which slots of a large key a change loads.
#include "protocol/convergent/large/stored_key.hpp"

#include "base/pacing.hpp"

#include <cassert>

namespace crema::protocol::convergent {

stored_key::stored_key(std::string record, key_surroundings where)
    : record_(std::move(record)), where_(where), rows_(where.rows), head_(large_head::of(record_)) {
  assert(!head_ || where.rows != nullptr);
}

void stored_key::select_for(std::string_view other, const dot_clock& clock, bool is_from_peer) {
  if (!head_)
    return;
  slot_reader in{other};
  auto is_part = in.head().what == form::part;
  entry_.is_key_wide = !is_part && !in.head().seen.empty();
  if (entry_.is_key_wide)
    select_covered(decode_seen(in.head().seen).value_or(dot_clock{}), clock, is_from_peer);
  if (extent_ != extent::selected)
    return;
  byte_reader listed{is_part ? in.head().summary : ""};
  for (listed.bytes(); listed.ok() && listed.left() > 0; pacing::charge(300))
    entry_.names.emplace(listed.bytes());
  for (; in.more(); in.next())
    if (in.slot().name.is_member())
      entry_.names.insert(entry_.names.end(), in.slot().name.encode());
  selected_.insert(entry_.names.begin(), entry_.names.end());
}

/// A context that covers only recent items selects those. A write that spares only recent ones replaces the key by
/// what can outlast it.
void stored_key::select_covered(dot_clock context, const dot_clock& clock, bool is_from_peer) {
  auto spared = head_->item_dots;
  spared.meet(clock);
  context.meet(spared);
  spared.subtract(context);
  auto select_written = [this](const dot_clock& dots) {
    auto written = dots.empty() ? journal_entry{} : read_journal(*head_, rows_, dots);
    if (written)
      selected_.merge(written->names);
    return written.has_value();
  };
  if (select_written(context))
    return;
  extent_ = !is_from_peer && select_written(spared) ? extent::replaced : extent::everything;
  if (extent_ == extent::everything)
    return;
  select_untidy(SIZE_MAX);
  if (head_->run_slots > 0)
    scan_prefix(rows_.scanner(), row_name(head_->rows_id, row_kind::has_run), {},
                [this](std::string_view name, auto /*row*/) {
                  selected_.emplace(name);
                  return true;
                });
}

void stored_key::select_untidy(size_t count) {
  for (; head_ && !head_->untidy.empty() && count > 0; --count) {
    auto row = row_name(head_->rows_id, row_kind::untidy, head_->untidy.first++);
    selected_.insert(*dequeued_.insert(rows_.get(row)).first);
    rows_.put(std::move(row), {});
  }
}

bool stored_key::select_removable(uint64_t horizon_ms, size_t count) {
  if (!head_ || extent_ != extent::selected)
    return false;
  periods expiries{record_};
  removable_ends removable{expiries, where_.now_ms, horizon_ms};
  auto is_removable = [&](const auto& x) { return removable.contains(expiries.end_of(x)); };
  uint64_t items = 0;
  for (const auto& x : head_->groups.all)
    items += is_removable(x.early) ? x.count : 0;
  if (items == 0)
    return false;
  auto after = head_->swept_until;
  scan_prefix(rows_.scanner(), row_name(head_->rows_id, row_kind::slot), after,
              [&](std::string_view name, std::string_view row) {
                auto content = content_of(decode_row(name, row));
                if (!content.keep_items(is_removable))
                  return true;
                selected_.insert(head_->swept_until = name);
                items -= std::min<uint64_t>(items, content.cells.size() + content.runs.size());
                return --count > 0 && items > 0;
              });
  return items > 0;
}

const std::string& stored_key::load() {
  if (!head_)
    return record_;
  if (extent_ == extent::everything)
    return loaded_ = whole();
  auto out = begin_from(record_, form::object);
  add_rows(selected_, out);
  return loaded_ = out.take();
}

slot_writer begin_from(std::string_view head, form what, std::string_view summary) {
  slot_reader in{head};
  slot_writer out{{what, in.head().past, in.head().seen, summary}};
  for (; in.more(); in.next())
    out.add(in.slot());
  if (!in.ok())
    throw damaged_rows{};
  return out;
}

void stored_key::add_rows(const slot_names& names, slot_writer& out) const {
  for (const auto& name : names)
    out.add(decode_row(name, rows_.get(row_name(head_->rows_id, row_kind::slot, name))));
}

} // namespace crema::protocol::convergent
