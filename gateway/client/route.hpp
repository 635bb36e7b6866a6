// How requests reach the data of a bucket. There is one route per mode, and both RESP and HTTP use it:
//
//   eventual  quorum_route.cpp   reads and writes of single keys at R and W replicas
//   causal    quorum_route.cpp   the same, with what the client's session has seen
//   strong    primary_route.cpp  commands, which the primary of the partition runs
//
// An eventual or causal bucket with "conflict": "crdt" has convergent_route.cpp on top of its mode's route.
#pragma once

#include "gateway/client/quorum_choice.hpp"
#include "gateway/context/causal_session.hpp"
#include "gateway/wire/command_table.hpp"

#include <string>
#include <vector>

namespace crema::gateway::resp {

/// A read, write, removal or update of one key, in the same form for all modes.
struct key_operation {
  enum class kind : uint8_t { get, put, remove, update };
  kind what = kind::get;
  std::string key;
  std::string value;          ///< put
  uint64_t ttl_ms = 0;        ///< put; 0: for ever.
  bool metadata_only = false; ///< get: lengths and expiries are enough.
  bool with_members = false;  ///< get in a crdt bucket: a collection is read whole.
  /// update: a data command on the key, such as EXPIRE or SADD. The result is its reply, for primary_reply().
  commands::arguments command;
  quorum_choice quorums;
  std::string if_match;      ///< put, remove: an entity tag, or "*": if there is a value. Empty: no condition.
  bool if_absent = false;    ///< put: only if there is no value.
  bool marks_context = true; ///< False while a member would refuse a context with a protocol::context_mark().
};

struct key_result {
  bool condition_failed = false;
  std::vector<client_value> values; ///< get: newest first; empty if the key does not exist.
  std::string etag;                 ///< Without quotes; empty if none is known.
  std::string version;              ///< get: what KV.VERSION reports.
  /// get: set if the key holds a collection. Its one value has the estimated size. It is empty, or `with_members`
  /// an encoded commands::plain_collection.
  struct collection {
    std::string type;
    uint64_t elements = 0;
  };
  std::optional<collection> holds;
};

class route {
public:
  virtual ~route() = default;

  /// True if several reads and writes can be one step: transactions, scripts and conditional writes.
  virtual bool is_atomic() const { return false; }
  virtual bool has_sessions() const { return false; }
  /// True for crdt buckets, which have collections, counters and transactions on one key.
  virtual bool is_convergent() const { return false; }
  /// False if the flags of the command rule out this mode.
  bool serves(const command& spec) const {
    return !spec.has(is_atomic() ? flag::quorum_only : flag::strong_only) ||
           (spec.has(flag::converges) && is_convergent());
  }
  /// The error for a command that the route does not serve.
  virtual unexpected refusal(const command& spec) const = 0;
  /// True if the command with this many arguments is a single request, which KV.EXPLAIN can follow.
  virtual bool can_explain(const command& spec, size_t argument_count) const = 0;

  /// What a command waits for before it starts.
  enum class order : uint8_t {
    by_key,    ///< Earlier commands that conflict with it.
    after_all, ///< All earlier commands.
    chained,   ///< All earlier commands, unless it writes one key and can join their chain (requester::may_chain).
    lined_up,  ///< Nothing, because the primary_line keeps the order.
  };
  virtual order order_of(const command& spec, bool in_multi, bool explained) const = 0;

  /// Runs a data command that has keys, or queues it after MULTI.
  virtual result<void> run(call& c) const = 0;

  /// Fails with errc::invalid_context if `if_match` is no entity tag of the key. A refused update fails with the error
  /// that its command gets over RESP.
  /// @pre The lengths are checked. Conditions need is_atomic(), except for an entity tag in a bucket with siblings.
  virtual result<client_request> request_for(const protocol::bucket& bucket, uint32_t partitions,
                                             const key_operation& what) const = 0;
  /// @pre The request has succeeded, and is no update.
  virtual result<key_result> result_of(const protocol::bucket& bucket, uint32_t partitions, const key_operation& what,
                                       client_reply& reply) const = 0;

  /// Adds what the session has seen to a request. @returns false if this request needs nothing of it.
  /// @param alone no other request of the session is in flight.
  virtual bool add_session(client_request& /*request*/, causal_session& /*session*/, const environment& /*env*/,
                           causal_session::place /*at*/, bool /*alone*/) const {
    return false;
  }
};

const route& eventual_route();
const route& causal_route();
const route& strong_route();
const route& convergent_route(bool has_sessions);

inline const route& route_of(const protocol::bucket& bucket) {
  if (bucket.is_convergent())
    return convergent_route(bucket.has_sessions());
  return bucket.has_primaries() ? strong_route() : bucket.has_sessions() ? causal_route() : eventual_route();
}

} // namespace crema::gateway::resp
