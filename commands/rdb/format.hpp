// The codes of Redis' RDB format, and the two algorithms that it uses.
//
//   file     "REDIS" and 4 digits, or "VALKEY" and 3 | records | code::end | u64 checksum
//   record   an opcode and its fields, or: a value's code | string key | value
//   payload  a value's code | value | u16 version | u64 checksum
//
// Fixed-size numbers are little-endian, except in lengths and stream ids.
#pragma once

#include "base/work_meter.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace crema::commands::rdb {

/// The versions that crema writes. All later releases of Redis and Valkey read the first one, but it has no deadlines
/// of hash fields. Redis and Valkey do not read each other's format for those.
enum class dialect : uint8_t { redis_7_0 = 10, redis_7_4 = 12, valkey_9 = 80 };
/// New versions add codes, and an unknown code fails the read. Valkey 9 counts its versions from 80.
constexpr unsigned redis_version_max = 17, valkey_version_min = 80, valkey_version_max = 81;

namespace code {
enum : uint8_t {
  string = 0,
  list = 1,
  set = 2,
  zset_text = 3,
  hash = 4,
  zset = 5,
  old_module = 6,
  module = 7,
  hash_zipmap = 9,
  list_ziplist = 10,
  set_intset = 11,
  zset_ziplist = 12,
  hash_ziplist = 13,
  list_ziplists = 14,
  stream_1 = 15,
  hash_listpack = 16,
  zset_listpack = 17,
  list_listpacks = 18,
  stream_2 = 19,
  set_listpack = 20,
  stream_3 = 21, ///< The last code that Redis and Valkey have in common.
  old_expiring_hash = 22,
  valkey_expiring_hash = 22,
  old_expiring_hash_listpack = 23,
  expiring_hash = 24,
  expiring_hash_listpack = 25,
  stream_4 = 26,
  stream_5 = 27,
  array = 28,
  template_listpack = 29,
  template_listpack_reference = 30,
  template_array = 31,
  template_array_reference = 32,

  enterprise_recency = 107, ///< Redis Enterprise: one length before a key, like idle_time.
  hash_template = 242,
  key_metadata = 243,
  valkey_slot_import = 243,
  slot_info = 244,
  function = 245,
  old_function = 246,
  module_aux = 247,
  idle_time = 248,
  frequency = 249,
  aux = 250,
  db_size = 251,
  expiry_ms = 252,
  expiry_s = 253,
  select_db = 254,
  end = 255,
};
} // namespace code

/// The first byte of a length or a string. A byte below `bits_14` is the length itself.
namespace prefix {
enum : uint8_t { bits_14 = 0x40, bits_32 = 0x80, bits_64 = 0x81, int8 = 0xC0, int16 = 0xC1, int32 = 0xC2, lzf = 0xC3 };
}

/// The flags of an entry in a node of a stream.
constexpr int64_t entry_is_deleted = 1, entry_has_same_fields = 2;

/// Long strings are copied and checked in pieces of this size, with a charge for each.
constexpr size_t metered_piece_bytes = size_t{256} << 10;

/// CRC-64 with the Jones polynomial. @param crc the checksum of the bytes before these.
uint64_t checksum(std::string_view bytes, uint64_t crc = 0);
uint64_t checksum(std::string_view bytes, uint64_t crc, work_meter& meter);
/// @returns false if the input is damaged or does not expand to exactly `size` bytes.
bool expand_lzf(std::string_view compressed, size_t size, std::string& out, work_meter& meter);

/// @pre bytes.size() <= 8
uint64_t little_endian(std::string_view bytes);
/// The same in two's complement.
int64_t signed_little_endian(std::string_view bytes);
uint64_t big_endian(std::string_view bytes);
/// Appends the `size` lowest bytes of `x`.
void append_little_endian(std::string& out, uint64_t x, size_t size);

struct opened_payload {
  std::string_view body;
  unsigned version = 0;
};
constexpr const char* wrong_payload_footer = "ERR DUMP payload version or checksum are wrong";
/// @returns nothing if the version is unknown or the checksum is wrong.
std::optional<opened_payload> open_payload(std::string_view payload, work_meter& meter);

} // namespace crema::commands::rdb
