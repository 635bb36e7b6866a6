// The interface between the gateway and the coordinators: requests, replies and operators' orders. These types stay
// inside one process and do not use CAF, so the gateway can be built and tested without it.
//
// Invariant: every submitted request gets exactly one reply, which carries the request's id.
#pragma once

#include "base/result.hpp"
#include "base/types.hpp"
#include "protocol/changes/feed_call.hpp"
#include "protocol/data/dot_clock.hpp"
#include "protocol/data/object.hpp"
#include "protocol/data/read_mark.hpp"
#include "protocol/ring/quorum_level.hpp"
#include "protocol/ring/write_coverage.hpp"
#include "protocol/topology/topology_change.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace crema {

/// The placement of a key and the course of a request, for KV.EXPLAIN and traces. Fields are in display order.
struct explanation {
  using fields = std::vector<std::pair<std::string, std::string>>;
  vnode_id vnode; ///< The vnode of the key.
  fields summary;
  std::vector<fields> nodes;     ///< The preference list: owners, then fallbacks.
  std::vector<fields> exchanges; ///< The operations sent to replicas, and their answers up to the reply.
  bool for_trace = false;        ///< Made for a trace: the client did not ask for it.
};

/// The members behind one page of KV.SCAN, by name.
struct page_sources {
  std::vector<std::string> owners; ///< These were read, and hold every write of the members that are not `unread`.
  std::vector<std::string> unread; ///< These may hold writes of the partition, and could not be read.
  protocol::write_coverage coverage = protocol::write_coverage::quorums;
  std::string why; ///< The cause of a partial coverage.
};

/// One operation on one key.
struct client_request {
  enum class kind : uint8_t {
    get,
    put,
    remove,
    explain, ///< Reports the placement of the key, and runs nothing.
    run,     ///< In a strong or crdt bucket: the commands in `value` (protocol/modes/strong/request.hpp).
    /// With last-write-wins or siblings: the command in `value`, which changes the key's expiry or removes the key.
    /// In a crdt bucket: the same as `run`.
    amend,
  };

  uint64_t id = 0; ///< Chosen by the sender, and unique among its requests in flight.
  kind what = kind::get;
  bucket_id bucket = 0;
  std::string key;
  std::optional<partition_id> partition{}; ///< run: overrides the partition of the key.
  std::string value;                       ///< put, run, amend. get in a crdt bucket: a convergent::selection.
  uint64_t ttl_ms = 0;                     ///< put: the value's time to live.
  protocol::expiry_ms expires_at = 0;      ///< put: an absolute expiry. Both 0: the value never expires.
  protocol::quorum_level read;             ///< get, and the read of a write.
  protocol::quorum_level write;            ///< put, remove.
  protocol::quorum_level read_owners;      ///< The owners within the quorum, as opposed to fallbacks.
  protocol::quorum_level write_owners;
  /// get. Not null: the names of the owners that must all answer, in place of a quorum and a session.
  std::shared_ptr<const std::vector<std::string>> read_from{};
  std::optional<protocol::read_repair> repair; ///< get. Empty: the bucket's setting applies.
  std::optional<protocol::dot_clock> context;  ///< put, remove: the writes that the client has seen.
  /// put, remove: read a quorum first. In a siblings bucket the context of that read is used (plain SET and DEL); in
  /// every bucket the reply then says whether a value `existed`.
  bool read_first = false;
  bool precedes_write = false; ///< get: its command writes afterwards, so `write` bounds it like the read of a write.
  bool keeps_expiry = false;   ///< put with `read_first`: the value takes the expiry of the newest value that was read.
  /// get: `key` is a prefix, `value` a protocol::range_query, and the reply's one value a protocol::range_page.
  bool is_range = false;
  bool sizes_only = false; ///< get: return the sizes of the values without their bytes.
  bool read_only = false;  ///< run: a backup may answer with a follower read.
  bool crosses = false;    ///< run: its keys may be in several partitions, which rules out a follower read.
  bool is_poll = false;    ///< run: a long poll, whose latency is no sign of load.
  bool may_block = false;  ///< run: it serves a client's command that can block, such as BLPOP or XREAD.
  /// run: the request pops elements or pushes them back, so it does not end at its deadline while it may have run.
  bool needs_outcome = false;
  bool ignores_limit = false; ///< The request restores a crdt key or siblings, which may be beyond their limits.
  uint16_t pipelined = 1;     ///< run: the number of a client's requests that the gateway has combined in this one.
  bool explain = false;       ///< The client asks for an explanation.
  /// A request that fails or takes longer than this may get an explanation too. 0 turns that off.
  uint64_t explain_after_us = 0;
  /// The state of the client's session in a causal bucket (docs/internals/causal.md).
  struct session {
    timestamp latest = 0;  ///< A write gets a later timestamp than this.
    std::string of_key;    ///< The dependencies on this key, which an answer must include.
    std::string past;      ///< put, remove: the dependencies to store (protocol/data/past.hpp).
    uint32_t pause_ms = 0; ///< get: pauses writes to the key, so that it can be read together with others.
    bool follows = false;  ///< put, remove: depends on the request before it, and takes its session from there.
  } seen;
  /// put, remove: the writes to other keys that follow this one in its pipeline. Each gets a reply of its own.
  std::vector<client_request> followers{};
  /// run: the scripts that `value` gives by their digests, in its order (protocol/modes/strong/script_digests.hpp).
  std::vector<std::shared_ptr<const std::string>> scripts{};

  bool begins_with_read() const { return what == kind::get || what == kind::amend || what == kind::run || read_first; }
  bool reads_for_write() const { return what == kind::get ? precedes_write : begins_with_read() && !read_only; }
  /// False for a write that reads first, which needs only the metadata of the values.
  bool reads_values() const { return (what == kind::get && !sizes_only) || what == kind::amend; }
};

/// @pre If the request follows another, its chain is the last element of `batch`.
inline void add_to_batch(std::vector<client_request>& batch, client_request&& request) {
  (request.seen.follows ? batch.back().followers : batch).push_back(std::move(request));
}

struct client_value {
  std::string value;
  protocol::expiry_ms expires_at = 0; ///< 0: never.
  timestamp time = 0;
  uint64_t size = 0;     ///< The size of the omitted value, with `sizes_only`.
  uint8_t type = 0;      ///< A commands::value_type. Only crdt buckets return other types than strings.
  bool is_reply = false; ///< In a crdt bucket: `value` is the encoded reply to the query of the selection.
  uint64_t members = 0, content_hash = 0; ///< In a crdt bucket: see convergent::visible_value.

  uint64_t length() const { return value.size() + size; }
};

struct client_reply {
  uint64_t id = 0;
  errc status = errc::ok;
  bool outcome_unknown = false; ///< Not ok: the write may have happened, and `error` says so.
  bool is_immediate = false;    ///< As in failure.
  std::string error; ///< Not ok: the cause in words without the code, e.g. "needed 2, reachable 1: n2 down, n3 down".
  /// get: the values that have not expired, newest first; empty: not found. run, amend: the encoded reply.
  std::vector<client_value> values;
  uint64_t count = 0;          ///< The result of a request that counts.
  bool existed = false;        ///< remove, put with read_first.
  protocol::dot_clock context; ///< get: exact context of what was read; put, remove: with the new write in it.
  dot written{};               ///< The dot of the write. Zero: nothing was written.
  std::shared_ptr<const explanation> explained;  ///< Null without an explanation.
  std::shared_ptr<const page_sources> sources;   ///< As in key_page.
  std::shared_ptr<protocol::feed_result> feed{}; ///< The answer to a feed_query.
  // In a causal bucket, these fields are added to the session.
  timestamp latest = 0;
  std::string past;           ///< The dependencies stored with the values that were read.
  std::string shown;          ///< The versions read or written that some owner may lack, encoded as a past.
  protocol::read_mark mark{}; ///< get.

  uint64_t hot_key = 0; ///< run: the hash of a contended key, or 0.

  failure to_failure() const { return {status, error, outcome_unknown, is_immediate}; }
  void set_failure(failure x) {
    status = x.why;
    outcome_unknown = x.outcome_unknown;
    is_immediate = x.is_immediate;
    error = std::move(x.text);
  }
};

/// Receives replies. It is called from any thread and must not block.
class reply_sink {
public:
  virtual ~reply_sink() = default;
  virtual void deliver(std::vector<client_reply> replies) = 0;
  /// Calls `on_gone` soon, on any thread, if the client of this request has hung up.
  virtual void check_client(uint64_t /*request*/, const std::function<void()>& /*on_gone*/) {}
};

struct client_batch {
  std::shared_ptr<reply_sink> sink;
  std::vector<client_request> requests;
};

/// An order for this node's scrub, which covers the vnodes whose first owner it is.
struct repair_order {
  enum class kind : uint8_t { start, status, pause, resume, cancel };
  kind what = kind::status;
  std::optional<bucket_id> bucket;       ///< start. Empty: all buckets.
  std::optional<partition_id> partition; ///< start. Empty: all partitions.
};

/// An operator's order about the topology (docs/reference/kv-commands.md).
struct topology_order {
  enum class kind : uint8_t {
    show,   ///< Reports the epoch, the members and the progress of the current change.
    plan,   ///< Reports the effect of `changes` without applying them.
    commit, ///< Carries out a plan that this node made.
    cancel, ///< Returns to the previous owners.
    pause,
    resume,
    force, ///< Removes the members in `changes` without a majority.
    drain, ///< Sends this node's clients to other nodes, until `undrain` or a restart.
    undrain,
    users,   ///< Changes users or settings on all nodes.
    confirm, ///< Reports an epoch that contains every change that was agreed before the order.
    spread,  ///< Waits until this node's epoch holds for the clients of every node that it hears.
  };
  kind what = kind::show;
  std::vector<protocol::topology_change> changes; ///< plan, force
  std::optional<uint64_t> confirmed; ///< force: the shown plan's epoch, or empty to show it. Others: a job's id.
  std::vector<protocol::user_change> users{};
  std::string plan{};                          ///< commit: the id of the plan (protocol::pending_plans).
  std::string client_user{}, client_address{}; ///< For the event of a commit.
};

/// A SCRIPT LOAD or SCRIPT FLUSH, which is sent to all nodes. Times are in milliseconds since 1970.
struct script_news {
  uint64_t flushed_ms = 0; ///< Scripts loaded up to this time are flushed.
  uint64_t loaded_ms = 0;
  std::shared_ptr<const std::string> text; ///< The loaded script; null if there is none.
};

/// The partitions that a listing covers. The reply names those that it skips.
struct listing_scope {
  std::string group;      ///< Not empty: only the partitions of this replica group.
  bool reachable = false; ///< Only the partitions that can be listed now.
  bool nearby = false;    ///< With `reachable`: only the partitions whose primary is not at a distant site.
  /// Lists the keys that any owner holds, also if another one has deleted them. With `reachable`, a page is returned
  /// even if its coverage is partial.
  bool all_owners = false;

  static constexpr const char* distant = "its primary is at a distant site"; ///< A value of key_page::left_out.

  bool is_limited() const { return reachable || !group.empty(); }
};

/// A request for one page of a partition's keys, for SCAN and similar commands.
struct key_query {
  enum class kind : uint8_t {
    list,
    remove, ///< Deletes the keys instead of returning them.
    count,  ///< Returns only the primary's counts. Without them the page is empty, and not the last one.
    sample, ///< The page starts at a random key. If it is empty and not the last one, the next starts after `until`.
    cut,    ///< Returns the ids of strong::internal::listing_cut(keys_max) in place of keys.
    close,  ///< Ends the snapshot.
  };

  bucket_id bucket = 0;
  partition_id partition = 0;
  std::string after;     ///< The page starts after this key. Empty: at the first key.
  uint32_t keys_max = 0; ///< The approximate number of keys to examine. 0: a full page.
  kind what = kind::list;
  client_request::session seen; ///< In a causal bucket. `of_key` covers all keys of the partition.
  listing_scope scope{};
  std::string type{};     ///< Not empty: only keys of this type, in lower case.
  std::string until{};    ///< Not empty: later keys are not wanted. An older primary returns them all the same.
  uint32_t bytes_max = 0; ///< The approximate size of the keys. 0: a full page.
  uint64_t seed = 0;      ///< For a sample; not 0.
  std::string snapshot{}; ///< Not empty: this one is listed. The page fails with errc::behind if it has ended.
  /// The quorums in an eventual or causal bucket, as in client_request. `remove` needs at least the bucket's R owners.
  protocol::quorum_level read{}, read_owners{}, write{}, write_owners{};
  bool names_hidden = false; ///< The replicas name deleted and expired keys too, which a session then reads.
};
struct key_page {
  errc status = errc::ok;
  bool outcome_unknown = false;                  ///< As in client_reply.
  std::string error;                             ///< As in client_reply.
  std::vector<std::string> keys;                 ///< In order.
  std::string until;                             ///< The next page starts after this key.
  bool end = false;                              ///< This page is the last one.
  std::string left_out;                          ///< Not empty: why the rest of the partition is outside the scope.
  std::shared_ptr<const page_sources> sources{}; ///< Set for listing_scope::all_owners.
  // In a causal bucket, these fields are added to the session.
  timestamp latest = 0;
  std::string past;
  struct version {
    std::string key;
    timestamp time = 0; ///< The timestamp of the key's newest write.
    bool there = false;
  };
  std::vector<version> versions; ///< The versions of the listed keys and of deleted ones.
  uint64_t examined = 0;         ///< Includes deleted keys and those of other types.
  struct totals {
    uint64_t keys = 0, expiring = 0, mean_deadline_ms = 0, bytes = 0;
  };
  std::optional<totals> counts{};
};

/// An operator's look at stored keys. It neither repairs nor touches them.
struct inspection {
  bucket_id bucket = 0;
  std::string key; ///< Asks what each replica holds of it.
  /// Asks instead for the largest of some keys that follow `key` in this partition.
  std::optional<partition_id> largest_in{};
};

struct inspection_result {
  std::string json;
  std::vector<std::string> keys{}; ///< The names of the largest keys, which need not be UTF-8.
  std::string after{};             ///< The last key that was examined. Empty: the partition has no more.
};

/// The node's services for the gateway. All calls are thread-safe and return at once.
class client_backend {
public:
  virtual ~client_backend() = default;
  /// Every request gets exactly one reply through the sink.
  virtual void submit(client_batch batch) = 0;
  /// The node's status as JSON text (`crema ctl status`, HTTP /status).
  virtual void status(std::function<void(std::string json)> answer) = 0;
  /// Begins a sync point (`id` 0) or reports its progress, as JSON text: `{"id": …, "reached": …, "waiting_for":
  /// [{"node": …, "writes": …, "linked": …}]}`. It is reached when all writes that this node had at its start are on
  /// the disks of all their owners. The answer is `{"error": …}` for an unknown id, or if too many are open.
  virtual void sync_point(uint64_t id, std::function<void(std::string json)> answer) = 0;
  /// Carries out the order, and reports the scrub's progress as JSON text (docs/reference/kv-commands.md, KV.REPAIR).
  /// The answer is `{"error": …}` if a scrub already runs, or if there is none to pause.
  virtual void repair(repair_order order, std::function<void(std::string json)> answer) = 0;
  /// Carries out the order, and reports the result as JSON text. A refusal is `{"error": …}`, which also has the field
  /// "outdated" if a change of users or settings was made from an older ring, or "needs_upgrade".
  virtual void topology(topology_order order, std::function<void(std::string json)> answer) = 0;
  /// The number of keys of a bucket in the whole cluster, or an error in words.
  virtual void count_keys(bucket_id bucket,
                          std::function<void(std::optional<uint64_t> count, std::string error)> answer) = 0;
  /// Lists every key that exists during the whole listing, and none that was deleted before it began.
  virtual void list_keys(key_query query, std::function<void(key_page)> answer) = 0;
  /// One call of the change feed. It does not wait for changes.
  virtual void read_changes(protocol::feed_query query, std::function<void(protocol::feed_result)> answer) = 0;
  virtual void inspect_keys(inspection what, std::function<void(result<inspection_result>)> answer) = 0;
  /// Sends a message to the subscribers of all other nodes. An unreachable node misses it.
  /// @param unsubscribed the peers that have told of no subscriber for it, in ascending order.
  virtual void publish(std::string channel, std::string text, bool sharded, std::vector<node_id> unsubscribed) = 0;
  /// Sends a note to client_exchange::on_note() of another node. It may be lost.
  virtual void send_note(node_id to, std::string note) = 0;
  /// Calls `done` when all linked nodes have the news, or after a second. Other nodes get it when they link.
  virtual void share_script(script_news news, std::function<void()> done) = 0;
};

} // namespace crema
