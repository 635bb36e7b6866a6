// One node's replica of one partition of a strong bucket. As the primary it runs the commands of clients one after the
// other, and answers when their changes are committed. What it collects between two writes of its store is one entry of
// the log.
//
//   run() ... ──▶ collect() ──▶ (the store writes) ──▶ on_written() ──▶ on_sync() ──▶ on_disk() ──▶ take_answers()
//                                                       entries to backups ──▶ on_message(taken)
#pragma once

#include "base/tunable.hpp"
#include "protocol/clients/key_change.hpp"
#include "protocol/modes/strong/kept_replies.hpp"
#include "protocol/modes/strong/log_leader.hpp"
#include "protocol/modes/strong/log_search.hpp"
#include "protocol/modes/strong/page_round.hpp"
#include "protocol/modes/strong/snapshots.hpp"
#include "protocol/modes/strong/wait_queues.hpp"
#include "protocol/planted.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace crema::protocol::strong {

/// What the ring says of a partition.
struct partition_place {
  partition_roles roles;
  std::set<node_id> owners;  ///< That it is to have.
  std::set<node_id> holders; ///< These, and others that may still have what they had.
  node_id preferred{};       ///< Should be the primary when all is well.
  /// All others that were in sync were given up: whatever this node holds is all there is.
  bool alone = false;
  size_t min_in_sync = 1;        ///< With fewer owners in sync no write is run or acknowledged.
  bool drops_slow_disks = false; ///< See slow_owners.hpp.
  bool members_change = false;   ///< See full_owners.hpp.
};

/// The time that expiries are measured by.
struct wall_time {
  wall_time(uint64_t since_1970_ms, bool by_majority = true)
      : ms(since_1970_ms), confirmed(by_majority || planted(bug::unconfirmed_time_used)) {}
  uint64_t ms;
  bool confirmed; ///< By the clocks of most members. Until then no expiry is set, judged or carried out.
};

class partition final : stored_keys {
public:
  using monotonic = lease_view::monotonic;
  using send_fn = log_leader::send_fn;
  static constexpr tunable<size_t> page_keys_max{1000, 1, 4};
  static constexpr tunable<size_t> page_bytes_max{size_t{1} << 20, 1, 40}; ///< Others wait meanwhile.
  /// Expired keys: of one partition of many, and of a whole bucket.
  static constexpr tunable<size_t> cleaned_at_once{200, 1, 2};
  static constexpr tunable<size_t> cleaned_of_bucket_at_once{2000, 1, 2};
  static constexpr tunable<uint64_t> clean_again_ms{5000, 100, 2000}; ///< What a primary has not removed yet.
  /// Watched keys that do not exist: of one partition of many, and of a whole bucket. Beyond that all are forgotten.
  static constexpr tunable<size_t> missing_max{1000, 1, 3};
  static constexpr tunable<size_t> missing_of_bucket_max{100'000, 1, 3};
  static constexpr tunable<size_t> changed_bytes_max{size_t{128} << 20, 100, 600,
                                                     limit_kind::overload}; ///< By one request.
  static constexpr uint64_t clocks_apart_ms = 5000; ///< More than the confirmed times of two nodes differ.
  static constexpr tunable<size_t> early_max{10'000, 1, 4, limit_kind::overload};
  /// A request that has waited for so long is refused, in time for its client to learn that nothing was done.
  static constexpr tunable_time early_kept{std::chrono::milliseconds{4500}, 500, 3000};

  using asker = strong::asker;
  using answer = strong::answer;
  /// Called before a request reads a record from the store. It may throw, which ends the request as if it had not been
  /// run. The name of a page is given without its prefix. A page without a name stands for other work of that size.
  using read_hook = std::function<void(const std::string& name, bool is_page)>;

  struct tally {
    uint64_t changes = 0;           ///< Requests that changed something.
    uint64_t expired = 0;           ///< Keys that were removed because they had expired.
    uint64_t lease_waits = 0;       ///< How often reads had to wait until all owners in sync were held by leases.
    uint64_t leaks = 0;             ///< See page_round::take_leaks.
    bool wants_collections = false; ///< A request waits until the cluster stores collections.
  };

  /// @param leases,store outlive it.
  partition(node_id self, const lease_view& leases, log_store& store, std::string_view saved, bool has_all,
            const std::vector<dot_range>& logged);

  using script_fn = std::function<reply(const arguments& args, keyspace& keys)>;
  /// What carries out EVAL. @param has whether a key belongs to this partition: a script may name others.
  /// Empty: all of the bucket do.
  void set_scripts(script_fn f, std::function<bool(const std::string& key)> has) {
    scripts_ = std::move(f);
    has_ = std::move(has);
  }

  /// @param asked_for so long after it was first sent a request may still come: the patience of who asks, and the age
  /// of messages that are refused. Replies are kept for longer.
  void keep_replies(monotonic asked_for) { replies_kept_ = (asked_for + early_kept()) * 5 / 4; }
  /// @param is_settled as awaited_notes::is_settled. Without it, awaited replies are kept until their clients settle
  /// them.
  void ask_who_awaits(std::function<bool(uint64_t client, uint64_t number, monotonic known_since)> is_settled) {
    is_settled_ = std::move(is_settled);
  }
  /// See kept_replies::settle.
  void settle(uint64_t client, uint64_t below) { kept_replies_.settle(client, below); }
  /// @param options outlive the partition, and may change at any time. Without them collections are enabled.
  void set_options(const commands::keyspace_options& options) { options_ = &options; }
  /// @pre on_ring() has not been called yet.
  /// @param window is shared by the partitions of a shard.
  void set_limits(const log_limits& limits, catch_up_window window = {}) {
    limits_ = limits;
    window_ = std::move(window);
  }
  /// @param disks outlives the partition. @pre likewise.
  void set_disks(const disk_view& disks) { disk_rule_.disks = &disks; }
  /// The replica may have forgotten entries that it acknowledged (log_copy::doubted). @pre likewise.
  void doubt() { copy_.doubt(); }

  void on_ring(const partition_place& place, monotonic now);
  const partition_roles& roles() const { return roles_; }
  bool leads() const { return leader_ != nullptr; }
  const log_copy& copy() const { return copy_; }
  const log_leader* leader() const { return leader_.get(); }

  /// @param client,number name the request, however often it is sent. @pre leads()
  /// @returns whether it has changed something now.
  bool run(asker from, uint64_t client, uint64_t number, const request& x, wall_time wall, monotonic now,
           const read_hook& before_read = {});
  /// Would run() carry it out now? Else it keeps it for a while: a primary without its owners begins nothing, and
  /// nothing overtakes what is kept, such as an earlier copy of itself. @pre leads()
  bool runs_at_once(monotonic now) const { return early_.empty() && may_begin(now); }
  /// The reason why runs_at_once() is false, for the client. @pre leads()
  const char* why_requests_wait() const {
    return serves() ? "it does not reach all owners that are in sync"
                    : "its role has just changed, and it waits for its disk or for the other owners";
  }
  /// Reads of an owner that is in sync, without asking the primary.
  /// @returns what is committed, if this owner may do so from now on (log_leader::let_read).
  std::optional<position> let_read(node_id node, monotonic now);
  /// The reply of such an owner, while it may read. @param committed as the primary said. @returns nothing: what it
  /// asks for may have changed since.
  std::optional<reply> follower_read(const request& x, position committed, wall_time wall,
                                     const read_hook& before_read = {}) const;
  /// The reply of the primary, if it need not wait for a disk, a backup or a lease. @returns nothing: it is for run().
  std::optional<reply> read_committed(const request& x, wall_time wall, monotonic now,
                                      const read_hook& before_read = {}) const;

  bool has_early() const { return !early_.empty(); }
  /// Carries out what came before this node was ready to serve, if it is now; forgets what nobody waits for any more.
  void run_early(wall_time wall, monotonic now);
  /// Puts into the store what has been collected. @returns whether there was something.
  bool seal_entry();
  /// Do other owners still lack something that was collected before?
  bool awaits_others() const { return leader_ && leader_->committed() < copy_.last(); }
  void on_written(monotonic now, const send_fn& send);
  /// What is written begins its way to the disk. More may be written meanwhile.
  void on_sync();
  /// What was written before on_sync() is on disk.
  void on_disk(monotonic now, const send_fn& send);
  bool wants_disk() const { return wants_disk_; }
  bool syncs() const { return syncs_; }
  /// Does somebody wait for an answer?
  bool owes_answers() const {
    return !writes_.empty() || !reads_.empty() || !early_.empty() || !at_once_.empty() || waits_.has_answers();
  }
  /// True while clients are blocked. Their pollers are owed answers too, but nothing is to be done for them now.
  bool has_waiters() const { return !waits_.empty(); }
  /// Is something to be written, or awaited?
  bool is_busy() const {
    return owes_answers() || wants_disk_ || syncs_ || !collected_.empty() || pages_.has_work() || !events_.empty() ||
           !changes_.empty() || !replies_.empty();
  }
  void on_message(node_id from, const log_message& m, monotonic now, const send_fn& send);
  /// Must what was collected be written before? Entries and what is said of them, which are most, need no look at it.
  bool reads_for(node_id from, const log_message& m) const;
  void on_link(node_id node, bool linked, monotonic now);
  void on_time(wall_time wall, monotonic now, const send_fn& send);
  /// Keys that have expired are removed, and garbage is freed, by the primary everywhere.
  void clean(wall_time wall);
  /// Ends the polls and offers that are overdue. Like clean() it may change keys.
  void serve_waiters(wall_time wall, monotonic now);
  std::vector<answer> take_answers(monotonic now);
  /// The keyspace notifications of changes that have been committed, in the order of the log.
  std::vector<commands::key_event> take_events();
  // partition_changes.cpp: for clients that cache values.
  /// Changed keys are collected only while `wanted` returns true.
  void report_changes_if(std::function<bool()> wanted) { changes_wanted_ = std::move(wanted); }
  /// The changes that have been committed since the last call.
  std::vector<key_change> take_changes();
  /// The keys that this primary has changed since the last commit that take_changes() has seen.
  std::optional<key_change> unreported_change() const;
  /// True once, when the successor of a deposed primary has begun to serve. Any key may then have changed unreported.
  bool take_unknown_changes();
  /// Since it was last asked.
  tally take_tally() { return std::exchange(tally_, {}); }
  // partition_checks.cpp: do the owners hold the same?
  struct comparison {
    uint64_t keys = 0, bytes = 0;
    std::string to;          ///< So far it has looked.
    bool last = false;       ///< There are no more keys.
    bool busy = false;       ///< It could not look; perhaps later.
    bool partial = false;    ///< Some owners are not in sync, or did not answer.
    std::set<node_id> wrong; ///< They take a whole copy.
    bool undecided = false;  ///< Owners differ, and no majority says how it should be.
  };
  using compared_fn = std::function<void(const comparison&)>;
  /// Has the keys after `after` compared, some at a time. @pre what was collected is written.
  void compare(const std::string& after, monotonic now, const send_fn& send, const compared_fn& done);

  /// @param leaves this node is about to stop. @param clients_at the node that most of them talk to, if there is one.
  std::optional<partition_roles> proposed_roles(bool leaves, std::optional<node_id> clients_at, monotonic now);

private:
  struct collected {
    std::optional<entry> holds;
    timestamp time = 0;
  };
  struct waiting {
    position at; // What has to be committed first.
    answer reply;
  };
  struct outcome {            // The result of execute(), beside the reply.
    bool was_blocked = false; // Set by the caller: see keyspace.
    bool changed = false;
    std::string refusal; // If not empty, nothing was done.
    std::optional<commands::blocked_on> blocked;
  };
  struct open_comparison {
    comparison found;
    std::set<node_id> waits;
    std::map<node_id, uint64_t> digests;
    monotonic until;
    compared_fn done;
  };

  std::optional<entry> read(const std::string& key) override;
  std::optional<key_names> names(uint64_t now_ms) override;
  std::string read_page(const std::string& name) override;
  std::string new_tree_id() override { return pages_.changes().new_tree_id(); }
  bool may_have_pages(const std::string& key) override;
  std::optional<entry> read_even_if_expired(const std::string& key);
  commands::keyspace_options next_options() const;
  std::optional<reply> read_at(const request& x, position committed, wall_time wall,
                               const read_hook& before_read) const;
  bool run_request(asker from, uint64_t client, uint64_t number, const request& x, monotonic came, wall_time wall,
                   monotonic now, const read_hook& before_read);
  bool conclude(asker from, uint64_t client, uint64_t number, const reply& result, outcome& done, wall_time wall,
                monotonic now);
  reply execute(const request& x, wall_time wall, monotonic now, const read_hook& before_read, outcome& done);
  result<void> check_changes(const std::map<std::string, std::optional<entry>>& changes, outcome& done);
  void remove_expired(const std::string& key);
  bool reports_changes();
  void note_changes(const request& x, const std::map<std::string, std::optional<entry>>& changes);
  bool run_wait_order(const wait_order& order, const kept_request& x, wall_time wall, monotonic now,
                      const read_hook& before_read);
  bool make_offers(answer* writer, wall_time wall, monotonic now);
  void run_released(wall_time wall, monotonic now);
  /// The entry that has to be committed before anything that is known now may be told.
  position collected_position() const { return collected_.empty() ? copy_.last() : next(); }
  reply execute_commands(const request& x, keyspace& keys);
  bool has_expired(const std::string& key, expiry_ms at);
  /// Why no write may be acknowledged now; empty: it may.
  std::string lack_of_copies() const;
  reply run_one(const arguments& args, keyspace& keys);
  std::string version_of(const std::string& key);
  std::string watch(const std::string& key, uint64_t now_ms);
  timestamp next_time(uint64_t now_ms) const;
  std::optional<std::string> page(const std::string& after, size_t count, uint64_t now_ms,
                                  std::vector<std::string>& keys, std::string_view type = {});
  /// A bucket in one partition is listed and flushed at one moment, unless it is large.
  size_t keys_at_once() const { return has_ ? page_keys_max() : names_max; }
  reply run_page(const arguments& args, uint64_t now_ms);
  reply run_clear(keyspace& keys);
  void begin_to_lead(monotonic now);
  void forget_clients();
  /// What it wrote before a restart may be on the disks of others only, under positions that it would use again.
  bool serves() const { return leader_->ready() && (roles_.term != term_of_start_ || planted(bug::term_kept)); }
  bool may_begin(monotonic now) const { return serves() && leader_->may_read(now); }
  void on_compared(node_id from, const log_message& m, const send_fn& send);
  void end_comparison(const send_fn& send);
  log_message answer_comparison(const log_message& m) const;
  // partition_log.cpp: how long entries and replies are kept.
  void load_replies(monotonic now);
  std::string kept_reply(uint64_t client, const kept_replies::kept& x);
  bool is_settled(uint64_t client, uint64_t number, monotonic known_since) const;
  void renew_replies(monotonic now);
  void trim(monotonic now, const send_fn& send);
  void drop_replies();
  std::optional<partition_roles> pass_on(monotonic now) const;
  position next() const;

  node_id self_;
  const lease_view& leases_;
  log_store& store_;
  log_copy copy_;
  log_limits limits_;
  catch_up_window window_;
  bool loaded_; // It was here before this process.
  std::optional<uint64_t> term_of_start_;
  monotonic others_read_{}; // Whom the process before this one has let.
  partition_roles roles_;
  node_id preferred_{};
  size_t min_in_sync_ = 1;
  bool drops_slow_disks_ = false;
  disk_rule disk_rule_;
  std::set<node_id> holders_;
  bool told_extent_ = false; // This process has taken part in the search for the longest log under `roles_`.
  std::unique_ptr<log_leader> leader_;
  std::optional<log_search> search_; // Instead of a leader, if the roles are unsure.
  script_fn scripts_;
  std::function<bool(const std::string&)> has_;
  const commands::keyspace_options* options_ = nullptr;
  mutable uint64_t seeds_ = 0; // Makes the random choices of each request differ.
  read_hook before_read_;      // Of the request that is carried out.
  bool strayed_ = false;       // The request that is carried out has asked for a key of another partition.
  wall_time wall_{0};          // The time of that request.
  bool needs_time_ = false;    // That request has met or set an expiry.
  bool wants_disk_ = false, syncs_ = false;
  // A backup's newest answer to its primary; it leaves when what it says is on disk.
  std::unique_ptr<std::pair<node_id, log_message>> owed_, owed_at_disk_;

  position drops_replies_upto_; // Nobody asks for the replies of these entries.
  bool damaged_ = false; // Most others hold something else: it takes a copy from the next primary.

  // Of a primary.
  std::optional<open_comparison> comparison_;
  uint64_t comparisons_ = 0;
  std::map<std::string, collected> collected_;
  std::vector<given_reply> replies_; // To what was collected.
  std::optional<log_entry> written_; // It goes to the backups next.
  timestamp time_ = 0;
  std::unordered_map<uint64_t, timestamp> missing_; // Versions of watched keys that do not exist, by their hashes.
  std::vector<waiting> writes_, reads_;
  std::vector<answer> at_once_; // These wait for no commit.
  bool waits_for_lease_ = false;
  tally tally_;
  std::vector<kept_request> early_; // These came before this node was ready to serve.
  monotonic replies_kept_{std::chrono::seconds{20}};
  kept_replies kept_replies_;
  std::function<bool(uint64_t, uint64_t, monotonic)> is_settled_;
  position renewed_; // The entry with the last replies that were written again.
  snapshots snapshots_;
  page_round pages_{store_};
  wait_queues waits_;
  std::vector<std::pair<position, commands::key_event>> events_; // Each with the entry that has its change.
  std::vector<std::pair<position, key_change>> changes_;         // Likewise.
  std::function<bool()> changes_wanted_;
  bool reports_changes_ = false, has_unknown_changes_ = false;
  position reported_; // Changes up to here were committed at the last take_changes(), or are a former primary's.
};

} // namespace crema::protocol::strong
