// Owners that take part in a quorum read without reading (docs/internals/eventual.md, "Reads that miss the cache").
//
// A dot is in a clock if and only if its effect is in the state of its key. So two owners whose clocks are equal hold
// the same, and one that would have to go to its disk for a digest tells a hash of its clock instead.
//
// Invariant: a clock counts only for the digest of an object that was read under the very same clock.
#pragma once

#include "base/types.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace crema::protocol {

/// Of one read. Clocks are given by their hashes.
class clock_witnesses {
public:
  struct verdict {
    node_id node;
    std::optional<uint64_t> digest; ///< Of what it holds. Nothing: it has to read after all.
  };

  void on_clock(node_id from, uint64_t clock) { waiting_.emplace_back(from, clock); }
  /// @param clock 0: it was not told. @param digest 0: there is no object.
  void on_object(uint64_t clock, uint64_t digest) { read_ = {clock, digest}; }

  /// Of an owner that has told its clock, once an object is there. Each is given once.
  std::optional<verdict> next() {
    if (!read_ || waiting_.empty())
      return std::nullopt;
    auto [node, clock] = waiting_.back();
    waiting_.pop_back();
    // That a key is missing is not taken on one owner's word: its disk may have lost it.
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

/// Whether a coordinator asks for clocks. One that does not fit costs a round trip, as it does for missing keys, while
/// an owner lags, or where a partition is written all the time.
class witness_record {
public:
  /// To be called once for each read. Now and then it is tried whatever the record.
  bool is_worth_trying() { return credit_ > 0 || ++untried_ % tried_every == 0; }
  void note(bool fitted) { credit_ = std::clamp(credit_ + (fitted ? 1 : -price), 0, credit_max); }

private:
  static constexpr int credit_max = 64, price = 2;
  static constexpr uint32_t tried_every = 32;
  int credit_ = credit_max;
  uint32_t untried_ = 0;
};

} // namespace crema::protocol
