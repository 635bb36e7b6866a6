// Large keys whose rows lie in ranges that damage has taken (docs/internals/damage.md, "Large convergent keys").
#pragma once

#include "protocol/convergent/large/journal.hpp"

namespace crema::protocol::convergent {

/// @param lost points (protocol/data/vnode_losses.hpp).
bool has_lost_rows(const large_head& head, const key_ranges& lost);
/// The encoded names of the slots whose rows lie in `lost`. All other rows can be derived from the slots.
key_ranges lost_slots(const large_head& head, const key_ranges& lost);
/// The object for which a head stands, with the members that are left. Unlike whole_of(), it accepts any.
/// Throws damaged_rows, and what the scanner throws.
std::string sound_part(std::string_view record, const large_head& head, const row_scanner& scan);
/// The stored `object`, with the members in these ranges taken from `other`. Nothing: one of them is malformed.
std::optional<std::string> with_slots_of(std::string_view object, std::string_view other, const key_ranges& slots);

} // namespace crema::protocol::convergent
