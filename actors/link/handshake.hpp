// What both sides of a new link say of themselves, and of the versions of messages that they speak.
#pragma once

#include "actors/node_env.hpp"
#include "messages/peer.hpp"

#include <caf/error.hpp>

#include <string>

namespace crema {

hello hello_from(const node_env& env);

/// A hello has no address. A node that refuses the hello of another cluster therefore asks the caller to introduce
/// itself, with a join_request that names no cluster. Older releases overlook the question, and never ask it.
caf::error with_question_for_address(const caf::error& refusal);
bool asks_for_address(const caf::error& refusal);
join_request introduction_of(const node_env& env);
inline bool is_introduction(const join_request& x) { return x.cluster.empty(); }

/// "12 to 13"
std::string to_words(const spoken_versions& versions);
/// Why two nodes cannot speak with each other, and what to do about it.
std::string no_common_version(const hello& peer, const node_env& env);

} // namespace crema
