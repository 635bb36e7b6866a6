// The compact containers in which Redis keeps small collections and the nodes of large ones. Each is one RDB string.
//
//   listpack  u32 bytes | u16 count | (encoding and data | the size of both, backwards)... | 0xFF
//   ziplist   u32 bytes | u32 offset of the last entry | u16 count | (previous size | encoding and data)... | 0xFF
//   intset    u32 width | u32 count | numbers in ascending order
//   zipmap    u8 pairs | (size | field | size | u8 padding | value | padding)... | 0xFF
#pragma once

#include "base/bytes.hpp"
#include "base/work_meter.hpp"

#include <array>
#include <optional>

namespace crema::commands::rdb {

class packed_element {
public:
  packed_element() = default;
  explicit packed_element(std::string_view bytes) : bytes_(bytes) {}
  explicit packed_element(int64_t number) : number_(number) {}

  /// The text of a number is stored in this object.
  std::string_view text();
  /// Nothing if the element is a text that is not a whole number.
  std::optional<int64_t> number() const;

private:
  std::string_view bytes_;
  std::optional<int64_t> number_;
  std::array<char, 20> digits_{};
};

class packed {
public:
  enum class kind : uint8_t { listpack, ziplist, intset, zipmap };

  /// Checks the whole container. @param bytes, meter outlive the result. @returns nothing if they are damaged.
  static std::optional<packed> open(kind what, std::string_view bytes, work_meter& meter);

  uint64_t left() const { return left_; }
  /// An empty text once nothing is left.
  packed_element next();

private:
  packed(kind what, std::string_view entries, work_meter& meter) : what_(what), in_(entries), meter_(&meter) {}
  packed_element decode();
  packed_element decode_listpack();
  packed_element decode_ziplist();
  packed_element decode_intset();
  packed_element decode_zipmap();

  kind what_;
  protocol::byte_reader in_;
  work_meter* meter_;
  uint64_t left_ = 0, decoded_ = 0;
  size_t entry_bytes_ = 0;  // The size of the last entry; in an intset, of every entry.
  int64_t last_number_ = 0; // Only for an intset.
};

class listpack_writer {
public:
  /// False for the few sizes that Redis 8.8 and Valkey 9.1 encode differently, and cannot read from earlier releases.
  static bool is_portable(std::string_view text);

  void add(std::string_view text);
  void add(int64_t number);
  void add_all(const listpack_writer& other);
  size_t bytes() const { return entries_.size(); }
  std::string finish() const;

private:
  void end_entry(size_t start);

  std::string entries_;
  uint64_t count_ = 0;
};

} // namespace crema::commands::rdb
