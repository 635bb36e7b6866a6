// A page of the keys of one partition, for SCAN and its like.
#pragma once

#include "actors/coordinator/request_peers.hpp"
#include "messages/client.hpp"
#include "messages/local.hpp"
#include "messages/sync.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace crema {

/// The coordinator's services for listing and counting keys.
class listing_port {
public:
  virtual ~listing_port() = default;
  virtual const request_peers& nodes() const = 0;
  /// Asks a replica. The callback gets its findings, or null and the reason for the failure.
  using told = std::function<void(const scrub_found* found, const failure& why)>;
  virtual void look(node_id at, scrub_request what, told then) = 0;
  /// Asks a member for the clock of its vnode. Fails with errc::not_owner if it has none. @pre The member is linked.
  virtual void ask_clock(node_id at, vnode_id vnode, std::function<void(result<protocol::dot_clock>)> then) = 0;
  /// One request can name the partitions of a node that have the same group. @pre the node is usable.
  virtual size_t request_group(node_id at, partition_id partition) const = 0;
  using counted = std::function<void(result<uint64_t> keys)>;
  virtual void count(node_id at, const count_request& what, const counted& then) = 0;
  /// Asks the replica that has the first of the request's partitions. `then` may be called at once.
  virtual void ask_feed(node_id at, feed_request what, std::function<void(result<std::string>)> then) = 0;
  /// `then` may be called at once.
  virtual void ask_to_inspect(node_id at, inspect_request what, std::function<void(result<inspect_reply>)> then) = 0;
  /// As if a client had asked.
  virtual void submit(std::shared_ptr<reply_sink> sink, std::vector<client_request> requests) = 0;
  /// Begins anew a little later, with the ring and the links of then. @returns false: it is too late for that.
  virtual bool try_again(list_query& query, errc why) = 0;
  virtual std::string name_of(node_id node) const = 0;
};

void list_keys(listing_port& port, list_query query);

// The two ways in which list_keys() goes on, and the helpers of all listings.
void list_at_quorum(listing_port& port, const protocol::bucket& bucket, list_query query);
void list_at_primary(listing_port& port, const protocol::bucket& bucket, list_query query);
/// The request to an owner for one page of keys.
scrub_request listing_request(const key_query& query);
bool primaries_list_types(const request_peers& nodes);
key_page refused_page(failure x);
/// True if the query's scope leaves out a partition that fails in this way.
bool is_left_out_for(const key_query& query, errc why);
/// Refuses the query, or leaves its partition out.
void fail_listing(const list_query& query, failure x);

} // namespace crema
