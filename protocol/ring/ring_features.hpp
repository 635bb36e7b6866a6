// What a ring can contain that older releases cannot read or serve. One table decides the format in which a ring is
// written, and which nodes are too old for a plan, a link or a join.
#pragma once

#include "protocol/ring/ring.hpp"

namespace crema::protocol {

/// The first byte of an encoded ring. Each format has the fields of all earlier ones. 2 was never released.
namespace ring_format {
enum id : uint8_t {
  first = 1,
  plain = 3,
  roles,
  users,
  min_in_sync,
  settings,
  budgets,
  pipelines,
  sites,
  sharding,
  kept,
  owner_quorums,
  changes
};
constexpr id newest = changes;
} // namespace ring_format

struct ring_feature {
  uint16_t first_version;
  ring_format::id format;       ///< The oldest one that has its fields.
  bool (*is_used)(const ring&); ///< Null for a stored format, which its setting announces.
  /// Not null: a linked node of an older version prevents every plan that uses the feature. Its name in that refusal.
  const char* words = nullptr;
  /// Not null: absent members count too. A plan adds the feature only if all members have been seen with its version.
  const char* needed_by = nullptr;
  /// Null: only a ring that has not used the feature can add it.
  bool (*is_added)(const ring& before, const ring& after) = nullptr;
};

/// The features that the ring uses, including its stored formats.
std::vector<ring_feature> features_of(const ring& x);
/// The reason why a node of this message version may neither link nor join, or an empty text.
std::string objection_to_release(const ring& x, const std::string& node, uint16_t version);

} // namespace crema::protocol
