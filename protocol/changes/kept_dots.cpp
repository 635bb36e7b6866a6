#include "protocol/changes/kept_dots.hpp"

namespace crema::protocol {

/// Divides the dots since the last note, of each replica id the oldest first.
void kept_dots::note_in_parts(lease_instant now, const dot_clock& clock, uint64_t parts) {
  auto end = ends_.empty() ? expired() : ends_.newest();
  auto ranges = clock.missing_from(end);
  for (uint64_t part = 1; part <= parts && !ranges.empty(); ++part) {
    for (const auto& r : ranges)
      if (auto dots = part == parts ? r.last - r.first + 1 : (r.last - r.first + 1) / parts * part; dots > 0)
        end.add(dot_range{r.replica, r.first, r.first + dots - 1});
    ends_.note(now, end);
  }
}

void kept_dots::on_time(lease_instant now, const change_limits& limits, const dot_clock& clock,
                        const dot_clock& trimmed, uint64_t log_bytes) {
  constexpr uint64_t parts = log_ends<dot_clock>::parts;
  if (clock == trimmed)
    return;
  if (ends_.empty() && !expired().covers(trimmed)) {
    ends_.note(now, trimmed);
    ends_.expire_oldest();
  }
  auto entry_bytes = std::max<uint64_t>(log_bytes / std::max<uint64_t>(count(clock.missing_from(trimmed)), 1), 1);
  auto bytes_after = [&](const dot_clock& end) { return count(clock.missing_from(end)) * entry_bytes; };
  // The limit on bytes takes whole notes away, so none may cover much more than a part of it.
  auto full_parts = bytes_after(ends_.empty() ? expired() : ends_.newest()) / (limits.bytes / parts + 1);
  if (full_parts > 0 || ends_.is_due(now, limits.time))
    note_in_parts(now, clock, std::clamp<uint64_t>(full_parts, 1, 4 * parts));
  ends_.age(now, limits.time);
  while (!ends_.empty() && bytes_after(expired()) > limits.bytes)
    ends_.expire_oldest();
}

} // namespace crema::protocol
