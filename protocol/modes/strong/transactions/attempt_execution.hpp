// One run of a group of requests over the records that their attempt has fetched. The commands see one keyspace, as in
// a bucket of one partition, and each request sees the changes of those before it. A run changes nothing: its result is
// a draft.
//
// Invariants:
//   * A run that has missed a record has no result.
//   * An omitted value counts as missing for a command that may look at it.
#pragma once

#include "commands/key_uses.hpp"
#include "protocol/modes/strong/primary/execution.hpp"
#include "protocol/modes/strong/transactions/bucket_listing.hpp"
#include "protocol/modes/strong/transactions/fetched_records.hpp"
#include "protocol/modes/strong/transactions/run_pace.hpp"
#include "protocol/modes/strong/transactions/similar_records.hpp"

namespace crema::protocol::strong {

/// The effects of a group, if its attempt commits.
struct attempt_draft {
  /// The outcome of each member. That of the leader counts as `changed` if any member has changed something.
  std::vector<execution::outcome> done{};
  std::map<partition_id, partition_changes> changes{};
  std::vector<key_change> reports{};                      ///< For tracking clients.
  std::vector<std::pair<partition_id, arguments>> uses{}; ///< Commands that record the uses of keys.
  std::optional<size_t> members_max{}; ///< If set, the draft is void, and a group of at most this size is to try.
};

class attempt_execution final : execution, commands::key_uses {
public:
  struct member {
    const request& what;
    uint64_t seed;
  };
  struct attempt_parts {
    fetched_records& records;
    run_pace& pace;
    contended_writes& contended;
    /// Sends the queries, and suspends the run until they are answered. Returns false if the run has to end instead.
    std::function<bool()> wait;
    std::vector<member> members;
    bool collects_uses;
    const recent_records* recent = nullptr; ///< Set for a dry run, which takes its guesses from there.
  };

  attempt_execution(primary_keys& all, wall_time wall, request_budget& budget, attempt_parts attempt)
      : execution(all, attempt.records.fix_time(wall), budget, role::home), attempt_(std::move(attempt)) {}

  /// The arguments are those of execution::run(). Nothing: the group has to run again with more records.
  std::optional<attempt_draft> draft(const full_owners& full, bool is_over_budget, bool was_blocked);

private:
  reply run_command(const arguments& args, keyspace& keys) override;
  std::optional<entry> read(const std::string& key) override;
  std::string read_page(const std::string& name) override;
  std::string new_tree_id() override;
  bool may_have_pages(const std::string& /*key*/) override { return true; }
  bool is_whole_bucket() override { return true; }
  listed_page list(const listed_range& range, size_t count) override;
  std::string sample(uint64_t seed) override;
  uint64_t cursor_after(const scan_place& place, uint64_t previous) override;
  scan_place place_of_cursor(uint64_t cursor) override;
  std::optional<uint64_t> count() override;
  bool may_flush() override;
  std::string version_of(const std::string& key) override;
  std::string watch(const std::string& key) override;
  reply open_cut(std::optional<uint64_t> listed_keys) override;

  void on_command(const commands::command_spec& command, const arguments& args, const keyspace& keys) override;
  void restore(const std::string& key, uint64_t idle_seconds, std::optional<uint64_t> frequency) override;
  bool counts_frequency() const override { return is_lfu(home().budget.policy); }
  uint64_t idle_seconds_of(const std::string& key) override;
  uint64_t frequency_of(const std::string& key) override;

  const partition_settings& home() const { return attempt_.records.home(); }
  bool is_group() const { return attempt_.members.size() > 1; }
  /// @returns false if the member has failed or was refused.
  bool run_member(const request& x, const full_owners& full, keyspace& keys);
  /// True if a script has changed a contended key that it does not declare. @pre `changes` are not in changes_ yet.
  bool has_hot_undeclared_key(const request& x, const key_changes& changes);
  /// Fails the running member of a group, because a group cannot be suspended, and because participants would answer
  /// commands without the changes of earlier members.
  void require_own_attempt() const;
  /// Voids the changes. A lone request gets this outcome, and a group is halved.
  void fail_with(outcome done);
  void divide(const full_owners& full, keyspace& keys);
  /// @param written_bytes the size of the pages that the commands themselves have written.
  void require_room(const full_owners& full, uint64_t written_bytes);
  void check_size() const;
  /// Returns when the wanted records have arrived, or ends the run.
  void await_records();
  /// Runs a command about one key at its partition. Nil if the run is guessing.
  reply ask_about(const std::string& key, const arguments& command);
  /// Runs a command at every partition.
  std::vector<const reply*> ask_all(const arguments& command, bool takes_locks = true);
  std::vector<const reply*> ask_each(const std::vector<partition_id>& partitions, const arguments& command,
                                     bool takes_locks);
  /// Locks home, and as many following partitions as hold more than `keys` keys. @returns their counts.
  std::vector<const reply*> lock_from_home(uint64_t keys, bool takes_locks);

  attempt_parts attempt_;
  attempt_draft draft_;
  // The changes of the members that have run.
  key_changes changes_;
  std::optional<keyspace> leader_keys_;
  bucket_listing listing_;
  similar_records similar_;
  std::map<partition_id, commands::free_space> usable_; // Of the partitions to which commands have added data.
  std::set<partition_id> budgeted_;                     // Those that have to be within their budgets.
  size_t listed_keys_left_ = SIZE_MAX;
  bool no_touch_ = false;
  bool needs_values_ = false; // True if the running command reads the values of its keys.
};

} // namespace crema::protocol::strong
