// Reads and writes parts of strings. A large string is stored as a tree of chunks, so that a small change writes little
// and the key's record stays small. The functions here work on both forms.
#pragma once

#include "commands/keyspace.hpp"

#include <string_view>

namespace crema::commands {

/// A string of this size is paged when it is written whole, provided that the cluster already stores collections.
constexpr protocol::tunable<size_t> paged_when_set_bytes{size_t{1} << 20, 30, 200};

/// The head of a paged string with the value and the expiry of `plain`.
entry to_paged(keyspace& keys, const entry& plain);
/// True if a string of this size is to be paged before a part of it, or its expiry, changes.
bool is_worth_paging(const keyspace& keys, size_t size);

/// @param x null: the key does not exist.
size_t string_size(const entry* x);
/// The result is shorter than `size` if the string ends earlier.
std::string read_string(keyspace& keys, const entry* x, size_t offset, size_t size);
/// Fills a gap before `offset` with zeros, and keeps the expiry. @returns the new size.
/// @pre The key holds a string or does not exist.
size_t write_string(keyspace& keys, const std::string& key, size_t offset, std::string_view part);

} // namespace crema::commands
