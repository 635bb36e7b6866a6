// The keys that the last attempts of one home have committed, if they needed undeclared keys or pages. The next attempt
// first makes a *dry run* over these values, and asks for the keys and pages that it touches with its first queries. A
// script that finds a job's key by a counter or a list then needs one round trip instead of one for each step.
//
// Invariant: only speed depends on these records. They may be stale, so a dry run has no result.
#pragma once

#include "base/tunable.hpp"
#include "protocol/modes/strong/request.hpp"

#include <map>

namespace crema::protocol::strong {

class recent_records {
public:
  struct record {
    /// A value that is large, omitted, in pages, or has fields that expire is remembered as absent.
    static record of(const std::optional<entry>& holds, std::vector<std::string> pages);

    std::optional<entry> holds{};
    std::vector<std::string> pages{}; ///< Routed names (tree_placement.hpp).
  };
  using records = std::vector<std::pair<std::string, record>>;

  /// Null: the key is not remembered.
  const record* find(const std::string& key) const;
  /// Forgets the key until an attempt commits it again, so that a stale value cannot mislead every retry.
  record take(const std::string& key);
  void add(records&& committed);

private:
  /// When the younger records have this size, they replace the older ones.
  static constexpr tunable<size_t> generation_bytes{size_t{64} << 10, 200, 4000};

  static size_t bytes_of(const std::string& key, const record& x);

  std::map<std::string, record> younger_, older_; // No key is in both.
  size_t younger_bytes_ = 0;
};

} // namespace crema::protocol::strong
