// Turns the page of a range read into reads of single keys, so that the checkers of such reads apply to it. A page
// tells of every key up to its end, so a key that it does not list was read as absent.
#pragma once

#include "apps/simulation/checkers/history.hpp"

namespace crema::simulation {

/// Adds a read to the history for each key that the page covers and that any client has named.
/// @param index of a range read that has just succeeded. @returns what is wrong with the page itself, if anything.
/// @param with_absent_keys false if the checkers need the context of every read, which an absent key does not have.
std::string add_range_parts(history& h, size_t index, bool with_absent_keys);

/// The same range, from where the page of `reply` has ended. Nothing: that page was the last, or there is none.
std::optional<client_request> next_range_read(client_request read, const client_reply* reply);

} // namespace crema::simulation
