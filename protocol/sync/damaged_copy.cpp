#include "protocol/sync/damaged_copy.hpp"

namespace crema::protocol {

void mark_large_keys(key_ranges& lost, bool may_be_lost) {
  lost.remove_key(std::string{large_keys_mark});
  if (may_be_lost && !lost.empty())
    lost.add_key(std::string{large_keys_mark});
}

refill_outcome outcome_of_refill(const copy_extent& own, const copy_extent& source) {
  refill_outcome out;
  out.lost = own.lost.common_with(source.lost);
  for (const auto& [key, mine] : own.remnants) {
    auto point = point_of(key_tag, key);
    auto can_be_filled = source.clock.covers(mine.writes);
    if (!source.lost.contains(point)) {
      if (can_be_filled)
        out.joined.insert(key);
      continue;
    }
    auto theirs = source.remnants.find(key);
    if (theirs == source.remnants.end() || !can_be_filled || !own.clock.covers(theirs->second.writes)) {
      out.kept.insert(key);
      out.remnants.emplace(key, mine);
      continue;
    }
    out.joined.insert(key);
    key_remnant rest{mine.slots.common_with(theirs->second.slots), mine.writes};
    rest.writes.join(theirs->second.writes);
    if (rest.slots.empty())
      out.lost.remove_key(point);
    else
      out.remnants.emplace(key, std::move(rest));
  }
  mark_large_keys(out.lost, own.lost.contains(large_keys_mark) || source.lost.contains(large_keys_mark));
  return out;
}

const char* obstacle_to_refill(const copy_extent& own, const copy_extent& source, bool is_last_resort) {
  if (!source.is_whole) {
    auto after = outcome_of_refill(own, source);
    auto has_same_slots = [&own](const auto& x) { return x.second.slots == own.remnants.at(x.first).slots; };
    if (after.lost == own.lost && all_of(after.remnants, has_same_slots))
      return "the source is incomplete, and has nothing that is lost here";
  }
  if (is_last_resort && source.lost.empty() && (source.is_whole || !source.trimmed.empty()))
    return nullptr;
  return can_fill(source, own) && can_fill(own, source) ? nullptr
                                                        : "one copy lacks writes that the other may have lost";
}

} // namespace crema::protocol
