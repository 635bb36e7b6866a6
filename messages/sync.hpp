// Handoff <-> replica, handoff <-> handoff: sync (docs/internals/eventual.md, "Sync"). Control traffic: one request,
// one response.
#pragma once

#include "messages/replica.hpp"

#include <map>

namespace crema {

/// The first fields of every control request. An answer without them starts with the version of its request. The
/// elements of lists carry no version, so their layout must never change. Each request has its own type, and so its own
/// handler.
template <class Derived>
struct vnode_request {
  uint16_t version = message_version_newest;
  uint64_t epoch = 0;
  bucket_id bucket = 0;
  partition_id partition = 0;

  vnode_id vnode() const { return {bucket, partition}; }
  Derived& about(uint64_t its_epoch, vnode_id id) {
    epoch = its_epoch;
    bucket = id.bucket;
    partition = id.partition;
    return static_cast<Derived&>(*this);
  }
};

/// Asks for the clock of a vnode. -> clock_reply.
struct clock_request : vnode_request<clock_request> {
  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, clock_request& x) {
    return inspect_versioned(f, "crema::clock_request", x.version, x.epoch, x.bucket, x.partition);
  }
};

struct clock_reply {
  uint16_t version = message_version_newest;
  std::string clock; ///< Encoded dot_clock.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, clock_reply& x) {
    return inspect_versioned(f, "crema::clock_reply", x.version, x.clock);
  }
};

/// Catch-up: asks for the writes that a replica with `clock` lacks, of `key` or, if that is empty, of any key.
/// -> page_message. Refused as `behind` if the clock lacks a dot that was trimmed from the log.
struct page_request : vnode_request<page_request> {
  std::string key;
  std::string clock;
  uint32_t bytes_max = 0; ///< Approximate, because a key is never split.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, page_request& x) {
    return inspect_versioned(f, "crema::page_request", x.version, x.epoch, x.bucket, x.partition, x.key, x.clock,
                             x.bytes_max);
  }
};

/// One key: its state, expanded, and those of its dots that the requester lacks.
struct key_state {
  std::string key;
  std::string object;
  std::vector<uint64_t> dots; ///< replica id, counter, replica id, counter, ...

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, key_state& x) {
    return f(caf::meta::type_name("crema::key_state"), x.key, x.object, x.dots);
  }
};

/// A page of a catch-up. The handoff actor passes it on to the replica that lacks these keys. -> page_applied.
struct page_message : vnode_request<page_message> {
  int64_t heard = 0; ///< As in replica_batch. Set when the page is passed on.
  std::vector<key_state> keys;

  size_t bytes() const {
    size_t sum = 0;
    for (const auto& k : keys)
      sum += k.key.size() + k.object.size() + 8 * k.dots.size();
    return sum;
  }
  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, page_message& x) {
    return inspect_versioned(f, "crema::page_message", x.version, x.epoch, x.bucket, x.partition, x.heard, x.keys);
  }
};

struct page_applied {
  uint16_t version = message_version_newest;
  uint64_t dots_new = 0;
  std::string clock; ///< The vnode's clock after the page.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, page_applied& x) {
    return inspect_versioned(f, "crema::page_applied", x.version, x.dots_new, x.clock);
  }
};

/// Refill: asks for the next page of a copy of the vnode. All pages must have the same `source`. -> fill_page.
///   begin   no data; the answer has the source's clock, from which `rest` continues
///   data    all objects, as stored, in key order
///   log     the log entries of the dots that are in `clock` and not in `trimmed`
///   rest    what has changed since `clock`; the answer that has all of it (`done`) makes the copy complete
enum class fill_stage : uint8_t { begin = 0, data = 1, log = 2, rest = 3 };
struct fill_request : vnode_request<fill_request> {
  fill_stage stage = fill_stage::begin;
  uint64_t source = 0;          ///< The fill_page::source of the first page; 0 in begin.
  std::string after_key;        ///< data
  replica_id after_replica = 0; ///< log
  uint64_t after_counter = 0;   ///< log
  std::string clock;            ///< log, rest
  std::string trimmed;          ///< log
  uint32_t bytes_max = 0;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, fill_request& x) {
    return inspect_versioned(f, "crema::fill_request", x.version, x.epoch, x.bucket, x.partition, x.stage, x.source,
                             x.after_key, x.after_replica, x.after_counter, x.clock, x.trimmed, x.bytes_max);
  }
};

/// A key as it is stored. `present` is false if it has been erased.
struct stored_key {
  std::string key;
  std::string object;
  bool present = true;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, stored_key& x) {
    return f(caf::meta::type_name("crema::stored_key"), x.key, x.object, x.present);
  }
};
struct logged_dot {
  replica_id replica = 0;
  uint64_t counter = 0;
  std::string key;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, logged_dot& x) {
    return f(caf::meta::type_name("crema::logged_dot"), x.replica, x.counter, x.key);
  }
};
struct fill_page : vnode_request<fill_page> {
  fill_stage stage = fill_stage::begin;
  uint64_t source = 0; ///< Changes when the source gets a new replica id, is refilled or is repaired.
  std::vector<stored_key> keys;
  std::vector<logged_dot> dots;
  std::string clock;    ///< begin: the source's clock. rest: the copy's clock after this page.
  std::string trimmed;  ///< begin, rest.
  timestamp latest = 0; ///< rest: the source's newest timestamp. The copy must assign only later ones.
  bool done = false;    ///< The stage ends with this page.
  std::string lost;     ///< begin, rest: the lost key_ranges and the remnants. Empty: the source is whole.

  size_t bytes() const {
    size_t sum = 0;
    for (const auto& k : keys)
      sum += k.key.size() + k.object.size();
    for (const auto& d : dots)
      sum += 16 + d.key.size();
    return sum;
  }
  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, fill_page& x) {
    return inspect_versioned(f, "crema::fill_page", x.version, x.epoch, x.bucket, x.partition, x.stage, x.source,
                             x.keys, x.dots, x.clock, x.trimmed, x.latest, x.done,
                             since(first_with_damaged_vnodes, x.version, x.lost));
  }
};

/// A protocol::vnode_note on the wire.
struct vnode_state_note {
  bucket_id bucket = 0;
  partition_id partition = 0;
  uint8_t role = 0;  ///< protocol::vnode_role; none: it is gone.
  uint8_t state = 0; ///< protocol::vnode_state.
  std::string clock;
  bool bootstrapped_with_you = false;
  bool copying = false;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, vnode_state_note& x) {
    return f(caf::meta::type_name("crema::vnode_state_note"), x.bucket, x.partition, x.role, x.state, x.clock,
             x.bootstrapped_with_you, x.copying);
  }
};
/// Handoff -> peer's handoff: the changed vnodes that concern both nodes. Sent every sync interval, even without any.
struct sync_state {
  uint16_t version = message_version_newest;
  uint64_t epoch = 0;
  node_id from{};
  uint64_t incarnation = 0;
  uint64_t sequence = 0; ///< Counts from 1 per receiver and incarnation. A gap is answered with sync_resend.
  bool full = false;     ///< Starts a full state, which replaces all earlier notes.
  std::vector<vnode_state_note> notes;
  /// In the last message of a round: `from` assigns only timestamps above `latest` from now on; and its wall clock.
  timestamp latest = 0;
  uint64_t wall_ms = 0;
  uint64_t asks = 0;    ///< A growing number, which the receiver echoes in `answers`.
  uint64_t answers = 0; ///< The notes were collected after this `asks` had arrived. 0: none has yet.
  /// The share of the maximum background rate that the clients of `from` tolerate (sync_budget::share).
  uint32_t bearable = 0;
  bool moves = false; ///< `from` moves data in the background.
  bool waits = false; ///< `from` has a stuck page or held writes, so it may still apply old writes.
  /// The sender's protocol::known_directories. `directory` is 0 if they have not changed.
  uint64_t directory = 0;
  std::map<node_id, uint64_t> directories_met;
  // protocol::settled_writes, with the last message of a round.
  timestamp settled = 0, restored_newest = 0, restored_when = 0;
  std::string absences; ///< A protocol::absence_note, with the last message of a round.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, sync_state& x) {
    return inspect_versioned(
        f, "crema::sync_state", x.version, x.epoch, x.from, x.incarnation, x.sequence, x.full, x.notes, x.latest,
        x.wall_ms, x.asks, x.answers, x.bearable, x.moves, x.waits, x.directory, x.directories_met,
        since(first_with_modes, x.version, x.settled), since(first_with_modes, x.version, x.restored_newest),
        since(first_with_modes, x.version, x.restored_when), since(first_with_sites, x.version, x.absences));
  }
};

/// Handoff -> peer's handoff: asks for a full sync_state.
struct sync_resend {
  uint16_t version = message_version_newest;
  node_id from{};

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, sync_resend& x) {
    return inspect_versioned(f, "crema::sync_resend", x.version, x.from);
  }
};

/// Handoff -> peer's handoff: asks for a round now, because a vnode cannot become complete without it.
struct sync_hurry {
  uint16_t version = message_version_newest;
  node_id from{};

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, sync_hurry& x) {
    return inspect_versioned(f, "crema::sync_hurry", x.version, x.from);
  }
};

/// Scrub (docs/internals/eventual.md, "Scrub"): asks for the hash of the keys with `after` < key <= `until`.
/// -> scrub_found.
struct scrub_request : vnode_request<scrub_request> {
  std::string after; ///< Empty: from the beginning.
  std::string until; ///< Empty: to the end.
  bool list = false; ///< Name the keys, not only their hash.
  uint32_t keys_max = 0;
  uint32_t bytes_max = 0;
  uint64_t expires_ms = 0;   ///< Values that expire at or before this count as deleted.
  uint64_t seed = 0;         ///< Not 0: the answer has only `until`, which is a random key or empty.
  bool heads_only = false;   ///< For a listing: the hash of a large convergent key comes from its head.
  std::string past{};        ///< For a listing: the excerpt of a session's past, if it has summaries.
  bool fallback = false;     ///< For a listing: the receiver stands in for an owner, and lists its temporary vnode.
  bool omits_hidden = false; ///< For a listing: deleted and expired keys are only summed up in the answer.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, scrub_request& x) {
    return inspect_versioned(
        f, "crema::scrub_request", x.version, x.epoch, x.bucket, x.partition, x.after, x.until, x.list, x.keys_max,
        x.bytes_max, x.expires_ms, since(first_with_listed_ranges, x.version, x.seed),
        since(first_with_periods, x.version, x.heads_only), since(first_with_sites, x.version, x.past),
        since(first_with_sloppy_listings, x.version, x.fallback),
        since(first_with_sloppy_listings, x.version, x.omits_hidden));
  }
};

/// protocol::content_hashes of a key.
struct listed_key {
  std::string key;
  uint64_t visible = 0;
  uint64_t held = 0;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, listed_key& x) {
    return f(caf::meta::type_name("crema::listed_key"), x.key, x.visible, x.held);
  }
};
struct scrub_found {
  uint16_t version = message_version_newest;
  bool end = false;   ///< The whole range was read.
  std::string until;  ///< Otherwise the last key that was read.
  uint64_t keys = 0;  ///< The number of keys read.
  uint64_t bytes = 0; ///< Their size, with their objects.
  uint64_t hash = 0;  ///< protocol::range_hash
  std::vector<listed_key> listed;
  std::string clock;           ///< With a list: the vnode's clock when the keys were read.
  bool has_summarized = false; ///< The vnode also has the writes behind the summaries of the request.
  uint64_t hidden_hash = 0;    ///< A hash of the deleted and expired keys that were omitted. 0: none was.
  // In a causal bucket, what a session would learn by reading these keys.
  timestamp hidden_latest = 0;
  std::string hidden_past{};

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, scrub_found& x) {
    return inspect_versioned(f, "crema::scrub_found", x.version, x.end, x.until, x.keys, x.bytes, x.hash, x.listed,
                             x.clock, since(first_with_sites, x.version, x.has_summarized),
                             since(first_with_sloppy_listings, x.version, x.hidden_hash),
                             since(first_with_sloppy_listings, x.version, x.hidden_latest),
                             since(first_with_sloppy_listings, x.version, x.hidden_past));
  }
};

/// Asks for the objects of these keys. -> scrub_states, with as many as fit and at least one.
struct scrub_read : vnode_request<scrub_read> {
  std::vector<std::string> keys;
  uint32_t bytes_max = 0;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, scrub_read& x) {
    return inspect_versioned(f, "crema::scrub_read", x.version, x.epoch, x.bucket, x.partition, x.keys, x.bytes_max);
  }
};
struct scrub_states {
  uint16_t version = message_version_newest;
  std::vector<std::string> objects; ///< As stored, for a prefix of the keys. Empty: the key is absent.
  std::string clock;                ///< The vnode's clock when they were read.

  size_t bytes() const {
    size_t sum = 0;
    for (const auto& x : objects)
      sum += x.size();
    return sum;
  }
  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, scrub_states& x) {
    return inspect_versioned(f, "crema::scrub_states", x.version, x.objects, x.clock);
  }
};

/// The correct object for a key that a scrub has found wrong.
struct key_repair {
  std::string key;
  uint64_t held = 0;  ///< The content_hashes::held of the wrong object.
  std::string object; ///< Empty: the key is to be erased.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, key_repair& x) {
    return f(caf::meta::type_name("crema::key_repair"), x.key, x.held, x.object);
  }
};
/// Replaces the wrong objects, except those that have changed since the scrub read them. -> keys_repaired.
struct key_repairs : vnode_request<key_repairs> {
  std::string clock;            ///< The receiver's clock at the first reading. A key with a later write is refused.
  std::vector<key_repair> keys; ///< In key order.

  size_t bytes() const {
    size_t sum = 0;
    for (const auto& k : keys)
      sum += k.key.size() + k.object.size();
    return sum;
  }
  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, key_repairs& x) {
    return inspect_versioned(f, "crema::key_repairs", x.version, x.epoch, x.bucket, x.partition, x.clock, x.keys);
  }
};
struct keys_repaired {
  uint16_t version = message_version_newest;
  uint64_t repaired = 0;
  std::vector<uint32_t> refused; ///< The indices of the keys that have, or may have, changed meanwhile.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, keys_repaired& x) {
    return inspect_versioned(f, "crema::keys_repaired", x.version, x.repaired, x.refused);
  }
};

/// Handoff <-> replica: a piece of a large request or reply (actors/handoff/replica_asker.hpp). Since version 32.
/// With `bytes`, it continues a request of `size` bytes. Without, it asks for up to `size` bytes of a reply.
struct message_piece {
  uint16_t version = message_version_newest;
  uint64_t transfer = 0; ///< Chosen by the replica. 0 in the first piece of a request.
  uint64_t offset = 0, size = 0;
  std::string bytes{};

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, message_piece& x) {
    return inspect_versioned(f, "crema::message_piece", x.version, x.transfer, x.offset, x.size, x.bytes);
  }
};

/// Asks for the number of live keys in these vnodes. -> count_reply.
struct count_request {
  uint16_t version = message_version_newest;
  uint64_t epoch = 0;
  bucket_id bucket = 0;
  std::vector<partition_id> partitions;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, count_request& x) {
    return inspect_versioned(f, "crema::count_request", x.version, x.epoch, x.bucket, x.partitions);
  }
};

/// Coordinator -> replica, for the change feed (protocol/changes/feed_page.hpp). Since first_with_changes.
struct feed_request {
  uint16_t version = message_version_newest;
  uint64_t epoch = 0;
  bucket_id bucket = 0;
  std::vector<partition_id> partitions;
  std::vector<uint64_t> hashes{}; ///< Asks for marks: the hash of the clock that the cursor has of each partition.
  std::string query{};            ///< Not empty: asks for a page of the one leaderless partition instead.

  vnode_id vnode() const { return {bucket, partitions.empty() ? partition_id{0} : partitions.front()}; }

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, feed_request& x) {
    return inspect_versioned(f, "crema::feed_request", x.version, x.epoch, x.bucket, x.partitions, x.hashes, x.query);
  }
};

struct feed_reply {
  uint16_t version = message_version_newest;
  std::string bytes; ///< The encoded marks or page.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, feed_reply& x) {
    return inspect_versioned(f, "crema::feed_reply", x.version, x.bytes);
  }
};

/// Coordinator -> replica, for operators. It changes nothing. Since first_with_inspections.
struct inspect_request {
  uint16_t version = message_version_newest;
  uint64_t epoch = 0;
  bucket_id bucket = 0;
  partition_id partition = 0;
  std::string key;
  bool finds_largest = false; ///< Asks for the largest of the next keys after `key`, instead of that key.

  vnode_id vnode() const { return {bucket, partition}; }

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, inspect_request& x) {
    return inspect_versioned(f, "crema::inspect_request", x.version, x.epoch, x.bucket, x.partition, x.key,
                             x.finds_largest);
  }
};

struct inspect_reply {
  uint16_t version = message_version_newest;
  std::string json{}; ///< Empty: the member has no such vnode. Otherwise as in actors/replica/inspection.hpp.
  // About one key of a leaderless bucket.
  replica_id replica = 0;
  std::string clock{}, writes{}; ///< The encoded dots of the vnode, and of the key.
  // About the largest keys.
  std::vector<std::string> keys{};
  std::string after{}; ///< The last key that was examined. Empty: the partition has no more.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, inspect_reply& x) {
    return inspect_versioned(f, "crema::inspect_reply", x.version, x.json, x.replica, x.clock, x.writes, x.keys,
                             x.after);
  }
};

struct count_reply {
  uint16_t version = message_version_newest;
  uint64_t keys = 0;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, count_reply& x) {
    return inspect_versioned(f, "crema::count_reply", x.version, x.keys);
  }
};

} // namespace crema
