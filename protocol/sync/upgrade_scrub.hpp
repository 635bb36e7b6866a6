// Releases before message version 21 could leave a backup of a strong partition in sync although it lacked writes. So
// each node scrubs the partitions that it is the primary of, once, when no member can cause that any more.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

namespace crema::protocol {

class upgrade_scrub {
public:
  /// Primaries return to their first owners ten seconds after a restart. The scrub waits until they have stayed put.
  static constexpr std::chrono::seconds calm_for{15};

  upgrade_scrub() = default;
  explicit upgrade_scrub(bool due) : due_(due) {}
  bool due() const { return due_; }

  /// @param ready all members are linked and upgraded, and all owners are in sync.
  /// @returns true if the scrub is to begin now.
  bool begins(bool ready, uint64_t epoch, std::chrono::nanoseconds now) {
    if (!ready || epoch != epoch_ || !calm_since_) {
      epoch_ = epoch;
      calm_since_ = ready ? std::optional{now} : std::nullopt;
    }
    return due_ && calm_since_ && now >= *calm_since_ + calm_for;
  }
  /// The scrub has ended. It is repeated if primaries may have moved meanwhile; one that was cancelled is not.
  void ended(uint64_t epoch, bool cancelled) { due_ = due_ && !cancelled && epoch != epoch_; }

private:
  bool due_ = false;
  uint64_t epoch_ = 0;
  std::optional<std::chrono::nanoseconds> calm_since_;
};

} // namespace crema::protocol
