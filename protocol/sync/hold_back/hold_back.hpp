// Decides when a zone applies the causal writes of another zone that was cut off (docs/internals/causal.md, "Between
// sites"). A part of those writes would depend on the rest, which a second cut could keep away.
//
//   open ──all its members are down──▶ held ──one is up──▶ gathering ──the whole own zone has gathered──▶ open
//                                        ▲───────all are down───┘
//
// A member is up while its rounds of anti-entropy arrive, even if it is slow and requests leave it out.
//
// Invariant: a held write is in no clock and has not been acknowledged, like a message still in transit. Applying or
// discarding it is therefore always safe, and these rules only decide whether reads have to wait.
#pragma once

#include "base/tunable.hpp"
#include "protocol/data/dot_clock.hpp"
#include "protocol/ring/ring.hpp"
#include "protocol/sync/hold_back/site_note.hpp"

#include <deque>
#include <map>
#include <optional>
#include <set>

namespace crema::protocol {

/// True for a causal bucket that each zone can serve alone.
inline bool is_held_back(const bucket& b) { return b.has_sessions() && std::max(b.r, b.w) <= b.zones.n_per_zone; }

class hold_back {
public:
  using clocks = std::map<vnode_id, dot_clock>;
  /// Beyond either limit, the zone applies the writes that it has, and the rest as they come.
  static constexpr tunable<size_t> bytes_max{size_t{64} << 20, 1000, 100'000};
  static constexpr tunable_time gathering_max{std::chrono::seconds{30}, 2000, 10'000};

  hold_back(node_id self, ring_ptr ring);

  // These return true if the writes that are held so far must be discarded.
  bool on_ring(ring_ptr ring);
  /// @param asked for a peer that is down: a new number from sync_planner::ask().
  bool on_liveness(node_id peer, bool is_up, uint64_t asked = UINT64_MAX);

  /// @param answers the newest number from sync_planner::ask() that the peer's round echoes.
  void on_round(node_id peer, uint64_t answers);
  void on_note(node_id peer, const site_note& note);
  /// Takes the clocks of a held member for this node's vnodes, as of `time`. @pre on_note() has that round's note.
  void on_report(node_id peer, timestamp time, clocks theirs);
  void add_page(vnode_id vnode, const dot_clock& dots, size_t bytes);
  void add_delta(vnode_id vnode, const dot& id, size_t bytes);
  /// Compares the reports with the writes that this node has applied or holds.
  void compare(const clocks& applied);

  enum class verdict : uint8_t { keep, discard, apply };
  verdict decide(std::chrono::nanoseconds now);

  const site_note& note() const { return own_; }
  bool holds(node_id source) const { return own_.held.contains(source); }
  /// True if either node's zone is known to hold back the writes of the other.
  bool separates(node_id source, node_id target) const;
  bool is_gathering() const { return own_.held.intersects(own_.up); }
  /// Whether all nodes of this zone that are up have lost all other zones. Nothing: one of them has not reported yet.
  std::optional<bool> is_cut_off() const;
  dot_clock with_pages(vnode_id vnode, dot_clock clock) const;
  dot_clock with_deltas(vnode_id vnode, dot_clock clock) const;

private:
  struct report {
    timestamp time = 0;
    clocks unfetched; // The writes that no page had brought when the report came.
  };

  void update_members();
  void forget_reports();
  void forget_writes();
  bool has_zone_gathered() const;

  node_id self_;
  ring_ptr ring_;
  std::map<node_id, site_note> peers_; // The peers that are up, with their last notes.
  std::map<node_id, uint64_t> down_;   // The peers that requests leave out, with the ask() number of that moment.
  node_set remote_;
  std::set<std::string> held_zones_;
  site_note own_;

  clocks pages_, deltas_;
  size_t bytes_ = 0;
  std::map<node_id, std::deque<report>> reports_;
  timestamp summary_time_ = 0; // Readers of the held summaries need reports from this time on.
  std::optional<std::chrono::nanoseconds> gathers_since_;
};

} // namespace crema::protocol
