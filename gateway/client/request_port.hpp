// What a connection asks of its node.
#pragma once

#include "base/work_meter.hpp"
#include "gateway/acl/user_table.hpp"
#include "gateway/client/pipeline.hpp"
#include "gateway/context/peers/peer_exchange.hpp"
#include "messages/client.hpp"

#include <functional>
#include <string>
#include <variant>
#include <vector>

namespace crema::gateway::resp {

class connection;
struct published;

/// The reply is passed to `to->on_reply(sequence, part, ...)`.
struct reply_address {
  connection* to = nullptr; ///< Null: nobody waits for a reply.
  uint64_t sequence = 0;
  uint32_t part = 0;
};

/// The changes to the users, or the reason why there are none.
struct users_wanted {
  std::vector<protocol::user_change> changes;
  std::string refused;
};

// Requests other than those about one key. A reply that is a text has it as its only value.
struct status_request {};
struct sync_point_request {
  uint64_t id = 0;
};
/// The reply has `count`.
struct key_count_request {
  bucket_id bucket = 0;
};
/// The reply is this text of INFO, completed with the counts of the primaries.
struct keyspace_request {
  std::string info;
  bool adds_keyspace = true;
  std::vector<bucket_id> measured{}; ///< The buckets whose bytes are used_memory. Empty: the text keeps its value.
  bool stays_nearby = false;         ///< The reply waits for no distant site.
};
/// The reply has `count` 1 if the password is right.
struct password_check {
  acl::user_ptr who;
  std::string digest;
};
/// Stores a change of users or settings in the ring. `prepare` is slow, so it runs on another thread. The reply is
/// errc::stale_epoch if the change was made from an outdated ring.
struct user_update {
  std::function<users_wanted()> prepare;
  bool is_long = false; ///< It may hash thousands of passwords, so logins and other changes must not wait for it.
};
/// An order of the kind `confirm` or `spread`. Answered when this gateway has the epoch that the order reports.
struct roll_call {
  topology_order::kind what;
};
/// Answered after some milliseconds. The reply is a failure if the client has closed the connection.
struct delay_request {};
/// A command on values that quorums have returned, which takes too long for the client's thread. The reply is encoded
/// like that of a primary.
struct long_read {
  std::function<commands::reply(work_meter& meter)> run;
  std::function<void(const std::function<void()>& on_gone)> check_client{}; ///< As in reply_sink. The port sets it.
};
/// Work on the client's thread, one step per turn, in the order of the requests. Answered when `step` returns true.
struct stepped_work {
  std::function<bool()> step;
};
/// A command that may block. The reply is encoded like that of a primary.
struct blocking_request {
  vnode_id where;
  commands::arguments command;
};

/// A key_query is answered by reply_of() the page, script_news when the other nodes know it, and a peer_request with
/// the count and the lines of its client_findings. A feed_query is answered by reply_of() its result.
using node_request =
    std::variant<status_request, sync_point_request, repair_order, topology_order, key_count_request, key_query,
                 keyspace_request, password_check, user_update, roll_call, script_news, delay_request, blocking_request,
                 peer_request, long_read, stepped_work, protocol::feed_query, inspection>;

class request_port {
public:
  virtual ~request_port() = default;
  /// Requests about one key have a method of their own, so that they are not moved into a variant and out again.
  virtual void submit(reply_address from, client_request&& request) = 0;
  virtual void ask(reply_address from, node_request request) = 0;

  /// Starts or stops MONITOR.
  virtual void watch_commands(connection& /*who*/, bool /*on*/) {}
  /// Subscribes to a channel or pattern, or unsubscribes.
  virtual void listen(connection& /*who*/, subscription /*kind*/, const std::string& /*name*/, bool /*on*/) {}
  /// Publishes to the subscribers at all nodes.
  virtual void send_to_channel(std::string name, std::string text, bool sharded) = 0;
  /// The messages that are on their way to subscribers. The caller gives this client those that it has subscribed to.
  virtual std::vector<std::shared_ptr<const published>> take_undelivered(uint64_t /*client*/) { return {}; }
  /// The tracking options of the connection have changed.
  virtual void follow_tracking(connection& /*who*/) {}
  /// Notes that a tracking client is about to read a key.
  virtual void track_key(uint64_t /*client*/, std::string_view /*key*/) {}
  /// The present position among the announced changes of keys.
  virtual uint64_t mark_changes() { return 0; }
  /// Notes the keys, or invalidates those that may have changed meanwhile. @pre The reply is not complete yet.
  virtual void track_finished(uint64_t /*client*/, const finished_reads& /*reads*/) {}
  /// How many commands one connection may have in flight: the busier the thread, the fewer. Work that the node cannot
  /// start yet stays with its client, so that no deadline passes in a queue.
  virtual size_t window() const { return commands_in_flight_max; }
};

} // namespace crema::gateway::resp
