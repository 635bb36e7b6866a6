// Owners that take part in a quorum read without reading (docs/internals/eventual.md, "Reads that miss the cache").
//
// A dot is in a clock if and only if its effect is in the state of its key, so owners with equal clocks hold the same
// data. An owner that would have to read its disk for a digest therefore sends a hash of its clock instead.
//
// Invariant: a clock stands in for the digest of an object only if that object was read under an equal clock.
#pragma once

#include "base/types.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace crema::protocol {

/// Compares the clocks that owners send for one read. Clocks are given by their hashes.
class clock_witnesses {
public:
  struct verdict {
    node_id node;
    std::optional<uint64_t> digest; ///< The digest of the node's object. Nothing: it has to read after all.
  };

  void on_clock(node_id from, uint64_t clock) { waiting_.emplace_back(from, clock); }
  /// @param clock 0: the answer had none. @param digest 0: there is no object.
  void on_object(uint64_t clock, uint64_t digest) { read_ = {clock, digest}; }

  /// The verdict on the next owner that has sent its clock, once an object has arrived. Each is returned once.
  std::optional<verdict> next() {
    if (!read_ || waiting_.empty())
      return std::nullopt;
    auto [node, clock] = waiting_.back();
    waiting_.pop_back();
    // A missing key is not accepted from one owner alone, because its disk may have lost the key.
    auto same = (clock == read_->clock || planted(bug::clocks_not_compared)) && read_->digest != 0;
    return verdict{node, same ? std::optional{read_->digest} : std::nullopt};
  }

private:
  struct object {
    uint64_t clock, digest;
  };
  std::optional<object> read_;
  std::vector<std::pair<node_id, uint64_t>> waiting_;
};

/// Decides whether a coordinator asks for clocks. A clock that does not match costs a round trip. That happens for
/// missing keys, while an owner lags, and in a partition that is written all the time.
class witness_record {
public:
  /// Call once for each read. Some reads try clocks even after many mismatches, to notice when they match again.
  bool is_worth_trying() { return credit_ > 0 || ++untried_ % tried_every == 0; }
  void note(bool fitted) { credit_ = std::clamp(credit_ + (fitted ? 1 : -price), 0, credit_max); }

private:
  static constexpr int credit_max = 64, price = 2;
  static constexpr uint32_t tried_every = 32;
  int credit_ = credit_max;
  uint32_t untried_ = 0;
};

} // namespace crema::protocol
