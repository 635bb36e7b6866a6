// A set of byte strings, as disjoint half-open ranges in their order.
#pragma once

#include "base/bytes.hpp"

#include <map>
#include <string>
#include <string_view>

namespace crema {

class key_ranges {
public:
  key_ranges() = default;
  key_ranges(std::string first, std::string end) { add(std::move(first), std::move(end)); }

  /// Adds the keys from `first` up to, but without, `end`. Does nothing unless first < end.
  void add(std::string first, std::string end);
  void add(const key_ranges& other);
  void add_key(const std::string& key) { add(key, key + '\0'); }
  void remove(const std::string& first, const std::string& end);
  void remove(const key_ranges& other);
  void remove_key(const std::string& key) { remove(key, key + '\0'); }

  bool contains(std::string_view key) const;
  key_ranges common_with(const key_ranges& other) const;
  bool empty() const { return ends_.empty(); }
  size_t size() const { return ends_.size(); }
  /// Pairs of first and end, in order. No two touch.
  auto begin() const { return ends_.begin(); }
  auto end() const { return ends_.end(); }

  /// On disk and on the wire: varint count | per range: bytes first, bytes end.
  void encode(protocol::byte_writer& out) const;
  /// Fails the reader unless the bytes are canonical.
  static key_ranges decode(protocol::byte_reader& in);

  friend bool operator==(const key_ranges& a, const key_ranges& b) { return a.ends_ == b.ends_; }

private:
  std::map<std::string, std::string, std::less<>> ends_; // By the first key of each range.
};

} // namespace crema
