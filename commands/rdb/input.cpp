#include "commands/rdb/input.hpp"

#include "base/hex.hpp"
#include "commands/rdb/format.hpp"

namespace crema::commands::rdb {

namespace {

/// The beginning of a key for a message, with odd bytes as \xNN.
std::string printable_key(std::string_view key) {
  constexpr size_t shown_max = 80;
  std::string text;
  for (auto x : key.substr(0, shown_max)) {
    auto byte = static_cast<uint8_t>(x);
    if (byte >= ' ' && byte <= '~' && x != '"' && x != '\\')
      text += x;
    else
      text.append("\\x").append_range(hex_digits(byte));
  }
  return key.size() > shown_max ? text + "..." : text;
}

} // namespace

unexpected input::refuse(const std::string& what, errc why) {
  has_refused_ = true;
  auto place = "at byte " + std::to_string(offset());
  if (key)
    place += ", in key \"" + printable_key(*key) + "\" of db " + std::to_string(at.db);
  return fail(why, what + " (" + place + ")");
}

const position& input::settle() {
  if (used_ > 0) {
    at.checksum = checksum(window_.substr(0, used_), at.checksum, meter());
    at.offset += used_;
    window_.remove_prefix(used_);
    from_.consume(std::exchange(used_, 0));
  }
  return at;
}

result<void> input::refill() {
  settle();
  CREMA_TRY(window_, from_.peek());
  if (window_.empty())
    return refuse("the RDB is truncated: it ends within a record", errc::incomplete);
  return {};
}

result<uint8_t> input::byte() {
  meter().charge(30);
  if (used_ == window_.size())
    CREMA_CHECK(refill());
  return static_cast<uint8_t>(window_[used_++]);
}

/// The string grows as bytes arrive, so a wrong size allocates nothing.
result<void> input::append(uint64_t size, std::string& out) {
  while (size > 0) {
    if (used_ == window_.size())
      CREMA_CHECK(refill());
    auto part = window_.substr(used_, std::min<uint64_t>(size, metered_piece_bytes));
    meter().charge_bytes(part.size());
    out += part;
    used_ += part.size();
    size -= part.size();
  }
  return {};
}

result<std::string_view> input::fixed(size_t size) {
  fixed_.clear();
  CREMA_CHECK(append(size, fixed_));
  return fixed_;
}

result<int64_t> input::time_ms() { return fixed(8).transform(signed_little_endian); }

result<uint64_t> input::length_after(uint8_t first) {
  if (first < prefix::bits_14)
    return first;
  if (first < prefix::bits_32) {
    CREMA_TRY(auto low, byte());
    return uint64_t{first} % prefix::bits_14 * 256 + low;
  }
  if (first > prefix::bits_64)
    return damaged("a length has an unknown form");
  return fixed(first == prefix::bits_32 ? 4 : 8).transform(big_endian);
}

result<uint64_t> input::length() {
  CREMA_TRY(auto first, byte());
  return length_after(first);
}

result<void> input::skip_lengths(int count) {
  for (; count > 0; --count)
    CREMA_CHECK(length());
  return {};
}

result<uint64_t> input::check_size(result<uint64_t> size) {
  if (size && *size > options_.string_bytes_max)
    return too_large("the RDB has a string of " + std::to_string(*size) + " bytes, and at most " +
                     std::to_string(options_.string_bytes_max) + " are allowed");
  return size;
}

result<void> input::string(std::string& out) {
  out.clear();
  CREMA_TRY(auto first, byte());
  if (first >= prefix::int8 && first <= prefix::int32) {
    CREMA_TRY(auto bytes, fixed(size_t{1} << (first - prefix::int8)));
    out += std::to_string(signed_little_endian(bytes));
    return {};
  }
  if (first != prefix::lzf) {
    CREMA_TRY(auto size, check_size(length_after(first)));
    return append(size, out);
  }
  CREMA_TRY(auto stored_size, check_size(length()));
  CREMA_TRY(auto size, check_size(length()));
  compressed_.clear();
  CREMA_CHECK(append(stored_size, compressed_));
  if (size > options_.expanded_bytes_max - expanded_bytes_)
    return too_large("the RDB expands to more than " + std::to_string(options_.expanded_bytes_max) + " bytes");
  expanded_bytes_ += size;
  if (!expand_lzf(compressed_, size, out, meter()))
    return damaged("a compressed string cannot be expanded");
  return {};
}

} // namespace crema::commands::rdb
