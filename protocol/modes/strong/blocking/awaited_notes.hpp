// Which replies the nodes still wait for. A pop is an *awaited* request: its coordinator asks for the outcome until it
// knows it, and the primary keeps the reply for as long (docs/internals/collections.md, "Pops").
//
// A process numbers its awaited requests, and tells its peers with each heartbeat below which number all are settled.
// The id of a request shows that it is awaited, and by which node, so a primary that finds it in the log knows both.
#pragma once

#include "base/lease_clock.hpp"
#include "base/types.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace crema::protocol::strong {

/// In the log and on the wire. Other requests never reach this number.
constexpr uint64_t first_awaited_number = uint64_t{1} << 48;
constexpr bool is_awaited(uint64_t number) { return number >= first_awaited_number; }
/// The low bits of the client id of an awaited request are its node, and the others name the process.
constexpr uint64_t awaiting_node_mask = (uint64_t{1} << 20) - 1;
constexpr node_id awaiting_node(uint64_t client) { return node_id{static_cast<uint32_t>(client & awaiting_node_mask)}; }

struct awaited_note {
  uint64_t client = 0; ///< 0: the sender runs an older release.
  uint64_t settled_below = 0;
  bool stops = false; ///< The sender is stopping. This stays true until its next process is heard.
  /// The sender awaits a reply for which it may need a node that stops: it is drained or stops itself, or it had sent
  /// the request before it heard of that stop.
  bool needs_peers = false;
};

class awaited_notes {
public:
  /// A drained node has closed its connections after the first time. A push-back follows its pop within the second.
  static constexpr std::chrono::seconds clients_gone_after{2}, quiet_after{1};

  /// @param incarnation is random for each process.
  void begin(node_id self, uint64_t incarnation) {
    client_ = uint64_t{1} << 63 | (incarnation & ~awaiting_node_mask) | to_index(self);
  }

  // The requests of this process.
  uint64_t client() const { return client_; }
  /// @returns the number of the new request.
  uint64_t open(vnode_id where);
  void close(vnode_id where, uint64_t number, lease_instant now);
  /// @pre a request to this partition is open.
  uint64_t lowest_open(vnode_id where) const { return *by_partition_.at(where).begin(); }
  uint64_t settled_below() const { return open_.empty() ? next_ : *open_.begin(); }
  awaited_note note(bool is_drained, lease_instant now) const;
  /// The gateway holds a copy of it while it may have to push an element back.
  std::shared_ptr<void> hold() const { return hold_; }
  /// True while a request is open, or a push-back may follow.
  bool is_busy(lease_instant now) const;
  void begin_stop(lease_instant now) { stops_since_ = now; }
  std::optional<lease_instant> stops_since() const { return stops_since_; }

  /// A node that has been removed cannot ask for outcomes, so a member that leaves first stops taking pops.
  /// @param leaves the member has handed over its data. @returns true if it may be removed now.
  bool prepare_removal(bool leaves, lease_instant now);
  bool takes_pops() const { return takes_pops_; }

  // The requests of all nodes.
  /// @returns true if the peer has just begun to stop, and should get this node's note at once.
  bool hear(node_id peer, const awaited_note& note, lease_instant now);
  bool stops(node_id peer) const { return peers_.contains(peer) && peers_.at(peer).note.stops; }
  /// The peers that stop, until the last leases that they may have granted have ended.
  std::vector<node_id> still_stopping(lease_instant now) const;
  void lose(node_id peer);
  /// True if nobody will ask for this reply again. @param known_since another process of the same node counts as the
  /// successor of the one that asked only if it was heard after this time.
  bool is_settled(uint64_t client, uint64_t number, lease_instant known_since) const;
  /// An older release forgets replies after a fixed time, so its successor cannot tell that a request has not run.
  bool has_older_peer() const;
  /// A replica holds a copy of it while it sends large answers to this peer.
  std::shared_ptr<void> hold_for_answers(node_id peer) {
    return answer_holds_.try_emplace(peer, std::make_shared<char>()).first->second;
  }
  /// True while a peer may need this node to learn an outcome, or is being sent large answers.
  bool is_needed_by_peer() const;

private:
  struct heard_note {
    awaited_note note;
    lease_instant at;
  };

  uint64_t client_ = 0, next_ = first_awaited_number;
  std::set<uint64_t> open_;
  std::map<vnode_id, std::set<uint64_t>> by_partition_;
  std::optional<lease_instant> last_closed_, leaves_since_, stops_since_;
  std::shared_ptr<void> hold_ = std::make_shared<char>();
  uint64_t opened_before_stop_ = 0; // `next_` when a peer was last heard to begin its stop.
  bool takes_pops_ = true;
  std::map<node_id, heard_note> peers_;
  std::map<node_id, std::shared_ptr<void>> answer_holds_;
};

} // namespace crema::protocol::strong
