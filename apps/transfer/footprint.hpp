// Estimates what keys will count against a bucket's maxmemory, before they are written.
#pragma once

#include "apps/transfer/collection_part.hpp"

#include <string_view>

namespace crema::cli {

/// A node counts this for each key, in addition to what MEMORY USAGE reports.
constexpr uint64_t bytes_per_stored_key = 32;

/// Bounds in bytes. They are equal for a string.
struct footprint {
  uint64_t least = 0, most = 0;

  footprint& operator+=(const footprint& other) {
    least += other.least;
    most += other.most;
    return *this;
  }
};

/// A string, or one part of a collection, that a tool is about to write. It refers to the caller's data.
struct incoming_key {
  std::string_view key, value;
  const collection_part* part = nullptr; ///< Null for a string.
  uint64_t expires_at = 0;               ///< In milliseconds since 1970; 0: never.

  bool begins() const { return part == nullptr || part->number == 1; }
  bool ends() const { return part == nullptr || part->last; }
  bool has_expired(uint64_t now_ms) const { return expires_at != 0 && expires_at <= now_ms; }
};

/// @param x a key of a backup or a dump. Only its newest sibling counts, because buckets with siblings have no budget.
template <class Key>
incoming_key as_incoming(const Key& x) {
  if (x.part)
    return {x.key, {}, &*x.part, x.part->expires_at};
  return x.values.empty() ? incoming_key{x.key, {}}
                          : incoming_key{x.key, x.values.front().value, nullptr, x.values.front().expires_at};
}

footprint footprint_of(const incoming_key& x);
/// The upper bound for any command that adds data. @param command with its key.
uint64_t most_added_by(const command_words& command);

} // namespace crema::cli
