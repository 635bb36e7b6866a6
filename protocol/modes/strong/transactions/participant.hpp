// A partition's part in the attempts that lock its keys, during one term of its primary.
//
//   lock ──▶ waits ──▶ granted ──▶ prepare record ──▶ vote ──▶ commit ──▶ applied and unlocked ──▶ resolved
//              │          ├──▶ confirm ──▶ unlocked ──▶ vote
//              ▼          ▼
//            yield     timed out
//
// Invariants:
//   * An attempt loses all its locks here together, and never gets the same grant number again.
//   * Prepared locks end only on the word of home, and a new primary takes them over. Others time out.
//   * A vote or `resolved` leaves under the lease, and when all that it depends on is committed. A grant leaves at
//     once, because home tells nobody of it before the vote.
#pragma once

#include "protocol/modes/strong/eviction/evictor.hpp"

#include <list>

namespace crema::protocol::strong {

/// What a request waits for.
struct lock_wait {
  std::optional<partition_id> holder_home; ///< The home of an attempt that holds the lock.
  std::optional<partition_id> silent;      ///< As in transaction_message.
  bool is_paused = false;                  ///< The holder is the long request of this partition.
};

struct lock_counts {
  uint64_t holders = 0, waiters = 0, prepared = 0;
  uint64_t in_doubt = 0; ///< Prepared attempts whose home is silent.
};

/// A request that runs in slices. Unless it crosses partitions, it keeps all other requests of its partition waiting.
struct long_request {
  lease_instant began;
  std::optional<attempt_id> attempt{}; ///< Set if it crosses partitions.
};

class participant {
public:
  static constexpr tunable_time ask_after{std::chrono::milliseconds{200}, 1, 150};
  static constexpr std::chrono::seconds silent_after{1};
  /// Unprepared locks end when their home has been silent for this long.
  static constexpr tunable_time locks_kept{std::chrono::seconds{2}, 400, 1500};

  /// Takes over the prepare records in the log.
  participant(primary_keys& keys, const log_leader& leader, evictor& room, transaction_outbox& out);

  /// Neither reads nor changes keys.
  void on_message(transaction_message m, lease_instant now);
  bool has_work() const {
    return !ready_.empty() || keys_.locks.has_verdicts() || (!after_offer_.empty() && has_claimed_offer());
  }
  /// Grants locks, and carries out one call or resolution. If the budget throws, the next step repeats that.
  /// @pre a request could run now. @returns true if keys have changed.
  bool step(wall_time wall, lease_instant now, request_budget& budget);
  /// Sends what has waited for a commit.
  void on_committed(lease_instant now);
  void on_time(lease_instant now);
  bool empty() const { return holders_.empty() && waiters_.empty(); }
  bool is_busy() const { return has_work() || !votes_.empty() || !postponed_.empty(); }
  bool holds(attempt_id id, position grant) const;
  /// Until end_pause(), waiting calls report that the partition is busy, and withdrawn attempts stay queued.
  void begin_pause(const long_request& x) { pause_ = x; }
  void end_pause();
  const std::optional<long_request>& pause() const { return pause_; }

  // Requests within the partition.
  void add_waiter(request_id id, const lock_set& needs, wall_time wall);
  /// The waiters whose locks are free. No younger attempt gets those before remove_waiter().
  std::vector<request_id> take_released() { return std::exchange(released_, {}); }
  void remove_waiter(request_id id);
  void remove_waiters_if(const std::function<bool(request_id)>& has_ended);
  lock_wait wait_of(request_id id, lease_instant now) const;

  void count(lock_counts& sum, lease_instant now) const;

private:
  using message_kind = transaction_message::kind;
  struct holder {
    lock_table::owner owner;
    position grant;
    transaction_message call;                  // The last one. That of a prepared attempt has its changes.
    std::optional<transaction_message> answer; // Set once the call is answered.
    std::optional<bool> commits;               // The decision of home.
    std::string record_name;                   // Empty unless it is prepared.
    position read_upto;
    std::optional<wall_time> first_query; // Later queries reuse this time, so a refetch expires nothing newer.
    lease_instant heard{}, asked{}, answered{};
    std::optional<partition_id> silent;
    bool is_ready = false;
    bool is_long = false; // It is the long request of its home.

    bool is_prepared() const { return !record_name.empty(); }
    bool is_in_doubt(lease_instant now) const { return !commits && now >= heard + silent_after; }
    transaction_message answer_with(message_kind what) const {
      return {what, owner.attempt, call.participant, call.sequence, grant};
    }
  };

  using deferred_calls = std::vector<std::pair<attempt_id, position>>; // With their grants.

  void on_call(transaction_message m, lease_instant now);
  void on_lock(holder& x);
  void request_locks(const deferred_calls& calls);
  bool has_claimed_offer() const;
  bool waits_for_pause(const holder& x) const;
  void ask(holder& x, std::optional<partition_id> busy, lease_instant now);
  void on_decision(const transaction_message& m);
  void on_verdict(const lock_table::verdict& x);
  void make_ready(holder& x);
  void run_query(holder& x, wall_time wall, lease_instant now, request_budget& budget);
  void prepare(holder& x, wall_time wall, lease_instant now);
  void resolve(holder& x, wall_time wall);
  void acknowledge(attempt_id id);
  void send_answer(holder& x, transaction_message m, lease_instant now);
  void send_vote(transaction_message m, lease_instant now);
  void drop(attempt_id id);
  lock_wait wait_of(const lock_table::owner& who, lease_instant now) const;

  primary_keys& keys_;
  const log_leader& leader_;
  evictor& room_;
  transaction_outbox& out_;
  std::map<attempt_id, holder> holders_;
  std::list<attempt_id> ready_;
  commit_queue<std::pair<attempt_id, position>> postponed_; // With their grants. They wait for a commit, or eviction.
  std::multimap<position, transaction_message> votes_;      // Also `resolved`.
  std::optional<long_request> pause_;
  deferred_calls after_pause_;
  std::map<wait_ticket, deferred_calls> after_offer_;
  std::map<request_id, attempt_age> waiters_;
  std::vector<request_id> released_;
};

} // namespace crema::protocol::strong
