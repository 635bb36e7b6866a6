// Home's side of locking and two-phase commit. It knows nothing of commands: queries, records and changes are bytes.
// Home locks its own keys with the same calls, which stay within the primary.
//
// Invariants:
//   * Each call is answered at most once. The calls of an attempt to one partition are carried out in their order.
//   * No lock is confirmed, and thereby released, before all that the attempt has read is committed. Otherwise a write
//     could follow the attempt, and a later read could miss a write that the attempt has seen.
//   * No participant hears of a commit before the commit record is committed.
//   * The commit record stays until every participant has committed the changes. Without one, an ended attempt has
//     aborted.
//   * An undecided attempt that waits for a busy or silent partition withdraws: it releases its locks everywhere.
#pragma once

#include "base/lease_clock.hpp"
#include "base/tunable.hpp"
#include "protocol/modes/strong/transactions/contended_writes.hpp"
#include "protocol/modes/strong/transactions/transaction_message.hpp"

#include <chrono>
#include <list>
#include <map>
#include <set>

namespace crema::protocol::strong {

class participant;
class primary_keys;

class commit_driver {
public:
  static constexpr tunable_time resend_after{std::chrono::milliseconds{300}, 20, 250};

  /// Takes over the commit records in the log.
  commit_driver(primary_keys& keys, const participant& own, transaction_outbox& out);

  attempt_id begin(attempt_age age);
  /// Begins the next attempt of a request, after the answer `yield` or `restart`. No pause is needed: the calls of the
  /// new attempt are held back until it has the locks that the old one had to yield. Ends the old attempt.
  attempt_id begin_again(attempt_id old);
  bool has(attempt_id id) const { return attempts_.contains(id); }
  /// The request runs only in slices, so its attempts withdraw while another one is paused at home.
  void defer(attempt_id id) { attempts_.at(id).past.needs_slices = true; }
  /// Names the locks for which the attempt after this one has to queue.
  void queue_next(attempt_id id, partition_id at, lock_set locks);
  /// Upgrades the attempt's locks at home. @returns false if it has to begin again.
  bool upgrade_at_home(attempt_id id, const std::vector<std::string_view>& changed);
  /// The failed upgrades of this attempt and the earlier ones of its request.
  unsigned failed_upgrades(attempt_id id) const { return attempts_.at(id).past.failed_upgrades; }
  contended_writes& contended() { return contended_; }
  // These three are calls. @pre the attempt has not ended.
  void lock(attempt_id id, partition_id at, lock_set locks, std::string query);
  void prepare(attempt_id id, partition_id at, std::string changes);
  void confirm(attempt_id id, partition_id at);
  /// The attempt has used nothing of this partition, which therefore need not vote.
  void excuse(attempt_id id, partition_id at) { attempts_.at(id).callees.at(at).must_vote = false; }
  /// The answers to calls: granted, vote, refused, unavailable, yield or restart. The attempt may have ended since.
  /// A withdrawal is a `restart` whose `busy` names the awaited partition.
  transaction_outbox take_answers() { return std::exchange(answers_, {}); }
  /// Adds the commit record to the open entry, and ends the attempt. The caller adds home's changes and the reply in
  /// the same step. @pre every other partition that was passed to lock() has voted on a prepare, or is excused.
  /// @returns false, and does nothing, if home's own locks are lost.
  bool commit(attempt_id id);
  /// Releases all locks, and aborts what is prepared. Does nothing if the attempt has ended.
  void end(attempt_id id);

  /// A partition that has not answered a call yet.
  std::optional<partition_id> awaited_by(attempt_id id) const;
  /// A partition without an answering primary for which the attempt waits, perhaps through the holder of a lock.
  /// Nothing: the attempt makes progress.
  std::optional<partition_id> silent_for(attempt_id id, lease_instant now) const;

  /// @pre the primary serves, so no backup has a commit record that this log lacks.
  void on_message(transaction_message m, lease_instant now);
  void on_committed(position committed);
  void on_time(lease_instant now);
  /// Removes the commit records that nobody needs any more, with the open entry.
  void forget_resolved();
  bool awaits_commit() const { return !unannounced_.empty(); }
  size_t attempts() const { return attempts_.size(); }
  size_t commit_records() const { return decisions_.size() + resolved_.size(); }
  bool has_answers() const { return !answers_.empty(); }

private:
  using message_kind = transaction_message::kind;
  struct callee {
    std::list<transaction_message> calls; // Only the first one is under way.
    uint64_t sequence = 0;
    position grant;
    std::optional<lease_instant> sent, heard; // Set at the first tick after a call.
    std::optional<partition_id> silent, busy;
    bool is_prepared = false, may_hold = false;
    bool must_vote = false; // Set by lock(). The attempt may never use the locks that begin_again() has queued for.

    bool is_awaited() const { return may_hold && !calls.empty(); }
  };
  struct request_history {
    unsigned withdrawals = 0, failed_upgrades = 0;
    std::chrono::nanoseconds longest_run{};
    bool needs_slices = false;
  };
  struct running_attempt {
    attempt_age age;
    std::map<partition_id, callee> callees{};
    bool is_queued = false; // Its first call waits for the yielded locks, and the others are held back.
    std::optional<std::pair<partition_id, lock_set>> yielded{};
    std::optional<lease_instant> stalled_since{};
    request_history past{};
    std::set<partition_id> uncommitted{};    // By their last grants.
    std::vector<partition_id> unconfirmed{}; // Their `confirm` waits for those.
  };
  struct decision {
    std::string record_name;
    std::set<partition_id> unresolved;
    bool is_committed = false;
    std::optional<lease_instant> sent{};
  };

  attempt_id add(attempt_age age);
  void call(transaction_message m, std::string data);
  void send_first(callee& to);
  void confirm_if_committed(attempt_id id, running_attempt& x);
  void on_answer(running_attempt& x, transaction_message m);
  void on_failed_upgrade(running_attempt& x, const lock_set& contended);
  bool is_long(attempt_id id) const;
  std::optional<partition_id> busy_for(attempt_id id, const running_attempt& x) const;
  void withdraw_if_stalled(attempt_id id, running_attempt& x, lease_instant now);
  void withdraw(attempt_id id, running_attempt& x, partition_id awaited, lock_set locks);
  void on_ask(const transaction_message& m, lease_instant now);
  void log_decision(attempt_id id, const std::set<partition_id>& participants);
  bool has_fenced_earlier_terms();
  void announce(attempt_id id, const decision& x);

  primary_keys& keys_;
  const participant& own_;
  transaction_outbox& out_;
  transaction_outbox answers_;
  contended_writes contended_;
  std::map<attempt_id, running_attempt> attempts_;
  std::map<attempt_id, decision> decisions_;
  std::list<std::pair<position, attempt_id>> unannounced_;
  std::vector<std::string> resolved_; // The names of their commit records.
  lease_instant resolved_since_{};
  bool has_synced_entry_ = false; // A commit record of this term has been committed.
};

} // namespace crema::protocol::strong
