// Decides whether an owner has the writes behind a summary (docs/internals/causal.md, "Absent owners").
//
// The owners among a summary's present members are its witnesses. A witness has the writes, unless a crash of its
// machine has put it in doubt. Any other owner needs all that witnesses reported once their clocks had reached the
// summary's time.
#pragma once

#include "protocol/data/past.hpp"
#include "protocol/ring/ring.hpp"

#include <deque>
#include <map>
#include <memory>

namespace crema::protocol {

/// The complete causal vnodes of a peer in one round of anti-entropy, which began after this process had started.
struct owner_report {
  timestamp time = 0;
  bool has_doubts = false;
  std::map<vnode_id, dot_clock> clocks;
};

struct own_copy {
  const ring& placement;
  node_id self;
  vnode_id vnode;
  const dot_clock& clock;
  bool is_in_doubt = false;
};

class owner_reports {
public:
  void add(node_id peer, owner_report report);
  /// Keeps the peer's present reports beside the later ones, which no copy can cover while its writes are held back.
  void pin(node_id peer) { pinned_[peer] = reports_[peer]; }
  void keep_members(const ring& now);

  bool has_writes(const own_copy& copy, const write_summary& summary) const;
  /// The copy has all that each other owner had at this time. 0: there is no such time.
  timestamp level(const own_copy& copy) const;

private:
  /// The time of the owner's newest report that the copy covers, or 0.
  timestamp met(const own_copy& copy, node_id owner, bool without_doubts) const;

  std::map<node_id, std::deque<std::shared_ptr<const owner_report>>> reports_, pinned_; // The last few of each peer.
};

/// False if no write behind the summary can be on vacated members alone.
bool may_be_stranded(const ring& now, const write_summary& summary);

} // namespace crema::protocol
