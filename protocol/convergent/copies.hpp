// Compares and mends the owners' copies of a convergent object, for a scrub (protocol/sync/scrub.hpp).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol::convergent {

/// Covers the cells and live runs with their values. 0: there are none. Nothing: the object is malformed.
std::optional<uint64_t> content_hash(std::string_view object);

/// Chooses among the hashes of the forms in which owners hold one write. Nothing: undecided.
using form_vote = std::function<std::optional<size_t>(const std::vector<uint64_t>& hashes)>;
/// Every cell that any copy has, and every run in its latest state. @pre The copies are well-formed.
/// @returns nothing if a vote is undecided.
std::optional<std::string> union_of_copies(const std::vector<std::string_view>& copies, const form_vote& vote);

} // namespace crema::protocol::convergent
