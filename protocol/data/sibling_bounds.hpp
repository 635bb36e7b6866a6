// Keeps the siblings of a key and the contexts of its writers from growing without bound
// (docs/internals/eventual.md, "Bounds on siblings and contexts").
#pragma once

#include "base/tunable.hpp"
#include "protocol/data/object.hpp"
#include "protocol/data/past.hpp"
#include "protocol/planted.hpp"

namespace crema::protocol {

/// How a write with a context divides the stored siblings.
struct sibling_split {
  size_t kept = 0, replaced = 0;
  size_t kept_bytes = 0, replaced_bytes = 0;

  sibling_split(const siblings_view& stored, const dot_clock& context) {
    for (const auto& x : stored.siblings) {
      auto is_replaced = context.contains(x.id);
      ++(is_replaced ? replaced : kept);
      (is_replaced ? replaced_bytes : kept_bytes) += x.value.size();
    }
  }

  // Joins can take a key beyond the limits. A put that does not make it grow is accepted, so that it can shrink again.
  bool put_exceeds_count() const { return replaced == 0 && kept >= siblings_max; }
  bool put_exceeds_bytes(size_t value_bytes) const {
    return value_bytes > replaced_bytes && kept_bytes + value_bytes > object_bytes_max;
  }

  /// True if a read of `stored` would show nothing new to a client with this context: no sibling, and no remove that
  /// its session would have to depend on. Such a client may have the context of that read.
  bool has_seen_all(const siblings_view& stored, const dot_clock& context, vnode_id where, std::string_view key) const {
    if (planted(bug::context_closed_over_sibling))
      return true;
    auto dependencies = kept == 0 ? past::decode(stored.past) : std::nullopt;
    return dependencies && context.covers(dependencies->of_key(where, key));
  }
};

/// Each write adds its dot to the context that it returns, and the writes of other keys leave a gap before that dot.
/// Beyond this many gaps, a dot source closes them if the writer has_seen_all().
constexpr tunable<size_t> context_gaps_closed{16, 0, 2};
/// Beyond this many gaps, each write returns a context that lacks the oldest run of dots.
constexpr size_t context_gaps_max = 128;

} // namespace crema::protocol
