// Bugs planted on purpose, to prove that the simulator's checkers would find them (docs/internals/testing.md). Only the
// build preset "bugs" has them; everywhere else planted() is false at compile time and costs nothing.
//
//   if (planted(bug::ack_before_disk)) ...
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol {

// Each bug has a row in tests/simulation/planted_bugs.md.
// clang-format off
#define CREMA_BUGS(BUG) \
  BUG(ack_counted_twice) \
  BUG(ack_before_disk) \
  BUG(clock_skipped) \
  BUG(clock_ahead) \
  BUG(older_wins) \
  BUG(deadline_forgotten) \
  BUG(context_dropped) \
  BUG(replica_id_reused) \
  BUG(expired_revived) \
  BUG(repair_restamps) \
  BUG(read_short) \
  BUG(read_before_write) \
  BUG(answer_counted_twice) \
  BUG(page_replaces_itself) \
  BUG(context_of_maxima) \
  BUG(context_closed_over_sibling) \
  BUG(counter_reset) \
  BUG(replies_twice) \
  BUG(write_repeated) \
  BUG(refusal_written) \
  BUG(gives_ahead) \
  BUG(second_round_forgotten) \
  BUG(write_error_ignored) \
  BUG(stop_unsynced) \
  BUG(context_not_sent) \
  BUG(opens_early) \
  BUG(own_forgotten) \
  BUG(lost_key_counts_as_deleted) \
  BUG(changed_record_fetched) \
  BUG(backup_trusted) \
  BUG(hint_dropped) \
  BUG(absent_forgotten) \
  BUG(page_partial) \
  BUG(page_outdated) \
  BUG(remove_repeated) \
  BUG(scrub_hasty) \
  BUG(numbers_anew) \
  BUG(meetings_forgotten) \
  BUG(stale_epoch_served) \
  BUG(joint_old_only) \
  BUG(knew_not) \
  BUG(copy_kept) \
  BUG(former_forgotten) \
  BUG(settled_early) \
  BUG(acks_kept) \
  BUG(vote_unsaved) \
  BUG(newest_spoken) \
  BUG(dropped_kept) \
  BUG(waiting_acknowledged) \
  BUG(own_clock_trusted) \
  BUG(newcomers_down) \
  BUG(lease_from_answer) \
  BUG(old_lease_request_answered) \
  BUG(vote_broken) \
  BUG(vote_early) \
  BUG(vote_kept) \
  BUG(outsider_promoted) \
  BUG(owners_replaced_early) \
  BUG(tail_kept) \
  BUG(backups_not_awaited) \
  BUG(serves_at_once) \
  BUG(lease_ignored) \
  BUG(replies_forgotten) \
  BUG(taken_in_early) \
  BUG(deposed_forgotten) \
  BUG(term_kept) \
  BUG(readers_forgotten) \
  BUG(reads_uncommitted) \
  BUG(past_not_stored) \
  BUG(session_forgets) \
  BUG(session_ignored) \
  BUG(past_not_taken) \
  BUG(remove_unseen) \
  BUG(time_of_session_ignored) \
  BUG(settled_by_two) \
  BUG(crash_forgotten) \
  BUG(listed_by_one) \
  BUG(listing_ignores_pr) \
  BUG(write_reads_one) \
  BUG(removal_names_cells) \
  BUG(removal_takes_key) \
  BUG(unchanged_add_skipped) \
  BUG(absent_removal_skipped) \
  BUG(oldest_cell_shown) \
  BUG(increment_repeated) \
  BUG(total_from_read) \
  BUG(reply_from_read) \
  BUG(newest_score_wins) \
  BUG(removal_drops_runs) \
  BUG(reset_run_continued) \
  BUG(fallback_run_continued) \
  BUG(reset_collected_early) \
  BUG(reset_collected_beside_hints) \
  BUG(expiry_hides_later) \
  BUG(hidden_type_kept) \
  BUG(expired_content_wiped) \
  BUG(removal_takes_expiry) \
  BUG(reset_runs_wait) \
  BUG(expired_run_continued) \
  BUG(final_run_dropped_early) \
  BUG(part_omits_removals) \
  BUG(expired_index_kept) \
  BUG(expiry_inherited) \
  BUG(purge_not_logged) \
  BUG(catch_up_without_clock) \
  BUG(delta_without_cause) \
  BUG(amendment_new) \
  BUG(amends_replaced) \
  BUG(stale_copy_overrules) \
  BUG(amendment_revives_sibling) \
  BUG(renewal_not_awaited) \
  BUG(horizon_hasty) \
  BUG(clocks_not_compared) \
  BUG(tail_not_awaited) \
  BUG(min_in_sync_ignored) \
  BUG(crashed_copy_leads) \
  BUG(expiry_not_logged) \
  BUG(field_expiry_not_logged) \
  BUG(backup_ignores_field_deadlines) \
  BUG(overwritten_awaited) \
  BUG(winner_dropped) \
  BUG(filter_not_joined) \
  BUG(summary_keys_not_joined) \
  BUG(merge_takes_only_time) \
  BUG(log_gap_accepted) \
  BUG(unconfirmed_time_used) \
  BUG(copies_never_vote) \
  BUG(orphans_wait) \
  BUG(lost_writes_hidden) \
  BUG(forced_plan_trusts_its_ring) \
  BUG(plan_trusts_survivors) \
  BUG(overwrite_leaks_pages) \
  BUG(catch_up_skips_purge) \
  BUG(expiry_not_counted) \
  BUG(overwritten_bytes_counted) \
  BUG(freed_pages_counted) \
  BUG(eviction_not_logged) \
  BUG(persistent_key_evicted) \
  BUG(declined_offer_dropped) \
  BUG(timeout_ignores_claim) \
  BUG(waiters_forgotten) \
  BUG(chain_forgets) \
  BUG(pipelined_write_without_past) \
  BUG(stop_abandons_pops) \
  BUG(pop_given_up) \
  BUG(awaited_reply_forgotten) \
  BUG(put_back_given_up) \
  BUG(undeclared_key_unlocked) \
  BUG(shared_lock_ignored) \
  BUG(grant_uncommitted) \
  BUG(confirmed_before_commit) \
  BUG(younger_attempt_waits) \
  BUG(overtaken_attempt_waits) \
  BUG(lost_grant_accepted) \
  BUG(vote_uncommitted) \
  BUG(read_participant_unlocks) \
  BUG(prepared_locks_forgotten) \
  BUG(decision_uncommitted) \
  BUG(resolution_uncommitted) \
  BUG(aborted_attempt_runs) \
  BUG(abort_before_term) \
  BUG(grants_not_confirmed) \
  BUG(confirmed_without_lease) \
  BUG(prepared_key_served) \
  BUG(prepared_key_listed) \
  BUG(prepare_unsynced) \
  BUG(page_misrouted) \
  BUG(locked_key_expires) \
  BUG(waiter_registers_late) \
  BUG(cut_unlocked) \
  BUG(sliced_request_overtaken) \
  BUG(refusal_called_unknown) \
  BUG(reserve_ignored) \
  BUG(short_copy_accepted) \
  BUG(slow_node_kept) \
  BUG(remote_ack_counts) \
  BUG(hedge_leaves_zone) \
  BUG(copy_meets_only_zone) \
  BUG(local_without_meeting) \
  BUG(replace_ignores_zones) \
  BUG(vacated_counts_as_gone) \
  BUG(vacated_vnodes_dropped) \
  BUG(floor_skips_vacated) \
  BUG(vacated_always_excused) \
  BUG(token_without_vacating) \
  BUG(one_view_vacates) \
  BUG(site_is_vacated) \
  BUG(vacating_not_replanned) \
  BUG(withdraws_after_decision) \
  BUG(paused_home_keeps_locks) \
  BUG(primaries_follow_clients) \
  BUG(lock_not_upgraded) \
  BUG(shared_locks_forgotten) \
  BUG(one_reply_per_group) \
  BUG(group_replies_early) \
  BUG(given_up_member_commits) \
  BUG(retry_follows_hint) \
  BUG(omitted_value_read) \
  BUG(write_passes_paused_attempt) \
  BUG(undeclared_change_unseen) \
  BUG(prefetched_key_unlocked) \
  BUG(page_of_unlocked_tree) \
  BUG(read_participant_excused) \
  BUG(round_position_not_fixed) \
  BUG(round_position_uncommitted) \
  BUG(round_without_lease) \
  BUG(round_without_permit) \
  BUG(round_reads_partial_copy) \
  BUG(round_reads_newer_key) \
  BUG(round_ignores_removal) \
  BUG(removals_forgotten) \
  BUG(round_keeps_answers) \
  BUG(step_overtakes) \
  BUG(transaction_overtaken) \
  BUG(lined_transaction_divided) \
  BUG(unknown_batch_resent) \
  BUG(round_settles_later_reads) \
  BUG(oldest_version_read) \
  BUG(version_outlives_decision) \
  BUG(reads_pass_fence) \
  BUG(fence_ignores_permits) \
  BUG(timer_lifts_fence) \
  BUG(switch_ignores_term) \
  BUG(retry_skips_source) \
  BUG(removal_not_copied) \
  BUG(put_back_not_moved) \
  BUG(old_batch_applied) \
  BUG(cold_write_forgotten) \
  BUG(large_batch_forgotten) \
  BUG(cold_read_dropped) \
  BUG(range_omits_tombstones) \
  BUG(range_passes_short_page) \
  BUG(range_ignores_session) \
  BUG(range_ignores_prepared) \
  BUG(slow_counts_as_present) \
  BUG(renamed_tree_stays) \
  BUG(feed_keeps_lacking_dots) \
  BUG(feed_ignores_lost_write) \
  BUG(feed_passes_trimmed) \
  BUG(feed_skips_absent_key) \
  BUG(feed_misses_expired_members) \
  BUG(feed_passes_flush) \
  BUG(feed_ignores_prepared)
// clang-format on

#define CREMA_BUG_ENUMERATOR(name) name,
enum class bug : uint8_t { none, CREMA_BUGS(CREMA_BUG_ENUMERATOR) };
#undef CREMA_BUG_ENUMERATOR

/// The enumerators after `none`, in order and with hyphens: "ack-before-disk".
inline std::vector<std::string> bug_names() {
#define CREMA_BUG_NAME(name) #name,
  const auto enumerators = {CREMA_BUGS(CREMA_BUG_NAME)};
#undef CREMA_BUG_NAME
  std::vector<std::string> names(enumerators.begin(), enumerators.end());
  for (auto& name : names)
    std::replace(name.begin(), name.end(), '_', '-');
  return names;
}

#ifdef CREMA_PLANTED_BUGS
constexpr bool bugs_available = true;
inline bug planted_bug = bug::none; // Process-wide; set before a simulation starts.
inline bool planted(bug which) { return planted_bug == which; }
/// @returns false if there is no such bug. Empty: none.
inline bool plant(std::string_view name) {
  const auto names = bug_names();
  const auto found = std::find(names.begin(), names.end(), name);
  planted_bug = found == names.end() ? bug::none : static_cast<bug>(found - names.begin() + 1);
  return name.empty() || planted_bug != bug::none;
}
#else
constexpr bool bugs_available = false;
constexpr bool planted(bug) { return false; }
constexpr bool plant(std::string_view name) { return name.empty(); }
#endif

} // namespace crema::protocol
