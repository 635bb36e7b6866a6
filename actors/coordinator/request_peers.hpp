// The nodes as a coordinator sees them: which can be asked, what each still owes it, and in which order they stand for
// a partition. The same for all modes.
#pragma once

#include "actors/node_env.hpp"
#include "base/tunable.hpp"
#include "protocol/link/awaited_members.hpp"
#include "protocol/link/delta_window.hpp"
#include "protocol/link/failure_detector.hpp"
#include "protocol/link/link_loss.hpp"
#include "protocol/link/peer_distances.hpp"
#include "protocol/usual_time.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace crema {

class request_peers {
public:
  static constexpr protocol::tunable<size_t> bytes_max{
      size_t{64} << 20, 1000, 5000, protocol::limit_kind::overload}; ///< Sent to one node and not answered yet.
  static constexpr protocol::tunable<size_t> requests_max{50'000, 4, 12, protocol::limit_kind::overload};
  static constexpr size_t nodes_max = 32; ///< That one request may ask.

  struct peer {
    bool usable = false; ///< Linked, and believed up.
    std::string why = "not linked yet";
    link_loss loss = link_loss::other;
    std::optional<lease_instant> lost_at;      ///< When it was usable last, by node_env::own_time().
    uint16_t version = message_version_newest; ///< Of messages, when it was linked last.
    size_t bytes = 0;                          ///< That it owes answers to.
    size_t requests = 0;
    uint64_t epoch = 0; ///< The newest that it is known to know.
    bool drained = false;
    bool is_unfit = false;                      ///< By its own account.
    bool is_late = false;                       ///< The gossiper finds it slow, or it is unfit.
    bool relayed = false;                       ///< Usable only through another peer.
    bool is_straggler = false;                  ///< `is_late`, or much slower at reads than other peers lately.
    protocol::usual_time half{0.5}, most{0.95}; ///< That it takes to answer a read.
    std::optional<protocol::monotonic> heard;   ///< Its last answer.
    protocol::delta_window spare_deltas;

    bool overloaded() const { return bytes > bytes_max() || requests > requests_max(); }
  };
  enum class change : uint8_t { none, arrived, lost };

  request_peers(env_ptr env, protocol::monotonic now);

  void on_ring(protocol::ring_ptr ring, protocol::monotonic now);
  /// @returns arrived: requests waited for its first link; lost: what it owes will not come.
  change on_node(node_id node, bool usable, std::string why, link_loss loss);
  void on_epoch(node_id node, uint64_t epoch);
  void on_version(node_id node, uint16_t version) { at(node).version = version; }
  /// A member that is known to speak older messages only; nothing: there is none.
  std::optional<node_id> older_than(uint16_t version) const;
  void on_drain(node_id node, bool drained) { at(node).drained = drained; }
  void on_pace(node_id node, bool is_slow, bool is_unfit) {
    at(node).is_unfit = is_unfit;
    at(node).is_straggler = at(node).is_late = is_slow || is_unfit;
  }
  void on_route(node_id node, bool relayed) { at(node).relayed = relayed; }
  void on_round_trip(node_id node, protocol::monotonic took) { distances_.set_round_trip(node, took); }
  /// @returns new members that have not come in time.
  std::vector<node_id> give_up(protocol::monotonic now) { return awaited_.give_up(now); }

  node_id self() const { return env_->self; }
  const protocol::ring& ring() const { return *ring_; }
  const peer& operator[](node_id node) const {
    static const peer unknown; // Somebody who had left before this process began.
    return to_index(node) < peers_.size() ? peers_[to_index(node)] : unknown;
  }
  bool reachable(node_id node) const;
  /// True if the node has not been usable for so long, of which this actor has seen all.
  bool is_down_for(node_id node, std::chrono::milliseconds span) const;
  std::vector<bool> reachable(const std::vector<node_id>& nodes) const;
  const protocol::awaited_members& awaited() const { return awaited_; }
  /// True if the node can be asked as a fallback. @param stays_in_zone the quorum is local.
  bool can_stand_in(node_id node, bool stays_in_zone) const {
    return reachable(node) && !(stays_in_zone && distances_.is_remote(node));
  }
  const protocol::peer_distances& distances() const { return distances_; }
  void heard(node_id node, protocol::monotonic now) { at(node).heard = now; }
  /// The node has answered a read.
  void answered(node_id node, protocol::monotonic took) {
    auto& x = at(node);
    x.half.add(took);
    x.most.add(took);
  }
  /// Marks the stragglers, by all answers so far. @returns how long the others usually take at most; 0: not known yet.
  protocol::monotonic compare_paces();
  /// From now on other nodes come first. Who asks for much at a time asks few of them, in few messages.
  void next_turn() { ++turn_; }
  /// The owners of a partition in the order in which to ask them: the nearest first, but stragglers, drained and
  /// relayed ones last, and after them those whose disks take no more writes.
  std::vector<node_id> owners_of(partition_id partition, protocol::copies n) const;
  /// `n` owners in the order of the ring, then the fallbacks of this zone, then the others.
  const std::vector<node_id>& preference_list(partition_id partition, protocol::copies n) const;
  bool may_be_read_from_former(partition_id partition, const protocol::bucket& bucket) const;

  /// `node` owes an answer to so many bytes. @param requests 1, if it owed none to the same request.
  void charge(node_id node, size_t bytes, size_t requests);
  void discharge(node_id node, size_t bytes);

  /// True if the link to a remote owner has room for a delta that no quorum waits for.
  bool admit_spare_delta(node_id node, protocol::monotonic now);
  void on_delta_answered(node_id node, size_t bytes, protocol::monotonic took);
  /// The node has not answered before a deadline.
  void on_overdue(node_id node) { at(node).spare_deltas.close(); }

  /// What owners say of their vnodes, until they say otherwise.
  void set_incomplete(vnode_id vnode, node_id node, bool incomplete);
  bool incomplete(vnode_id vnode, node_id node) const { return incomplete_.contains({vnode, node}); }

private:
  peer& at(node_id node);

  env_ptr env_;
  lease_instant started_at_ = env_->own_time();
  protocol::ring_ptr ring_;
  std::vector<peer> peers_; // By node index.
  size_t turn_ = 0;         // Before the first one owners stand as in the ring.
  protocol::awaited_members awaited_;
  protocol::peer_distances distances_;
  // As needed.
  mutable std::map<std::tuple<uint32_t, uint32_t, partition_id, std::optional<bucket_id>>, std::vector<node_id>>
      preference_lists_;
  std::set<std::pair<vnode_id, node_id>> incomplete_;
};

} // namespace crema
