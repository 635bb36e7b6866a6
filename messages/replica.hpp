// Coordinator <-> replica: put, apply and read travel in batches, one message per destination and flush. Between nodes
// the operations and answers of a batch are one string of bytes (replica_encoding.cpp): CAF would look at each of their
// fields on its own (docs/internals/formats.md).
#pragma once

#include "base/types.hpp"
#include "messages/versioned.hpp"

#include <caf/meta/load_callback.hpp>
#include <caf/sec.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace crema {

/// One operation on one key of one vnode. Fields that its kind does not name do not travel.
struct replica_op {
  enum class kind : uint8_t {
    put = 0,    ///< Give the write a dot, apply it, answer with the delta.
    apply = 1,  ///< Apply a delta that another owner named.
    get = 2,    ///< Answer with the object (expanded) and its digest.
    digest = 3, ///< Answer with the digest only.
    /// Answer with the outline of the object (protocol/data/outline.hpp). Since version 14; a get before.
    outline = 4,
    /// To the primary of a strong partition: run the commands in `data` (protocol/modes/strong/request.hpp). The dot
    /// names the request: it happens once, however often it is sent. Since version 15.
    run = 5,
    /// All owners have the writes in `data` (protocol/data/vnode_clocks.hpp). Not answered. Since version 15.
    everywhere = 6,
    /// To an owner in sync that may read for now: as `run`, but for commands that only look (protocol/modes/strong).
    /// All up to the entry that the dot names is committed. Refused as `behind`, if it cannot tell. Since version 15.
    follower_read = 7,
    /// As `put`, but `data` is the register that was read, whose value is to have another expiry. Answered with what
    /// the key holds by now, if that value has been replaced. Since version 16.
    amend = 8,
    /// Give no write of the key for `ttl_ms` (actors/replica/paused_keys.hpp). Not answered. Since version 17.
    pause = 9,
  };
  uint64_t request = 0; ///< The coordinator's; comes back in the answer.
  kind what = kind::get;
  bool remove = false; ///< put: a delete.
  /// get, digest, outline: of a session, in a bucket that has them. A replica that lacks a write in the context
  /// refuses as `behind`, unless `past` shows that its own version has replaced that write.
  bool has_context = false;
  /// put: give even if the clock is ahead. apply: its dot source did (protocol/modes/eventual/put_quorum.hpp).
  bool any_time = false;
  bool fallback = false; ///< The receiver is no owner and stands in for one: in a temporary vnode.
  /// get, outline: tell the clock as well. digest: tell it instead, if the object is not in memory
  /// (protocol/modes/eventual/clock_witnesses.hpp). Since version 18; older receivers do not hear of it.
  bool by_clock = false;
  bucket_id bucket = 0;
  partition_id partition = 0;
  std::string key;
  std::string data;    ///< put: the value. apply: the delta.
  std::string context; ///< An encoded clock, if has_context.
  uint64_t ttl_ms = 0; ///< put: what is left until expires_at, for receivers that speak version 13.
  replica_id dot_replica = 0;
  uint64_t dot_counter = 0;
  timestamp time = 0; ///< apply: of the delta. put: the write is to be later than this.
  /// put: milliseconds since 1970. 0: does not expire, or the sender speaks version 13 and knows ttl_ms only.
  uint64_t expires_at = 0;
  /// put: what its writer had seen (protocol/data/past.hpp), since version 15. Reads with a context: the key's excerpt
  /// of the session's past, since version 22.
  std::string past;
  node_id from{}; ///< Of the batch that it came in.
  /// put in a chain (actors/request/write_chain.hpp): its own name, and that of the put whose dot and past it depends
  /// on. Refused as `behind` unless that was the replica's last put with a name. 0: none. Both stay within the node.
  uint64_t link = 0, after = 0;
  /// run, if its reply is awaited (protocol/modes/strong/awaited_notes.hpp): the sender has the outcomes of its awaited
  /// requests to this partition that have lower numbers. Since version 25.
  uint64_t settled_below = 0;

  vnode_id vnode() const { return {bucket, partition}; }
  bool gives() const { return what == kind::put || what == kind::amend; }
  bool writes() const { return gives() || what == kind::apply || what == kind::run; }
};

/// What a replica says of one operation. Fields that its kind does not name do not travel.
struct replica_answer {
  enum class kind : uint8_t {
    given = 0, ///< put: here are the dot, its time and the delta. `durable` as the bucket demands?
    /// put (after given with durable = false) or apply: durable as the bucket demands. apply, lww: `time` is that of a
    /// register that the replica holds and that wins over the write; 0: there is none; time_unknown: it has not got
    /// all.
    written = 1,
    object = 2,
    digest = 3,
    refused = 4, ///< `status` says why; nothing was done.
    outline = 5,
    /// run, look: `data` is the reply to the commands. For the next `time` milliseconds since it asked, 0 for the most
    /// part, the asker's node may look at this partition itself; all up to the entry that the dot names is committed.
    ran = 6,
  };
  uint64_t request = 0;
  kind what = kind::refused;
  errc status = errc::ok; ///< refused.
  bool durable = false;   ///< given.
  replica_id dot_replica = 0;
  uint64_t dot_counter = 0;
  timestamp time = 0;  ///< given: of the delta. written: see there. refused: none would be given before it.
  uint64_t digest = 0; ///< object, outline, digest.
  /// object, outline, digest, by_clock: dot_clock::hash() of the vnode; then a digest has no `digest`. 0: not told.
  uint64_t clock = 0;
  /// object, outline, to a session: some owner may lack what was read. given, written: a session was told that since
  /// the last write, so the replica wants to hear soon what all owners have.
  bool fresh = false;
  bool not_run = false; ///< refused: this copy of a `run` has had no effect, and will have none. Since version 25.
  std::string data; ///< given: the delta. object, outline: encoded, expanded, or empty. refused: the reason in words.
};

/// @param version of the message that they are in.
std::string encode(const std::vector<replica_op>& ops, uint16_t version = message_version_newest);
std::string encode(const std::vector<replica_answer>& answers, uint16_t version = message_version_newest);
/// @returns false if the bytes are malformed; then `ops` is of no use. Work and memory are linear in the input.
bool decode(std::string_view bytes, std::vector<replica_op>& ops, uint16_t version = message_version_newest);
bool decode(std::string_view bytes, std::vector<replica_answer>& answers, uint16_t version = message_version_newest);

/// What inspect does for a batch: its fields, and `items` as one string.
template <class Inspector, class Batch, class Item, class... More>
typename Inspector::result_type inspect_batch(Inspector& f, const char* name, Batch& x, std::vector<Item>& items,
                                              More&... more) {
  if constexpr (Inspector::reads_state) {
    auto bytes = encode(items, x.version);
    return inspect_versioned(f, name, x.version, x.epoch, x.from, more..., bytes);
  } else {
    std::string bytes;
    auto unpack = [&]() -> caf::error {
      return decode(bytes, items, x.version) ? caf::error{} : caf::sec::invalid_argument;
    };
    return inspect_versioned(f, name, x.version, x.epoch, x.from, more..., bytes, caf::meta::load_callback(unpack));
  }
}

/// Coordinator -> replica. Answered by an answer_batch to the sender, or several.
struct replica_batch {
  uint16_t version = message_version_newest;
  uint64_t epoch = 0;
  node_id from{};
  /// The newest time of the receiver's clock that the sender had heard. The batch is not older than that; if that is
  /// long ago, its writes are refused (docs/internals/eventual.md, "Late messages").
  int64_t heard = 0;
  std::vector<replica_op> ops;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, replica_batch& x) {
    return inspect_batch(f, "crema::replica_batch", x, x.ops, x.heard);
  }
};

/// Replica -> coordinator.
struct answer_batch {
  uint16_t version = message_version_newest;
  uint64_t epoch = 0;
  node_id from{};
  std::vector<replica_answer> answers;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, answer_batch& x) {
    return inspect_batch(f, "crema::answer_batch", x, x.answers);
  }
};

} // namespace crema
