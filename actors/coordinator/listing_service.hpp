// Carries the questions of listings and counts to the replicas, as part of the coordinator's actor.
#pragma once

#include "actors/coordinator/coordinator_peer.hpp"
#include "actors/coordinator/key_listing.hpp"
#include "actors/coordinator/request_table.hpp"
#include "actors/loop/loop_actor.hpp"

#include <map>

namespace crema {

class listing_service final : public listing_port {
public:
  /// @param peers by node index.
  listing_service(loop_actor& self, env_ptr env, const std::vector<coordinator_peer>& peers, request_table& table,
                  std::function<void()> want_flush)
      : self_(self), env_(std::move(env)), peers_(peers), table_(table), want_flush_(std::move(want_flush)) {}

  const request_peers& nodes() const override { return table_.nodes(); }
  void look(node_id at, scrub_request what, told then) override;
  void ask_clock(node_id at, vnode_id vnode, std::function<void(result<protocol::dot_clock>)> then) override;
  size_t request_group(node_id at, partition_id partition) const override;
  void count(node_id at, const count_request& what, const counted& then) override;
  void ask_feed(node_id at, feed_request what, std::function<void(result<std::string>)> then) override;
  void ask_to_inspect(node_id at, inspect_request what, std::function<void(result<inspect_reply>)> then) override;
  void submit(std::shared_ptr<reply_sink> sink, std::vector<client_request> requests) override;
  bool try_again(list_query& query, errc why) override;
  std::string name_of(node_id node) const override { return env_->name_of(node); }
  /// A count may take long, so it does not wait for its timeout if its node is down.
  void end_lost_counts();

private:
  static constexpr std::chrono::seconds count_timeout{30};
  static constexpr std::chrono::seconds list_patience{5}; // Longer than a node that dies counts as up.
  static constexpr std::chrono::milliseconds list_pause{50};

  template <class Request, class OnReply, class OnError>
  void ask_replica(const coordinator_peer& p, partition_id partition, Request what, std::chrono::milliseconds timeout,
                   OnReply on_reply, OnError on_error);
  void end_count(uint64_t number, result<uint64_t> keys);
  protocol::monotonic now() const { return self_.clock().now().time_since_epoch(); }

  loop_actor& self_;
  env_ptr env_;
  const std::vector<coordinator_peer>& peers_;
  request_table& table_;
  std::function<void()> want_flush_;
  std::map<uint64_t, std::pair<node_id, counted>> counts_; // The unanswered ones, by their numbers.
  uint64_t counts_begun_ = 0;
};

} // namespace crema
