#include "actors/replica/hidden_keys.hpp"

#include "base/listed_range.hpp"
#include "protocol/modes/causal/session.hpp"

#include <algorithm>

namespace crema {

hidden_keys::hidden_keys(const node_env& env, const protocol::ring& ring, const held_vnode& at)
    : env_(env), ring_(ring), at_(at), has_sessions_(ring.find_bucket(at.id.bucket)->has_sessions()) {}

bool hidden_keys::page_is_full() const {
  constexpr size_t session_cost = 4; // Collecting the dependencies of a key takes longer than reading it.
  return count_ * (has_sessions_ ? session_cost : 1) >= keys_max() || bytes_ >= bytes_max();
}

void hidden_keys::add(std::string_view key, std::string_view object, uint64_t held) {
  constexpr size_t condense_every = 256;
  ++count_;
  bytes_ += key.size() + object.size();
  hash_.add(key, held | 1); // A tombstone of siblings holds nothing.
  if (!has_sessions_)
    return;
  learn(key, object);
  if (count_ % condense_every == 0)
    condense();
}

/// A session that has seen a key absent depends on the same writes as if it had read the key (request_past::on_read).
void hidden_keys::learn(std::string_view key, std::string_view object) {
  if (!protocol::is_covered(object, at_.everywhere))
    for (const auto& [id, time] : protocol::writes_in(object))
      past_.add(at_.id, key, id, time);
  past_.absorb(protocol::past_of(object));
  latest_ = std::max(latest_, protocol::newest_time(object));
}

/// One summary stands for the writes that all present owners have.
void hidden_keys::condense() {
  if (at_.node.rule() != conflict_rule::crdt)
    latest_ = std::max(latest_, past_.newest());
  env_.shared->settled.condense(past_, ring_);
  past_.shrink(protocol::causal::session::bytes_max());
}

void hidden_keys::write_to(scrub_found& found) {
  found.keys += count_ / (gap_entries * gaps_per_key);
  found.hidden_hash = hash_.value();
  if (!has_sessions_ || count_ == 0)
    return;
  condense();
  past_.marks().vacating = ring_.last_vacating;
  found.hidden_latest = latest_;
  found.hidden_past = past_.encode();
}

} // namespace crema
