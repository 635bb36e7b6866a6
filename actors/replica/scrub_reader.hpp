// The part of a shard in a scrub. It reads what is stored, bypassing the cache, and repairs keys that hold something
// wrong.
#pragma once

#include "actors/replica/convergent_keys.hpp"
#include "actors/replica/shard_clock.hpp"
#include "messages/sync.hpp"

#include <set>

namespace crema {

class scrub_reader {
public:
  /// The most bytes that one request of a scrub looks at.
  static constexpr protocol::tunable<size_t> scrub_bytes_max{size_t{1} << 20, 100, 1000};

  scrub_reader(env_ptr env, group_commit& commit, shard_clock& clock, vnode_table& vnodes, convergent_keys& convergent)
      : env_(std::move(env)), commit_(commit), clock_(clock), vnodes_(vnodes), convergent_(convergent) {}

  // Each of these first writes the batch, so that the store has all that the clock knows.
  result<scrub_found> hash_range(const scrub_request& request, const answer_fn& answer);
  result<scrub_states> read_keys(const scrub_read& request, const answer_fn& answer);
  result<keys_repaired> repair_keys(const key_repairs& repairs, const answer_fn& answer);
  void count(std::map<std::string, uint64_t>& counters) const { counters["scrub_restored"] = keys_restored_; }

private:
  using key_set = std::set<std::string>;
  result<std::optional<key_set>> keys_since(const held_vnode& at, const protocol::dot_clock& then) const;
  result<scrub_found> random_key(const held_vnode& at, const scrub_request& request) const;
  /// @returns false if the key has changed since it was read, or cannot take the object.
  result<bool> repair_key(held_vnode& at, const key_repair& x, const answer_fn& answer);

  env_ptr env_;
  group_commit& commit_;
  shard_clock& clock_;
  vnode_table& vnodes_;
  convergent_keys& convergent_;
  uint64_t keys_restored_ = 0;
};

} // namespace crema
