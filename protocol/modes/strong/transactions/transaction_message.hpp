// The messages between the primaries of a sharded bucket (docs/internals/transactions.md). Each travels in a
// log_message to the present primary of a partition, and may be lost, repeated or overtaken.
//
//   home          lock ──▶            prepare ──▶         commit ──▶
//   participant          granted ──▶            vote ──▶           resolved ──▶
//
// An attempt that changes nothing ends with `confirm` and `vote`, once all that it has read is committed. Lock, prepare
// and confirm are *calls*: home repeats them until they are answered, and a participant carries each out at most once.
#pragma once

#include "base/large_buffer.hpp"
#include "protocol/modes/strong/log/log_message.hpp"

#include <chrono>
#include <tuple>

namespace crema::protocol::strong {

struct attempt_id {
  partition_id home = 0;
  uint64_t term = 0, number = 0;

  auto tied() const { return std::tie(home, term, number); }
  friend bool operator<(const attempt_id& a, const attempt_id& b) { return a.tied() < b.tied(); }
  friend bool operator==(const attempt_id& a, const attempt_id& b) { return a.tied() == b.tied(); }
};

/// All attempts of a request have the same age. The smaller one is older.
struct attempt_age {
  uint64_t arrived_ms = 0;
  request_id request{};

  friend bool operator<(const attempt_age& a, const attempt_age& b) {
    return std::tie(a.arrived_ms, a.request) < std::tie(b.arrived_ms, b.request);
  }
};

/// Locks in one partition. They are granted together.
struct lock_set {
  std::vector<std::string> keys{};
  bool whole_partition = false;
  bool shared = false; ///< The mode of `keys` and the partition. An attempt that sets it is never prepared.
  /// Further keys, which are shared until a prepare changes them. Older releases lock them exclusively.
  std::vector<std::string> upgradable{};
  bool after_offers = false; ///< The locks are requested when blocked clients have claimed the offers on the keys.

  bool empty() const { return keys.empty() && upgradable.empty() && !whole_partition; }
};

struct transaction_message {
  /// The numbers are on the wire.
  enum class kind : uint8_t {
    // From home to a participant.
    lock,    ///< Take `locks`, and answer the query in `data`.
    prepare, ///< Upgrade the locks of the changes in `data`, and log both.
    confirm, ///< Vote if the locks are still held, and release them.
    commit,
    abort,
    running, ///< The answer to `ask` while the attempt is undecided.
    // From a participant to home.
    granted,     ///< `data` answers the query.
    vote,        ///< Yes.
    refused,     ///< No. `data` is the client's error.
    unavailable, ///< Not now, for the reason in `data`. The request may be sent again.
    yield,       ///< An older request needs one of the `locks`, or they cannot be upgraded.
    restart,     ///< The attempt's locks are lost.
    resolved,    ///< The changes are applied and committed.
    ask,         ///< What has become of the attempt? The participant is working on call `sequence`, unless that is 0.
  };

  kind what = kind::lock;
  attempt_id attempt{};
  partition_id participant = 0;
  uint64_t sequence = 0; ///< Counts the attempt's calls to this participant from 1. An answer repeats it.
  /// The participant's term and a counter. A call quotes the number of the earlier grants, if there are any.
  position grant{};
  attempt_age age{};
  lock_set locks{};
  bool holds_nothing = false; ///< lock: the attempt has no other lock or call, so it may wait for an older one.
  /// ask, running: the sender waits, perhaps through others, for this partition, whose primary does not answer.
  std::optional<partition_id> silent{};
  shared_bytes data{}; ///< The sender keeps a copy until it has an answer.
  /// ask: the call waits for a long request of this partition. running: the attempt itself is that request.
  std::optional<partition_id> busy{};
  uint64_t expired_until_ms = 0;  ///< granted: see replica_parts::expiry_time(). Older releases send 0.
  bool asks_if_committed = false; ///< lock: home understands `is_uncommitted`.
  bool is_uncommitted = false;    ///< granted: what the attempt has read here may not be committed yet.

  /// True for a later lock call without locks and query. It is granted when the attempt's reads are committed.
  bool awaits_commit() const { return what == kind::lock && sequence > 1 && locks.empty() && data.empty(); }
  /// True if a participant can give this answer to a call of that kind.
  bool can_answer(kind call) const;
  bool is_for_home() const { return what >= kind::granted; }
  partition_id receiver() const { return is_for_home() ? attempt.home : participant; }
};
using transaction_outbox = std::vector<transaction_message>;

/// The time that data may need on a narrow link. It is not sent again any sooner.
inline std::chrono::nanoseconds travel_time_of(size_t bytes) { return std::chrono::nanoseconds{bytes * 250}; }

/// The carrier's `round` counts the nodes that have passed it on.
log_message to_log_message(transaction_message m);
/// Nothing: the log message is of another kind, or malformed.
std::optional<transaction_message> transaction_in(const log_message& m);

void write_attempt(byte_writer& out, const attempt_id& x);
attempt_id read_attempt(byte_reader& in);
void write_locks(byte_writer& out, const lock_set& x, uint8_t further_flags = 0);
lock_set read_locks(byte_reader& in);

} // namespace crema::protocol::strong
