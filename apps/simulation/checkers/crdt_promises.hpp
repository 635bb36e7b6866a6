// The expiry guarantees of crdt buckets, checked on the keys of workloads/crdt_stories.hpp. The check knows
// only commands, their times, their replies, and which writes each had received. It reads no deltas or objects.
//
//   renewed content survives    what nobody removed stays until a deadline that nobody replaced in time
//   expiring content ends       it outlives the deadline that it was given only if a later one was set before then
//   removed content stays away  what a removal was shown does not return
//
// It also checks two promises on keys without an expiry:
//
//   increments count each other  of two that overlap at one node and one replica, one reply includes the other
//   the best score stays         a read shows the best score of ZADD GT or LT that it has received, or a better one
//
// Deadlines are judged only until the first clock fault, because nodes may disagree on them from then on.
#pragma once

#include "apps/simulation/checkers/model.hpp"

namespace crema::simulation {

/// Prefixes of keys.
namespace crdt_story {
constexpr std::string_view cart = "cart", limiter = "limiter", sketch = "sketch", burst = "burst", record = "record";
} // namespace crdt_story

inline bool is_key_of(std::string_view key, std::string_view story) { return key.starts_with(story); }

void check_crdt_promises(const evidence& e, const model& m, findings& out);

} // namespace crema::simulation
