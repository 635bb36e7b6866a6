// How many owners must answer: all, quorum (a majority), local (a majority in one zone), one, or a number.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace crema::protocol {

struct quorum_level {
  enum class kind : uint8_t { bucket_default, one, quorum, all, number, local };
  kind level = kind::bucket_default;
  uint32_t count = 0; ///< For kind::number.

  bool is_default() const { return level == kind::bucket_default; }
  bool is_local() const { return level == kind::local; }
  /// Parses "one", "quorum", "all", "local" (any case) or a decimal number from 1 up.
  static std::optional<quorum_level> parse(std::string_view text);
  /// The same for PR and PW, which can also be 0.
  static std::optional<quorum_level> parse_for_owners(std::string_view text);
  /// The reverse of parsing. The bucket's own setting is "default".
  std::string text() const;
  /// The number of owners out of `n`; `fallback` is the bucket's own setting. Zones are left to quorum_demand.hpp.
  /// @returns nothing if a number larger than `n` was asked for.
  std::optional<uint32_t> resolve(uint32_t n, uint32_t fallback) const;
};

/// The part of a quorum that concerns the coordinator's zone. All zero: zones do not matter.
struct zone_demand {
  uint32_t remote = 0;   ///< Bit i is set if owner i is in another zone.
  uint32_t required = 0; ///< The number of local owners that must answer.
  bool stays = false;    ///< Remote owners do not count while the zone's own nodes can make the quorum.

  bool is_remote(size_t owner) const { return remote != 0 && (remote >> owner & 1) != 0; }
};

/// What a read does about owners that lack something.
enum class read_repair : uint8_t { none, background, foreground };

/// What a quorum lacked when its request failed.
struct shortfall {
  uint32_t needed = 0;
  uint32_t had = 0;    ///< That have acknowledged, or answered.
  bool owners = false; ///< Only owners count: PW, PR.
  /// Of the nodes that are to own the key, or did before, not of its owners: these are changing.
  bool changing = false;
  bool local = false; ///< Only the owners in the coordinator's zone count.
};

} // namespace crema::protocol
