#include "protocol/convergent/large/journal.hpp"

#include "base/pacing.hpp"

namespace crema::protocol::convergent {

namespace {

constexpr unsigned key_wide_flag = 1, expiry_flag = 2, deadline_flag = 4;

/// Reads a clock, and returns those of its dots that are wanted.
dot_clock read_wanted(byte_reader& in, const dot_clock& wanted) {
  auto clock = dot_clock::decode(in);
  if (!clock)
    throw damaged_rows{};
  clock->meet(wanted);
  return std::move(*clock);
}

} // namespace

void add_to_journal(large_head& head, row_changes& rows, const journal_entry& x, const dot_clock& clock) {
  constexpr tunable<uint64_t> bytes_min{2048, 1, 300};
  constexpr uint64_t share_of_key = 4;
  std::string row;
  byte_writer out{row};
  auto highest = clock;
  highest.join(clock.gaps());
  highest.encode(out);
  x.dots.encode(out);
  out.u8(static_cast<uint8_t>((x.is_key_wide ? key_wide_flag : 0) | (x.follows_expiry ? expiry_flag : 0) |
                              (x.first_deadline ? deadline_flag : 0)));
  if (x.first_deadline) {
    std::string deadline;
    byte_writer{deadline}.varint(*x.first_deadline);
    out.bytes(deadline);
  }
  for (const auto& name : x.names)
    out.bytes(name);
  head.journal_bytes += row.size();
  rows.put(row_name(head.rows_id, row_kind::journal, head.journal.end++), std::move(row));
  while (!head.journal.empty() && head.journal_bytes > bytes_min() + head.bytes / share_of_key) {
    auto oldest = row_name(head.rows_id, row_kind::journal, head.journal.first++);
    head.journal_bytes -= rows.get(oldest).size();
    rows.put(std::move(oldest), {});
  }
}

std::optional<journal_entry> read_journal(const large_head& head, const row_changes& rows, const dot_clock& dots) {
  if (head.journal.empty())
    return std::nullopt;
  auto row = rows.get(row_name(head.rows_id, row_kind::journal, head.journal.first));
  if (byte_reader in{row}; !read_wanted(in, dots).empty())
    return std::nullopt;
  journal_entry all;
  for (auto number = head.journal.end - 1;; --number) {
    row = rows.get(row_name(head.rows_id, row_kind::journal, number));
    byte_reader in{row};
    auto is_oldest = read_wanted(in, dots).empty();
    if (auto found = read_wanted(in, dots); !found.empty()) {
      all.dots.join(found);
      unsigned flags = in.u8();
      all.is_key_wide |= (flags & key_wide_flag) != 0;
      all.follows_expiry |= (flags & expiry_flag) != 0;
      if ((flags & deadline_flag) != 0)
        all.first_deadline = std::min(all.first_deadline.value_or(UINT64_MAX), byte_reader{in.bytes()}.varint());
      for (; in.ok() && in.left() > 0; pacing::charge(300))
        all.names.emplace(in.bytes());
    }
    if (!in.ok())
      throw damaged_rows{};
    if (is_oldest)
      return all;
  }
}

dot_clock writes_beside(const large_head& head, const row_scanner& scan, const key_ranges& slots) {
  dot_clock beside;
  scan_prefix(scan, row_name(head.rows_id, row_kind::journal), {}, [&](std::string_view, std::string_view row) {
    byte_reader in{row};
    read_wanted(in, {});
    auto dots = dot_clock::decode(in);
    unsigned flags = in.u8();
    if ((flags & deadline_flag) != 0)
      in.bytes();
    auto is_beside = (flags & key_wide_flag) == 0;
    while (is_beside && in.ok() && in.left() > 0)
      is_beside = !slots.contains(in.bytes());
    if (dots && is_beside && in.ok())
      beside.join(*dots);
    return true;
  });
  return beside;
}

} // namespace crema::protocol::convergent
