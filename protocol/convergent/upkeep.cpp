#include "protocol/convergent/upkeep.hpp"

#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/large/large_head.hpp"

#include <algorithm>

namespace crema::protocol::convergent {

upkeep upkeep_of(std::string_view object) {
  upkeep result;
  slot_reader in{object};
  result.has_seen = !in.head().seen.empty();
  if (!in.head().past.empty()) {
    auto newest = causes_of(object).newest();
    result.past = std::max<timestamp>(newest - newest % from_micros(1'000'000), 1);
  }
  periods expiries{object};
  auto first_end = never;
  auto note_item = [&](const auto& x) {
    auto end = expiries.end_of(x);
    first_end = std::min(first_end, end);
    result.last_end = std::max(result.last_end, end);
    return result.has_content = true;
  };
  for (const auto& p : expiries.all())
    first_end = std::min(first_end, p.ends.deadline);
  result.has_expiry = !expiries.all().empty();
  for (slot_content content; in.more(); in.next()) {
    result.has_seen |= !in.slot().seen.empty();
    if (in.slot().name.kind == slot_kind::expiry)
      continue;
    in.decode(content);
    for (const auto& x : content.runs)
      if (auto time = std::max(x.last.time, x.reset.time); !x.is_live() && (result.reset == 0 || time < result.reset))
        result.reset = time;
    content.keep_items(note_item);
  }
  if (auto large = large_head::of(object)) {
    result.has_seen |= !large->untidy.empty();
    for (const auto& x : large->groups.all)
      note_item(x.early);
  }
  if (first_end <= to_micros(UINT64_MAX) / 1000) // Timestamps reach no further.
    result.deadline = from_micros(first_end * 1000);
  return result;
}

bool may_have_runs(std::string_view object) {
  slot_reader in{object};
  while (in.more() && (in.slot().name.kind == slot_kind::set || in.slot().name.kind == slot_kind::expiry))
    in.next();
  return in.more();
}

std::optional<std::string> without_collected(std::string_view object, std::string_view other,
                                             const dot_clock& other_clock) {
  slot_reader in{object}, beside{other};
  slot_writer out{in.head(), object.size()};
  for (slot_content content, kept; in.more(); in.next()) {
    const auto& slot = in.slot();
    while (beside.more() && beside.slot().name < slot.name)
      beside.next();
    auto is_shared = beside.more() && beside.slot().name == slot.name;
    if (is_shared && beside.slot().live == slot.live) {
      out.add(slot);
      continue;
    }
    in.decode(content);
    kept.runs.clear();
    if (is_shared)
      beside.decode(kept);
    auto is_collected = [&](const run& x) {
      return x.is_live() && other_clock.contains(x.last_write()) &&
             none_of(kept.runs, [&x](const run& y) { return y.id == x.id; });
    };
    std::erase_if(content.runs, is_collected);
    out.add(slot.name, content, slot.seen);
  }
  return in.ok() && beside.ok() ? std::optional{out.take_stored()} : std::nullopt;
}

std::optional<expiry_ms> visible_until(std::string_view object, uint64_t now_ms) {
  auto end = upkeep_of(object).last_end;
  return end > now_ms ? std::optional{or_zero(end)} : std::nullopt;
}

} // namespace crema::protocol::convergent
