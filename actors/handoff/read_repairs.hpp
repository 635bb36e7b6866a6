// Read repair is the catch-up of one key: get the stale owner's clock, fetch the key's state and the missing dots from
// the source, and send them to the stale owner. The numbers of queued and running repairs are bounded. A repair beyond
// that is dropped and counted, because the next read that notices the difference asks again.
#pragma once

#include "actors/handoff/sync_context.hpp"
#include "base/tunable.hpp"

#include <deque>
#include <set>

namespace crema {

class read_repairs {
public:
  static constexpr protocol::tunable<size_t> repairs_queued_max{10'000, 1, 4, protocol::limit_kind::overload};
  static constexpr protocol::tunable<size_t> repairs_running_max{64, 1, 2, protocol::limit_kind::overload};
  static constexpr std::chrono::seconds step_timeout{2};

  explicit read_repairs(sync_context& context) : ctx_(context) {}

  /// The sender of the current message has found owners that differ.
  void want_repair(repair_wanted wanted);
  bool running() const { return repairs_running_ > 0; }
  void count(std::map<std::string, uint64_t>& counters) const;

private:
  struct job {
    repair_wanted what;
    caf::strong_actor_ptr waiter; ///< The actor that waits for repair_done, or null.
    /// A waiting request gets its own job, because a running one may have fetched an older state.
    auto key() const { return std::tie(what.vnode, what.key, what.stale, what.source, what.request, waiter); }
    friend bool operator<(const job& a, const job& b) { return a.key() < b.key(); }
  };

  void tell(const job& j, bool done);
  void finish(const job& done, const std::string& error, size_t bytes = 0);
  template <class Reply, class Request, class Next>
  void step(const job& j, node_id to, Request request, const Next& next);
  void run(const job& j);
  void run_next();

  sync_context& ctx_;
  std::deque<job> repairs_;
  std::set<job> known_repairs_; // Queued or running.
  size_t repairs_running_ = 0;
  bool dispatching_ = false; // A job that ends at once must not start the next one from within.
  uint64_t repairs_done_ = 0, repairs_failed_ = 0, repairs_dropped_ = 0, repaired_dots_ = 0, bytes_read_repaired_ = 0;
};

} // namespace crema
