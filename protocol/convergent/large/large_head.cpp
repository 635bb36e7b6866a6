#include "protocol/convergent/large/large_head.hpp"

#include "protocol/convergent/large/rows.hpp"
#include "protocol/convergent/view.hpp"

namespace crema::protocol::convergent {

namespace {

template <class Head, class Visit>
void visit_numbers(Head& x, Visit visit) {
  for (auto* number : {&x.rows_id, &x.index_id, &x.bytes, &x.hash, &x.stored_kinds, &x.run_slots, &x.untidy.first,
                       &x.untidy.end, &x.journal.first, &x.journal.end, &x.journal_bytes})
    visit(*number);
  for (auto& totals : x.counted)
    for (auto* number : {&totals.count, &totals.bytes, &totals.time, &totals.born_ms, &totals.position})
      visit(*number);
}

void widen_to(dot_clock& item_dots, const dot& id) {
  if (!valid(id) || item_dots.contains(id))
    return;
  auto highest = item_dots.highest(id.replica);
  highest = highest != 0 ? highest : id.counter;
  item_dots.add(dot_range{id.replica, std::min(highest, id.counter), std::max(highest, id.counter)});
}

} // namespace

bool large_head::add(const encoded_slot& slot, slot_content& content, const periods& expiries, uint64_t now_ms) {
  bytes += bytes_of(slot);
  hash += summand_of(slot);
  stored_kinds |= uint64_t{1} << static_cast<unsigned>(slot.name.kind);
  run_slots += content.has_live_run() ? 1 : 0;
  for (const auto& x : content.cells)
    widen_to(item_dots, x.id);
  for (const auto& x : content.runs)
    widen_to(item_dots, x.last_write());
  if (!groups.add_slot(content, expiries, now_ms))
    return false;
  counted_of(slot.name.kind).add(totals_of(slot.name, content));
  return true;
}

void large_head::remove(const encoded_slot& slot, const periods& expiries) {
  auto content = content_of(slot);
  bytes -= bytes_of(slot);
  hash -= summand_of(slot);
  run_slots -= content.has_live_run() ? 1 : 0;
  auto remove_item = [&](const auto& x) {
    auto was_counted = groups.remove(age_of(x), expiries);
    if (!was_counted)
      throw damaged_rows{};
    return *was_counted;
  };
  if (!content.keep_items(remove_item))
    return;
  auto& totals = counted_of(slot.name.kind);
  --totals.count;
  totals.bytes -= totals_of(slot.name, content).bytes;
}

std::string large_head::encode() const {
  std::string encoded;
  byte_writer out{encoded};
  visit_numbers(*this, [&out](uint64_t x) { out.varint(x); });
  groups.encode(out);
  item_dots.encode(out);
  out.bytes(swept_until);
  return encoded;
}

std::optional<large_head> large_head::of(std::string_view record) {
  if (!is_head(record))
    return std::nullopt;
  byte_reader in{slot_reader{record}.head().summary};
  large_head x;
  visit_numbers(x, [&in](uint64_t& number) { number = in.varint(); });
  for (auto kind : kinds)
    x.counted_of(kind).kind = kind;
  x.groups = item_groups::decode(in);
  auto dots = dot_clock::decode(in);
  x.swept_until = in.bytes();
  if (!dots || !in.finished())
    return std::nullopt;
  x.item_dots = std::move(*dots);
  return x;
}

} // namespace crema::protocol::convergent
