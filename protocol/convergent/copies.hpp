// Compares the replicas' copies of a convergent object, for a read and for a scrub (protocol/sync/scrub.hpp).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol::convergent {

/// The excerpt whose replica has all writes that the others have. It can stand for their join, which is not sufficient
/// if one of them is a fallback or is far behind. @param answers expanded and well-formed.
std::optional<std::string_view> leading_excerpt(const std::vector<std::string_view>& answers);
/// Sets the time of each reset that one of the answers lacks to 0, as in an intent. A removal then repeats it.
/// @param read the join of the answers.
std::string with_pending_resets(std::string_view read, const std::vector<std::string_view>& answers);

/// Covers the cells and live runs with their values. 0: there are none. Nothing: the object is malformed.
std::optional<uint64_t> content_hash(std::string_view object);

/// Chooses among the hashes of the forms in which owners hold one write. Nothing: undecided.
using form_vote = std::function<std::optional<size_t>(const std::vector<uint64_t>& hashes)>;
/// Every cell that any copy has, and every run in its latest state. @pre The copies are well-formed.
/// @returns nothing if a vote is undecided.
std::optional<std::string> union_of_copies(const std::vector<std::string_view>& copies, const form_vote& vote);

} // namespace crema::protocol::convergent
