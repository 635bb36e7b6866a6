// The messages between the replicas of a partition.
//
//   primary  lead ──▶     ──▶ entries ──▶     ──▶ states ──▶
//   backup        place ──▶          taken ──▶         taken ──▶
//
//   primary  compare ──▶           [──▶ damaged ──▶]
//   backup           compared ──▶               lost ──▶
//
//   unsure primary  ask ──▶
//   other owner            told ──▶
//
//   damaged primary  fetch ──▶
//   other owner               fetched ──▶
//
// A primary asks each backup where its log departs from its own. It sends the keys that differ, and from then on each
// new entry.
//
// Scrubs and audits (../checks) share `compare` and `compared`. `round` identifies the check, and the fields that are
// set tell the forms apart. The forms of an audit exist since message version 31.
//
//   check  kind      fields            meaning
//   scrub  compare   until, range      Asks for the digest of the range, as of the entry `until`.
//          compared  at, digest        The digest of the range.
//          compared  none              The backup cannot answer for that entry.
//   audit  compare   until             Asks for a recount of all records, as of the entry `until`.
//          compared  at                The recount is still running.
//          compared  at, keys, digest  keys[0] holds the counts (attach_counts), and the digest covers all records.
//          compared  keys              One empty key: the backup is not whole, or its log ends at another entry.
//          compared  none              The backup runs an older release, which has no audits.
//          compare   keys              One empty key: a damaged primary endorses this backup. No answer follows.
#pragma once

#include "base/key_ranges.hpp"
#include "base/types.hpp"
#include "protocol/modes/strong/log/log_runs.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol::strong {

/// The record of a key or page as it is stored, or nothing. Only a log_entry may have a patch in its place.
struct key_state {
  std::string key;
  std::string object;
  friend bool operator==(const key_state& a, const key_state& b) { return a.key == b.key && a.object == b.object; }
};

/// Names a request, however often it is sent.
struct request_id {
  uint64_t client = 0, number = 0;

  friend bool operator<(request_id a, request_id b) {
    return std::pair{a.client, a.number} < std::pair{b.client, b.number};
  }
  friend bool operator==(request_id a, request_id b) { return a.client == b.client && a.number == b.number; }
};

/// The reply to a request that has changed something. A retry after a failover gets the same reply.
struct given_reply {
  uint64_t client = 0, number = 0; ///< Name the request.
  std::string reply;
  friend bool operator==(const given_reply& a, const given_reply& b) {
    return a.client == b.client && a.number == b.number && a.reply == b.reply;
  }
};

/// The stored form of a log entry: the keys that it changed, and the replies.
struct log_record {
  std::vector<std::string> keys;
  std::vector<given_reply> replies;
};
std::string encode_record(const log_record& x);
std::optional<log_record> decode_log_record(std::string_view bytes);

/// Changes that take effect together.
struct log_entry {
  position at;
  std::vector<key_state> states;
  std::vector<given_reply> replies;
};

/// Encodes the entry as a log_record.
std::string encode_record(const log_entry& x);

/// A part of a whole copy: all keys after `after` up to `to`.
struct key_range {
  std::string after, to;
  bool last = false;
  friend bool operator==(const key_range& a, const key_range& b) {
    return a.after == b.after && a.to == b.to && a.last == b.last;
  }
};

struct log_message {
  enum class kind : uint8_t {
    lead = 0,     ///< The primary describes its log: `runs`, trimmed up to `at`.
    place = 1,    ///< The logs agree up to `at`; the backup changed `keys` later. No `at`: it needs a full copy.
    entries = 2,  ///< The entries after `after`. The log is not needed up to `until`, nor its replies up to `at`.
    states = 3,   ///< The records of keys, as of `until`. Without `range`, the log is not needed up to `at`.
    taken = 4,    ///< The backup has stored the log up to `at`.
    lost = 5,     ///< The last message does not continue the backup's copy.
    compare = 6,  ///< The question of a scrub or an audit; see the table above.
    compared = 7, ///< The answer to `compare`.
    damaged = 8,  ///< An audit has found the backup damaged, so it must take a full copy.
    ask = 9,      ///< Asks where the receiver's log ends. `round` is partition_roles::since.
    told = 10,    ///< The log ends at `at`, if there is a copy. With `range`: that copy is not whole.
    uses = 11,    ///< From any owner to the others: see shared_uses.hpp.
    /// Between the primaries of two partitions: see transaction_message.hpp. Since first_with_transactions.
    transaction = 12,
    /// Between the primaries of a sharding job: see sharding/copy_batch.hpp. Since first_with_sharding_jobs.
    copy_batch = 13,
    copy_answer = 14,
    fetch = 15,   ///< Asks for the records in `lost`, for a log with these `runs`. Since first_with_damaged_vnodes.
    fetched = 16, ///< The `states` are all records in `lost`, as of the entry `at`. A whole log ends at `until`.
    pool = 17,    ///< Asks for whatever the receiver stores in `lost`, also in doubt.
    pooled = 18,  ///< The `states` are those records in `lost`.
  };
  struct logged {
    position at;
    std::string record; ///< Encoded.
    friend bool operator==(const logged& a, const logged& b) { return a.at == b.at && a.record == b.record; }
  };

  vnode_id vnode;
  kind what = kind::lead;
  uint64_t round = 0; ///< Grows with each `lead`. The messages that follow repeat it.
  std::optional<position> at;
  log_runs runs;                  ///< lead, and the first page of a full copy.
  std::vector<std::string> keys;  ///< place. states: the primary's counts. Audits: see above.
  position after, until;          ///< entries, states.
  std::vector<log_entry> entries; ///< entries.
  std::vector<logged> records;    ///< states: the entries after `after`.
  std::vector<key_state> states;
  /// states: the keys in this page of a full copy. place: the progress of an interrupted copy. compare: see above.
  std::optional<key_range> range;
  uint64_t digest = 0;
  /// place: the backup checks the order of numbered pages, and takes log pages during a full copy. Older releases
  /// neither set nor read this flag. lead: the primary sends lost records (since first_with_damaged_vnodes).
  bool takes_numbered_pages = false;
  /// states: the number of the page in its round, from 1. taken: the last page that was applied. 0: pages have no
  /// numbers.
  uint64_t page = 0;
  /// place: the records that the backup has lost. states: the ranges of them that this page fills. See
  /// lost_records.hpp.
  key_ranges lost{};
};

/// True for a message between the primaries of two partitions. Any node passes it on.
inline bool is_between_primaries(const log_message& m) {
  return m.what >= log_message::kind::transaction && m.what <= log_message::kind::copy_answer;
}

/// Encodes a batch that holds only this message, addressed to `vnode`.
std::string encode_as_batch(vnode_id vnode, const log_message& m);
/// Reads the next message of a batch, reusing the memory of `m`. @returns false if it is malformed.
bool read_message(byte_reader& in, log_message& m);

} // namespace crema::protocol::strong
