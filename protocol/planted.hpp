// Bugs planted on purpose, to prove that the simulator's checkers would find them (docs/simulation.md). Only the build
// preset "bugs" has them; everywhere else planted() is false at compile time and costs nothing.
//
//   if (planted(bug::ack_before_disk)) ...
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace crema::protocol {

enum class bug : uint8_t {
  none,
  ack_counted_twice,
  ack_before_disk,
  clock_skipped,
  clock_ahead,
  older_wins,
  deadline_forgotten,
  context_dropped,
  replica_id_reused,
  expired_revived,
  repair_restamps,
  read_short,
  read_before_write,
  answer_counted_twice,
  page_replaces_itself,
  context_of_maxima,
  counter_reset,
  replies_twice,
  write_repeated,
  refusal_written,
  gives_ahead,
  second_round_forgotten,
  write_error_ignored,
  stop_unsynced,
  context_not_sent,
  opens_early,
  own_forgotten,
  backup_trusted,
  hint_dropped,
  absent_forgotten,
  page_partial,
  page_outdated,
  remove_repeated,
  scrub_hasty,
  numbers_anew,
  meetings_forgotten,
  stale_epoch_served,
  joint_old_only,
  knew_not,
  copy_kept,
  former_forgotten,
  settled_early,
  acks_kept,
  vote_unsaved,
  newest_spoken,
  dropped_kept,
  waiting_acknowledged,
  own_clock_trusted,
  newcomers_down,
  lease_from_answer,
  old_beacon_answered,
  word_broken,
  word_early,
  word_kept,
  outsider_promoted,
  owners_replaced_early,
  tail_kept,
  backups_not_awaited,
  serves_at_once,
  lease_ignored,
  replies_forgotten,
  taken_in_early,
  deposed_forgotten,
  reign_kept,
  readers_forgotten,
  looks_ahead,
  past_not_stored,
  session_forgets,
  session_ignored,
  past_not_taken,
  remove_unseen,
  time_of_session_ignored,
  settled_by_two,
  crash_forgotten,
  listed_by_one,
  amendment_new,
  amends_replaced,
  horizon_hasty,
  clocks_not_compared,
  count,
};

/// In the order of the enumeration.
constexpr std::array<std::string_view, static_cast<size_t>(bug::count)> bug_names{
    "none",
    "ack-counted-twice",
    "ack-before-disk",
    "clock-skipped",
    "clock-ahead",
    "older-wins",
    "deadline-forgotten",
    "context-dropped",
    "replica-id-reused",
    "expired-revived",
    "repair-restamps",
    "read-short",
    "read-before-write",
    "answer-counted-twice",
    "page-replaces-itself",
    "context-of-maxima",
    "counter-reset",
    "replies-twice",
    "write-repeated",
    "refusal-written",
    "gives-ahead",
    "second-round-forgotten",
    "write-error-ignored",
    "stop-unsynced",
    "context-not-sent",
    "opens-early",
    "own-forgotten",
    "backup-trusted",
    "hint-dropped",
    "absent-forgotten",
    "page-partial",
    "page-outdated",
    "remove-repeated",
    "scrub-hasty",
    "numbers-anew",
    "meetings-forgotten",
    "stale-epoch-served",
    "joint-old-only",
    "knew-not",
    "copy-kept",
    "former-forgotten",
    "settled-early",
    "acks-kept",
    "vote-unsaved",
    "newest-spoken",
    "dropped-kept",
    "waiting-acknowledged",
    "own-clock-trusted",
    "newcomers-down",
    "lease-from-answer",
    "old-beacon-answered",
    "word-broken",
    "word-early",
    "word-kept",
    "outsider-promoted",
    "owners-replaced-early",
    "tail-kept",
    "backups-not-awaited",
    "serves-at-once",
    "lease-ignored",
    "replies-forgotten",
    "taken-in-early",
    "deposed-forgotten",
    "reign-kept",
    "readers-forgotten",
    "looks-ahead",
    "past-not-stored",
    "session-forgets",
    "session-ignored",
    "past-not-taken",
    "remove-unseen",
    "time-of-session-ignored",
    "settled-by-two",
    "crash-forgotten",
    "listed-by-one",
    "amendment-new",
    "amends-replaced",
    "horizon-hasty",
    "clocks-not-compared",
};

#ifdef CREMA_PLANTED_BUGS
constexpr bool bugs_available = true;
inline bug planted_bug = bug::none; // Process-wide; set before a simulation starts.
inline bool planted(bug which) { return planted_bug == which; }
/// @returns false if there is no such bug. Empty: none.
inline bool plant(std::string_view name) {
  planted_bug = bug::none;
  for (size_t i = 0; i < bug_names.size(); ++i)
    if (bug_names[i] == name)
      planted_bug = static_cast<bug>(i);
  return name.empty() || planted_bug != bug::none;
}
#else
constexpr bool bugs_available = false;
constexpr bool planted(bug) { return false; }
constexpr bool plant(std::string_view name) { return name.empty(); }
#endif

} // namespace crema::protocol
