// A poller: the clients of one gateway thread that run blocking commands. It owns their timeouts, and keeps one long
// poll open at each primary on which any of them waits (wait_orders.hpp), so idle clients cause no work of their own.
//
//               found nothing                offered, or registered at another primary
//   attempting ──────────────▶ waiting ──────────────────────────────────────────────▶ attempting
//       │ served                  │ timed out, unblocked or gone
//       ▼                         ▼
//     ended                     ended
//
// Invariants:
//   * A client never ends with a timeout while one of its attempts is open, because that attempt may have popped.
//   * No attempt is begun for a client that has left. What an open attempt pops for such a client is pushed back.
//   * A client that waits for keys of several partitions is polled for at each of them. All its attempts go to the
//     same partition, and its end cancels the other registrations.
//   * When a bucket has been sharded, its clients register in the successor with their tickets and deadlines, and its
//     push-backs go there.
//   * A node stops only when its pollers are settled.
#pragma once

#include "protocol/modes/strong/blocking/put_backs.hpp"
#include "protocol/modes/strong/blocking/wait_orders.hpp"
#include "protocol/planted.hpp"

#include <chrono>
#include <map>
#include <set>

namespace crema::protocol::strong {

class blocked_clients {
public:
  using monotonic = std::chrono::nanoseconds;

  /// A larger reply is passed on even if its client has left. The outbox then has to call put_back().
  static constexpr size_t decoded_bytes_max = size_t{64} << 10;

  /// A request to the primary of a partition.
  struct outgoing {
    vnode_id to;
    std::string encoded;
    bool is_poll = false;       ///< The primary may hold it for seconds.
    bool needs_outcome = false; ///< It pops or pushes back (awaited_notes.hpp).
  };

  /// None of these may call the poller.
  class outbox {
  public:
    virtual ~outbox() = default;
    virtual void send(uint32_t request, outgoing what) = 0;
    virtual bool has_left(uint64_t client) = 0;
    /// The partition of a key in the bucket of `home`, or in its successor if that is known. Without this knowledge,
    /// push-backs cross partitions.
    virtual vnode_id place_of(vnode_id home, std::string_view /*key*/) { return home; }
    /// False while a primary may ignore wait_order::more_clients.
    virtual bool can_cancel_many() { return true; }
    /// The client's first attempt has found nothing.
    virtual void blocked(uint64_t client) = 0;
    /// Called once for each client. A failure is that of a request.
    virtual void end(uint64_t client, result<reply> outcome) = 0;
    /// Takes the place of end() for a client that is served. The reply may have millions of items.
    virtual void end_encoded(uint64_t client, std::string_view encoded);
    /// Popped elements could not be pushed back, for example because their bucket was dropped.
    virtual void lost(vnode_id where, const std::string& why) = 0;
  };

  /// @param id differs from that of every other poller, past or present. `out` outlives the poller.
  blocked_clients(uint64_t id, outbox& out) : id_(id), out_(out) {}

  /// @param client a number that no other client of this poller has had.
  void run(uint64_t client, vnode_id where, arguments command, monotonic now);
  /// Ends the client's wait with this reply, unless an open attempt serves it. Does nothing for an unknown client.
  void unblock(uint64_t client, reply last);
  /// True if the client is blocked, and has no attempt open that may serve it.
  bool is_waiting(uint64_t client) const { return clients_.contains(client) && !clients_.at(client).attempting; }
  /// Null for an unknown client.
  const arguments* command_of(uint64_t client) const {
    return clients_.contains(client) ? &clients_.at(client).command : nullptr;
  }
  /// Returns elements that a client has not received. @param command from commands::put_back_command().
  void put_back(vnode_id where, arguments command, monotonic now);
  bool has_put_backs() const { return !put_backs_.empty(); }
  /// True if no client is blocked, and everything has been pushed back.
  bool is_settled() const { return (clients_.empty() && put_backs_.empty()) || planted(bug::stop_abandons_pops); }
  /// @param encoded the primary's reply.
  void on_reply(uint32_t request, const result<std::string>& encoded, monotonic now);
  void on_time(monotonic now);
  /// When on_time() has something to do.
  std::optional<monotonic> next_due() const;
  size_t size() const { return clients_.size(); }

private:
  static constexpr std::chrono::milliseconds poll_again{100};
  struct blocked_client {
    vnode_id where;
    arguments command;
    monotonic began;
    std::optional<monotonic> deadline{};
    uint64_t order = wait_ticket::newcomer;
    std::map<vnode_id, std::string> generations{}; // Of its registration at each partition.
    bool attempting = false;
    bool offered = false;        // While it was attempting.
    std::optional<reply> last{}; // It ends with this reply if the open attempt finds nothing.
  };
  struct line { // The clients that have blocked on one partition.
    std::set<uint64_t> clients;
    std::string generation;
    bool polls = false; // A poll is open, or due in retries_.
  };
  struct open_request {
    std::optional<wait_order::kind> what; // Nothing: a push-back.
    vnode_id where;
    uint64_t client;
  };

  void send(const wait_order& order, vnode_id where, const arguments& command = {});
  void cancel(uint64_t client, vnode_id where);
  void time_out(monotonic now);
  void send_put_backs(monotonic now);
  void attempt(uint64_t client);
  void move(uint64_t client, monotonic now);
  void end(uint64_t client, result<reply> outcome, bool is_registered);
  /// Cancels the registrations at other partitions than the client's own, which it returns.
  vnode_id forget(uint64_t client);
  /// Passes the reply on without decoding it, if the attempt has served a client that is still there.
  bool pass_on(uint64_t client, std::string_view encoded);
  void on_attempt(uint64_t client, result<reply> told, monotonic now);
  void on_registered(uint64_t client, wait_registration told, monotonic now);
  void on_poll(vnode_id where, const result<reply>& told, monotonic now);
  void adopt(vnode_id where, const std::string& generation);
  void poll(vnode_id where);

  uint64_t id_;
  outbox& out_;
  std::map<uint64_t, blocked_client> clients_;
  std::map<vnode_id, line> lines_;
  std::map<uint32_t, open_request> requests_;
  std::set<std::pair<monotonic, uint64_t>> deadlines_;
  std::multimap<monotonic, vnode_id> retries_;   // The times at which failed polls are repeated.
  std::multimap<monotonic, uint64_t> moves_;     // The same for clients whose new partition is not known yet.
  std::map<vnode_id, wait_order> cancellations_; // Collected within time_out().
  bool collects_cancellations_ = false;
  put_backs put_backs_;
  uint32_t next_request_ = 0;
};

} // namespace crema::protocol::strong
