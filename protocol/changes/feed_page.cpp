#include "protocol/changes/feed_page.hpp"

#include "base/listed_range.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

namespace {

constexpr uint8_t kind_bits = 3, with_clock = 4, with_closed = 8, with_positions = 16;

void write_partition(byte_writer& out, const partition_cursor& x) { feed_cursor{0, 0, 0, 0, false, {x}}.encode(out); }

partition_cursor read_partition(byte_reader& in) {
  auto all = feed_cursor::decode(in).partitions;
  return all.empty() ? partition_cursor{} : std::move(all.front());
}

dot_clock read_clock(byte_reader& in) {
  auto x = dot_clock::decode(in);
  if (!x)
    in.fail();
  return std::move(x).value_or(dot_clock{});
}

template <class Enum>
Enum read_enum(byte_reader& in, Enum last) {
  auto number = in.u8();
  if (number > static_cast<uint8_t>(last))
    in.fail();
  return in.ok() ? static_cast<Enum>(number) : last;
}

void write_change(byte_writer& out, const change& x) {
  out.u8(static_cast<uint8_t>(x.what));
  out.bytes(x.key);
  out.u8(static_cast<uint8_t>(x.type));
  out.varint(x.expires_at);
  out.varint(x.values.size());
  for (const auto& value : x.values) {
    out.bytes(value.bytes);
    out.varint(value.expires_at);
  }
  out.varint(x.commands.size());
  for (const auto& words : x.commands) {
    out.varint(words.size());
    for (const auto& word : words)
      out.bytes(word);
  }
  out.varint(x.members ? x.members->size() + 1 : 0);
  if (x.members)
    for (const auto& name : *x.members)
      out.bytes(name);
}

change read_change(byte_reader& in) {
  change x{read_enum(in, change::kind::gone), std::string{in.bytes()}, read_enum(in, commands::value_type::stream),
           in.varint()};
  for (auto count = in.varint(); count > 0 && in.ok(); --count)
    x.values.push_back({std::string{in.bytes()}, in.varint()});
  for (auto count = in.varint(); count > 0 && in.ok(); --count) {
    auto& words = x.commands.emplace_back();
    for (auto size = in.varint(); size > 0 && in.ok(); --size)
      words.emplace_back(in.bytes());
  }
  if (auto count = in.varint(); count > 0)
    for (x.members.emplace(); count > 1 && in.ok(); --count)
      x.members->emplace(in.bytes());
  if (x.values.empty() == (x.what == change::kind::string))
    in.fail();
  return x;
}

} // namespace

std::string encode_marks(const std::vector<feed_mark>& marks) {
  std::string bytes;
  byte_writer out{bytes};
  for (const auto& x : marks) {
    auto has_positions = x.last != strong::position{};
    out.u8(static_cast<uint8_t>(static_cast<unsigned>(x.what) | (x.clock ? with_clock : 0U) |
                                (x.closed.empty() ? 0U : with_closed) | (has_positions ? with_positions : 0U)));
    if (x.clock)
      x.clock->encode(out);
    if (!x.closed.empty())
      x.closed.encode(out);
    if (has_positions)
      for (auto number : {x.committed.term, x.committed.index, x.last.term, x.last.index, x.prepared_ms})
        out.varint(number);
  }
  return bytes;
}

std::optional<std::vector<feed_mark>> decode_marks(std::string_view bytes) {
  std::vector<feed_mark> marks;
  byte_reader in{bytes};
  while (in.ok() && in.left() > 0) {
    auto parts = in.u8();
    auto& x = marks.emplace_back(feed_mark{static_cast<feed_mark::kind>(parts & kind_bits)});
    if ((parts & with_clock) != 0)
      x.clock = read_clock(in);
    if ((parts & with_closed) != 0)
      x.closed = read_clock(in);
    if ((parts & with_positions) != 0) {
      x.committed = {in.varint(), in.varint()};
      x.last = {in.varint(), in.varint()};
      x.prepared_ms = in.varint();
    }
  }
  return in.finished() ? std::optional{std::move(marks)} : std::nullopt;
}

std::string page_query::encode() const {
  std::string bytes;
  byte_writer out{bytes};
  write_partition(out, from);
  out.varint(keys_max);
  out.varint(bytes_max);
  out.u8(lists ? 1 : 0);
  out.u8(names_members ? 1 : 0);
  return bytes;
}

std::optional<page_query> page_query::decode(std::string_view bytes) {
  byte_reader in{bytes};
  page_query x{read_partition(in), std::clamp<uint64_t>(in.varint(), 1, keys_limit()),
               std::clamp<uint64_t>(in.varint(), 1, bytes_limit()), in.u8() != 0, in.u8() != 0};
  return in.finished() ? std::optional{std::move(x)} : std::nullopt;
}

const char* in_words(feed_loss x) {
  return x == feed_loss::trimmed   ? "its changes have left the log (keep_changes_s, keep_changes_bytes, or a low disk)"
         : x == feed_loss::sharded ? "the bucket has been sharded"
         : x == feed_loss::repaired ? "a repair of damaged data has changed keys that the log does not name"
                                    : "a write that the consumer may have been given was lost with its disks";
}

std::string change_page::encode() const {
  std::string bytes;
  byte_writer out{bytes};
  out.u8(static_cast<uint8_t>(loss));
  out.u8(is_flushed ? 1 : 0);
  out.u8(has_whole_log ? 1 : 0);
  write_partition(out, next);
  for (const auto& x : changes)
    write_change(out, x);
  return bytes;
}

std::optional<change_page> change_page::decode(std::string_view bytes) {
  byte_reader in{bytes};
  change_page x{read_enum(in, feed_loss::repaired), in.u8() != 0, in.u8() != 0, read_partition(in)};
  while (in.ok() && in.left() > 0)
    x.changes.push_back(read_change(in));
  return in.finished() ? std::optional{std::move(x)} : std::nullopt;
}

/// A large value is read although it is only named, so the stored bytes have a limit too.
bool page_filler::takes_listed(std::string_view key, size_t stored_bytes) {
  if (is_full() || gaps_ >= page_gaps_max() || scanned_bytes_ >= 8 * page_query::bytes_limit())
    return false;
  gaps_ += stored_bytes == 0 ? 1 : 0;
  scanned_bytes_ += stored_bytes;
  page_.next.listed = key;
  return true;
}

} // namespace crema::protocol
