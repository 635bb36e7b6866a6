// The one answer to "can this node serve?". Readiness, the Sentinel role, client connections and the status all follow
// from it (docs/internals/clients.md, "A node's condition").
#pragma once

#include "protocol/health/fault_watch.hpp"
#include "protocol/link/master_choice.hpp"
#include "protocol/ring/ring.hpp"

#include <map>
#include <set>
#include <string>

namespace crema::protocol {

/// The inputs of assess(): the state of this node, and its view of the other members.
struct node_facts {
  node_id self{};
  bool starting = false;
  bool founding = false;                      ///< The node holds nothing yet and has met no peer.
  std::set<node_id> up;                       ///< Members that requests reach, this node among them.
  std::map<node_id, std::string> down;        ///< The other members, with the reason.
  std::set<node_id> drained;                  ///< This node too, if it is.
  own_fault fault;                            ///< This node's.
  std::map<node_id, std::string> unfit_peers; ///< Their own_fault::why.
  std::map<node_id, uint64_t> directories;    ///< The data directories that members run with, as far as known.
  std::set<node_id> exhausted;                ///< Members at disk_level::exhausted.
  std::set<node_id> damaged;                  ///< Members that have last reported damage, such as lost keys.
  std::set<node_id> avoided_by;               ///< slow_report::avoided_by.
  std::set<node_id> pausing;                  ///< slow_report::pausing.
  bool has_slow_links = false;                ///< slow_report::links is set.

  /// Empty if the member is fit or down.
  std::string fault_of(node_id node) const;
  /// The members that count for strong buckets: they are up and fit, have the disk that the ring names, and do not
  /// avoid this node as slow.
  std::set<node_id> able(const ring& ring) const;
};

/// The defaults describe a node that serves everything.
struct node_condition {
  bool starting = false;
  bool drained = false;
  bool leaves = false;      ///< The node is leaving the cluster, or has left it.
  bool is_left_out = false; ///< The other members find it too slow, and go on without it.
  own_fault fault;
  node_standing standing = node_standing::majority;
  std::string no_quorum;                     ///< Why the node can serve no key at all; empty: it can.
  std::map<bucket_id, std::string> unserved; ///< Buckets for which serves_bucket() fails, with the cure if known.
  std::string strong_outage;                 ///< Describes a strong bucket among them that has served before.
  std::string others;                        ///< Where clients can go instead: "n2 at 10.0.0.2:6401, ...".
  bool others_serve = false;                 ///< The fit peers could do without this node.
  std::set<node_id> shunned;                 ///< Drained and unfit nodes, to which no client is to be sent.

  std::map<bucket_id, std::string> unwritable; ///< Buckets at the limit for tombstones, with the cause and the cure.

  bool refuses_clients() const { return drained || fault.steps_aside; }
  /// The texts of /ready, /health and /live; empty: ok.
  std::string why_not_ready() const;
  std::string why_not_healthy() const;
  std::string why_not_live() const { return fault.needs_restart ? fault.why : ""; }
};

node_condition assess(const ring& ring, const node_facts& facts);

/// Says that this node reaches no majority, and what to do. Empty: it does, or the others go on without it.
std::string cause_of_outage(const ring& ring, const node_facts& facts);

struct copy_counts {
  size_t live = 0, wanted = 0;
};
/// The counts of the partition that lacks the most copies. A live copy is on a member that is up and fit, and in a
/// strong bucket it is also in sync. @param incomplete owners whose leaderless copies are known not to count.
copy_counts count_copies(const ring& ring, const bucket& bucket, const node_facts& facts,
                         const std::map<vnode_id, std::set<node_id>>& incomplete = {});

/// The zones of the members that are up, and whose requests miss a quorum in some partition of a leaderless bucket.
std::set<std::string> zones_without_quorum(const ring& ring, const bucket& bucket, const node_facts& facts,
                                           const std::map<vnode_id, std::set<node_id>>& incomplete = {});

constexpr const char* cure_of_slow_node = "this node to be quick again; the other members go on without it";

/// The remedy for these damaged members, worded to follow "waits for".
std::string cure_of_damage(const std::vector<std::string>& names);
/// The remedy if this node reaches no majority, in the same form. Empty: it reaches one.
std::string cure_of_minority(const ring& ring, const node_facts& facts);

/// Returns the remedy for a degraded strong bucket, worded to follow "waits for". Empty: the bucket needs none.
std::string cure_of_bucket(const ring& ring, const bucket& bucket, const node_facts& facts);

} // namespace crema::protocol
