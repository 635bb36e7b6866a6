// For how long each member has been absent, or back and fit, as one node sees it (docs/internals/sites.md). A member
// is absent while neither this node nor any peer that it hears has contact with it, or while it reports that it is
// unfit. A slow link is no contact.
//
// Invariant: absence accrues only while this node runs and hears a majority of fit voters. It starts again at the end
// of the outage of the member's zone.
#pragma once

#include "protocol/ring/ring.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <set>

namespace crema::protocol {

enum class fitness : uint8_t {
  fit,
  drained, ///< The member keeps its places, and gets no more.
  unfit,   ///< The member has a fault of its own, such as a hung disk, and counts as absent.
  slow,    ///< The link to the member is slow, so its heartbeats count for nothing.
};

constexpr fitness fitness_of(bool has_fault, bool is_drained, bool is_slow = false) {
  if (has_fault)
    return fitness::unfit;
  return is_slow ? fitness::slow : is_drained ? fitness::drained : fitness::fit;
}

struct attendance {
  std::map<node_id, std::chrono::nanoseconds> absent_for;
  std::map<node_id, std::chrono::nanoseconds> fit_for; ///< Only members that this node hears itself.
  std::set<node_id> in_outage{};                       ///< The absent members of zones that have lost most nodes.
  bool has_majority = false;
};

class absence_watch {
public:
  using time = std::chrono::nanoseconds; ///< Monotonic.

  /// @param silence_max a peer counts as heard for so long after its heartbeat.
  absence_watch(node_id self, time silence_max) : self_(self), silence_max_(silence_max) {}

  /// @param reaches the members that the peer hears, from to_id_ranges().
  void on_heartbeat(node_id from, std::vector<node_id> reaches, fitness state, time now) {
    heartbeats_[from] = {std::move(reaches), state, now};
  }
  /// A link alone does not make a peer present, but its silence is measured from here.
  void on_linked(node_id peer, time now) { heartbeats_.insert({peer, {{}, fitness::slow, now}}); }
  void on_unlinked(node_id peer) { heartbeats_.erase(peer); }
  /// True if the peer is linked, but its heartbeats have stopped.
  bool has_fallen_silent(node_id peer, time now) const {
    auto last = heartbeats_.find(peer);
    return last != heartbeats_.end() && now - last->second.at > silence_max_;
  }
  /// What a peer has last reported. Nothing: it is not linked, or has fallen silent.
  std::optional<fitness> state_of(node_id peer, time now) const {
    auto last = heartbeats_.find(peer);
    return last == heartbeats_.end() || has_fallen_silent(peer, now) ? std::nullopt : std::optional{last->second.state};
  }
  /// As of the last update.
  bool is_absent(node_id node) const { return seen_.absent_for.contains(node); }
  /// Restarts the times of the members whose state or data directory has changed, as after a `cancel`.
  void on_epoch(const ring& before, const ring& after);
  /// To be called about once a second.
  const attendance& update(const ring& known, fitness own, time now);

private:
  struct report {
    std::vector<node_id> reaches;
    fitness state = fitness::fit;
    time at{};
  };

  node_id self_;
  time silence_max_;
  time updated_{};
  std::map<node_id, report> heartbeats_;
  attendance seen_;
};

} // namespace crema::protocol
