// The result of a range read, in the same form for all modes. A primary sends these bytes to other nodes.
//
//   page   item ... | 0x00 | bytes ended_at
//   item   bytes key | u8 type | bytes context | varint count | per value: bytes value, varint expiry, varint time
#pragma once

#include "base/bytes.hpp"
#include "base/types.hpp"

#include <optional>
#include <vector>

namespace crema::protocol {

struct range_value {
  std::string_view bytes; ///< Empty for a collection.
  expiry_ms expires_at = 0;
  timestamp time = 0; ///< 0 in a strong bucket.
};

struct range_item {
  std::string_view key;
  uint8_t type = 0;                  ///< A commands::value_type.
  std::string_view context{};        ///< An encoded dot_clock, for range_query::with_contexts.
  std::vector<range_value> values{}; ///< At least one, and the newest first.

  size_t bytes() const;
};

class range_page_writer {
public:
  explicit range_page_writer(size_t expected_bytes = 0) { bytes_.reserve(expected_bytes); }

  void add(const range_item& item);
  /// @param ended_at as page_limiter::ended_at().
  std::string finish(std::string_view ended_at);

private:
  std::string bytes_;
};

/// Refers to the bytes of a page.
class range_page {
public:
  /// @returns nothing if the bytes are malformed.
  static std::optional<range_page> decode(std::string_view bytes);

  size_t size() const { return size_; }
  /// The next page begins after this key. Empty: this page is the last one.
  std::string_view ended_at() const { return ended_at_; }

  template <class Visit>
  void for_each(const Visit& visit) const {
    byte_reader in{bytes_};
    for (range_item item; read_item(in, item);)
      visit(item);
  }

private:
  static bool read_item(byte_reader& in, range_item& item);

  std::string_view bytes_, ended_at_;
  size_t size_ = 0;
};

} // namespace crema::protocol
