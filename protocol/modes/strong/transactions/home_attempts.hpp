// The requests across partitions whose home is this primary. A request has one attempt at a time, and all have its age.
//
//                 ┌── a record is missing ──┐
//                 ▼                         │
//   starting ──▶ fetching ──────────────▶ (run) ──▶ registering ──▶ voting ──▶ (decision)
//      ▲             │                                   │            │
//      └─────────────┴──── it has to yield, or has lost its locks ────┘
//
// The scheduler keeps the request, and calls advance() again when it is released. Answers only move the state.
// The leader of a group (attempt_groups.hpp) also runs copies of its followers.
//
// Invariants:
//   * A request takes effect only within advance(), its own or its leader's. If the scheduler gives up a member, the
//     attempt aborts, so that request has had no effect.
//   * A group commits all its members in their order, or none. It is never paused before its decision.
//   * No reply leaves before every participant has voted whose records a run has used.
//   * While a request is paused within advance(), others may advance. They end before it goes on, and never pause.
//   * A client that blocks is registered at all partitions of its keys while they are locked, so it misses no element.
#pragma once

#include "base/lease_clock.hpp"
#include "protocol/modes/strong/transactions/attempt_execution.hpp"
#include "protocol/modes/strong/transactions/attempt_groups.hpp"
#include "protocol/modes/strong/transactions/blocked_member.hpp"

#include <variant>

namespace crema::protocol::strong {

class home_attempts {
public:
  /// The arguments of one call of advance().
  struct turn {
    request_id id;
    asker from;
    const request& what;
    wall_time wall;
    lease_instant now;
    request_budget& budget;
    const full_owners& full;
    bool is_over_budget = false;
    std::optional<remote_waiter> waiter{};
  };
  struct served_follower {
    request_id id;
    asker from;
    std::optional<wait_ticket> ticket;
    execution::outcome done;
  };

  home_attempts(primary_keys& keys, commit_driver& driver) : keys_(keys), driver_(driver) {}

  bool empty() const { return requests_.empty(); }
  bool has(request_id id) const { return requests_.contains(id) || copies_.contains(id); }
  /// Begins the request, or goes on with it. What the budget throws passes through, and the turn can be repeated.
  /// If a `waiter` blocks, the reply is its wait_registration.
  std::variant<execution::outcome, wait_reason> advance(const turn& x);
  /// The followers that have taken effect with the last advance(). Their replies belong in the same log entry.
  std::vector<served_follower> take_served() { return std::exchange(served_, {}); }
  /// Begins again with half of the request's group. @returns false if the request has no followers.
  bool halve_group(request_id leader);
  /// Does nothing for an unknown request. @pre it is not running.
  void give_up(request_id id);
  /// The same for the requests that have ended in another way, as when a later copy needed no attempt.
  /// @returns true if there were any.
  bool give_up_if(const std::function<bool(request_id)>& has_ended);
  void on_answer(const transaction_message& m);
  void on_tick();
  /// Moves the requests that stand behind the paused one to a line of their own. @pre is_running()
  void on_long_run();
  /// The request has to wait until the paused one has ended its run. Does nothing for a request without an attempt.
  void defer(request_id id);
  /// Disbands the lines that keep waiting for a silent partition, because one key of one member may be the cause.
  void disband_stalled(lease_instant now);
  void on_committed(position committed, lease_instant now) { groups_.on_committed(committed, now); }
  const attempt_groups& groups() const { return groups_; }
  /// Adds the requests that groups() has released to those of take_released().
  void release_leaders();

  /// The requests that may have become ready.
  std::vector<request_id> take_released() { return std::exchange(released_, {}); }
  /// The attempt that the request runs in, or waits behind.
  std::optional<attempt_id> attempt_of(request_id id) const;
  /// True within advance(). It reads only locked keys, so other requests may run while it is paused.
  bool is_running() const { return running_ != nullptr; }
  /// True while the running request has no use for a slice.
  bool is_suspended() const;

private:
  enum class phase : uint8_t { starting, fetching, registering, voting };
  struct attempt_state {
    attempt_id id{};
    phase at = phase::starting;
    std::shared_ptr<fetched_records> records{}; // A paused run keeps them when the attempt ends.
    std::vector<execution::outcome> done{};     // As in attempt_draft.
    std::map<partition_id, std::string> changes{};
    std::vector<key_change> reports{};
    recent_records::records remembered{};
    std::map<size_t, blocked_member> blocked{};
    size_t votes_missing = 0;
    std::string error{};   // A participant has refused the changes.
    std::string refusal{}; // The request may succeed later.

    bool has_failed() const { return !error.empty() || !refusal.empty(); }
    /// True if advance() has something to do.
    bool is_ready() const;
  };
  /// A request that may run in a group.
  struct request_copy {
    request_id id;
    asker from;
    request what;
    std::optional<remote_waiter> waiter;
    uint64_t arrived_ms, seed;
  };
  struct request_state {
    request_id id{};
    uint64_t seed = 0;
    attempt_state attempt{};
    run_pace pace{};
    std::shared_ptr<fetched_records> earlier{}; // The next attempt locks the keys at once that this one has found.
    bool has_written = false;                   // Although its commands are flagged as reads.
    bool collects_uses = false;
    unsigned courtesies = 0; // How often it has made way for an older blocked client.
    std::vector<std::shared_ptr<const request_copy>> followers{};
    attempt_groups::key_hashes yielded{}; // The keys of its last yield.
    std::optional<lease_instant> silent_since{};
  };

  struct suspension {
    const fetched_records& awaited;
    unsigned ticks = 0;
  };

  std::optional<execution::outcome> refusal_during_upgrade(const turn& x);
  uint64_t next_seed(request_id id);
  static attempt_groups::key_hashes hashes_of_yield(const lock_set& locks);
  void join_line(const turn& x);
  request_state& state_of(const turn& x);
  void end_attempt(request_id id);
  // These two may destroy the state.
  void limit_group(request_id leader, size_t members);
  void on_withdrawal(request_id leader, partition_id stalled);
  void restart(request_state& state);
  /// These two return false if the state has been destroyed.
  bool gather(request_state& state, const turn& x);
  bool run(request_state& state, const turn& x);
  void start(request_state& state, const turn& x);
  void prefetch_by_dry_run(const request_state& state, const turn& x, fetched_records& records);
  std::optional<attempt_draft> draft_of(const request_state& state, const turn& x,
                                        attempt_execution::attempt_parts parts);
  bool suspend(fetched_records& records, request_budget& budget);
  void take_draft(request_state& state, attempt_draft draft, const turn& x);
  void report_hot_keys(const request_state& state, const request& leader, attempt_draft& draft);
  uint64_t narrow_line(const request_state& state, const attempt_draft& draft);
  void register_waiters(request_state& state, const remote_waiter& leader);
  void call_for_votes(attempt_state& attempt);
  std::optional<execution::outcome> decide(request_state& state, const turn& x);
  void apply(request_state& state, wall_time wall);
  const partition_settings& home() const { return keys_.replica.settings; }

  primary_keys& keys_;
  commit_driver& driver_;
  std::map<request_id, request_state> requests_; // The requests that have an attempt of their own.
  std::map<request_id, std::shared_ptr<request_copy>> copies_;
  attempt_groups groups_;
  contended_scripts scripts_;
  recent_records recent_;
  std::vector<served_follower> served_;
  std::map<attempt_id, request_id> by_attempt_;
  std::vector<request_id> released_;
  request_state* running_ = nullptr;
  suspension* suspended_ = nullptr;           // Set while the running request waits for a record.
  std::optional<lease_instant> doubts_since_; // A member has not been seen with this release.
};

} // namespace crema::protocol::strong
