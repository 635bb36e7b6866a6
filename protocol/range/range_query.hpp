// A request for one page of the keys that share a prefix with a hash tag, and so lie sorted in one partition
// (docs/internals/ranges.md).
#pragma once

#include "base/key_span.hpp"
#include "base/result.hpp"
#include "base/tunable.hpp"

#include <optional>

namespace crema::protocol {

struct range_query {
  static constexpr uint64_t usual_limit = 100, limit_max = 10'000;

  key_span keys;
  uint64_t limit = usual_limit; ///< The number of live keys.
  bool with_contexts = false;   ///< Each key comes with the context of its siblings.
  // A coordinator of a leaderless bucket sets these for its replicas.
  uint64_t now_ms = 0;      ///< Decides which values have expired.
  bool digest_only = false; ///< The answer is the digest of the page.

  /// On the wire.
  std::string encode() const;
  static std::optional<range_query> decode(std::string_view bytes);
};

/// As with SCAN, the first and the last cursor.
constexpr std::string_view no_range_cursor = "0";

/// The keys that a client asks for, in its own terms.
struct range_bounds {
  std::string_view prefix;
  std::optional<std::string_view> from{}, after{}, to{}, before{};
  bool reverse = false;
  std::optional<std::string_view> cursor{}; ///< From range_cursor(), or no_range_cursor.

  /// Every key of the result begins with the prefix. The text of a failure has no error code.
  result<key_span> to_span() const;
};

/// The text with which a client continues after this key.
std::string range_cursor(std::string_view last_key, bool reverse);

/// Decides where a page ends. A page examines at least one key or gap, so a client that follows the cursor gets on.
class page_limiter {
public:
  static constexpr tunable<size_t> bytes_max{size_t{1} << 20, 1, 300};
  static constexpr tunable<size_t> hidden_keys_max{1000, 1, 4}; ///< Tombstones and expired keys.

  enum class found : uint8_t { live_key, hidden_key, gap };

  explicit page_limiter(uint64_t limit) : limit_(limit) {}

  /// @param bytes the size of what the key holds. @returns false if the page ends before this key.
  bool admit(std::string_view key, size_t bytes, found what);
  /// The last key or gap of a page that has ended before the end of its span. Otherwise it is empty.
  std::string_view ended_at() const { return has_ended_ ? std::string_view{last_} : std::string_view{}; }
  bool has_met_limit() const { return live_ >= limit_; }
  /// The size of the admitted keys, and of what they hold.
  size_t bytes() const { return bytes_; }
  /// In the units of work_meter.
  uint64_t work() const;

private:
  uint64_t limit_, live_ = 0;
  size_t hidden_ = 0, gaps_ = 0, bytes_ = 0;
  std::string last_;
  bool has_ended_ = false;
};

} // namespace crema::protocol
