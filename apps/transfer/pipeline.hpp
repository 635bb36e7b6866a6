// Many requests to the cluster, one after the other in a pipeline, that survive the loss of the node that is asked:
// what has no answer yet is asked again, in the same order, at the next node. So requests must be harmless when
// repeated.
//
// In a crdt bucket a connection runs one transaction or causal write at a time. So requests that replace a key are
// spread over several connections to the node, by key. Any other request keeps its order with all of them.
#pragma once

#include "apps/client/any_node.hpp"

#include <nlohmann/json_fwd.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::cli {

struct bucket_facts {
  std::string name;
  uint64_t db = 0;
  bool siblings = false; ///< Keeps concurrent values.
  bool strong = false;
  bool one_partition = false; ///< All keys of the bucket are in one partition.
  bool convergent = false;    ///< Its conflict rule is crdt.
  uint32_t partitions = 0;    ///< Unless `one_partition`. A bucket that was sharded later may have fewer than the ring.
  bool evicts_expiring = false; ///< It has a budget with a volatile policy.
  /// The PR without which fallback nodes could answer a SCAN, and miss keys. 0: the bucket has no fallbacks. An older
  /// node takes the option for a syntax error, and lists only owners.
  uint64_t listing_owners = 0;
  uint64_t keep_changes_s = 0;
  /// The fewest members that may hold a write: the smaller W during a change of the bucket, 1 if a vacating may not
  /// have waited for the last holder, and 0 for "local".
  uint64_t least_w = 0;
  bool writes_beyond_majority = false;
  std::string id{}; ///< Tells it from other buckets that had its name. An older node tells none.

  bool has_feed() const { return keep_changes_s != 0; }

  /// The number by which KV.SNAPSHOT knows the key's partition.
  std::string partition_of(std::string_view key) const;
};

class pipeline {
public:
  /// Commands that belong together: if one fails, all are sent again.
  struct request {
    std::vector<std::vector<std::string>> commands;
    /// The replies to each. An error among them is one that trying again does not help.
    std::function<void(std::vector<resp_reply>& replies)> answered;
    /// False: after a failure the request is not sent again, and `answered` is not called.
    bool repeatable = true;
  };

  /// @param patience how long it goes on trying while nothing succeeds.
  /// @param rate requests a second; 0: no limit.
  pipeline(const std::vector<address>& given, std::chrono::milliseconds patience, uint32_t rate);

  /// A pipeline to the same nodes, without a rate, and not yet open.
  pipeline another() const { return {nodes_, patience_, 0}; }

  /// The given nodes, or else the members that have become known.
  const std::vector<address>& addresses() const { return nodes_; }
  /// Begins with the addresses() of an earlier pipeline, because the node that was found first may be down by now.
  void remember(const std::vector<address>& known) { nodes_ = known.empty() ? nodes_ : known; }
  /// True if requests with an unknown outcome were sent again.
  bool has_repeated() const { return has_repeated_; }

  /// Finds a node that serves. @returns false if there is none: why(). So do the others.
  bool open();
  /// Asks again which buckets there are.
  bool learn_buckets();
  /// Asks again how the known buckets are partitioned, because one may have been sharded. Pointers to them stay valid.
  bool learn_partitions();
  const std::vector<bucket_facts>& buckets() const { return buckets_; }
  uint32_t partitions() const { return partitions_; }
  std::chrono::milliseconds patience() const { return patience_; }
  void shorten_patience(std::chrono::milliseconds to) { patience_ = std::min(patience_, to); }
  /// Takes the buckets and members from a node's status.
  void learn(const nlohmann::json& status);
  /// Connects to the next node that answers, which may be the same one, and selects db 0. @pre No request waits.
  bool move_on();
  /// Makes all later requests use at least majorities of the owners, so that each sees the earlier ones at any node.
  bool use_majorities();
  /// By name or db; null if there is none.
  const bucket_facts* find_bucket(const std::string& name) const;
  /// "default, carts"
  std::string bucket_names() const;
  /// In these, by the node that is asked; 0 if it does not know.
  uint64_t estimate_keys(const std::vector<bucket_facts>& buckets);

  /// For all requests from now on; those before are waited for.
  bool select(const std::string& bucket);
  /// Waits while too many have no answer yet.
  bool send(request&& x);
  bool finish();
  /// As finish(), but a failure drops the requests that wait, so that the pipeline can be used again.
  bool finish_or_drop();
  /// Lets the node begin with all requests before an answer is waited for. finish() notices a failure.
  void flush();
  /// One command, by itself.
  std::optional<resp_reply> ask(const std::vector<std::string>& words);
  /// KV.STATUS, from another node if this one fails.
  std::optional<nlohmann::json> ask_status();
  /// One request, by itself. @returns no replies if it is not repeatable and may or may not have run.
  std::optional<std::vector<resp_reply>> ask_all(std::vector<std::vector<std::string>> commands, bool repeatable);
  /// Adds a note to the cluster's events. A refusal by an older node, or for a lack of rights, does not stop a
  /// transfer.
  bool announce(const std::string& text) { return ask({"KV.EVENTS", "NOTE", text}).has_value(); }
  /// Waits until so many more keys are within the rate. Each request counts as one by itself.
  bool pace(size_t keys);
  /// How many keys to ask for at once: what the rate allows in a second at most.
  uint32_t page_keys() const { return rate_ == 0 || rate_ > 1000 ? 1000 : rate_; }

  const std::string& why() const { return why_; }

private:
  using clock = std::chrono::steady_clock;

  bool connect();
  bool set_quorums(resp_client& connection);
  void open_more_connections();
  const std::string* key_to_spread(const request& x) const;
  resp_client& connection_for(const request& x);
  bool take_answer();
  bool try_again(const std::string& cause);
  void send_to_node(const request& x);
  void drop_unrepeatable();

  std::vector<address> nodes_; ///< The one that is asked now is the last.
  bool by_default_, uses_majorities_ = false, has_warned_of_quorums_ = false, has_repeated_ = false;
  std::chrono::milliseconds patience_;
  uint32_t rate_;
  clock::time_point next_{}; ///< A request may be sent then.
  clock::time_point last_success_ = clock::now();
  std::chrono::milliseconds pause_{0};
  std::unique_ptr<resp_client> node_;
  std::optional<std::vector<std::unique_ptr<resp_client>>> more_; ///< Opened for the first request that is spread.
  std::vector<bucket_facts> buckets_;
  uint32_t partitions_ = 0;
  std::string bucket_ = "0";
  std::deque<request> waiting_; ///< Sent, and not answered.
  size_t waiting_bytes_ = 0;
  std::string why_;
};

} // namespace crema::cli
