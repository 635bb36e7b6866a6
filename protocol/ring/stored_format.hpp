// Formats of stored data that older releases cannot read. Before the first use of one, the members agree on a ring
// setting, which is never removed and keeps those releases out of the cluster.
#pragma once

#include "protocol/message_version.hpp"

#include <array>
#include <cstddef>

namespace crema::protocol {

/// Indexes of stored_formats.
namespace stored_format {
enum id : uint8_t {
  collections,
  flushes,
  field_deadlines,
  transactions,
  ring_patches,
  periods,
  summaries,
  amendments,
  score_bounds
};
} // namespace stored_format

struct format_row {
  stored_format::id id;
  uint16_t first_version;
  const char* setting;        ///< Its name in ring::settings.
  const char* members_record; ///< The meta record of the members that were seen with this version: varint node id ...
  const char* words;
  bool has_fallback; ///< Requests can do without the format, so they do not wait for absent members.
};

inline constexpr std::array<format_row, 9> stored_formats{{
    {stored_format::collections, first_with_collections, "collections", "upgraded-members", "collections", false},
    {stored_format::flushes, first_with_counts, "flushes", "members-with-flushes", "flushes in one step", true},
    {stored_format::field_deadlines, first_with_field_deadlines, "field-deadlines", "members-with-field-deadlines",
     "hash fields that expire", false},
    {stored_format::transactions, first_with_transactions, "transactions", "members-with-transactions",
     "requests across partitions", false},
    {stored_format::ring_patches, first_with_ring_patches, "ring-patches", "members-with-ring-patches", "ring patches",
     true},
    {stored_format::periods, first_with_periods, "expiry-periods", "members-with-expiry-periods",
     "expiry periods and large keys in crdt buckets", true},
    {stored_format::summaries, first_with_sites, "causal-summaries", "members-with-causal-summaries",
     "summaries of causal dependencies", true},
    {stored_format::amendments, first_with_sibling_amendments, "amendments", "members-with-partial-vacating",
     "changed expiries of siblings and the tombstones of GETDEL", true},
    {stored_format::score_bounds, first_with_score_bounds, "score-bounds", "members-with-partial-vacating",
     "ZADD with GT or LT in crdt buckets", true},
}};

template <class T>
using by_format = std::array<T, stored_formats.size()>;

} // namespace crema::protocol
