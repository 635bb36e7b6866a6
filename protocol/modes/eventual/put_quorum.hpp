// Decides when one coordinated write has reached its write quorum (Dynamo §4.5). One node, the dot source, names the
// write by a dot and applies it; then the delta goes to the others in parallel; W acknowledgements answer the client. A
// dot source whose clock is ahead gives nothing, and the next is asked (docs/internals/eventual.md, "Timestamps").
//
//   start ──▶ waiting for the dot ──▶ waiting for W acks ──▶ replied ──▶ done (every node asked has answered or is
//                    ▲                        │                                lost)
//                    └── a newer one was met ─┘ once
//
// In lww buckets, clock skew can give a new write an older timestamp than one that was already acknowledged. An owner
// that holds the newer write reports its timestamp with the ack. A second round then writes the value again, with a
// later timestamp and a new dot (docs/internals/eventual.md, "Later writes win"). If the reported timestamp is so far
// ahead that other nodes would refuse a later one, that ack is ignored as long as the others can make the quorum.
//
// An unavailable owner is replaced by the next fallback (sloppy quorum, Dynamo §4.6), which counts for W but not for
// PW. A strict bucket has no fallbacks. An *unfit* node is still asked, but gets a fallback too if W would need it.
//
// An *awaited* owner is one whose link is still being set up. It gets no fallback. If the quorum needs it, the write or
// its reply waits until the owner is linked or given up.
//
// In a local quorum the owners in other zones are *spare*: they get the delta if their link has room, but have no
// fallback and are not waited for. They count only once the zone cannot make the quorum, and never as local owners.
#pragma once

#include "base/types.hpp"
#include "protocol/ring/quorum_level.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace crema::protocol {

/// The effects of a put_quorum, to be performed in the order of the calls.
class put_outbox {
public:
  virtual ~put_outbox() = default;
  /// Ask `to` to give the write a dot and a time later than `after`, to apply it, and to return the delta.
  /// @param after 0 in the first round. Another value begins the second round, which voids all earlier requests.
  /// @param any_time give the dot even if the node's clock is ahead.
  virtual void send_put(node_id to, timestamp after, bool any_time) = 0;
  /// Send the delta (known since the dot was given) to `to`.
  virtual void send_delta(node_id to) = 0;
  /// Asked before send_delta() to a spare owner. False leaves that owner to catch-up.
  virtual bool admit_spare_delta(node_id /*to*/) { return true; }
  /// The next reachable node after the owners in the preference list, each once per request; nothing: there is none, or
  /// the bucket is strict.
  virtual std::optional<node_id> next_fallback() = 0;
  /// True if the node runs, but says that it may not get a write done, as with a hanging disk.
  virtual bool is_unfit(node_id /*node*/) const { return false; }
  /// Answer the client: at least `required` nodes have the write.
  virtual void reply_written() = 0;
  /// Answer the client: `missing` says what was not met, for the reason `why`.
  virtual void reply_failed(errc why, const shortfall& missing) = 0;
};

/// A set of owners of which a write needs a quorum.
struct write_set {
  std::vector<node_id> nodes;
  std::vector<bool> reachable;    ///< Whether nodes[i] is believed up; same size.
  uint32_t required = 0;          ///< How many must have the write (W).
  uint32_t required_owners = 0;   ///< How many of them must be in `nodes`, fallbacks not counted (PW).
  std::vector<node_id> awaited{}; ///< Those of `nodes` that are not reachable yet, and soon will be.
  zone_demand zone{};
};

/// While owners change (docs/internals/membership.md), a write needs a second quorum, of the next or former owners.
/// Nodes that are only in that second set get the delta, but give no dots. A fallback counts for both sets.
///
/// Invariant: over its lifetime exactly one reply, whatever the order, loss or repetition of events.
class put_quorum {
public:
  /// @param owners the bucket's N owners, best dot source first (the coordinator's own node, if it is one).
  /// @param reachable whether owners[i] is believed up; same size.
  /// @param required how many nodes must have the write (W).
  /// @param required_owners how many of them must be owners (PW); 0: any may do.
  /// @pre 1 <= required <= owners.size(), required_owners <= required
  put_quorum(std::vector<node_id> owners, const std::vector<bool>& reachable, uint32_t required,
             uint32_t required_owners = 0)
      : put_quorum({std::move(owners), reachable, required, required_owners}, {}) {}
  /// @param others the next or former owners, which need a second quorum. Without nodes there is no second quorum.
  /// @pre for both, if it has nodes: 1 <= required <= nodes.size(), required_owners <= required
  put_quorum(const write_set& owners, const write_set& others);

  /// Declares that all nodes accept any timestamp (protocol/data/hybrid_clock.hpp), so that no ack is ignored for being
  /// too far ahead. Call it before start().
  void go_beyond_any_time() { beyond_any_time_ = true; }
  /// Call once. Asks the first reachable owner for the dot, or else the first fallback. If too few nodes are reachable
  /// or awaited, the write fails as no_quorum and nothing is sent.
  void start(put_outbox& out);
  /// The dot source gave the dot: every other node gets the delta, even if the reply was given already.
  /// `durable`: the dot source has it on disk as the bucket demands, which counts as its acknowledgement.
  void dot_given(node_id from, timestamp time, bool durable, put_outbox& out);
  /// A node has the write on disk as the bucket demands. Counted once per node and round.
  /// @param newer the timestamp of a stored write of the key that wins over this one; 0: there is none. time_unknown:
  /// the node cannot tell, and its ack is ignored as long as the others can make the quorum.
  void acked(node_id from, timestamp newer, put_outbox& out);
  /// A node has refused. A dot source that refuses has written nothing. If it is `incomplete`, full or on another ring,
  /// the next node is asked for the dot. Any other reason becomes the reply, or unknown_outcome in the second round.
  void refused(node_id from, errc why, put_outbox& out);
  /// The dot source has written nothing, because its clock is ahead: its timestamp would be at least `next`. The next
  /// reachable node is asked. If all are ahead, the one that is least ahead is asked again with `any_time`.
  void ahead(node_id from, timestamp next, put_outbox& out);
  /// A node is lost (link down, or believed dead), or is no longer awaited. The write fails as unknown_outcome if that
  /// is the dot source before its answer, or once the quorum is out of reach; as no_quorum if no node was asked yet. A
  /// node that is lost before the dot exists is not sent the delta.
  void lost(node_id from, put_outbox& out);
  /// An awaited node has been linked.
  void arrived(node_id from, put_outbox& out);
  /// Fails an unanswered write as a timeout, or as no_quorum if no node was asked.
  void deadline_passed(put_outbox& out);
  /// The owners have changed. Earlier acks are void, and all owners get the delta again. If there is no dot yet, the
  /// dot source may still give it, or refuse as stale_epoch so that another is asked. Does nothing after the reply.
  void rebase(const write_set& owners, const write_set& others, put_outbox& out);

  bool replied() const { return replied_; }
  /// True once the reply is sent and no answer is outstanding.
  bool done() const;
  /// As done(), but does not wait for spare owners.
  bool done_nearby() const;
  bool is_spare(node_id id) const;
  bool has_dot() const { return has_dot_; }
  uint32_t acks() const;
  uint32_t fallback_acks() const;
  /// True if an owner had a newer write, so that the value is written again.
  bool second_round() const { return second_round_; }

private:
  enum class state : uint8_t { unreachable, awaited, idle, waiting, acked, failed };
  struct node {
    node_id id;
    state what;
    bool owner = true;
    bool other = false;                              // In the second set.
    bool former = false;                             // The dot source of an older ring, which is in neither set now.
    bool gives = true;                               // It has not refused to give a dot.
    bool remote_owner = false, remote_other = false; // In another zone, according to each set's zone_demand.
    timestamp ahead = 0;                             // As reported to ahead(); 0: none.
    timestamp newer = 0;                             // As reported to acked() in the first round.

    bool fallback() const { return !owner && !other && !former; }
  };
  void take(const write_set& owners, const write_set& others);
  void take_fallbacks(put_outbox& out);
  bool counts_as_owner(const node& x) const { return x.owner && !(x.remote_owner && zone_.stays); }
  bool counts_as_other(const node& x) const { return x.other && !(x.remote_other && other_zone_.stays); }
  bool is_spare(const node& x) const { return (x.owner || x.other) && !counts_as_owner(x) && !counts_as_other(x); }
  void leave_zone_if_short(put_outbox& out);
  void send_deltas(put_outbox& out);
  template <class Predicate>
  shortfall missing(Predicate counts) const;
  uint32_t count(state what) const;
  node* find(node_id id);
  bool take_fallback(put_outbox& out);
  node* best_dot_source();
  void ask_dot_source(put_outbox& out);
  void fail(errc why, put_outbox& out);
  void check_acked(put_outbox& out);
  void write_again(timestamp after, put_outbox& out);
  void ask(node& dot_source, put_outbox& out);
  static bool may_ack(const node& x) {
    return x.what == state::waiting || x.what == state::idle || x.what == state::awaited;
  }
  bool too_far(const node& x) const { return !second_round_ && x.newer > limit_; }
  void check_reachable(put_outbox& out);

  std::vector<node> nodes_; // Owners, the second set, then the fallbacks that were taken.
  uint32_t required_ = 0;
  uint32_t required_owners_ = 0;
  uint32_t required_others_ = 0;       // W of the second set; 0: there is no second set.
  uint32_t required_other_owners_ = 0; // PW of the second set.
  uint32_t dot_source_ = 0;            // Index into nodes_.
  zone_demand zone_, other_zone_;
  bool any_time_ = false;
  bool beyond_any_time_ = false;
  timestamp limit_ = 0; // In the first round, a reported timestamp above this is too far ahead.
  timestamp after_ = 0; // The timestamp that the second round must exceed.
  bool held_ = false;   // The request for the dot waits for an awaited owner.
  bool second_round_ = false;
  bool has_dot_ = false;
  bool asked_before_ = false; // The dot source was asked under an older ring.
  bool replied_ = false;
};

} // namespace crema::protocol
