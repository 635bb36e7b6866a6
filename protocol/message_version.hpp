// The versions of what nodes say to each other. A node speaks a range of them; on each link both speak the newest that
// both know, so that a cluster can be upgraded node by node (docs/internals/formats.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace crema {

/// Of every message from node to node the first field. On the wire.
///   12  the range of versions in `hello`; every answer begins with a version
///   13  heartbeat::release
///   14  wherever a field says so (`since(14, ...)`)
///   15  strong buckets: lease_note, log_batch, replica_op::run, and rings that name primaries; causal ones: pasts and
///       sync_state::settled
///   16  replica_op::amend, and registers that are amendments
///   17  replica_op::pause, and log_batch in pieces
///   18  replica_op::by_clock
///   19  replica_answer::fresh in answers to writes
///   20  lane_note
///   21  rings with min_in_sync; a backup refuses a log with a gap
///   22  replica_op::past in reads; buckets with a copy on every node of a group; sync times in lease requests; relayed
///   messages
///   23  collections and their pages, blocking commands, rings with settings, client notes, and the Sentinel master
///   24  lease_note::lease_ms
///   25  a node's condition, disk level and awaited replies in heartbeats; replica_answer::not_run; errc::no_space
///   26  replica_op::probe, replica_answer::progress, and errc::busy for a `run`
///   27  the setting cluster-enabled, CLIENT PAUSE, and the right of scripts to call INFO
///   28  one proposer of roles, subscribed channels, windows of copies, ranges in listings, counts and flushes in the
///       log, and the sizes of partitions
///   29  eviction, hash fields that expire, and the other commands and options from after Redis 7.0
///   30  convergent types, transactions across partitions, and scripts that are sent as their digest
///   31  slow and damaged nodes, the counts of a strong partition in its copies and scrubs, victims that are ranked
///       across partitions, disabled commands, events, and the expiry periods and large keys of convergent types
///   32  vacating by partition, damage that is confined to vnodes, roll calls, large messages in pieces, range
///       reads, the amendments of siblings, contexts that are marked with their key, the change feed, and inspections
constexpr uint16_t message_version_oldest = 12;
constexpr uint16_t message_version_newest = 32;
/// A node that speaks an older one refuses writes with times that are far ahead of its own.
constexpr uint16_t first_with_any_times = 14;
/// A node that speaks an older one cannot be in a cluster with other than eventual buckets.
constexpr uint16_t first_with_modes = 15;
/// Who speaks an older one cannot read what EXPIRE writes in an eventual bucket.
constexpr uint16_t first_with_amendments = 16;
constexpr uint16_t first_with_pauses = 17, first_with_pieces = 17;
constexpr uint16_t first_with_witnesses = 18;
constexpr uint16_t first_with_fresh_writes = 19;
constexpr uint16_t first_with_lane_links = 20;
constexpr uint16_t first_with_transports = 22;
constexpr uint16_t first_with_min_in_sync = 21, first_without_log_gaps = 21;
constexpr uint16_t first_with_excerpts = 22, first_with_whole_groups = 22, first_with_sync_times = 22,
                   first_with_relays = 22, first_with_shared_candidates = 22, first_with_shared_scripts = 22,
                   first_with_page_sizes = 22;
constexpr uint16_t first_with_collections = 23, first_with_client_notes = 23;
constexpr uint16_t first_with_lease_lengths = 24;
constexpr uint16_t first_with_conditions = 25, first_with_disk_levels = 25, first_with_awaited_replies = 25;
constexpr uint16_t first_with_progress = 26, first_with_piece_receipts = 26;
constexpr uint16_t first_with_single_server = 27, first_with_client_pauses = 27, first_with_script_info = 27;
constexpr uint16_t first_with_one_proposer = 28, first_with_subscriptions = 28, first_with_copy_windows = 28,
                   first_with_listed_ranges = 28, first_with_counts = 28, first_with_sizes = 28;
constexpr uint16_t first_with_eviction = 29, first_with_field_deadlines = 29, first_with_redis_7_4 = 29;
constexpr uint16_t first_with_convergent_types = 30, first_with_transactions = 30, first_with_script_digests = 30;
constexpr uint16_t first_with_ring_patches = 30;
constexpr uint16_t first_with_disabled_commands = 31, first_with_events = 31, first_with_periods = 31;
constexpr uint16_t first_with_sites = 31, first_with_sharding_jobs = 31;
constexpr uint16_t first_with_lock_modes = 31, first_with_read_rounds = 31, first_with_cluster_clients = 31;
constexpr uint16_t first_with_slow_nodes = 31, first_with_damage_reports = 31, first_with_victim_offers = 31;
constexpr uint16_t first_with_partial_vacating = 32, first_with_damaged_vnodes = 32;
constexpr uint16_t first_with_message_pieces = 32, first_with_sibling_bounds = 32;
constexpr uint16_t first_with_owner_quorums = 32, first_with_context_marks = 32;
/// The delta of a causal increment has the dependencies of the earlier increments that its total includes.
constexpr uint16_t first_with_counted_pasts = 32;
constexpr uint16_t first_with_score_bounds = 32;
constexpr uint16_t first_with_mixed_queries = 32, first_with_hot_scripts = 32;
constexpr uint16_t first_with_confirmed_copies = 32, first_with_roll_calls = 32;
constexpr uint16_t first_with_sloppy_listings = 32;
constexpr uint16_t first_with_sibling_amendments = 32, first_with_amending_tombstones = 32;
constexpr uint16_t first_with_ranges = 32, first_with_changes = 32, first_with_inspections = 32;
constexpr uint16_t first_with_lag_notes = 32, first_with_repeated_scripts = 32;

struct spoken_versions {
  uint16_t oldest = message_version_oldest;
  uint16_t newest = message_version_newest;

  bool include(uint16_t version) const { return oldest <= version && version <= newest; }
};

/// What the two speak with each other; nothing: they cannot.
constexpr std::optional<uint16_t> common_version(const spoken_versions& a, const spoken_versions& b) {
  auto newest = std::min(a.newest, b.newest);
  return newest >= std::max(a.oldest, b.oldest) ? std::optional{newest} : std::nullopt;
}

} // namespace crema
