// What the gateway asks of the coordinators, and what it gets back. Stays inside one process; free of CAF, so that the
// gateway can be built and tested without it.
#pragma once

#include "base/result.hpp"
#include "base/types.hpp"
#include "protocol/data/dot_clock.hpp"
#include "protocol/data/object.hpp"
#include "protocol/data/read_mark.hpp"
#include "protocol/ring/quorum_level.hpp"
#include "protocol/topology/topology_change.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace crema {

/// Where a key lives and how a request for it went, for people: names and values in the order in which to show them.
struct explanation {
  using fields = std::vector<std::pair<std::string, std::string>>;
  vnode_id vnode; ///< That the key is in.
  fields summary;
  std::vector<fields> nodes;     ///< The preference list: owners, then fallbacks.
  std::vector<fields> exchanges; ///< Who was asked for what, and what came back until the reply.
  bool in_passing = false;       ///< The client has not asked for it, and does not wait for it.
};

/// One operation on one key.
struct client_request {
  enum class kind : uint8_t {
    get,
    put,
    remove,
    explain, ///< Only where the key lives.
    run,     ///< In a strong bucket: the commands in `value` (protocol/modes/strong/request.hpp).
    /// In an eventual bucket with last-write-wins: the command in `value`, likewise, which changes nothing but when the
    /// key expires.
    amend,
  };

  uint64_t id = 0; ///< Chosen by the sender; unique among its requests in flight; comes back in the reply.
  kind what = kind::get;
  bucket_id bucket = 0;
  std::string key;
  std::optional<partition_id> partition{}; ///< run: instead of that of the key.
  std::string value;                       ///< put, run, amend.
  uint64_t ttl_ms = 0;                     ///< put only: how long the value is to live.
  protocol::expiry_ms expires_at = 0;      ///< put only: until when instead. Both 0: it does not expire.
  protocol::quorum_level read;             ///< get, and the read of `read_first`.
  protocol::quorum_level write;            ///< put, remove.
  protocol::quorum_level read_owners;      ///< How many of those must be owners; the default: any may do.
  protocol::quorum_level write_owners;
  std::optional<protocol::read_repair> repair; ///< get; nothing: as the bucket says.
  std::optional<protocol::dot_clock> context;  ///< put, remove: what the client has seen.
  /// put, remove: read a quorum first. In a siblings bucket the context of that read is used (plain SET and DEL); in
  /// every bucket the reply then says whether a value `existed`.
  bool read_first = false;
  bool sizes_only = false; ///< get: the values themselves are not wanted.
  bool read_only = false;  ///< run: another owner than the primary may answer, if it can.
  bool is_poll = false;    ///< run: the primary may hold it for seconds, which says nothing of the load.
  /// run: the request pops elements or pushes them back, so it does not end at its deadline while it may have run.
  bool needs_outcome = false;
  bool explain = false;    ///< The reply is to say how the request went.
  /// The reply may say so too if the request fails or takes longer than this; 0: it need not.
  uint64_t explain_after_us = 0;
  /// In a bucket with sessions: what this one has seen (docs/internals/causal.md).
  struct session {
    timestamp latest = 0;  ///< What is written is later.
    std::string of_key;    ///< The key's excerpt of the past: an answer must not contradict it.
    std::string past;      ///< put, remove: goes with the write (protocol/data/past.hpp).
    uint32_t pause_ms = 0; ///< get: the key changes too fast to be read together with others. Its writes are to wait.
    bool follows = false;  ///< put, remove: depends on the request before it, and takes its session from there.
  } seen;
  /// put, remove: the writes to other keys that follow this one in its pipeline. Each gets a reply of its own.
  std::vector<client_request> followers{};

  bool begins_with_read() const { return what == kind::get || what == kind::amend || read_first; }
  /// A write that reads first needs to know what is there, and not how it reads.
  bool reads_values() const { return (what == kind::get && !sizes_only) || what == kind::amend; }
};

/// @pre If the request follows another, that one was the last to be added.
inline void add_to_batch(std::vector<client_request>& batch, client_request&& request) {
  (request.seen.follows ? batch.back().followers : batch).push_back(std::move(request));
}

struct client_value {
  std::string value;
  protocol::expiry_ms expires_at = 0; ///< 0: never.
  timestamp time = 0;
  uint64_t size = 0; ///< Of the value that is not here, if only sizes were asked for.

  uint64_t length() const { return value.size() + size; }
};

struct client_reply {
  uint64_t id = 0;
  errc status = errc::ok;
  bool outcome_unknown = false; ///< Not ok: the write may have happened, and `error` says so.
  std::string error; ///< Not ok: the cause in words without the code, e.g. "needed 2, reachable 1: n2 down, n3 down".
  /// get: the values that have not expired, newest first; empty: not found. run, amend: the encoded reply.
  std::vector<client_value> values;
  uint64_t count = 0;          ///< The answer to a request for a number.
  bool existed = false;        ///< remove, put with read_first.
  protocol::dot_clock context; ///< get: exact context of what was read; put, remove: with the new write in it.
  std::shared_ptr<const explanation> explained; ///< If it was asked for.
  // In a bucket with sessions: what the session has seen from now on.
  timestamp latest = 0;
  std::string past;           ///< What the writers of the values that were read had seen.
  std::string shown;          ///< Another past: the versions that were read or written, unless all owners have them.
  protocol::read_mark mark{}; ///< get.

  failure to_failure() const { return {status, error, outcome_unknown}; }
  void set_failure(failure x) {
    status = x.why;
    outcome_unknown = x.outcome_unknown;
    error = std::move(x.text);
  }
};

/// Where replies go. Called from any thread; must not block.
class reply_sink {
public:
  virtual ~reply_sink() = default;
  virtual void deliver(std::vector<client_reply> replies) = 0;
};

struct client_batch {
  std::shared_ptr<reply_sink> sink;
  std::vector<client_request> requests;
};

/// About the scrub of this node: the vnodes that it is the first to compare with their other owners.
struct repair_order {
  enum class kind : uint8_t { start, status, pause, resume, cancel };
  kind what = kind::status;
  std::optional<bucket_id> bucket;       ///< start; nothing: all.
  std::optional<partition_id> partition; ///< start; nothing: all.
};

/// What an operator wants of the topology (docs/reference/kv-commands.md).
struct topology_order {
  enum class kind : uint8_t {
    show,   ///< Epoch, members, the change that is under way, and how far it is.
    plan,   ///< What would `changes` mean? Nothing is done.
    commit, ///< Carry out a plan of this node.
    cancel, ///< Back to the owners of before.
    pause,
    resume,
    force, ///< Without a majority: the members that `changes` remove are gone for good.
    drain, ///< This node sends its clients to others, until it is restarted or told to
    undrain,
    users, ///< What clients may do changes, on all nodes.
  };
  kind what = kind::show;
  std::vector<protocol::topology_change> changes; ///< plan, force
  std::optional<uint64_t> confirmed; ///< force: the epoch that was shown; nothing: show it, and do nothing.
  std::vector<protocol::user_change> users{};
  std::string plan{}; ///< commit: its id (protocol::pending_plans).
};

/// A SCRIPT LOAD or SCRIPT FLUSH, which all nodes are to know. Times are in milliseconds since 1970.
struct script_news {
  uint64_t flushed_ms = 0; ///< Scripts that were loaded until then are gone.
  uint64_t loaded_ms = 0;
  std::shared_ptr<const std::string> text; ///< Null: none was loaded.
};

/// The partitions that a listing is about. The others are left out, and named.
struct listing_scope {
  std::string group;      ///< Not empty: only the partitions of this replica group.
  bool reachable = false; ///< Only the partitions that can be listed now.

  bool is_limited() const { return reachable || !group.empty(); }
};

/// A page of the keys of one partition: SCAN and its like.
struct key_query {
  bucket_id bucket = 0;
  partition_id partition = 0;
  std::string after;            ///< Behind this key; empty: from the beginning.
  uint32_t keys_max = 0;        ///< About so many are looked at; 0: as many as go into a page.
  bool remove = false;          ///< Deletes what it finds, and tells no keys.
  client_request::session seen; ///< In a bucket with sessions; `of_key` is about all keys of the partition.
  listing_scope scope{};
  std::string type{}; ///< Not empty: only keys of this type, in lower case.
};
struct key_page {
  errc status = errc::ok;
  bool outcome_unknown = false;  ///< As in client_reply.
  std::string error;             ///< As in client_reply.
  std::vector<std::string> keys; ///< In order.
  std::string until;             ///< Where the next page begins,
  bool end = false;              ///< unless there is none.
  std::string left_out;          ///< Not empty: why the rest of the partition is outside the scope.
  // In a bucket with sessions: what the session has seen from now on.
  timestamp latest = 0;
  std::string past;
  struct version {
    std::string key;
    timestamp time = 0; ///< Of its newest write.
    bool there = false;
  };
  std::vector<version> versions; ///< Of these keys, and of those that are gone.
};

/// What the gateway needs from the node behind it. All calls are thread-safe and return at once.
class client_backend {
public:
  virtual ~client_backend() = default;
  /// Every request gets exactly one reply through the sink.
  virtual void submit(client_batch batch) = 0;
  /// The node's status as JSON text (`crema ctl status`, HTTP /status).
  virtual void status(std::function<void(std::string json)> answer) = 0;
  /// Begins a sync point (`id` 0) or tells how far one is, as JSON text: `{"id": …, "reached": …, "waiting_for":
  /// [{"node": …, "writes": …, "linked": …}]}`. It is reached when everything that this node had when it was begun is
  /// on the disks of all its owners. `{"error": …}` if there is none of that id, or too many.
  virtual void sync_point(uint64_t id, std::function<void(std::string json)> answer) = 0;
  /// Carries out the order, and tells how far the scrub is, as JSON text (docs/reference/kv-commands.md, KV.REPAIR).
  /// `{"error": …}` if another one runs, or none that could be paused.
  virtual void repair(repair_order order, std::function<void(std::string json)> answer) = 0;
  /// Carries out the order, and tells what came of it, as JSON text. `{"error": …}` says why not. It also
  /// has the field "outdated" if a change of users or settings was made from an older ring.
  virtual void topology(topology_order order, std::function<void(std::string json)> answer) = 0;
  /// The number of keys of a bucket in the whole cluster, or an error in words.
  virtual void count_keys(bucket_id bucket,
                          std::function<void(std::optional<uint64_t> count, std::string error)> answer) = 0;
  /// Lists every key that is there all the time, and none that was deleted before.
  virtual void list_keys(key_query query, std::function<void(key_page)> answer) = 0;
  /// Tells all other nodes of a message, for their clients. Who is away misses it.
  virtual void publish(std::string channel, std::string text, bool sharded) = 0;
  /// Sends a note to client_exchange::on_note() of another node. It may be lost.
  virtual void send_note(node_id to, std::string note) = 0;
  /// `done` is called when all nodes that are linked know it, or after a second. The others learn it when they link.
  virtual void share_script(script_news news, std::function<void()> done) = 0;
};

} // namespace crema
