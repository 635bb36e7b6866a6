// The locks on the keys of one partition, and on the partition as a whole, during one term of its primary.
//
// Invariants:
//   * Conflicting locks have one holder.
//   * Waiters are served oldest first, so nobody starves.
//   * An attempt that holds locks waits only for younger or prepared attempts, so there is no deadlock.
//   * An upgrade never waits, because its attempt may be prepared at another partition.
//
// A request within the partition takes no locks. It may read every key that is not prepared, because the holder cannot
// have committed yet. If it has to wait, it stands in line like an attempt that holds nothing.
#pragma once

#include "protocol/modes/strong/transactions/transaction_message.hpp"

#include <map>
#include <set>

namespace crema::protocol::strong {

/// Thrown by the checks of lock_table. The request or query has had no effect, and runs again when the lock is free.
struct lock_conflict {
  lock_set needs;
};

class lock_table {
public:
  /// A request within the partition has no attempt.
  struct owner {
    attempt_age age{};
    attempt_id attempt{};

    bool is_local() const { return attempt.number == 0; }
    friend bool operator<(const owner& a, const owner& b) {
      return std::tie(a.age, a.attempt) < std::tie(b.age, b.attempt);
    }
  };
  struct verdict {
    owner to;
    bool is_granted; ///< Otherwise the attempt has to yield, and has lost all its locks here.
  };
  /// While it exists, the checks pass over the locks of one attempt.
  class acting_as {
  public:
    acting_as(lock_table& table, attempt_id attempt) : table_(table) { table_.acting_ = attempt; }
    ~acting_as() { table_.acting_ = {}; }
    acting_as(const acting_as&) = delete;
    acting_as& operator=(const acting_as&) = delete;

  private:
    lock_table& table_;
  };

  bool empty() const { return owners_.empty(); }
  // These four throw lock_conflict. An expiry is a write.
  void check_read(const std::string& key) const { empty() ? void() : check(key, false); }
  void check_write(const std::string& key) const { empty() ? void() : check(key, true); }
  void check_read_all() const { empty() ? void() : check({}, false); }
  void check_write_all() const { empty() ? void() : check({}, true); }
  /// True if the key must neither expire nor be evicted. The acting attempt's lock on the partition does not count.
  bool is_locked(const std::string& key) const { return !empty() && has_holder(key); }
  /// True if the acting attempt has locked this key by its name.
  bool is_own(const std::string& key) const;

  /// Puts the owner in line, or adds to what it waits for. @param holds_nothing in any partition.
  void request(const owner& who, const lock_set& locks, bool holds_nothing);
  /// Decides on the waiters for whom something has changed. A local request keeps its place until release().
  std::vector<verdict> take_verdicts();
  bool has_verdicts() const { return !undecided_.empty() || !changed_.empty() || !releasing_.empty(); }
  /// Makes the owner's locks on these keys exclusive. @returns the keys for which another owner prevents that.
  std::vector<std::string> upgrade(const owner& who, const std::vector<std::string_view>& changed);
  /// Marks the locks of the owner as prepared, and shares those of unchanged keys. @returns the locks.
  /// @pre it is an attempt, waits for no lock, and has upgraded the `changed` keys, which are sorted.
  lock_set prepare(const owner& who, const std::vector<std::string_view>& changed);
  /// Takes over the locks of a prepare record.
  void inherit(const owner& who, const lock_set& locks);
  /// Frees a bounded number of locks. The rest count as prepared, and each take_verdicts() frees some more.
  void release(const owner& who);
  size_t held_by(const owner& who) const;
  /// The holders that a waiter waits for. If there are none, those that the waiter ahead of it waits for.
  std::vector<attempt_id> blockers_of(const owner& who) const;
  /// True if the waiter, or a local request ahead of it, wants a lock that conflicts with one of this holder.
  bool waits_for(const owner& who, const owner& holder) const;
  size_t waiters() const;
  /// How many waits have begun since the last call.
  uint64_t take_waits() { return std::exchange(waits_, 0); }

private:
  using modes = std::map<owner, bool>; // True: exclusive.
  struct lock {
    modes holders, waiters;
  };
  struct claim {
    std::set<std::string> held, wanted;
    bool holds_nothing = false, is_prepared = false, has_waited = false;
    bool is_called = false; // A local request that has had its verdict.
  };

  void check(const std::string& name, bool writes) const;
  bool has_holder(const std::string& key) const;
  /// Visits the locks that overlap this one, until `visit` returns true.
  template <class Visit>
  bool any_overlapping(const std::string& name, const Visit& visit) const;
  /// The same for the holders and older waiters that are in a waiter's way.
  template <class Visit>
  bool any_blocker(const owner& who, const Visit& visit) const;
  void grant(const owner& who);
  void decide(const owner& who, std::vector<verdict>& out);
  void mark_undecided(modes::const_iterator waiter, modes::const_iterator end);
  void note_change(const std::string& name);

  std::map<std::string, lock, std::less<>> locks_; // By key. The empty name stands for the whole partition.
  std::map<owner, claim> owners_;
  std::set<owner> undecided_, releasing_;
  std::set<std::string> changed_; // The waiters for these locks are undecided too.
  attempt_id acting_;
  uint64_t waits_ = 0;
};

} // namespace crema::protocol::strong
