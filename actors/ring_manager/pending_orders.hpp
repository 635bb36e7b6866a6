// The orders whose rings this node has proposed, until their outcomes are handled.
#pragma once

#include "actors/ring_manager/ring_manager.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace crema {

class pending_orders {
public:
  struct order {
    std::function<void(std::string)> answer; ///< Receives the outcome as JSON. Null if no client waits.
    std::string what;                        ///< For the log.
    /// Returns true if it has queued the order for another attempt. Null: the order is never retried.
    std::function<bool(const protocol::agreement_outcome&)> again{};
  };
  using ended_orders = std::vector<std::pair<order, protocol::agreement_outcome>>;

  /// @returns the id for the attempt.
  uint64_t add(order x) {
    running_.emplace(next_id_, std::move(x));
    return next_id_++;
  }
  /// Only records the outcome, because the agreement calls this in the middle of a step.
  void end(uint64_t id, const protocol::agreement_outcome& outcome) {
    if (auto found = running_.extract(id))
      ended_.emplace_back(std::move(found.mapped()), outcome);
  }
  bool any_has_ended() const { return !ended_.empty(); }
  ended_orders take_ended() { return std::exchange(ended_, {}); }

  void on_no_majority(monotonic_time now) { failure_ = no_majority_ = now; }
  void on_disk_failure(monotonic_time now) { failure_ = now; }
  void on_epoch() { no_majority_ = failure_ = std::nullopt; }
  /// The last attempt at the next epoch that failed for a cause which an immediate retry would meet again.
  std::optional<monotonic_time> last_failure() const { return failure_; }
  /// True if an attempt at the next epoch has found no majority.
  bool lacked_majority() const { return no_majority_.has_value(); }
  bool lacked_majority_within(monotonic_time span, monotonic_time now) const {
    return no_majority_ && now - *no_majority_ < span;
  }

private:
  uint64_t next_id_ = 1;
  std::map<uint64_t, order> running_;
  ended_orders ended_;
  std::optional<monotonic_time> no_majority_, failure_;
};

} // namespace crema
