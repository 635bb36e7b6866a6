// What one client has seen in causal buckets (docs/internals/causal.md): a connection has one, and a token carries it
// to another connection.
#pragma once

#include "base/tunable.hpp"
#include "protocol/data/past.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol::causal {

/// Whose tokens they are.
struct issuer {
  std::string_view cluster;
  uint64_t origin = 0;   ///< Tells clusters of one name apart (ring::origin),
  uint64_t founding = 0; ///< and those of one origin (founding_id). 0: not known, so it is not compared.
};

class session {
public:
  static constexpr tunable<size_t> bytes_max{3000, 40,
                                             400}; ///< A token of 4 KiB; then it is told less exactly (past::shrink).

  /// What a reply says: the newest time that was seen, and the writes that others may lack. The session keeps a sole
  /// source only as long as every past with a time names it.
  /// @param changed if not null, receives the partitions that may have gained a write.
  void take(timestamp time, std::string_view encoded_past, std::vector<vnode_id>* changed = nullptr);
  /// Makes this session depend on all that `other` has seen.
  void merge(const session& other);
  /// The past that a write takes along, shrunk to `bytes_max`.
  std::string encoded_past();
  const past& seen() const { return seen_; }
  past& seen() { return seen_; }
  timestamp latest() const { return latest_; }
  bool empty() const { return latest_ == 0 && seen_.empty(); }

  /// "cs1" and printable characters.
  std::string token(const issuer& by);
  /// @returns nothing, and in `why` the reason in words, if the token is damaged or made by another cluster.
  static std::optional<session> resume(const issuer& by, std::string_view token, std::string& why);

private:
  void add(std::string_view encoded_past, std::vector<vnode_id>* changed);
  void compact();

  past seen_;
  timestamp latest_ = 0;   // What it writes is later.
  size_t taken_bytes_ = 0; // Since compact().
};

} // namespace crema::protocol::causal
