// Checks the replies of GETEX and GETDEL as reads, and that a renewed value stays readable until its new deadline.
#pragma once

#include "apps/simulation/checkers/model.hpp"

namespace crema::simulation {

/// The value in the reply to a GETEX or GETDEL. Nothing: the key had none.
std::optional<std::string> value_in_reply(const operation& amendment);

/// Judges the reply to a get, GETEX or GETDEL by the writes that it must not miss.
/// @param is_known takes an index into key_model::writes. @returns what is wrong; empty if nothing is.
std::string missed_renewal(const evidence& e, const key_model& k, const operation& op,
                           const std::function<bool(size_t)>& is_known);

/// Applies missed_renewal() with the acknowledged writes whose quorums meet that of the read.
void check_renewals(const evidence& e, const model& m, findings& out);

} // namespace crema::simulation
