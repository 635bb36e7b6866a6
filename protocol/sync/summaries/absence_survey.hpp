// Derives from the clocks of anti-entropy which owners have which causal writes while a member is absent or vacated.
#pragma once

#include "protocol/sync/planner/sync_mirror.hpp"
#include "protocol/sync/summaries/absence_note.hpp"
#include "protocol/sync/summaries/owner_reports.hpp"

namespace crema::protocol {

class absence_survey {
public:
  explicit absence_survey(node_id self) : self_(self) {}

  void on_liveness(node_id peer, bool is_up) { peers_[peer].is_up = is_up; }
  void on_shard(size_t shard, timestamp latest, bool has_doubts);
  struct peer_message {
    node_id from{};
    uint64_t epoch = 0;
    timestamp latest = 0;  ///< 0: the round goes on in another message.
    bool is_fresh = false; ///< The round began after this process had spoken to the peer.
    bool has_news = false;
  };
  /// @pre The mirror has the clocks of the message. @returns true if reports() has changed.
  bool on_peer(const sync_mirror& mirror, const peer_message& x, const absence_note& note);

  /// The members that are up and not vacated.
  node_set present(const ring& now) const;
  /// Returns all findings about this node's vnodes, and selects those that note_for() passes on.
  absence_note survey(const sync_mirror& mirror);
  absence_note note_for(const sync_mirror& mirror, node_id peer) const;
  /// Every owner has all that any other owner had at this time. 0 unless a member is vacated.
  timestamp common_level(const ring& now) const;
  void pin_reports(node_id peer) { reports_.pin(peer); }
  const owner_reports& reports() const { return reports_; }

private:
  struct peer_facts {
    bool is_up = false, has_news = false, has_doubts = false;
    uint64_t epoch = 0, level_epoch = 0;
    timestamp latest = 0, reported = 0, level = 0;
  };

  node_id self_;
  std::map<node_id, peer_facts> peers_;
  std::set<size_t> shards_in_doubt_;
  timestamp newest_ = 0; // The newest time in any report of a shard or a peer.
  owner_reports reports_;
  absence_note news_;
  std::map<vnode_id, uint64_t> told_; // The hashes of the clocks that were passed on last.
  uint32_t rounds_ = 0;
};

} // namespace crema::protocol
