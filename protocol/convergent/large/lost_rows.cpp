#include "protocol/convergent/large/lost_rows.hpp"

#include "protocol/convergent/large/stored_key.hpp"
#include "protocol/data/vnode_losses.hpp"

namespace crema::protocol::convergent {

namespace {

/// No name of a row goes on with this byte after its id or its kind.
constexpr char after_names = '\xff';

key_ranges lost_within(const key_ranges& lost, const std::string& prefix) {
  auto first = point_of(page_tag, prefix);
  key_ranges names;
  for (const auto& [from, end] : lost.common_with({first, first + after_names}))
    names.add(from.substr(first.size()), end.substr(first.size()));
  return names;
}

} // namespace

bool has_lost_rows(const large_head& head, const key_ranges& lost) {
  return !lost_within(lost, row_prefix(head.rows_id)).empty() || !lost_within(lost, row_prefix(head.index_id)).empty();
}

key_ranges lost_slots(const large_head& head, const key_ranges& lost) {
  return lost_within(lost, row_name(head.rows_id, row_kind::slot));
}

std::string sound_part(std::string_view record, const large_head& head, const row_scanner& scan) {
  auto out = begin_from(record, form::object);
  scan_prefix(scan, row_name(head.rows_id, row_kind::slot), {}, [&out](std::string_view name, std::string_view row) {
    out.add(decode_row(name, row));
    return true;
  });
  return out.take_stored();
}

std::optional<std::string> with_slots_of(std::string_view object, std::string_view other, const key_ranges& slots) {
  auto head = slot_reader{object}.head();
  head.what = form::object;
  slot_writer out{head, object.size()};
  auto is_well_formed = visit_pairs(object, other, [&](const encoded_slot& own, const encoded_slot& taken) {
    out.add(own.name.is_member() && slots.contains(own.name.encode()) ? taken : own);
  });
  return is_well_formed ? std::optional{out.take_stored()} : std::nullopt;
}

} // namespace crema::protocol::convergent
