// Coordinator <-> replica: put, apply and read travel in batches, one message per destination and flush. Between nodes
// the operations and answers of a batch are one string of bytes (replica_encoding.cpp): CAF would look at each of their
// fields on its own (docs/internals/formats.md).
#pragma once

#include "base/types.hpp"
#include "messages/versioned.hpp"
#include "protocol/modes/strong/log/log_message.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace crema {

/// One operation on one key of one vnode. Only the fields that its kind uses travel.
struct replica_op {
  enum class kind : uint8_t {
    put = 0,    ///< Assign a dot to the write, apply it, and answer with the delta.
    apply = 1,  ///< Apply a delta whose dot another owner has assigned.
    get = 2,    ///< Answer with the expanded object and its digest.
    digest = 3, ///< Answer with the digest only.
    /// Answer with the outline of the object (protocol/data/outline.hpp). Sent as a get before version 14.
    outline = 4,
    /// To the primary of a strong partition: run the commands in `data` (protocol/modes/strong/request.hpp). The
    /// request takes effect once, however often it is sent. Since version 15.
    run = 5,
    /// All owners have the writes in `data` (protocol/data/vnode_clocks.hpp). Not answered. Since version 15.
    /// With a context, since version 31: all but that node_set had them before their clocks reached `time`.
    everywhere = 6,
    /// To a backup that has a read permit: as `run`, for read-only commands. Refused as `behind` if only the primary
    /// can answer. Since version 15.
    follower_read = 7,
    /// As `put`, but `data` is the register that was read, whose value is to have another expiry. If that value has
    /// been replaced, the answer is what the key holds now, and it is empty if the value is gone. Since version 16.
    /// Since version 32, `data` can be siblings, and `remove` asks for a tombstone in place of the register.
    amend = 8,
    /// Start no write of the key for `ttl_ms` (actors/replica/paused_keys.hpp). Not answered. Since version 17.
    pause = 9,
    /// To a primary that has reported `progress`: the coordinator still waits for this `run`. Answered with `progress`
    /// while the primary has the request. Since version 26.
    probe = 10,
    piece = 11, ///< `data` is a piece of a large batch, or a receipt (actors/link/batch_pieces.hpp). Since version 28.
    /// `data` has reads of several strong partitions in the lane of `partition`
    /// (protocol/modes/strong/reads/round_part.hpp). Answered with `ran`. Since version 31.
    round_read = 12,
    /// Answer with a page of the keys that begin with `key`, or its digest. `data` is a protocol::range_query. The
    /// fields of a session are those of a get. Since version 32.
    range = 13,
  };
  uint64_t request = 0; ///< Chosen by the coordinator, and returned in the answer.
  kind what = kind::get;
  bool remove = false; ///< put: the write is a delete.
  /// get, digest, outline: the read belongs to a causal session. A replica that lacks a write in the context refuses
  /// as `behind`, unless `past` shows that its own version has replaced that write.
  bool has_context = false;
  /// put: accept the write even if the clock is ahead. apply: the dot source did so (eventual/put_quorum.hpp).
  bool any_time = false;
  bool fallback = false; ///< The receiver stands in for an owner, and keeps the write in a temporary vnode.
  /// get, outline: also report the vnode's clock. digest: report it instead, if the object is not in memory
  /// (protocol/modes/eventual/clock_witnesses.hpp). Since version 18.
  bool by_clock = false;
  bool takes_pieces = false; ///< run: no relay is in between, so a large answer may come in pieces. Since version 28.
  /// apply: the quorum can do without this owner so far, so even a vnode that is being filled refuses a delta whose
  /// causes it lacks. Since version 31.
  bool only_in_order = false;
  /// apply: the coordinator's zone makes the quorum, so the receiver may refuse the delta as `busy` and apply it later
  /// (protocol/sync/hold_back/hold_back.hpp). Since version 31.
  bool may_be_held = false;
  bool ignores_limit = false; ///< put with a context: a restore may exceed the limits on siblings. Since version 32.
  bucket_id bucket = 0;
  partition_id partition = 0;
  std::string key;
  /// put: the value, or the intent in a crdt bucket. apply: the delta. get: the wanted part of a convergent object,
  /// since version 30.
  std::string data;
  std::string context; ///< An encoded clock, if has_context.
  uint64_t ttl_ms = 0; ///< put: what is left until expires_at, for receivers that speak version 13.
  replica_id dot_replica = 0;
  uint64_t dot_counter = 0;
  timestamp time = 0; ///< apply: of the delta. put: the write is to be later than this.
  /// put: milliseconds since 1970. 0: does not expire, or the sender speaks version 13 and knows ttl_ms only.
  uint64_t expires_at = 0;
  /// put: the causal past of its writer (protocol/data/past.hpp), since version 15. Reads with a context: the key's
  /// excerpt of the session's past, since version 22.
  std::string past;
  node_id from{}; ///< The sender of its batch.
  /// put in a chain (actors/coordinator/write_chain.hpp): its own name, and that of the put whose dot and past it
  /// depends on. Refused as `behind` unless that was the replica's last put with a name. 0: none. Both stay within the
  /// node.
  uint64_t link = 0, after = 0;
  /// run, if its reply is awaited (protocol/modes/strong/blocking/awaited_notes.hpp): the sender has the outcomes of
  /// its awaited requests to this partition that have lower numbers. Since version 25.
  uint64_t settled_below = 0;
  /// put, amend, and reads with a context: session_marks::sole_source, for a replica that recovers from a crash of its
  /// machine. `time` of such a read is the session's newest timestamp. Since version 31.
  replica_id sole_source = 0;

  vnode_id vnode() const { return {bucket, partition}; }
  bool gives() const { return what == kind::put || what == kind::amend; }
  bool writes() const { return gives() || what == kind::apply || what == kind::run; }

  // Operations on strong partitions keep other things in the dot and the time, and use only these accessors for them.
  protocol::strong::request_id request_id() const { return {dot_replica, dot_counter}; }
  /// How often the request was sent before.
  uint64_t copy_number() const { return time; }
  void set_request(protocol::strong::request_id id, uint64_t copy) {
    std::tie(dot_replica, dot_counter, time) = std::tie(id.client, id.number, copy);
  }
  /// probe: the time of the sender's own clock, which the answer repeats.
  std::chrono::nanoseconds probed_at() const { return std::chrono::nanoseconds{time}; }
  void set_probe(protocol::strong::request_id id, std::chrono::nanoseconds at) {
    set_request(id, static_cast<uint64_t>(at.count()));
  }
  /// follower_read: the last entry that is known to be committed.
  protocol::strong::position committed() const { return {dot_replica, dot_counter}; }
  void set_committed(protocol::strong::position x) { std::tie(dot_replica, dot_counter) = std::tie(x.term, x.index); }
};

/// A replica's answer to one operation. Only the fields that its kind uses travel.
struct replica_answer {
  enum class kind : uint8_t {
    given = 0, ///< put: the dot, its time and the delta. If `durable` is false, `written` follows.
    /// put or apply: the write is as durable as the bucket demands. For an apply with last-write-wins, `time` is that
    /// of a stored register that wins over the write, 0 if there is none, or time_unknown if the replica is incomplete.
    written = 1,
    object = 2,
    digest = 3,
    refused = 4, ///< `status` says why; nothing was done.
    outline = 5,
    ran = 6, ///< run, follower_read: `data` is the reply to the commands.
    /// run, probe: the request is long, or waits behind a long one, and its answer follows. Since version 26.
    progress = 7,
    piece = 8, ///< As replica_op::kind::piece.
    page = 9,  ///< range: `data` is a protocol::replica_page, and `digest` its digest. Since version 32.
  };
  uint64_t request = 0;
  kind what = kind::refused;
  errc status = errc::ok; ///< refused.
  bool durable = false;   ///< given. progress: the request has run, and its entry is on its way to the disks.
  replica_id dot_replica = 0;
  uint64_t dot_counter = 0;
  timestamp time =
      0; ///< given: of the delta. written: see there. refused: the earliest time that the replica would assign.
  uint64_t digest = 0; ///< object, outline, digest.
  /// object, outline, digest, by_clock: dot_clock::hash() of the vnode; then a digest has no `digest`. 0: not told.
  uint64_t clock = 0;
  /// object, outline, to a session: some owner may lack what was read. given, written: a session was told that since
  /// the last write, so the replica wants to hear soon what all owners have.
  bool fresh = false;
  bool not_run = false;     ///< refused: this copy of a `run` has had no effect, and will have none. Since version 25.
  bool is_long = false;     ///< progress: the request itself is the long one.
  bool has_crossed = false; ///< ran: the reply may show writes across partitions. Since version 30.
  std::string data; ///< given: the delta. object, outline: encoded, expanded, or empty. refused: the reason in words.
  /// written, in a causal bucket: how far the replica's clock was ahead of the delta. Since version 31.
  timestamp clock_lead = 0;
  /// given, object, outline, digest: set by a replica that recovers from a crash of its machine, to its id if it can
  /// stay the session's sole source, and else to 0. Since version 31.
  std::optional<replica_id> sole_source{};
  uint64_t hot_key = 0; ///< ran: the hash of a contended key, or 0. Since version 31.
  /// given, written: shared_state::has_cut_off_mark after the write was stored. Since version 31.
  bool has_cut_off_mark = false;

  /// progress: the time of a probe after which the request had still not taken effect, and work went on. 0: none.
  std::chrono::nanoseconds probed_at() const { return std::chrono::nanoseconds{time}; }
  void set_probed_at(std::chrono::nanoseconds at) { time = static_cast<uint64_t>(at.count()); }
  /// ran: for this long after it asked, the coordinator's node may answer reads of the partition itself. 0: it may not.
  std::chrono::milliseconds permit_time() const { return std::chrono::milliseconds{time}; }
  protocol::strong::position committed() const { return {dot_replica, dot_counter}; }
  void set_read_permit(std::chrono::milliseconds duration, protocol::strong::position x) {
    std::tie(time, dot_replica, dot_counter) = std::tuple{duration.count(), x.term, x.index};
  }
};

/// @param version of the message that they are in.
std::string encode(const std::vector<replica_op>& ops, uint16_t version = message_version_newest);
std::string encode(const std::vector<replica_answer>& answers, uint16_t version = message_version_newest);
/// @returns false if the bytes are malformed; then `ops` is of no use. Work and memory are linear in the input.
bool decode(std::string_view bytes, std::vector<replica_op>& ops, uint16_t version = message_version_newest);
bool decode(std::string_view bytes, std::vector<replica_answer>& answers, uint16_t version = message_version_newest);

/// Inspects a batch: its fields, and `items` as one string. A batch that was read stays packed, so that
/// its receiver decodes it and not CAF's broker, which serves all lanes.
template <class Inspector, class Batch, class Item, class... More>
typename Inspector::result_type inspect_batch(Inspector& f, const char* name, Batch& x, std::vector<Item>& items,
                                              More&... more) {
  if constexpr (Inspector::reads_state) {
    auto bytes = x.packed ? std::string{} : encode(items, x.version);
    return inspect_versioned(f, name, x.version, x.epoch, x.from, more..., x.packed ? *x.packed : bytes);
  } else {
    return inspect_versioned(f, name, x.version, x.epoch, x.from, more..., x.packed.emplace());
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
  std::optional<std::string> packed{}; ///< The encoded operations, in place of `ops`.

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
  std::optional<std::string> packed{}; ///< The encoded answers, in place of `answers`.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, answer_batch& x) {
    return inspect_batch(f, "crema::answer_batch", x, x.answers);
  }
};

inline auto& batch_items(replica_batch& x) { return x.ops; }
inline auto& batch_items(answer_batch& x) { return x.answers; }

/// Encodes the items now, so that CAF's broker only has to copy them.
template <class Batch>
void pack(Batch& x) {
  x.packed = encode(std::exchange(batch_items(x), {}), x.version);
}

/// Each receiver calls this first. @returns false if the batch is malformed. One of an unknown version has no items.
template <class Batch>
[[nodiscard]] bool unpack(Batch& x) {
  auto bytes = std::exchange(x.packed, std::nullopt);
  return !bytes || !spoken_versions{}.include(x.version) || decode(*bytes, batch_items(x), x.version);
}

} // namespace crema
