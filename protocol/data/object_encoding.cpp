// The bytes of objects (object.hpp, "Encoding"). Persisted and on the wire: a new format takes a new tag.
#include "protocol/canonical.hpp"
#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/data/object.hpp"
#include "protocol/data/past.hpp"

#include <array>

namespace crema::protocol {

namespace {

constexpr uint8_t tag_lww_value = 0x10;
constexpr uint8_t tag_lww_tombstone = 0x11;
constexpr uint8_t tag_lww_expiring = 0x12;
constexpr uint8_t tag_lww_amendment = 0x13;
constexpr uint8_t tag_lww_amending_tombstone = 0x1b; // Since message version 32.
constexpr uint8_t with_past = 0x04;                  // A flag on any of the tags above.
constexpr uint8_t with_head = 0x08;                  // A flag on the value and expiring tags. Since message version 23.
constexpr uint8_t head_type_max = 5;
constexpr uint8_t tag_siblings = 0x20;
constexpr uint8_t siblings_with_past = 0x01;       // A flag on that tag.
constexpr uint8_t siblings_with_amendments = 0x02; // Another one. Since message version 32.

/// Tag, timestamp, replica id, counter.
constexpr size_t lww_header_bytes = 25;
constexpr size_t place_bytes = 24;
constexpr int past_size_bytes = 4;

// Registers are the hot path: byte_writer and byte_reader, byte by byte, take several times as long.

void store_be64(char* to, uint64_t x) {
  for (int i = 0; i < 8; ++i)
    to[i] = static_cast<char>(x >> (56 - 8 * i));
}

uint64_t load_be64(const char* from) {
  uint64_t x = 0;
  for (int i = 0; i < 8; ++i)
    x = x << 8 | static_cast<uint8_t>(from[i]);
  return x;
}

bool is_past(std::string_view bytes) { return !bytes.empty() && past::is_valid(bytes); }

/// The fewest bytes that a sibling takes.
constexpr size_t sibling_bytes_min = 8 + 1 + 8 + 1 + 1;

template <class Bytes>
bool has_amendments(const basic_siblings<Bytes>& x) {
  return !x.amendments.empty() || any_of(x.siblings, [](const auto& s) { return s.is_amended(); });
}

template <class Bytes>
void encode_sibling_list(const std::vector<basic_sibling<Bytes>>& all, bool with_amendments, byte_writer& out) {
  out.varint(all.size());
  for (const auto& s : all) {
    out.u64(s.id.replica);
    out.varint(s.id.counter);
    out.u64(s.time);
    out.varint(s.expires_at);
    out.bytes(s.value);
    if (with_amendments)
      out.u64(s.amended_by.time);
    if (s.is_amended()) {
      out.u64(s.amended_by.id.replica);
      out.varint(s.amended_by.id.counter);
    }
  }
}

template <class Bytes>
std::string encode(const basic_siblings<Bytes>& x) {
  std::string bytes;
  auto size = size_t{16} + x.past.size();
  for (const auto& s : x.siblings)
    size += s.value.size() + 64;
  bytes.reserve(size);
  byte_writer out(bytes);
  auto with_amendments = has_amendments(x);
  out.u8(static_cast<uint8_t>(tag_siblings | (x.past.empty() ? 0 : siblings_with_past) |
                              (with_amendments ? siblings_with_amendments : 0)));
  if (!x.past.empty())
    out.bytes(x.past);
  encode_sibling_list(x.siblings, with_amendments, out);
  if (with_amendments)
    encode_sibling_list(x.amendments, true, out);
  x.seen.encode(out);
  return bytes;
}

/// @returns false if the bytes are malformed.
template <class Bytes>
bool decode_sibling_list(byte_reader& in, bool with_amendments, std::vector<basic_sibling<Bytes>>& all) {
  auto count = canonical_varint(in);
  if (!in.ok() || count > in.left() / sibling_bytes_min)
    return false;
  all.reserve(count);
  dot last;
  for (uint64_t i = 0; i < count; ++i) {
    basic_sibling<Bytes> s;
    s.id.replica = in.u64();
    s.id.counter = canonical_varint(in);
    s.time = in.u64();
    s.expires_at = canonical_varint(in);
    auto size = canonical_varint(in);
    s.value = in.raw(size);
    s.amended_by.time = with_amendments ? in.u64() : 0;
    if (s.is_amended()) {
      s.amended_by.id.replica = in.u64();
      s.amended_by.id.counter = canonical_varint(in);
    }
    if (!in.ok() || !valid(s.id) || !valid(s.last_write().id) || !(last < s.id))
      return false;
    last = s.id;
    all.push_back(std::move(s));
  }
  return true;
}

template <class Bytes>
std::optional<basic_siblings<Bytes>> decode(std::string_view bytes) {
  byte_reader in(bytes);
  auto tag = in.u8();
  if ((tag & ~(siblings_with_past | siblings_with_amendments)) != tag_siblings)
    return std::nullopt;
  basic_siblings<Bytes> x;
  if ((tag & siblings_with_past) != 0) {
    x.past = in.raw(canonical_varint(in));
    if (!is_past(x.past))
      return std::nullopt;
  }
  auto with_amendments = (tag & siblings_with_amendments) != 0;
  if (!decode_sibling_list(in, with_amendments, x.siblings))
    return std::nullopt;
  if (with_amendments && (!decode_sibling_list(in, true, x.amendments) || !has_amendments(x) ||
                          !all_of(x.amendments, [](const auto& s) { return s.is_amended(); })))
    return std::nullopt;
  auto seen = dot_clock::decode(in);
  if (!seen || !in.finished())
    return std::nullopt;
  x.seen = std::move(*seen);
  return x;
}

/// Moves the position of the amended write from the front of `x.value` into `x.amends`. @returns false if it is
/// invalid.
bool take_amended_place(lww_view& x) {
  if (x.value.size() < place_bytes)
    return false;
  x.amends = {load_be64(x.value.data()), {load_be64(&x.value[8]), load_be64(&x.value[16])}};
  x.value.remove_prefix(place_bytes);
  return x.amends.time != 0 && x.amends.time < x.time && valid(x.amends.id);
}

/// Moves the past from the front of `x.value` into `x.past`. @returns false if it is empty or cut off.
bool take_past(lww_view& x) {
  byte_reader in(x.value);
  auto high = in.be16(), low = in.be16();
  x.past = in.raw(uint64_t{high} << 16 | low);
  x.value = in.rest();
  return in.ok() && !x.past.empty();
}

} // namespace

std::string encode_lww(const lww_view& x) {
  auto amendment = x.amends.time != 0;
  auto expiring = !x.tombstone && (amendment || x.expires_at != 0);
  std::array<char, lww_header_bytes + place_bytes + 9> header;
  auto tag = x.tombstone ? (amendment ? tag_lww_amending_tombstone : tag_lww_tombstone)
             : amendment ? tag_lww_amendment
             : expiring  ? tag_lww_expiring
                         : tag_lww_value;
  header[0] = static_cast<char>(tag | (x.past.empty() ? 0 : with_past) | (x.head_type ? with_head : 0));
  // Fixed width and big-endian: the order of registers is the order of these bytes.
  store_be64(&header[1], x.time);
  store_be64(&header[9], x.id.replica);
  store_be64(&header[17], x.id.counter);
  auto size = lww_header_bytes;
  if (amendment) {
    store_be64(&header[size], x.amends.time);
    store_be64(&header[size + 8], x.amends.id.replica);
    store_be64(&header[size + 16], x.amends.id.counter);
    size += place_bytes;
  }
  store_be64(&header[size], x.expires_at);
  size += expiring ? 8 : 0;
  if (x.head_type)
    header[size++] = static_cast<char>(*x.head_type);
  std::string bytes;
  auto value = x.tombstone ? std::string_view{} : x.value;
  bytes.reserve(size + value.size() + (x.past.empty() ? 0 : past_size_bytes + x.past.size()));
  bytes.append(header.data(), size);
  if (!x.past.empty()) {
    for (int i = 0; i < past_size_bytes; ++i)
      bytes.push_back(static_cast<char>(x.past.size() >> (24 - 8 * i)));
    bytes.append(x.past);
  }
  bytes.append(value);
  return bytes;
}

std::optional<lww_view> decode_lww(std::string_view bytes) {
  auto x = skim_lww(bytes);
  return x && (x->past.empty() || is_past(x->past)) ? x : std::nullopt;
}

std::optional<lww_view> skim_lww(std::string_view bytes) {
  if (bytes.size() < lww_header_bytes)
    return std::nullopt;
  auto tag = static_cast<uint8_t>(bytes[0]);
  lww_view x;
  x.time = load_be64(&bytes[1]);
  x.id = {load_be64(&bytes[9]), load_be64(&bytes[17])};
  x.value = bytes.substr(lww_header_bytes);
  if (!valid(x.id))
    return std::nullopt;
  auto is_head = tag == (tag_lww_value | with_head) || tag == (tag_lww_expiring | with_head);
  switch (tag & ~(is_head ? with_head : with_past)) {
  case tag_lww_value:
    break;
  case tag_lww_tombstone:
    x.tombstone = true;
    break;
  case tag_lww_amending_tombstone:
    x.tombstone = true;
    if (!take_amended_place(x))
      return std::nullopt;
    break;
  case tag_lww_amendment:
    if (!take_amended_place(x) || x.value.size() < 8)
      return std::nullopt;
    x.expires_at = load_be64(x.value.data());
    x.value.remove_prefix(8);
    break;
  case tag_lww_expiring:
    if (x.value.size() < 8)
      return std::nullopt;
    x.expires_at = load_be64(x.value.data());
    x.value.remove_prefix(8);
    if (x.expires_at == 0)
      return std::nullopt;
    break;
  default:
    return std::nullopt;
  }
  if (is_head) {
    if (x.value.empty() || static_cast<uint8_t>(x.value[0]) > head_type_max)
      return std::nullopt;
    x.head_type = static_cast<uint8_t>(x.value[0]);
    x.value.remove_prefix(1);
  }
  if ((tag & with_past) != 0 && !take_past(x))
    return std::nullopt;
  return x.tombstone && !x.value.empty() ? std::nullopt : std::optional{x};
}

std::string without_past(std::string_view object) {
  if (auto bare = convergent::is_object(object) ? convergent::with_past(object, {}) : std::nullopt)
    return std::move(*bare);
  if (auto x = decode_lww(object); x && !x->past.empty()) {
    x->past = {};
    return encode_lww(*x);
  }
  if (auto x = view_siblings(object); x && !x->past.empty()) {
    x->past = {};
    return x->empty() ? std::string{} : encode_siblings(*x);
  }
  return std::string{object};
}

std::string past_of(std::string_view object) {
  if (auto x = skim_lww(object))
    return std::string{x->past};
  if (convergent::is_object(object))
    return convergent::causes_of(object).past;
  auto x = view_siblings(object);
  return x ? std::move(x->past) : std::string{};
}

std::string encode_siblings(const siblings_object& x) { return encode(x); }
std::string encode_siblings(const siblings_view& x) { return encode(x); }

std::optional<siblings_object> decode_siblings(std::string_view bytes) { return decode<std::string>(bytes); }
std::optional<siblings_view> view_siblings(std::string_view bytes) { return decode<std::string_view>(bytes); }

bool has_amended_siblings(std::string_view bytes) {
  return (byte_reader{bytes}.u8() & ~siblings_with_past) == (tag_siblings | siblings_with_amendments);
}

} // namespace crema::protocol
