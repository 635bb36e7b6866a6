// The remote owners that hold back the delta of one write (docs/internals/causal.md, "Between sites"). The quorum keeps
// counting on them until the reply, because a local owner may fail. Owners are given by their index in the request.
#pragma once

#include <cstddef>
#include <cstdint>

namespace crema::protocol {

class held_deltas {
public:
  enum class verdict : uint8_t { wait, give_up, send_again };

  bool empty() const { return held_ == 0; }
  bool is_held_by(size_t owner) const { return (held_ >> owner & 1) != 0; }
  /// False once the owner has been told to apply the delta.
  bool may_be_held_by(size_t owner) const { return (must_apply_ >> owner & 1) == 0; }
  void on_held(size_t owner) { held_ |= 1U << owner; }
  /// @param may_count the owner is reachable, and the quorum can still use its acknowledgement.
  /// @param zone_suffices the local owners are still expected to make the quorum alone.
  verdict review(size_t owner, bool may_count, bool zone_suffices) {
    if (may_count && zone_suffices)
      return verdict::wait;
    held_ &= ~(1U << owner);
    must_apply_ |= may_count ? 1U << owner : 0;
    return may_count ? verdict::send_again : verdict::give_up;
  }

private:
  uint32_t held_ = 0, must_apply_ = 0;
};

} // namespace crema::protocol
