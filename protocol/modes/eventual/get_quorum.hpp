// Decides what one coordinated read returns (Dynamo §4.5). The nearest owner is asked for the object, and R-1 others
// for digests. If they differ, all objects are fetched and joined, and the stale owners are repaired. A straggler is
// replaced by another owner before the deadline (hedging), and answers after the reply are still used for read repair.
// An unavailable owner is replaced by the next fallback (sloppy quorum, Dynamo §4.6). A fallback is asked only when too
// few owners are left, and counts for R but not for PR. It can be the source of a read repair, but never the target.
//
// Background read repair follows the reply. With foreground read repair, the reply waits until R nodes hold its value,
// so that no later quorum read (R + R > N) returns an older one. Fallbacks count as holding it, except for PR.
//
// An owner without an lww object may have collected a tombstone since another node answered with the deleted value. So
// that value is returned only if a node that is asked afterwards still has it.
//
// An *awaited* owner is one whose link is still being set up. It is asked as soon as it is linked, and gets no
// fallback, because a fallback would have none of its data.
//
// In a local quorum the owners in other zones are *spare*. They are asked only once the zone cannot make the quorum,
// and never count as local owners.
#pragma once

#include "base/types.hpp"
#include "protocol/data/object.hpp"
#include "protocol/ring/quorum_level.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace crema::protocol {

/// The effects of a get_quorum, to be performed in the order of the calls.
class get_outbox {
public:
  virtual ~get_outbox() = default;
  /// Ask for the object (expanded, see object.hpp) and its digest.
  virtual void send_get(node_id to) = 0;
  /// Ask for the digest only.
  virtual void send_digest(node_id to) = 0;
  /// Answer the client with this object, encoded and expanded; empty: there is none.
  virtual void reply_object(const std::string& object) = 0;
  /// The next reachable node after the owners in the preference list, each once per request; nothing: there is none, or
  /// the bucket is strict.
  virtual std::optional<node_id> next_fallback() = 0;
  /// Answer the client: `missing` says what was not met, for the reason `why`.
  virtual void reply_failed(errc why, const shortfall& missing) = 0;
  /// Repair the key on `stale` from `source`. After a foreground repair, the caller reports the result to repaired().
  virtual void repair(node_id stale, node_id source) = 0;
};

/// Invariant: over its lifetime exactly one reply, whatever the order, loss or repetition of events.
class get_quorum {
public:
  /// @param owners the bucket's N owners, nearest first.
  /// @param reachable whether owners[i] is believed up; same size.
  /// @param required how many nodes must answer (R).
  /// @param required_owners how many of them must be owners (PR); 0: any may do.
  /// @param ask_all ask every reachable owner, not just `required`: late answers then repair (read repair by chance).
  /// @param awaited owners that are not reachable yet, and soon will be.
  /// @pre 1 <= required <= owners.size(), required_owners <= required
  get_quorum(conflict_rule rule, std::vector<node_id> owners, const std::vector<bool>& reachable, uint32_t required,
             uint32_t required_owners = 0, bool ask_all = false, read_repair repairs = read_repair::background,
             const std::vector<node_id>& awaited = {});

  /// To be called before start().
  /// @param passes_over_behind a remote owner may replace a local one that lacks what the client's session has seen.
  void set_zone(const zone_demand& zone, bool passes_over_behind = false);
  /// Call once. If too few nodes are reachable or awaited, the read fails as no_quorum and nothing is sent.
  void start(get_outbox& out);
  /// The answer to send_get. A malformed object counts as a storage_failure of its sender.
  /// @param object encoded and expanded, or empty. Its digest is computed here.
  void object_received(node_id from, std::string object, get_outbox& out);
  /// The answer to send_get in a range read. The caller keeps and joins the pages, and reply_object() gets no object.
  /// @pre read_repair::none
  void page_received(node_id from, uint64_t digest, get_outbox& out);
  /// The answer to send_digest.
  void digest_received(node_id from, uint64_t digest, get_outbox& out);
  /// An awaited node has been linked.
  void arrived(node_id from, get_outbox& out);
  /// A node has answered with an error, or (no_quorum) is lost or no longer awaited. Its later answers are ignored.
  /// Another node is asked, an owner if possible. If too few are left, the read fails with `why`, except that
  /// `incomplete` is reported as no_quorum.
  void failed(node_id from, errc why, get_outbox& out);
  /// Asks at most one more node, because an answer is late. The caller chooses the time, well before the deadline. From
  /// now on `required` objects suffice, even if another node has sent a different digest and not yet its object.
  void hedge(get_outbox& out);
  /// A read that needs N answers has no owner left to hedge with. Once some node has answered, fallbacks replace the
  /// silent owners that are stragglers. @returns true if a later call may replace another one.
  bool replace_stragglers(const std::function<bool(node_id)>& is_straggler, get_outbox& out);
  /// A foreground repair has ended. If it is `done`, `stale` holds what `source` had. Otherwise it no longer counts.
  void repaired(node_id stale, node_id source, bool done, get_outbox& out);
  /// Fails the read as a timeout, unless it has been answered.
  void deadline_passed(get_outbox& out);

  /// True if hedge() would ask an owner.
  bool has_owner_to_ask() const;

  bool replied() const { return replied_; }
  /// True once the reply is sent and no answer is outstanding.
  bool done() const;
  uint32_t required() const { return required_; }
  uint32_t answered() const;
  bool is_owner(node_id id) const;
  /// The first owner that has answered, with an object or a digest.
  std::optional<node_id> answering_owner() const;
  /// The objects that have arrived.
  std::vector<std::string_view> objects() const;
  /// The nodes that have sent them, in the same order.
  std::vector<node_id> senders() const;

private:
  enum class asked : uint8_t { nothing, digest, object };
  struct node {
    node_id id;
    bool owner = true; // False: a fallback.
    bool remote = false, spare = false;
    bool reachable = false;
    bool awaited = false;          // Implies !reachable.
    asked wanted = asked::nothing; // The largest request that was sent to it.
    bool has_digest = false;
    bool has_object = false;      // Implies has_digest.
    bool failed = false;          // Final. Implies neither has_digest nor has_object.
    bool may_be_outdated = false; // It was last asked before an owner answered that it has no object.
    uint64_t digest = 0;
    std::string object;

    bool usable() const { return reachable && !failed && !spare; }
    bool may_answer() const { return usable() || (awaited && !spare); }
    bool is_read_again() const { return has_digest && !has_object && !object.empty(); }
    bool pending() const {
      return !failed && (wanted == asked::object ? !has_object : wanted == asked::digest && !has_digest);
    }
  };

  template <class Predicate>
  shortfall missing(Predicate counts) const;
  node* find(node_id id);
  node* unasked();
  bool take_fallback(get_outbox& out);
  void leave_zone();
  void leave_zone_if_short();
  bool digests_agree() const;
  asked what_is_wanted() const;
  void ask(node& x, asked what, get_outbox& out);
  void ask_another_for_object(get_outbox& out);
  void set_digest(node& x, uint64_t digest);
  bool confirm_value(get_outbox& out);
  void advance(get_outbox& out);
  bool holds(const node& x, uint64_t whole) const;
  void reply_held(get_outbox& out);
  void reply(const std::string& object, get_outbox& out);
  void fail(errc why, get_outbox& out);
  std::string joined() const;
  void repair(get_outbox& out);
  void repair_owner(const node& stale, uint64_t whole, get_outbox& out);
  void repair_once(const node& stale, const node& source, get_outbox& out);
  const std::string* object_of(const node& x) const;
  uint64_t digest_after(const node& stale, const node& source) const;

  conflict_rule rule_;
  std::vector<node> nodes_; // Owners, then the fallbacks that were taken.
  uint32_t required_;
  uint32_t required_owners_;
  uint32_t required_local_ = 0;
  bool has_spares_ = false, passes_over_behind_ = false;
  bool ask_all_;
  read_repair repairs_;
  bool hedged_ = false;
  bool replied_ = false;
  bool replied_object_ = false;
  bool repairing_ = false;                            // The reply waits for a foreground repair.
  std::vector<std::pair<node_id, node_id>> repaired_; // (stale, source) as emitted; most reads repair nothing.
};

} // namespace crema::protocol
