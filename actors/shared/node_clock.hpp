// The time that all actors of a node go by (protocol/link/cluster_time). The gossiper tells it what other nodes say,
// and has it look at all clocks; everybody else asks it what time it is, from any thread, which costs no lock.
#pragma once

#include "protocol/link/cluster_time.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <vector>

namespace crema {

class node_clock {
public:
  using source = std::function<uint64_t()>; ///< Microseconds.
  /// @param wall since 1970; may jump. @param steady since some moment; never jumps.
  node_clock(source wall, source steady);
  /// Uses the clocks of this host. The steady one keeps running while the host is suspended.
  node_clock();

  /// Microseconds since 1970.
  uint64_t now() const { return steady_() + ahead_.load(std::memory_order_relaxed); }

  void set_others(const std::vector<node_id>& others, const std::vector<node_id>& vacated);
  void heard(node_id from, const protocol::told_time& theirs, uint64_t round_trip);
  struct comparison {
    protocol::told_time told; ///< For other nodes.
    int64_t host_ahead = 0;   ///< The clock of this host is ahead of now() by so much.
  };
  comparison look();
  /// Has it been compared with others?
  bool is_agreed() const {
    std::lock_guard lock{mutex_};
    return time_.is_agreed();
  }
  /// protocol::cluster_time::is_confirmed. Ask before now(), which may jump at the moment when this becomes true.
  bool is_confirmed() const { return confirmed_.load(std::memory_order_acquire); }
  /// protocol::cluster_time::is_disputed.
  bool is_disputed() const { return disputed_.load(std::memory_order_relaxed); }

  /// Does some member speak version 13 or an older one? It refuses times that are far ahead of its clock
  /// (protocol/data/hybrid_clock.hpp).
  bool drift_is_bounded() const { return drift_is_bounded_.load(std::memory_order_relaxed); }
  void bound_drift(bool bounded) { drift_is_bounded_.store(bounded, std::memory_order_relaxed); }

private:
  source wall_, steady_;
  std::atomic<uint64_t> ahead_; // Of the steady clock; modulo 2^64.
  std::atomic<bool> confirmed_{false}, disputed_{false};
  std::atomic<bool> drift_is_bounded_{false};
  mutable std::mutex mutex_; // For what follows.
  protocol::cluster_time time_;
};

} // namespace crema
