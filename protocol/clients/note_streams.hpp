// The notes that gateways send each other about their clients (docs/internals/clients.md).
//
// A node has one stream of numbered notes to each peer. A stream begins with a snapshot of the sender's state, and its
// notes are applied in order and acknowledged. Nothing is sent twice: after a gap the receiver forgets what the stream
// has told, and the sender begins a new one.
//
// A peer is *covered* while its stream to this node has no gap, and it has confirmed that it knows whether this node
// tracks keys. A covered peer announces every change that it commits.
//
// Invariant: port::distrust() is called whenever a peer becomes covered or ceases to be, again `settle_time` after it
// has ceased, and every `settle_time` while a reachable peer is not covered. So a change that is not announced to a
// node that tracks keys is followed by a call of distrust() there.
#pragma once

#include "base/types.hpp"

#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol {

class note_streams {
public:
  using monotonic = std::chrono::nanoseconds;
  /// The streams hold a copy while they wait for a peer. The wait has ended when the last copy is gone.
  using ticket = std::shared_ptr<void>;

  /// A peer that takes longer to acknowledge a note is not waited for again until it has caught up.
  static constexpr std::chrono::seconds patience{2};
  /// Longer than a backup serves reads on the word of a primary that has since died (log_leader::reads_at_most).
  static constexpr std::chrono::seconds settle_time{1};
  /// A stream from which nothing comes in so many ticks counts as broken, if this node tracks keys.
  static constexpr unsigned silent_ticks_max = 12;

  class port {
  public:
    virtual void transmit(node_id to, std::string note) = 0;
    /// The contents of the first notes of a stream.
    virtual std::vector<std::string> snapshot() = 0;
    /// May call send(). A note that it sends to `from` is the first to acknowledge this one.
    virtual void apply(node_id from, std::string_view content) = 0;
    /// Drops what the stream of this peer has told.
    virtual void forget(node_id from) = 0;
    /// Changes may have been missed. @param lost a peer that has ceased to be covered, and may have missed notes.
    virtual void distrust(std::optional<node_id> lost) = 0;

  protected:
    ~port() = default;
  };

  /// @param seed differs between the processes of a node. @param out outlives the streams.
  note_streams(uint64_t seed, port& out) : last_stream_(seed >> 1), out_(out) {}

  /// @param reachable all peers that can be reached now, and whether they understand notes.
  void on_peers(const std::map<node_id, bool>& reachable, monotonic now);
  void on_note(node_id from, std::string_view note, monotonic now);
  void on_tick(monotonic now);

  /// Tells all peers whether this node has clients that track keys.
  void set_tracking(bool on);
  /// Does nothing unless `to` is among receivers().
  void send(node_id to, std::string_view content);
  /// Holds the ticket until `node` has applied all that was sent to it, cannot be reached, or is too slow.
  void await(node_id node, const ticket& held, monotonic now);

  /// The peers to which this node has a stream.
  std::vector<node_id> receivers() const;
  /// The peers that track keys.
  std::vector<node_id> trackers() const;
  bool is_covered(node_id node) const;

private:
  enum class kind : uint8_t {
    beat,  ///< Repeats the last number, and has no content.
    probe, ///< The same, and asks for an acknowledgement.
    next,
    first,
  };
  struct waiting {
    uint64_t number = 0;
    monotonic until{};
    ticket held;
  };
  struct peer {
    bool reachable = false, covered = false;
    monotonic uncovered_since{};
    // The stream to the peer. Numbers go on from one stream to the next.
    uint64_t stream = 0; // 0: there is none.
    uint64_t sent = 0, acknowledged = 0;
    uint64_t told_tracking = 0; // The note that told it.
    uint64_t required = 0;      // The peer is not covered before it has acknowledged this note,
    uint64_t overdue = 0;       // and is not waited for before it has acknowledged this one.
    std::deque<waiting> waits;
    // The stream from the peer.
    uint64_t heard_stream = 0;
    uint64_t heard = 0; // 0: the stream is broken.
    bool tracks = false;
    unsigned silent_ticks = 0;
  };

  void begin_stream(node_id node, peer& p);
  void transmit(node_id node, peer& p, kind what, std::string_view content = {});
  void break_incoming(node_id node, peer& p, monotonic now);
  void review(node_id node, peer& p, monotonic now);

  uint64_t last_stream_;
  port& out_;
  bool tracking_ = false;
  std::optional<monotonic> distrust_again_;
  std::map<node_id, peer> peers_;
};

} // namespace crema::protocol
