// A small superset of some keys, which tells whether any of them can begin with a given prefix.
//
// A key is known by its *path*: its first three bytes, a hash of each longer prefix that ends in a separator, and a
// zero. A separator is an ASCII character other than a letter or digit. Tokens carry paths to users who may not read
// the keys, so the rest of a key appears only in hashes.
//
//   user:7:cart   "use" hash("user:") hash("user:7:") 0
//
// The path of a prefix of a key is a prefix of the key's path. A set gets smaller by cutting its paths short.
#pragma once

#include "base/tunable.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol {

class bit_string;
class bit_reader;

class key_prefixes {
public:
  static constexpr tunable<size_t> bytes_max{80, 2, 12};

  static key_prefixes of_all_keys();

  void add(std::string_view key);
  void join(const key_prefixes& other);
  /// Cuts all paths to the greatest length at which the set has at most `bytes`, or stands for all keys.
  void shrink(size_t bytes);

  /// These are true for each key that was added, and for each prefix of such a key.
  bool may_have(std::string_view key) const;
  bool may_have_prefix(std::string_view prefix) const;
  bool has_all_keys() const { return paths_.size() == 1 && paths_.front().empty(); }

  /// Persisted and on the wire: u8 count | per path: 4 bits length shared with the path before, 4 bits length of the
  /// rest, the rest.
  void encode(bit_string& out) const;
  static key_prefixes decode(bit_reader& in);
  size_t bytes() const;

private:
  void add_path(std::string_view path);

  std::vector<std::string> paths_; // Sorted. None is a prefix of another.
};

} // namespace crema::protocol
