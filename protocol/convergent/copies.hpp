// Compares the replicas' copies of a convergent object, for a read and for a scrub (protocol/sync/scrub.hpp).
#pragma once

#include "protocol/data/dot_clock.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol::convergent {

/// The writes that the replicas of a read have. @param answers expanded and well-formed.
dot_clock writes_known_to(const std::vector<std::string_view>& answers);
/// The answer of a replica that has all `needed` writes. It can stand for a join of excerpts that is not sufficient.
std::optional<std::string_view> leading_answer(const std::vector<std::string_view>& answers, const dot_clock& needed);
/// Sets the time of each reset that one of the answers lacks to 0, as in an intent. A removal then repeats it.
/// Also adds a reset for each run that one replica still counts and another has dropped.
/// @param joined the join of the answers, or the leading one.
std::string with_pending_resets(std::string_view joined, const std::vector<std::string_view>& answers);

/// Covers the cells and live runs with their values. 0: there are none. Nothing: the object is malformed.
/// The head of a large key has another hash than its whole object.
std::optional<uint64_t> content_hash(std::string_view object);

/// Chooses among the hashes of the forms in which owners hold one write. Nothing: undecided.
using form_vote = std::function<std::optional<size_t>(const std::vector<uint64_t>& hashes)>;
/// Every cell that any copy has, and every run in its latest state. @pre The copies are well-formed.
/// @returns nothing if a vote is undecided.
std::optional<std::string> union_of_copies(const std::vector<std::string_view>& copies, const form_vote& vote);

} // namespace crema::protocol::convergent
