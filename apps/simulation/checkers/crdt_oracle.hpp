// The oracle of crdt buckets. It keeps every delta for ever, and derives a key's state from a set of dots without
// joining or collecting anything. Three checks rest on that:
//
//   a replica holds the state of its clock              crdt_oracle.cpp
//   a reply shows the state of the clocks that it read  check_crdt_replies.cpp
//   a delta does to that state what its command says    check_crdt_deltas.cpp
//
// It does not know the rules of expiry: whatever may have expired may be hidden or removed. See crdt_promises.hpp.
#pragma once

#include "apps/simulation/checkers/crdt_effect.hpp"
#include "apps/simulation/checkers/crdt_view.hpp"
#include "apps/simulation/checkers/model.hpp"
#include "apps/simulation/workloads/listings.hpp"

namespace crema::simulation {

/// True if the clock has the write at that time, and not merely the note that it is lost.
bool has_effect(const evidence& e, const write_record& w, const protocol::dot_clock& clock, sim_time at);
crdt_state state_of_dots(const evidence& e, const key_model& k, const protocol::dot_clock& clock, sim_time at);

/// @returns what is wrong with a stored object, or nothing.
std::string fault_of_object(const evidence& e, const key_model& k, const protocol::dot_clock& clock,
                            std::string_view object);
/// True if cleaning or a purge has yet to change the object.
bool has_crdt_remains(std::string_view object, const protocol::dot_clock& clock, uint64_t now_ms);

/// The state of a key that an acknowledged request has read.
struct crdt_reading {
  const operation& op;
  const protocol::dot_clock& context;
  const crdt_state& state;
  const crdt_view& view;
};
/// @returns how the request's delta differs from its effect, or nothing.
std::string fault_of_delta(const evidence& e, const key_model& k, const crdt_reading& read, const crdt_effect& wanted);
/// Each other delta belongs to its own request of unknown outcome, or purges expired content.
void check_unacknowledged_deltas(const evidence& e, const key_model& k, findings& out);

/// All requests to crdt buckets, and the listings after the faults.
void check_crdt_replies(const evidence& e, const model& m, const std::vector<listed_page>& pages, findings& out);

} // namespace crema::simulation
