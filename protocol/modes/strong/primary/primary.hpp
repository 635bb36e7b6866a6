// The primary of a partition during one term. It runs the requests of clients one after the other, and answers them
// when their changes are committed. It keeps no request that has not run (waiting_requests.hpp). Stepping down destroys
// it, and whoever waits for an answer asks the next primary.
//
//   try_run() ──▶ seal_entry() ──▶ (the store writes) ──▶ on_written() ──▶ (all have it on disk) ──▶ take_answers()
//
// Invariant: no reply, event or changed key leaves before the entry that it depends on is committed.
#pragma once

#include "protocol/modes/strong/eviction/evictor.hpp"
#include "protocol/modes/strong/log/log_retention.hpp"
#include "protocol/modes/strong/primary/change_feed.hpp"
#include "protocol/modes/strong/primary/execution.hpp"
#include "protocol/modes/strong/reads/committed_versions.hpp"
#include "protocol/modes/strong/sharding/copy_source.hpp"
#include "protocol/modes/strong/sharding/copy_target.hpp"
#include "protocol/modes/strong/transactions/home_attempts.hpp"
#include "protocol/modes/strong/transactions/participant.hpp"

#include <variant>

namespace crema::protocol::strong {

class primary {
public:
  /// @param is_inherited the term began before this process. What the node wrote then may be on the disks of others
  /// only, under positions that it would use again, so it does not serve. @param others_read see log_leader.
  primary(replica_parts& replica, bool is_inherited, lease_instant others_read, lease_instant now);

  log_leader& leader() { return leader_; }
  const log_leader& leader() const { return leader_; }
  bool serves() const { return leader_.ready() && !is_inherited_; }
  /// True if it serves, all in-sync owners are held by leases, no flush is under way, and no sharding job holds it.
  bool may_begin(lease_instant now) const { return !replica_.is_held && may_begin_unless_held(now); }
  /// The reason why may_begin() is false, for the client.
  const char* why_requests_wait() const {
    if (serves() && replica_.is_held)
      return "its bucket is being sharded";
    if (serves() && keys_.open.is_flushing())
      return "it waits until all owners that are in sync have stored a flush";
    return serves() ? "it does not reach all owners that are in sync"
                    : "its role has just changed, and it waits for its disk or for the other owners";
  }

  /// Runs the request, or changes nothing and returns what it has to wait for. What the budget throws passes through.
  std::optional<wait_reason> try_run(const client_command& x, wall_time wall, lease_instant now,
                                     request_budget& budget);
  /// Answers an inquiry, or a request that has run before, without a look at keys. @returns false for any other
  /// request.
  /// @pre may_begin()
  bool answer_from_log(const client_command& x);
  /// True while requests that add data have to wait for eviction.
  bool holds_writes() const { return evictor_.holds_writes(); }
  std::optional<victim_offer> next_offer(bool is_tick) { return evictor_.next_offer(is_tick); }
  bool has_run(request_id id) const { return retention_.find(id) != nullptr; }
  bool is_committing(request_id id) const {
    const auto* kept = retention_.find(id);
    return kept != nullptr && leader_.committed() < kept->at;
  }
  /// The requests that need not wait for an older client any more.
  std::vector<request_id> take_released() { return keys_.waits.take_released(); }
  /// The requests that need not wait for wait_reason::move any more.
  std::set<request_id> take_released_moves() {
    return replica_.holds_moves ? std::set<request_id>{} : std::exchange(held_moves_, {});
  }
  /// The waiting requests that the last try_run() has run in the same group, each with the sender that is answered.
  /// The caller has to drop those copies before it refuses or runs any request.
  std::vector<std::pair<request_id, asker>> take_served() { return std::exchange(served_, {}); }
  /// The number of requests that have changed something.
  uint64_t writes() const { return writes_count_; }
  /// The reply to a read that need not wait for a disk, a backup or a lease. Nothing: the request has to be run.
  std::optional<reply> read_committed(const request& x, wall_time wall, lease_instant now, request_budget& budget);
  /// Null in a bucket with one partition, where all reads of a pipeline wait for the same commit.
  committed_versions* versions() { return replica_.settings.is_whole_bucket() ? nullptr : &versions_; }
  /// See kept_replies::settle.
  void settle(uint64_t client, uint64_t below) { retention_.settle(client, below); }

  // Requests across partitions.
  /// Neither reads nor changes keys.
  void on_transaction(transaction_message m, lease_instant now);
  bool has_transaction_work() const {
    return !outbox_.empty() || participant_.has_work() || driver_.has_answers() || home_.groups().has_released() ||
           (participant_.pause() && !home_.is_running());
  }
  /// Called before each tick while a request is between two slices. The next step outside of it ends the pause.
  void on_long_request(request_id id, lease_instant began, lease_instant now);
  /// One step of the work for attempts. If the budget throws, the next call repeats it. @pre may_begin()
  void step_transactions(wall_time wall, lease_instant now, request_budget& budget);
  /// True while a message is to be sent, now or after a commit.
  bool has_transactions() const {
    return has_transaction_work() || !for_others_.empty() || participant_.is_busy() || driver_.awaits_commit() ||
           home_.groups().has_pauses();
  }
  /// The messages for the primaries of other partitions.
  transaction_outbox take_transactions(lease_instant now);
  participant& locks() { return participant_; }
  const participant& locks() const { return participant_; }
  home_attempts& home() { return home_; }
  const home_attempts& home() const { return home_; }
  const commit_driver& driver() const { return driver_; }

  /// For the change feed.
  feed_mark mark(lease_instant now);

  // Sharding jobs.
  copy_source::facts facts_for_copy() const;
  copy_target& copies() { return copies_; }
  /// True once a retired bucket is not needed for its replies any more.
  bool is_obsolete(lease_instant now) const;

  /// Puts the open entry into the store. @param copy if not null, follows the entry. @returns false if it was empty.
  bool seal_entry(copy_source* copy = nullptr);
  bool has_unsent_entry() const { return sealed_.has_value(); }
  void on_written(lease_instant now, const log_leader::send_fn& send);

  /// Lets the next entry free garbage.
  void free_garbage();
  /// One step of the work that no client asks for: the purge of a flush, eviction, expiry, and the first count.
  void do_chores(wall_time wall, size_t expired_max, size_t fields_max);
  /// True if the next step should not wait for a tick. It does wait until the last one is committed.
  bool has_chores() const;
  const open_entry& open() const { return keys_.open; }
  /// Ends the polls and offers that are overdue. @param may_change_keys further offers are made too.
  void serve_waiters(wall_time wall, lease_instant now, bool may_change_keys = true);
  void on_time(lease_instant now, const log_leader::send_fn& send);
  void on_link(node_id node, bool linked, lease_instant now);

  std::vector<answer> take_answers(lease_instant now);
  /// The keyspace notifications of committed changes, in the order of the log.
  std::vector<commands::key_event> take_events();
  size_t untaken_events() const { return keys_.events.size(); }
  /// See change_reports.
  std::vector<key_change> take_changes() { return keys_.reports.take(leader_.committed()); }
  std::optional<key_change> unreported_change() const { return keys_.reports.unreported(); }
  /// True once, when the successor of a deposed primary has begun to serve. Any key may then have changed unreported.
  bool take_unknown_changes() { return leader_.ready() && std::exchange(has_unknown_changes_, false); }

  bool owes_answers() const {
    return !writes_.empty() || !reads_.empty() || !at_once_.empty() || keys_.waits.has_answers();
  }
  /// True while clients are blocked. Their pollers are owed answers too, but nothing is to be done for them now.
  bool has_waiters() const { return !keys_.waits.empty(); }
  bool has_snapshots() const { return !keys_.views.empty(); }
  bool take_short_snapshot() { return keys_.views.take_shortfall(); }
  /// Adds a difference to the counts, and logs them.
  void correct_counts(const partition_counts& difference) {
    keys_.open.counts().unsealed() += difference;
    keys_.open.log_counts();
  }
  /// Logs the repair that replica_parts::has_unlogged_repair tells of.
  void log_repair();
  /// True while something is to be written or told.
  bool is_busy() const {
    return owes_answers() || !keys_.open.empty() || !keys_.events.empty() || !keys_.reports.empty() ||
           has_transactions();
  }

private:
  bool may_begin_unless_held(lease_instant now) const {
    return serves() && leader_.may_read(now) && !keys_.open.is_flushing();
  }
  bool is_retired() const { return replica_.place.stage == bucket_stage::retired; }
  void free_retired_keys(lease_instant now);
  /// As try_run(), but throws lock_conflict.
  std::optional<wait_reason> run_unless_locked(const client_command& x, wall_time wall, lease_instant now,
                                               request_budget& budget);
  /// Delivers the messages that stay within this primary, and sets the others aside.
  void exchange_transactions(lease_instant now);
  std::optional<wait_reason> run_wait_order(const wait_order& order, const client_command& x, wall_time wall,
                                            lease_instant now, request_budget& budget);
  /// Runs the commands here, or across partitions. @param waiter the client, if the command may block.
  std::variant<execution::outcome, wait_reason> execute(const client_command& x, const request& what,
                                                        const wait_ticket* waiter, wall_time wall, lease_instant now,
                                                        request_budget& budget);
  std::variant<execution::outcome, wait_reason> execute_here(const client_command& x, const request& what,
                                                             const wait_ticket* waiter, wall_time wall,
                                                             lease_instant now, request_budget& budget);
  /// Ends the wait of a blocked client, if the outcome of its attempt serves it.
  void end_wait(const wait_ticket& ticket, execution::outcome& done);
  void conclude(request_id id, asker from, execution::outcome done, wall_time wall, lease_instant now);
  void conclude_followers(wall_time wall, lease_instant now);
  bool make_offers(answer* writer, wall_time wall, lease_instant now);
  void release_writers(lease_instant now);

  replica_parts& replica_;
  bool is_inherited_;
  log_leader leader_;
  primary_keys keys_;
  evictor evictor_{keys_};
  log_retention retention_;
  transaction_outbox outbox_, for_others_;
  participant participant_{keys_, leader_, evictor_, outbox_};
  commit_driver driver_{keys_, participant_, outbox_};
  home_attempts home_{keys_, driver_};
  copy_target copies_{replica_, leader_, keys_.open};
  committed_versions versions_;
  prepared_ages prepared_ages_;
  std::set<request_id> held_moves_;
  std::optional<lease_instant> retired_since_;
  std::optional<log_entry> sealed_; // It goes to the backups when the store has it.
  commit_queue<answer> writes_, reads_;
  std::vector<answer> at_once_; // These wait for no commit.
  std::vector<std::pair<request_id, asker>> served_;
  uint64_t writes_count_ = 0;
  std::optional<position> sweeps_after_; // More keys have expired than this entry removes.
  bool waits_for_lease_ = false, has_unknown_changes_;
};

} // namespace crema::protocol::strong
