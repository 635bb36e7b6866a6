#include "commands/rdb/packed.hpp"

#include "base/whole_number.hpp"
#include "commands/rdb/format.hpp"

#include <algorithm>

namespace crema::commands::rdb {

namespace {

constexpr uint8_t packed_end = 0xFF;
/// The first byte of a size that takes four more bytes, in a ziplist or a zipmap.
constexpr uint8_t packed_long_size = 254;
/// The count in the header of a listpack or ziplist that has at least this many entries.
constexpr uint64_t packed_count_unknown = 65535;

/// The number of bytes in which a listpack repeats the size of an entry. At the three upper limits the first of them is
/// zero, and Redis 8.8 and Valkey 9.1 leave it out.
size_t back_size_bytes(size_t size) {
  return size <= 127 ? 1 : size < 16383 ? 2 : size < 2097151 ? 3 : size < 268435455 ? 4 : 5;
}

bool has_two_back_sizes(size_t size) { return size == 16383 || size == 2097151 || size == 268435455; }

} // namespace

bool listpack_writer::is_portable(std::string_view text) { return !has_two_back_sizes(text.size() + 5); }

std::string_view packed_element::text() {
  if (!number_)
    return bytes_;
  auto* end = std::to_chars(digits_.data(), digits_.data() + digits_.size(), *number_).ptr;
  return {digits_.data(), static_cast<size_t>(end - digits_.data())};
}

std::optional<int64_t> packed_element::number() const { return number_ ? number_ : protocol::to_integer(bytes_); }

std::optional<packed> packed::open(kind what, std::string_view bytes, work_meter& meter) {
  protocol::byte_reader header{bytes};
  auto first = little_endian(header.raw(what == kind::zipmap ? 1 : 4));
  auto second = little_endian(header.raw(what == kind::ziplist || what == kind::intset ? 4 : 0));
  auto count = little_endian(header.raw(what == kind::ziplist || what == kind::listpack ? 2 : 0));
  auto entries = header.rest();
  if (!header.ok())
    return std::nullopt;
  if (what != kind::intset) {
    if (entries.empty() || static_cast<uint8_t>(entries.back()) != packed_end)
      return std::nullopt;
    entries.remove_suffix(1);
  }
  packed opened{what, entries, meter};
  if (what == kind::intset) {
    if (first != 2 && first != 4 && first != 8)
      return std::nullopt;
    opened.entry_bytes_ = first;
  }
  auto check = opened;
  while (check.in_.ok() && check.in_.left() > 0)
    check.decode();
  auto found = opened.left_ = check.decoded_;
  auto is_consistent = what == kind::intset ? second == found
                       : what == kind::zipmap
                           ? found % 2 == 0 && (first == packed_long_size || first == found / 2)
                           : first == bytes.size() && (count == packed_count_unknown || count == found);
  if (what == kind::ziplist && second != bytes.size() - 1 - check.entry_bytes_)
    return std::nullopt;
  return check.in_.ok() && is_consistent ? std::optional{opened} : std::nullopt;
}

packed_element packed::next() {
  if (left_ == 0)
    return {};
  --left_;
  return decode();
}

packed_element packed::decode() {
  meter_->charge(30);
  auto x = what_ == kind::listpack  ? decode_listpack()
           : what_ == kind::ziplist ? decode_ziplist()
           : what_ == kind::intset  ? decode_intset()
                                    : decode_zipmap();
  ++decoded_;
  return x;
}

packed_element packed::decode_listpack() {
  auto start = in_.left();
  size_t first = in_.u8();
  packed_element x;
  if (first < 0x80) {
    x = packed_element{static_cast<int64_t>(first)};
  } else if (first < 0xC0) {
    x = packed_element{in_.raw(first % 64)};
  } else if (first < 0xE0) {
    auto bits = static_cast<int64_t>(first % 32 * 256 + in_.u8());
    x = packed_element{bits < 4096 ? bits : bits - 8192};
  } else if (first <= 0xF0) {
    x = packed_element{in_.raw(first < 0xF0 ? first % 16 * 256 + in_.u8() : little_endian(in_.raw(4)))};
  } else if (first <= 0xF4) {
    x = packed_element{signed_little_endian(in_.raw(first == 0xF4 ? 8 : first - 0xF1 + 2))};
  } else {
    in_.fail();
  }
  auto size = start - in_.left();
  size_t repeated = in_.u8();
  auto lacks_zero = repeated != 0 && has_two_back_sizes(size);
  for (auto byte : in_.raw(back_size_bytes(size) - (lacks_zero ? 2 : 1)))
    repeated = repeated * 128 + static_cast<uint8_t>(byte) % 128;
  if (repeated != size)
    in_.fail();
  return x;
}

packed_element packed::decode_ziplist() {
  auto start = in_.left();
  uint64_t previous = in_.u8();
  if (previous == packed_end || (previous == packed_long_size ? little_endian(in_.raw(4)) : previous) != entry_bytes_)
    in_.fail();
  size_t first = in_.u8();
  auto width = first == 0xFE   ? 1U
               : first == 0xC0 ? 2U
               : first == 0xF0 ? 3U
               : first == 0xD0 ? 4U
               : first == 0xE0 ? 8U
                               : 0U;
  packed_element x;
  if (first < 0xC0)
    x = packed_element{in_.raw(first < 0x40   ? first
                               : first < 0x80 ? first % 64 * 256 + in_.u8()
                                              : big_endian(in_.raw(4)))};
  else if (width > 0)
    x = packed_element{signed_little_endian(in_.raw(width))};
  else if (first >= 0xF1 && first <= 0xFD)
    x = packed_element{static_cast<int64_t>(first - 0xF1)};
  else
    in_.fail();
  entry_bytes_ = start - in_.left();
  return x;
}

packed_element packed::decode_intset() {
  auto number = signed_little_endian(in_.raw(entry_bytes_));
  if (decoded_ > 0 && number <= last_number_)
    in_.fail();
  last_number_ = number;
  return packed_element{number};
}

packed_element packed::decode_zipmap() {
  uint64_t size = in_.u8();
  if (size == packed_end)
    in_.fail();
  if (size == packed_long_size)
    size = little_endian(in_.raw(4));
  auto padding = decoded_ % 2 == 1 ? in_.u8() : 0U;
  packed_element x{in_.raw(size)};
  in_.raw(padding);
  return x;
}

void listpack_writer::add(std::string_view text) {
  auto start = entries_.size();
  protocol::byte_writer out{entries_};
  if (text.size() < 64) {
    out.u8(static_cast<uint8_t>(0x80 + text.size()));
  } else if (text.size() < 4096) {
    out.be16(static_cast<uint16_t>(0xE000 + text.size()));
  } else {
    out.u8(0xF0);
    append_little_endian(entries_, text.size(), 4);
  }
  out.raw(text);
  end_entry(start);
}

void listpack_writer::add(int64_t number) {
  auto start = entries_.size();
  protocol::byte_writer out{entries_};
  auto bits = static_cast<uint64_t>(number);
  if (bits < 128) {
    out.u8(static_cast<uint8_t>(bits));
  } else if (number >= -4096 && number < 4096) {
    out.be16(static_cast<uint16_t>(0xC000 + bits % 8192));
  } else {
    auto is_short = number >= INT32_MIN && number <= INT32_MAX;
    out.u8(is_short ? 0xF3 : 0xF4);
    append_little_endian(entries_, bits, is_short ? 4 : 8);
  }
  end_entry(start);
}

void listpack_writer::end_entry(size_t start) {
  auto size = entries_.size() - start, bytes = back_size_bytes(size);
  for (size_t i = 0; i < bytes; ++i)
    entries_.push_back(static_cast<char>((size >> 7 * (bytes - 1 - i)) % 128 + (i > 0 ? 128 : 0)));
  ++count_;
}

void listpack_writer::add_all(const listpack_writer& other) {
  entries_ += other.entries_;
  count_ += other.count_;
}

std::string listpack_writer::finish() const {
  constexpr size_t frame_bytes = 7;
  std::string bytes;
  append_little_endian(bytes, entries_.size() + frame_bytes, 4);
  append_little_endian(bytes, std::min(count_, packed_count_unknown), 2);
  bytes += entries_;
  bytes += static_cast<char>(packed_end);
  return bytes;
}

} // namespace crema::commands::rdb
